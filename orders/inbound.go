package orders

import "github.com/failshut/failshut/market"

// Inbound is a message from a venue session to the Manager: [Report], [CancelReject],
// [BusinessReject], [SessionReject], [Answer], [MassEnd], [MassCancelAck], [PositionReport],
// [PositionsUnavailable], [Missed], [Link], [Unsent], [Fill], [Cursor], [Resent] or
// [StatusUnsupported]. It must not be modified after delivery.
type Inbound interface {
	Input
	inbound()
}

// Origin records where and when a message was received. Duplicates are detected by ExecID and
// sequence number, not by the venue's resend flags alone.
type Origin struct {
	Session    string           // session that delivered it
	Seq        uint64           // the venue's sequence number in the session, 0 when it has none
	PossDup    bool             // FIX 43: a replay by the session
	PossResend bool             // FIX 97: a replay by the application
	Recv       market.Timestamp // wall clock at receipt, information only
}

// RestateReason says why a venue restated an order (FIX 378).
type RestateReason uint8

// Reasons of a restatement. Only RestateCorporate rescales executions.
const (
	RestateOther RestateReason = iota
	RestateCorporate
	RestateRenewal
	RestateVerbal
	RestateRepricing
	RestateDecline
	RestateCancel
)

// Report is a venue's execution report (FIX 8). Quantities and prices are in
// 1e-9 units and as the venue sent them.
type Report struct {
	Origin
	ID         market.ClOrdID // empty if the venue sent none
	Orig       market.ClOrdID
	OrderID    string
	ExecID     string // may repeat on another order or day, see Options.ExecKey
	ExecRef    string // ExecID that a correction or bust refers to
	Type       ExecType
	Status     Status // as reported: one of New … PendingReplace
	Instrument market.Instrument
	Side       market.Side
	Short      bool       // reported as a short sale
	Qty        market.Qty // total quantity
	Cum        market.Qty
	Leaves     market.Qty
	LastQty    market.Qty // a trade only when Type is ExecTrade or ExecCorrect
	LastPx     market.Price
	Price      market.Price // 0 when not reported
	StopPrice  market.Price // 0 when not reported; used only with ExecStatus and ExecRestated
	Avg        market.Price // meaningful only with HasAvg
	HasAvg     bool
	DayQty     market.Qty // DayOrderQty and DayCumQty, meaningful only with HasDay
	DayCum     market.Qty
	HasDay     bool
	Reason     int // OrdRejReason of a reject
	Restate    RestateReason
	Text       string
	Paper      bool // from a paper-trading venue

	// Time is the venue's time of a trade, bust or correction (FIX 60), or 0 if it is unknown. A resent
	// report must have the original time.
	Time market.Timestamp

	// The fee of a fill or corrected fill is Fee + FeeRate × the fill's value, and is negative for
	// a rebate. If HasFee is false or the fee is not in the contract's currency, the order manager
	// estimates the fee from Deps.Fees instead.
	Fee         market.Notional
	FeeRate     market.Rate
	FeeCurrency string // empty means the contract's
	HasFee      bool
	Maker       bool // the venue says that the fill added liquidity
	// NoCommission says that the venue reported only charges other than its commission, and that
	// FeeRate includes the configured rate. The order manager adds the fee per unit and the minimum.
	NoCommission bool
	feeEstimated bool // the order manager has estimated all or part of Fee; journalled only with Time

	charge *Lot // a fee taken from a holding; see Fill.FeeQty
}

// OrdRejReason and CxlRejReason values that get special handling.
const (
	ReasonUnknownOrder   = 1 // CxlRejReason: the venue does not know the order
	ReasonPendingRequest = 3 // CxlRejReason: a cancel or replace is already pending
	ReasonDuplicateID    = 6 // OrdRejReason: duplicate ClOrdID
)

// CancelReject is the venue's rejection of a cancel or replace (FIX 35=9).
type CancelReject struct {
	Origin
	ID      market.ClOrdID // ID of the rejected request
	Orig    market.ClOrdID
	OrderID string // "" or "NONE" when the venue knows no order
	Status  Status
	Reason  int // CxlRejReason
	Text    string
}

// BusinessReject is an application-level rejection of a request (FIX 35=j).
type BusinessReject struct {
	Origin
	ID     market.ClOrdID
	Reason int
	Text   string
}

// SessionReject is a session-level rejection of a message (FIX 35=3).
type SessionReject struct {
	Origin
	ID     market.ClOrdID
	Reason int
	Text   string
}

// Answer is the result of an order status request. The zero value means "no answer" and proves
// nothing; use it for errors, timeouts and incomplete replies.
type Answer struct {
	id     market.ClOrdID
	oid    string
	kind   answerKind
	report Report

	notFound bool // see NotFound; not journalled
}

type answerKind uint8

const (
	noAnswer answerKind = iota
	found
	absent
	garbled
)

// Found returns an Answer with the state of the order identified by r.ID and r.OrderID.
func Found(r Report) Answer { return Answer{id: r.ID, oid: r.OrderID, kind: found, report: r} }

// Absent returns an Answer stating that the venue does not know the order id.
func Absent(id market.ClOrdID) Answer { return Answer{id: id, kind: absent} }

// NoAnswer returns an Answer for a failed status request about the order id.
func NoAnswer(id market.ClOrdID) Answer { return Answer{id: id} }

// NotFound returns an Answer stating that the venue does not know the order id now, although its request
// may yet arrive. Unlike [Absent], it never ends the order. If it is repeated, the order stops blocking the
// exits that are safe beside it.
func NotFound(id market.ClOrdID) Answer { return Answer{id: id, notFound: true} }

// Garbled returns the [Answer] to deliver when a venue message about the order id cannot be parsed.
// That message may have been a fill, so the order manager requests the order's status even if the
// order is already closed.
func Garbled(id market.ClOrdID) Answer { return Answer{id: id, kind: garbled} }

// About returns a copy of this order status answer that applies to the order with the given client
// and venue order IDs. They override the IDs in the venue's report.
func (a Answer) About(id market.ClOrdID, orderID string) Answer {
	a.id, a.oid = id, orderID
	return a
}

// Report returns the order state that the venue reported. ok is false unless the answer was created
// by [Found].
func (a Answer) Report() (r Report, ok bool) { return a.report, a.kind == found }

// ID returns the client order ID that the answer is about.
func (a Answer) ID() market.ClOrdID { return a.id }

// IsAbsent reports whether the venue said that it knows no such order.
func (a Answer) IsAbsent() bool { return a.kind == absent }

// MassEnd marks the end of the venue's reply to an order mass status request. Count is the number
// of orders that the venue said it would list, 0 for an empty list. The reply is incomplete if a
// different number arrived.
type MassEnd struct {
	Origin
	Count int
}

// MassCancelAck is the venue's response to a mass cancel request (FIX 35=r). It does not change the
// state of any order.
type MassCancelAck struct {
	Origin
	Accepted bool
}

// LinkEvent is what happened to the venue session.
type LinkEvent uint8

// Session events, in the order in which they occur.
const (
	LinkLogon    LinkEvent = iota + 1 // logged on; the venue may still replay
	LinkReplayed                      // every gap is filled, the replay has ended
	LinkLogout                        // logged out or disconnected
)

// String returns "logon", "replayed", "logout" or "invalid".
func (e LinkEvent) String() string {
	switch e {
	case LinkLogon:
		return "logon"
	case LinkReplayed:
		return "replayed"
	case LinkLogout:
		return "logout"
	default:
		return "invalid"
	}
}

// Link reports a change in the state of the venue session.
type Link struct {
	Origin
	Event LinkEvent
	Why   string
}

func (Report) inbound()         {}
func (CancelReject) inbound()   {}
func (BusinessReject) inbound() {}
func (SessionReject) inbound()  {}
func (Answer) inbound()         {}
func (MassEnd) inbound()        {}
func (MassCancelAck) inbound()  {}
func (Link) inbound()           {}
func (Unsent) inbound()         {}

func (Report) input()         {}
func (CancelReject) input()   {}
func (BusinessReject) input() {}
func (SessionReject) input()  {}
func (Answer) input()         {}
func (MassEnd) input()        {}
func (MassCancelAck) input()  {}
func (Link) input()           {}

// ExecType is the type of an execution report (FIX tag 150). The zero value is invalid.
type ExecType uint8

// Types of execution reports.
const (
	ExecNew ExecType = iota + 1
	ExecDoneForDay
	ExecCanceled
	ExecReplaced
	ExecPendingCancel
	ExecStopped
	ExecRejected
	ExecSuspended
	ExecPendingNew
	ExecCalculated
	ExecExpired
	ExecRestated
	ExecPendingReplace
	ExecTrade
	ExecCorrect // a trade corrected
	ExecBust    // a trade cancelled
	ExecStatus  // reply to a status request
)

var execTokens = [...]string{
	"invalid", "NEW", "DFD", "CXL", "RPL", "PC", "STP", "REJ", "SUS", "PN", "CALC", "EXP", "RST", "PR", "T", "TX", "TC", "STS",
}

// String returns a short token, such as "T" for a trade, or "invalid".
func (t ExecType) String() string {
	if int(t) >= len(execTokens) {
		return execTokens[0]
	}
	return execTokens[t]
}

// ParseExecType is the inverse of ExecType.String.
func ParseExecType(s string) (ExecType, bool) {
	for i, tok := range execTokens[1:] {
		if tok == s {
			return ExecType(i + 1), true
		}
	}
	return 0, false
}

// pending reports whether t only acknowledges receipt of a request.
func (t ExecType) pending() bool {
	return t == ExecPendingNew || t == ExecPendingCancel || t == ExecPendingReplace
}

// Status is an order's status. StatusNew through StatusPendingReplace correspond to FIX tag 39; the
// others are local. The zero value is invalid.
type Status uint8

// States of an order.
const (
	StatusNew Status = iota + 1
	StatusPartFilled
	StatusFilled
	StatusDoneForDay
	StatusCanceled
	StatusPendingCancel
	StatusStopped
	StatusRejected
	StatusSuspended
	StatusPendingNew
	StatusCalculated
	StatusExpired
	StatusPendingReplace
	StatusUnknown // the order's state at the venue is uncertain
	StatusCreated // journalled, not yet sent
	StatusSent    // sent, not yet acknowledged
)

var statusTokens = [...]string{
	"invalid", "NEW", "PF", "F", "DFD", "CXL", "PC", "STP", "REJ", "SUS", "PN", "CALC", "EXP", "PR", "UNKNOWN", "CREATED", "SENT",
}

// String returns a short token, such as "PF" for partially filled, or "invalid".
func (s Status) String() string {
	if int(s) >= len(statusTokens) {
		return statusTokens[0]
	}
	return statusTokens[s]
}

// ParseStatus is the inverse of Status.String.
func ParseStatus(s string) (Status, bool) {
	for i, tok := range statusTokens[1:] {
		if tok == s {
			return Status(i + 1), true
		}
	}
	return 0, false
}

// reportedEnd reports whether s is cancelled, rejected or expired.
func (s Status) reportedEnd() bool {
	return s == StatusCanceled || s == StatusRejected || s == StatusExpired
}

// reportedOpen reports whether an order with venue status s can still execute.
func (s Status) reportedOpen() bool {
	return s.reportedVenue() && !s.reportedEnd() && s != StatusFilled && s != StatusDoneForDay
}

func (s Status) reportedVenue() bool { return s >= StatusNew && s <= StatusPendingReplace }
