package fix

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quickfixgo/quickfix"

	"github.com/failshut/failshut/internal/wire/fix44"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Values of PosType.
const (
	startOfDayQty  = "SOD"
	transactionQty = "TQ"
)

// encodePositionRequest builds a RequestForPositions (35=AN).
func encodePositionRequest(account market.Account, id string, now market.Timestamp) *quickfix.Message {
	m := message(fix44.MsgRequestForPositions)
	m.Body.SetString(fix44.PosReqID, id)
	m.Body.SetString(fix44.PosReqType, "0") // positions
	setOptional(m, fix44.Account, account)
	m.Body.SetString(fix44.AccountType, "1") // carried on the customer side of the books
	parties := quickfix.NewRepeatingGroup(fix44.NoPartyIDs, quickfix.GroupTemplate{
		quickfix.GroupElement(fix44.PartyID), quickfix.GroupElement(fix44.PartyIDSource), quickfix.GroupElement(fix44.PartyRole),
	})
	party := parties.Add()
	party.SetString(fix44.PartyID, cmp.Or(string(account), fix44.None))
	party.SetString(fix44.PartyIDSource, "D") // proprietary code
	party.SetString(fix44.PartyRole, "24")    // customer account
	m.Body.SetGroup(parties)
	m.Body.SetString(fix44.ClearingBusinessDate, time.Unix(0, int64(now)).UTC().Format(fix44.DateLayout))
	m.Body.SetString(fix44.TransactTime, stamp(now))
	return m
}

// positions decodes a RequestForPositionsAck (35=AO) or a PositionReport (35=AP).
func (d *decoder) positions(r *reader, m *quickfix.Message, o orders.Origin) []orders.Inbound {
	// UnsolicitedIndicator is optional, but an unsolicited report has no PosReqID.
	d.echoes = d.echoes || r.has(fix44.PosReqID)
	if o.PossDup || r.text(fix44.UnsolicitedIndicator) == "Y" || d.echoes && !r.has(fix44.PosReqID) {
		return nil // not an answer to the current request
	}
	result, request := r.need(fix44.PosReqResult), r.text(fix44.PosReqID)
	latest := d.latest.Load()
	if latest != nil && latest.account != "" && r.has(fix44.Account) && r.text(fix44.Account) != latest.account {
		r.fail(fix44.Account, r.bytes(fix44.Account), "the requested account "+latest.account)
	}
	report := orders.PositionReport{Origin: o, Superseded: request != "" && latest != nil && request != latest.id}
	if m.IsMsgTypeOf(fix44.MsgRequestForPositionsAck) {
		d.balance = balanceOf(r.text(fix44.AccountCash))
		report.Balance = d.balance
	} else if request == d.announced.request {
		report.Balance = d.balance
	}
	switch {
	case result == fix44.NoPositionsFound:
		d.endReply(nil)
		return []orders.Inbound{report}
	case result != "0" || r.text(fix44.PosReqStatus) == "2": // rejected
		why := fmt.Sprintf("the venue rejected the position request with result %.8s: %.200q", result, r.text(fix44.Text))
		return []orders.Inbound{orders.PositionsUnavailable{Origin: o, Why: why}}
	}
	total := r.integer(fix44.TotalNumPosReports)
	if m.IsMsgTypeOf(fix44.MsgRequestForPositionsAck) {
		d.announced, d.tickets = tally{request, total}, tickets{}
		if total == 0 && r.has(fix44.TotalNumPosReports) {
			d.endReply(nil)
			return []orders.Inbound{report}
		}
		return nil
	}
	if total == 0 && request == d.announced.request {
		total = d.announced.n
	}
	if total < 1 {
		r.fail(fix44.TotalNumPosReports, r.bytes(fix44.TotalNumPosReports), "the number of reports, here or in 35=AO")
	}
	report.Total, report.Instrument = total, r.instrument(d.venue)
	report.Qty, report.Price = r.netPosition(m.Bytes()), r.mean(fix44.SettlPrice)
	if r.err == nil && !d.tickets.add(&report, request, latest) {
		r.fail(fix44.LongQty, r.bytes(fix44.LongQty), "a quantity that can be added to the earlier reports")
	}
	if r.err == nil && r.holdsBothSides(m.Bytes()) {
		d.tickets.opposed[report.Instrument] = true
	}
	if r.err == nil && d.tickets.reports == total {
		d.endReply(d.tickets.opposed)
	}
	return []orders.Inbound{report}
}

// balanceOf parses the value of AccountCash. It returns nil for any other text, because a broker may
// give the tag a meaning of its own.
func balanceOf(text string) *orders.Balance {
	currency, amount, _ := strings.Cut(text, " ")
	cash, err := market.ParseNotional(amount)
	if err != nil || currency == "" || len(currency) > 16 {
		return nil
	}
	return &orders.Balance{Cash: cash, Currency: currency}
}

// tickets sums the reports of one reply, for venues that send one for each open trade.
type tickets struct {
	request string
	latest  *positionRequest // tells replies without a PosReqID apart
	reports int
	sums    map[market.Instrument]market.Qty
	opposed map[market.Instrument]bool // has both long and short trades
}

// add turns r into the instrument's sum so far, and takes the repeated instruments off its Total. It returns
// false on overflow.
func (t *tickets) add(r *orders.PositionReport, request string, latest *positionRequest) (fits bool) {
	if t.sums == nil || t.request != request || request == "" && t.latest != latest || t.reports >= r.Total {
		*t = tickets{request: request, latest: latest, sums: map[market.Instrument]market.Qty{}}
		t.opposed = map[market.Instrument]bool{}
	}
	t.reports++
	if sum := t.sums[r.Instrument]; sum != 0 && r.Qty != 0 && (sum < 0) != (r.Qty < 0) {
		t.opposed[r.Instrument] = true
	}
	r.Qty, fits = r.Qty.Plus(t.sums[r.Instrument])
	t.sums[r.Instrument] = r.Qty
	r.Total -= t.reports - len(t.sums)
	return fits
}

// netPosition returns long minus short of the FIN row, or of the TOT row if there is none. FIX
// calls TOT the total transaction quantity, so beside FIN it may also be the change since SOD. Some
// venues send the position as TQ or without a type, which is unambiguous only as the single row.
func (r *reader) netPosition(raw []byte) market.Qty {
	rows, nets := positionRows(raw), map[string]market.Qty{}
	if !r.body.Has(fix44.PosType) && (r.has(fix44.LongQty) || r.has(fix44.ShortQty)) &&
		bytes.Count(raw, []byte("\x01704=")) <= 1 && bytes.Count(raw, []byte("\x01705=")) <= 1 {
		rows = []positionRow{{[]byte(fix44.TotalQty), r.bytes(fix44.LongQty), r.bytes(fix44.ShortQty)}}
	}
	if r.integer(fix44.NoPositions) != len(rows) {
		r.fail(fix44.NoPositions, r.bytes(fix44.NoPositions), strconv.Itoa(len(rows)))
	}
	if len(rows) == 1 && string(rows[0].kind) == transactionQty {
		rows[0].kind = []byte(fix44.TotalQty)
	}
	for _, row := range rows {
		kind := string(row.kind)
		if kind != fix44.TotalQty && kind != fix44.EndOfDayQty && kind != startOfDayQty {
			continue
		}
		net := r.rowQty(fix44.LongQty, row.long) - r.rowQty(fix44.ShortQty, row.short)
		if earlier, ok := nets[kind]; ok && earlier != net {
			r.fail(fix44.PosType, row.kind, "one quantity of each type")
		}
		nets[kind] = net
	}
	final, hasFinal := nets[fix44.EndOfDayQty]
	total, hasTotal := nets[fix44.TotalQty]
	switch {
	case !hasFinal && !hasTotal:
		r.fail(fix44.PosType, r.bytes(fix44.PosType), "a TOT or FIN row, or a single TQ row")
	case !hasFinal:
		return total
	case hasTotal && final != total && final != nets[startOfDayQty]+total:
		r.fail(fix44.PosType, r.bytes(fix44.PosType), "a FIN row that equals TOT, or SOD plus TOT")
	}
	return final
}

// holdsBothSides reports whether the FIN row is both long and short. In a TOT row, that may be the
// day's purchases and sales.
func (r *reader) holdsBothSides(raw []byte) bool {
	return slices.ContainsFunc(positionRows(raw), func(row positionRow) bool {
		return string(row.kind) == fix44.EndOfDayQty &&
			r.rowQty(fix44.LongQty, row.long) > 0 && r.rowQty(fix44.ShortQty, row.short) > 0
	})
}

// rowQty parses one side of a row. An absent field (nil) is 0, but an empty one is an error.
func (r *reader) rowQty(tag quickfix.Tag, value []byte) market.Qty {
	qty := decimal(r, tag, value, market.ParseQtyBytes)
	if qty < 0 || value != nil && len(value) == 0 {
		r.fail(tag, value, "a quantity of at least 0")
	}
	return qty
}

// positionRow is one entry of the PositionQty group.
type positionRow struct{ kind, long, short []byte }

// positionRows reads the group from the raw message: without a dictionary, quickfixgo keeps only
// the last value of a repeated tag.
func positionRows(raw []byte) (rows []positionRow) {
	for field := range bytes.SplitSeq(raw, []byte{1}) {
		name, value, _ := bytes.Cut(field, []byte{'='})
		switch tag, _ := strconv.Atoi(string(name)); {
		case tag == fix44.PosType:
			rows = append(rows, positionRow{kind: value})
		case tag != fix44.LongQty && tag != fix44.ShortQty:
		case len(rows) == 0:
			return nil // a quantity outside any row
		case tag == fix44.LongQty:
			rows[len(rows)-1].long = value
		default:
			rows[len(rows)-1].short = value
		}
	}
	return rows
}
