package fix

import (
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/quickfixgo/quickfix"
)

// ErrMalformed indicates a venue message that cannot be decoded.
var ErrMalformed = errors.New("fix: malformed message")

// decoder translates the messages of one session. It is not safe for concurrent use.
type decoder struct {
	venue     market.Venue
	symbols   fix44.Symbols
	rates     market.Fees
	badFee    func(orders.Report, error) // called for a fill whose fee is unreadable; may be nil
	sent      *recent
	listed    tally // reports received for the latest mass status request
	announced tally // reports announced for the latest position request
	tickets   tickets
	balance   *orders.Balance // of the announced reply; may be nil
	echoes    bool            // the venue has returned a PosReqID

	summary atomic.Pointer[ticketSummary] // nil until a position request has been answered

	emptyList string                     // see Config.EmptyMassStatus
	refused   func(msgType, text string) // called for each rejected request; may be nil

	// The goroutine that sends a request sets these.
	latest     atomic.Pointer[positionRequest]
	latestList atomic.Pointer[string] // MassStatusReqID
}

type positionRequest struct{ id, account string }

// tally is a number of reports that answer one request.
type tally struct {
	request string
	n       int
}

func (t *tally) count(request string) {
	if request != t.request {
		*t = tally{request: request}
	}
	t.n++
}

// decode translates a message for the order manager and ignores types that do not concern orders.
// For an unreadable message it returns the cause and the input that starts a reconciliation.
func (d *decoder) decode(m *quickfix.Message, o orders.Origin) ([]orders.Inbound, error) {
	msgType := string(valueOf(&m.Header.FieldMap, fix44.MsgType))
	r := &reader{body: &m.Body.FieldMap, symbols: d.symbols}
	var out []orders.Inbound
	switch msgType {
	case "":
		r.fail(fix44.MsgType, nil, "a value")
	case fix44.MsgExecutionReport:
		out = d.report(r, m, o)
	case fix44.MsgOrderCancelReject:
		out = []orders.Inbound{d.cancelReject(r, o)}
	case fix44.MsgOrderMassCancelReport:
		accepted := r.need(fix44.MassCancelResponse) != "0"
		if !accepted {
			d.refuse(fix44.MsgOrderMassCancelRequest, r.text(fix44.Text), o)
		}
		out = []orders.Inbound{orders.MassCancelAck{Origin: o, Accepted: accepted}}
	case fix44.MsgPositionReport, fix44.MsgRequestForPositionsAck:
		if out = d.positions(r, m, o); r.err != nil {
			return []orders.Inbound{orders.PositionsUnavailable{Origin: o, Why: r.err.Error(), Garbled: true}}, r.err
		}
	case fix44.MsgBusinessMessageReject, fix44.MsgReject:
		out = d.rejected(r, msgType, o)
	default:
		return nil, nil
	}
	if r.err == nil {
		return out, nil
	}
	id := r.id(fix44.ClOrdID)
	if id == "" && r.orderID() == "" {
		return []orders.Inbound{orders.Missed{Origin: o, Why: r.err.Error()}}, r.err
	}
	return []orders.Inbound{orders.Garbled(id).About(id, r.orderID())}, r.err
}

// report decodes an ExecutionReport (35=8), which may be a status reply.
func (d *decoder) report(r *reader, m *quickfix.Message, o orders.Origin) []orders.Inbound {
	list := r.has(fix44.MassStatusReqID)
	if list && !o.PossDup {
		d.listed.count(r.text(fix44.MassStatusReqID))
	}
	execType := enum(r, fix44.ExecType, execTypeOf, "an ExecType")
	switch {
	case execType != orders.ExecStatus:
	case o.PossDup:
		return nil // it answers a request of an earlier logon
	case list:
		return d.listEntry(r, o)
	default:
		return []orders.Inbound{d.answer(r, o)}
	}
	v := r.state(d.venue, o)
	v.Type, v.ExecID, v.ExecRef = execType, r.text(fix44.ExecID), r.text(fix44.ExecRefID)
	if execType == orders.ExecTrade || execType == orders.ExecCorrect || execType == orders.ExecBust || execType == orders.ExecRestated {
		r.require(fix44.ExecID) // a duplicate would change the position again
	}
	if execType == orders.ExecTrade || execType == orders.ExecCorrect {
		r.require(fix44.LastQty)
		r.require(fix44.LastPx)
	}
	v.LastQty, v.LastPx = r.qty(fix44.LastQty), r.price(fix44.LastPx)
	if execType == orders.ExecTrade || execType == orders.ExecCorrect {
		if err := readFee(m, &v, d.rates); err != nil && d.badFee != nil {
			d.badFee(v, err)
		}
	}
	if execType == orders.ExecTrade || execType == orders.ExecCorrect || execType == orders.ExecBust {
		v.Time = executionTime(m, o)
	}
	if execType == orders.ExecRestated {
		v.Restate = restatements[r.text(fix44.ExecRestatementReason)]
	}
	if execType != orders.ExecTrade && execType != orders.ExecCorrect { // any report can be the first that we see of a stop
		v.StopPrice = r.price(fix44.StopPx)
	}
	return []orders.Inbound{v}
}

// executionTime returns TransactTime, which is optional, or else when the report was first sent. It
// returns 0 if neither is readable, because that must not keep a fill from being booked.
func executionTime(m *quickfix.Message, o orders.Origin) market.Timestamp {
	text := valueOf(&m.Body.FieldMap, fix44.TransactTime)
	switch {
	case len(text) > 0:
	case o.PossDup:
		text = valueOf(&m.Header.FieldMap, fix44.OrigSendingTime)
	case !o.PossResend:
		text = valueOf(&m.Header.FieldMap, fix44.SendingTime)
	}
	t, err := time.Parse("20060102-15:04:05", string(text)) // accepts any fraction of a second
	if err != nil || t.Year() < 1970 || t.Year() > 2200 {
		return 0
	}
	return market.StampOf(t)
}

// state decodes the fields that all execution reports share.
func (r *reader) state(venue market.Venue, o orders.Origin) orders.Report {
	v := orders.Report{
		Origin: o, ID: r.id(fix44.ClOrdID), Orig: r.id(fix44.OrigClOrdID), OrderID: r.orderID(),
		Status: r.status(), Short: fix44.IsShort(r.text(fix44.Side)),
		Qty: r.qty(fix44.OrderQty), Cum: r.qty(fix44.CumQty), Leaves: r.qty(fix44.LeavesQty), Price: r.price(fix44.Price),
		Text: r.text(fix44.Text),
	}
	if reason := r.text(fix44.OrdRejReason); reason != "" {
		v.Reason, _ = strconv.Atoi(reason) // some venues send words
	}
	if len(r.bytes(fix44.AvgPx)) > 0 {
		v.Avg = r.mean(fix44.AvgPx)
		v.HasAvg = v.Avg != 0
	}
	if len(r.bytes(fix44.DayOrderQty)) > 0 || len(r.bytes(fix44.DayCumQty)) > 0 {
		v.DayQty, v.DayCum, v.HasDay = r.qty(fix44.DayOrderQty), r.qty(fix44.DayCumQty), true
	}
	if v.Status != orders.StatusRejected && v.Status != orders.StatusNew && v.Status != orders.StatusPendingNew {
		r.require(fix44.CumQty)
	}
	if !r.has(fix44.OrderQty) && v.Leaves > 0 { // FIX defines LeavesQty of a working order as OrderQty - CumQty
		v.Qty = max(0, v.Cum+v.Leaves)
	}
	if (v.Status == orders.StatusDoneForDay || v.Status == orders.StatusCalculated) && resumes[r.text(fix44.TimeInForce)] {
		v.Leaves = max(v.Leaves, v.Qty-v.Cum) // FIX allows 0, which would end an order that we did not place
	}
	// A venue may not repeat the terms of a request that it could not read. The ClOrdID identifies it.
	bare := v.Status == orders.StatusRejected && v.ID != "" && v.Cum == 0 && string(r.bytes(fix44.ExecType)) == execRejected
	if !bare || r.has(fix44.Side) && r.text(fix44.Side) != fix44.AnySide {
		v.Side = enum(r, fix44.Side, fix44.SideOf, "1, 2, 5 or 6")
	}
	if !bare || r.has(fix44.Symbol) {
		v.Instrument = r.instrument(venue)
	}
	return v
}

// Values with which venues say that they have no order to report.
const (
	execRejected    = "8"
	statusRejected  = "8"
	statusUndefined = "U" // not in the standard
	unknownOrder    = "5" // OrdRejReason
)

// answer decodes the reply to an OrderStatusRequest. A missing OrderID alone does not mean that the
// order is absent: a pending order may not have one yet.
func (d *decoder) answer(r *reader, o orders.Origin) orders.Answer {
	if r.text(fix44.OrdStatus) == statusRejected && (r.orderID() == "" || r.text(fix44.OrdRejReason) == unknownOrder) {
		return orders.Absent(market.ClOrdID(r.need(fix44.ClOrdID)))
	}
	return d.found(r, o)
}

func (d *decoder) found(r *reader, o orders.Origin) orders.Answer {
	v := r.state(d.venue, o)
	v.Type, v.StopPrice = orders.ExecStatus, r.price(fix44.StopPx)
	if !r.has(fix44.OrderQty) && v.Status != orders.StatusRejected {
		r.require(fix44.LeavesQty) // a quantity of 0 would release a working order
	}
	return orders.Found(v)
}

// listEntry decodes one reply to an OrderMassStatusRequest. TotNumReports and LastRptRequested are
// both optional, and either ends the list.
func (d *decoder) listEntry(r *reader, o orders.Origin) []orders.Inbound {
	status, total := r.text(fix44.OrdStatus), d.listed.n
	last := r.text(fix44.LastRptRequested) == "Y"
	if r.has(fix44.TotNumReports) {
		total = r.integer(fix44.TotNumReports)
		last = last || !r.has(fix44.LastRptRequested) && total == d.listed.n
	}
	noOrder := status == statusRejected || status == statusUndefined
	empty := total == 0 && (noOrder || r.orderID() == "" && r.id(fix44.ClOrdID) == "")
	// A first report that names an order and is not marked as the last may be followed by others.
	only := total == 1 && (last || !r.has(fix44.LastRptRequested) && r.id(fix44.ClOrdID) == "")
	if empty || only && noOrder && r.orderID() == "" {
		return []orders.Inbound{orders.MassEnd{Origin: o}} // the placeholder of an empty list
	}
	out := []orders.Inbound{d.found(r, o)}
	if last {
		out = append(out, orders.MassEnd{Origin: o, Count: total})
	}
	return out
}

// restatements maps the values of ExecRestatementReason (378).
var restatements = map[string]orders.RestateReason{
	"0": orders.RestateCorporate, "1": orders.RestateRenewal, "2": orders.RestateVerbal, "3": orders.RestateRepricing,
	"5": orders.RestateDecline, "6": orders.RestateCancel,
}

// resumes holds the values of TimeInForce (59) whose orders outlast the day: GTC and GTD.
var resumes = map[string]bool{"1": true, "6": true}

// triggered is the ExecType of a stop order that has reached its stop price. FIX 5.0 defines it,
// and brokers also send it in earlier versions.
const triggered = "L"

func execTypeOf(word string) (orders.ExecType, bool) {
	if word == triggered {
		return orders.ExecNew, true // the order is working on unchanged terms
	}
	token, _ := fix44.ExecTypes.Value(word)
	return orders.ParseExecType(token)
}

func statusOf(word string) (orders.Status, bool) {
	token, _ := fix44.OrdStatuses.Value(word)
	return orders.ParseStatus(token)
}
