package orders

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// EventKind says what happened to an order. The zero value is invalid.
type EventKind uint8

// Kinds of events.
const (
	EventAccepted EventKind = iota + 1
	EventPending
	EventFill
	EventBusted
	EventCorrected
	EventCancelled
	EventRejected
	EventExpired
	EventReplaced
	EventReplaceRejected
	EventCancelRejected
	EventRestated
	EventDoneForDay
	EventStopped
	EventSuspended
	EventCalculated
	EventUnknown
	EventResolved
	EventAbsent
	EventClosed
	EventReopened // with Of, a stop that the Manager has placed for the bracket of that entry
	EventRefused
	EventQueued
	EventAlreadyClosing
	EventCancelLost
	EventReplaceLost
	EventUnsent
	EventOpen
	EventMassCancelAcked
	EventRepeated // duplicate Cause; Event.Order is the original order
	// EventAbandoned is about an UNKNOWN order that the venue repeatedly does not find. Exits no longer wait
	// for it, and it is cancelled if it appears. It can still fill.
	EventAbandoned
)

var eventNames = [...]string{
	"invalid", "accepted", "pending", "fill", "busted", "corrected", "cancelled", "rejected", "expired", "replaced",
	"replace_rejected", "cancel_rejected", "restated", "done_for_day", "stopped", "suspended", "calculated",
	"unknown", "resolved", "absent", "closed", "reopened", "refused", "queued", "already_closing", "cancel_lost",
	"replace_lost", "unsent", "open", "mass_cancel_acked", "repeated", "abandoned",
}

// String returns the name of the kind in lower case with underscores.
func (k EventKind) String() string {
	if int(k) >= len(eventNames) {
		return eventNames[0]
	}
	return eventNames[k]
}

// Reason is a machine-readable code for why an order ended or a request was refused.
type Reason string

// Reasons why an order ended.
const (
	ReasonNone        Reason = "-"
	ReasonVenue       Reason = "venue"
	ReasonUnsolicited Reason = "unsolicited"
	ReasonAbsent      Reason = "absent"
	ReasonFound       Reason = "found"
	ReasonBusiness    Reason = "business"
	ReasonUnsent      Reason = "unsent"
	ReasonStale       Reason = "stale"
	ReasonOperator    Reason = "operator"
	ReasonRaftLog     Reason = "raft_log"
)

// Reasons why a request was refused.
const (
	ReasonNoOrder     Reason = "no_order"
	ReasonDuplicate   Reason = "duplicate_id"
	ReasonSession     Reason = "session"
	ReasonUnknown     Reason = "unknown"
	ReasonClosed      Reason = "closed"
	ReasonClosing     Reason = "closing"
	ReasonFilled      Reason = "filled"
	ReasonBelowCum    Reason = "qty_below_cum"
	ReasonOverflow    Reason = "overflow"
	ReasonJournal     Reason = "journal"
	ReasonUnsupported Reason = "unsupported"
	ReasonGateway     Reason = "gateway"
	ReasonPermit      Reason = "permit"
	ReasonFenced      Reason = "FENCED"
	ReasonCancelled   Reason = "cancelled"
	ReasonInvalid     Reason = "invalid"
	ReasonKnown       Reason = "known" // the order is not UNKNOWN, so it cannot be resolved

	ReasonWorkingOrders Reason = "working_orders" // a split was entered while orders are live
)

// Event reports a change to an order. Qty, Cum, Leaves and Price are the values after the change,
// in units of 1e-9.
type Event struct {
	Kind       EventKind
	Status     Status
	Order      market.ClOrdID // original client order ID; empty if no order was created
	Request    market.ClOrdID // ID of the cancel, replace or refused request, if any
	OrderID    string         // the venue's id, when known
	Cause      risk.Cause
	Strategy   string
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty
	Cum        market.Qty
	Leaves     market.Qty
	Price      market.Price
	StopPrice  market.Price // also in the fill of a market order that takes the place of a plain stop
	Of         risk.Cause   // for a replace that was refused, unsent or repeated: the Cause of its order; see also EventReopened
	Reason     Reason
	Text       string     // the venue's own words about a rejection; may hold any characters
	Exec       string     // ExecID of the fill or correction; for a bust, of the busted execution
	Ref        string     // for a bust or correction, Exec of the original fill event
	LastQty    market.Qty // signed change in Cum; negative for a bust
	LastPx     market.Price
	Was        market.Qty   // quantity before a correction; set only in OutExecute
	WasPx      market.Price // price before a correction; set only in OutExecute
	Evidence   uint64       // LSN of the venue message that caused the event, or 0
	Replay     bool         // produced by journal replay
	Paper      bool         // from a paper-trading venue
	// Retained marks the end or refusal of a protective stop that the order manager will place again,
	// with the same Cause and a new ID. For its strategy, the stop is still open.
	Retained bool
	// Takeover marks an event of a takeover without a current copy. It is not new activity, and a later
	// Recall includes it.
	Takeover bool

	// Time is when the venue executed a fill, or made a bust or correction. It is never later than the
	// receipt of the report. It is 0 for other events, and if it is unknown, as for a fill that was
	// inferred from a status reply or entered by an operator.
	Time market.Timestamp

	// Fee is the change in the order's fees, in the contract's currency. It is negative for a rebate,
	// and for the refund that comes with a bust.
	Fee market.Notional
	// FeeQty is the quantity that the venue took from the position as the fee of this fill. The next event
	// of the strategy books it; see [Event.IsFee]. It is not set in events that are delivered again.
	FeeQty market.Qty

	// Inventory is the strategy's position in Instrument once all events of the same venue message have been
	// applied. It is nil unless that message changes a fill so old that Recalled.Executions may omit it.
	// It must not be modified.
	Inventory *market.Inventory
}

func (e *Event) changesExecution() bool {
	return e.Kind == EventFill || e.Kind == EventBusted || e.Kind == EventCorrected
}

// Flag identifies an anomaly that the order state machine detected and handled. The zero value is
// invalid.
type Flag uint8

// Anomalies reported through Events.Flag.
const (
	FlagDupExec Flag = iota + 1
	FlagUnknownOrder
	FlagForeignOrder
	FlagOrigMismatch
	FlagLate
	FlagUnknownRequest
	FlagDupClOrdID
	FlagIllegalArc
	FlagRevived
	FlagQtyMismatch
	FlagFillAfterClose
	FlagOverfill
	FlagDupBust
	FlagUnknownRef
	FlagCumGap
	FlagCumBehind
	FlagLeavesMismatch
	FlagAvgMismatch
	FlagDayMismatch
	FlagStatusMismatch
	FlagSyntheticFill
	FlagClosedByAbsence
	FlagCloseStuck
	FlagStaleVeto
	FlagExecIDReused     // a new fill has an ExecID that Options.ExecKey declares unique
	FlagIdentityMismatch // a report names an order but has another symbol or side
)

var flagNames = [...]string{
	"invalid", "dup_exec", "unknown_order", "foreign_order", "orig_mismatch", "late", "unknown_request",
	"dup_clordid", "illegal_arc", "revived", "qty_mismatch", "fill_after_close", "overfill", "dup_bust",
	"unknown_ref", "cum_gap", "cum_behind", "leaves_mismatch", "avg_mismatch", "day_mismatch", "status_mismatch",
	"synthetic_fill", "closed_by_absence", "close_stuck", "stale_veto", "exec_id_reused", "identity_mismatch",
}

// String returns the flag's name in lower case with underscores.
func (f Flag) String() string {
	if int(f) >= len(flagNames) {
		return flagNames[0]
	}
	return flagNames[f]
}
