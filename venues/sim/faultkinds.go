package sim

import (
	"slices"
	"strings"
	"time"
)

// FaultKind selects what an injected fault does.
type FaultKind string

// The kinds of fault that the simulated exchange can inject. A fault that targets a request affects
// that request or all replies to it. One that targets a reply (FIX message type 8, 9, r, j or 3)
// affects only that message. One that targets message type A affects a logon.
const (
	DelayMessage FaultKind = "delay"              // delays a request or reply by With.Delay
	DropBefore   FaultKind = "drop_before"        // reads a request and discards it
	DropAfter    FaultKind = "drop_after"         // applies a request but never sends the replies
	LateAck      FaultKind = "late_ack"           // numbers and sends the replies after With.Delay
	DupExec      FaultKind = "dup_exec"           // sends an execution report twice, with two sequence numbers
	DupResend    FaultKind = "dup_resend"         // resends missed messages twice at logon
	Reorder      FaultKind = "reorder"            // holds a reply until after the next one, for at most With.Delay
	DisconnectAt FaultKind = "disconnect_at_byte" // disconnects in mid-message; a request is lost, a reply is stored

	// FillWhilePendingCancel fills With.Qty (default: all) of an open order just before processing
	// its cancel. FillWhilePendingReplace does the same for a replace.
	FillWhilePendingCancel  FaultKind = "fill_while_pending_cancel"
	FillWhilePendingReplace FaultKind = "fill_while_pending_replace"
	FillBeforeAck           FaultKind = "fill_before_ack" // fills With.Qty of a limit order before acknowledging it
	Overfill                FaultKind = "overfill"        // overfills a limit order by With.Qty (default: one lot)

	Reject         FaultKind = "reject"          // rejects a valid order
	CancelRejected FaultKind = "cancel_reject"   // rejects a valid cancel or replace
	BusinessFault  FaultKind = "business_reject" // rejects a request as "application not available"

	HalfOpen FaultKind = "half_open" // drops all traffic, then disconnects after With.Delay
	Stuck    FaultKind = "stuck"     // stops reading for With.Delay, then processes the backlog

	SeqGap           FaultKind = "seq_gap"             // loses a numbered reply; a resend recovers it
	SeqTooLow        FaultKind = "seq_too_low"         // sends a reply with sequence number 1 and no PossDup flag
	SeqReset         FaultKind = "seq_reset"           // restarts numbering at logon and discards stored replies
	GapFillForReplay FaultKind = "gap_fill_for_replay" // gap-fills missed messages at logon instead of resending
	LogonRefused     FaultKind = "logon_refused"       // rejects a logon
	LogonSlow        FaultKind = "logon_slow"          // answers a logon after With.Delay

	StatusNoAnswer        FaultKind = "status_noanswer"          // ignores a status request
	StatusAbsentThenFound FaultKind = "status_absent_then_found" // reports an existing order as unknown
	MassStatusShort       FaultKind = "mass_status_short"        // omits an order but counts it in the total
	MassStatusMissing     FaultKind = "mass_status_missing"      // omits an order from both list and total

	Forget             FaultKind = "forget"              // silently removes a new order after With.Delay
	UnsolicitedCancel  FaultKind = "unsolicited_cancel"  // cancels a new order after With.Delay
	UnsolicitedRestate FaultKind = "unsolicited_restate" // reduces a new order by With.Qty (default: half) after With.Delay
	BustFault          FaultKind = "bust"                // busts a fill after With.Delay
	CorrectFault       FaultKind = "correct"             // corrects a fill to With.Qty, or one tick up, after With.Delay

	HaltFault    FaultKind = "halt"       // halts the symbol for With.Delay
	SplitFault   FaultKind = "split"      // splits the symbol two for one
	ClockSkew    FaultKind = "clock_skew" // stamps a reply With.Delay in the future
	RestartFault FaultKind = "restart"    // disconnects all sessions and rejects logons for With.Delay; keeps state
)

// kindRule lists the messages and parameters that a fault kind accepts.
type kindRule struct {
	kind  FaultKind
	msgs  string        // space-separated message types; the first is the default
	delay time.Duration // default delay, if the kind requires one
	later bool          // accepts an optional delay
	qty   bool          // accepts a quantity
	alone bool          // can fire at a fixed time, without a message
}

const (
	anyRequest = "D F G H AF q"
	anyReply   = "8 9 r j 3"
	anyMessage = anyRequest + " " + anyReply
)

// LateDelay is the default delay for most fault kinds that require one.
const LateDelay = time.Second

var kindRules = []kindRule{
	{kind: DelayMessage, msgs: anyMessage, delay: LateDelay},
	{kind: DropBefore, msgs: anyRequest},
	{kind: DropAfter, msgs: anyMessage},
	{kind: LateAck, msgs: anyMessage, delay: LateDelay},
	{kind: DupExec, msgs: "8"},
	{kind: DupResend, msgs: "A"},
	{kind: Reorder, msgs: anyReply, delay: LateDelay},
	{kind: DisconnectAt, msgs: anyMessage},
	{kind: FillWhilePendingCancel, msgs: "F", qty: true},
	{kind: FillWhilePendingReplace, msgs: "G", qty: true},
	{kind: FillBeforeAck, msgs: "D", qty: true},
	{kind: Overfill, msgs: "D", qty: true},
	{kind: Reject, msgs: "D"},
	{kind: CancelRejected, msgs: "F G"},
	{kind: BusinessFault, msgs: anyRequest},
	{kind: HalfOpen, msgs: anyMessage, delay: 5 * time.Second},
	{kind: Stuck, msgs: anyRequest, delay: LateDelay},
	{kind: SeqGap, msgs: anyReply},
	{kind: SeqTooLow, msgs: anyReply},
	{kind: SeqReset, msgs: "A"},
	{kind: GapFillForReplay, msgs: "A"},
	{kind: LogonRefused, msgs: "A"},
	{kind: LogonSlow, msgs: "A", delay: LateDelay},
	{kind: StatusNoAnswer, msgs: "H AF"},
	{kind: StatusAbsentThenFound, msgs: "H"},
	{kind: MassStatusShort, msgs: "AF"},
	{kind: MassStatusMissing, msgs: "AF"},
	{kind: Forget, msgs: "D", later: true},
	{kind: UnsolicitedCancel, msgs: "D", later: true},
	{kind: UnsolicitedRestate, msgs: "D", later: true, qty: true},
	{kind: BustFault, msgs: "8", later: true},
	{kind: CorrectFault, msgs: "8", later: true, qty: true},
	{kind: HaltFault, msgs: "D", delay: LateDelay, alone: true},
	{kind: SplitFault, msgs: "D", alone: true},
	{kind: ClockSkew, msgs: anyReply, delay: time.Hour},
	{kind: RestartFault, msgs: "D", delay: LateDelay, alone: true},
}

// wireKinds are unsupported because they act on bytes, and the exchange sees only decoded messages.
var wireKinds = []FaultKind{"garbled", "slow_reader"}

// FaultKinds returns all supported fault kinds.
func FaultKinds() []FaultKind {
	kinds := make([]FaultKind, 0, len(kindRules))
	for _, r := range kindRules {
		kinds = append(kinds, r.kind)
	}
	return kinds
}

// WireFaults returns the byte-level fault kinds, which are rejected with ErrNeedsWire.
func WireFaults() []FaultKind { return slices.Clone(wireKinds) }

func (k FaultKind) rule() (kindRule, bool) {
	i := slices.IndexFunc(kindRules, func(r kindRule) bool { return r.kind == k })
	if i < 0 {
		return kindRule{}, false
	}
	return kindRules[i], true
}

// on returns the message types that the kind applies to.
func (r kindRule) on() []string { return strings.Fields(r.msgs) }

// needsEngine reports whether the kind requires a matching engine, which a paper venue lacks.
func (k FaultKind) needsEngine() bool {
	return oneOf(k, UnsolicitedRestate, BustFault, CorrectFault, HaltFault, SplitFault)
}

// needsCounterparty reports whether the kind fills orders against a synthetic account.
func (k FaultKind) needsCounterparty() bool {
	return oneOf(k, FillWhilePendingCancel, FillWhilePendingReplace, FillBeforeAck, Overfill)
}
