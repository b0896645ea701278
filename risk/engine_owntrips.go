package risk

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// The engine activates kill switches by itself, and begins the reason of each with a cause. Such a
// kill switch never cancels a protective stop. It forbids exits only if its cause puts the node's
// state in doubt.

// Values of Latch.By for those kill switches, and for the restore of a backup.
const (
	byControl = "risk"
	byRestore = "restore"
)

// Causes other than the codes of limits.
const (
	manualOrder     Code = "MANUAL_ORDER"
	unexpectedOrder Code = "UNEXPECTED_ORDER"
)

// soundCauses leave no doubt about the positions and orders. Any other cause does, including an
// unknown one.
var soundCauses = []Code{CodeDailyLoss, CodeDrawdown, CodeRepeatExecution, CodeRepeatReject, manualOrder}

// entriesSuffix ends the ID of a latch that also cancels resting entries. As with [StopPolicy], a
// release that does not know it still accepts the latch.
const entriesSuffix = ".cancel-entries"

// cause returns why the engine activated l, or "" if it did not.
func (l Latch) cause() Code {
	if l.By != byControl {
		return ""
	}
	cause, _, _ := strings.Cut(l.Reason, ":")
	return Code(cause)
}

// doubtsState reports whether l may mean that records are missing or that another process is
// trading the account. An operator must rule that out before any order is safe.
func doubtsState(l Latch) bool {
	return l.By == byRestore || l.By == byControl && !slices.Contains(soundCauses, l.cause())
}

// inForce returns l with the mode that applies. A file or an older member may have a stricter one for a
// sound cause. The ledger keeps that, because every replica must reach the same state.
func (l Latch) inForce() Latch {
	if slices.Contains(soundCauses, l.cause()) {
		l.Mode = ReduceOnly
	}
	return l
}

// modeInForce returns the strictest mode that the latches impose on a scope.
func modeInForce(latches []Latch, k Scope) Mode {
	mode := Open
	for _, l := range latches {
		if l.Scope.Covers(k) {
			mode = mode.Merge(l.inForce().Mode)
		}
	}
	return mode
}

// ownTrip is a kill switch that the engine activates by itself.
type ownTrip struct {
	cause          Code
	scope          Scope
	mode           Mode
	cancelsEntries bool
	detail         string
}

// allowOnlyExits returns the kill switch for one of the soundCauses.
func allowOnlyExits(cause Code, k Scope, detail string) ownTrip {
	return ownTrip{cause: cause, scope: k, mode: ReduceOnly, detail: detail}
}

// tripOnce activates t, unless its cause already has a latch that is at least as strict. Other
// latches do not count, because they can be reset independently.
func (e *Engine) tripOnce(t ownTrip, now Reading) {
	if !e.hasTripped(t) {
		e.tripOwn(t, now)
	}
}

func (e *Engine) hasTripped(t ownTrip) bool {
	return slices.ContainsFunc(e.Latches(), func(l Latch) bool {
		return l.Scope == t.scope && l.cause() == t.cause && l.Mode.Severity() >= t.mode.Severity() &&
			(!t.cancelsEntries || l.cancelsEntries())
	})
}

// tripOwn activates t. The holder writes the file later, so tripOwn never waits for the disk.
func (e *Engine) tripOwn(t ownTrip, now Reading) {
	a := market.Account(t.scope.Account)
	if e.hasLost(a) {
		return
	}
	l := Latch{
		ID: e.automaticTripID(a, now), Scope: t.scope, Mode: t.mode, By: byControl, Reason: t.reason(),
		Origin: e.cfg.Node, At: market.Timestamp(now.Wall),
	}
	if t.cancelsEntries {
		l.ID += entriesSuffix
	}
	e.latch(l)
	_ = e.post(Tripped{ID: l.ID}) // if this fails, the holder finds the latch at its next renewal
}

func (t ownTrip) reason() string { return clip(string(t.cause) + ": " + t.detail) }

func (l Latch) cancelsEntries() bool { return strings.HasSuffix(l.ID, entriesSuffix) }

// CancelsEntries reports whether the open orders of an account that can add risk must be cancelled,
// because its loss has exceeded daily_loss_close or drawdown_close. It is runtime plumbing, and
// safe for concurrent use.
func (e *Engine) CancelsEntries(a market.Account) bool {
	if g := e.gates[a]; g != nil {
		if x := g.pnl.suspected.strictest.Load(); x != nil && x.level == aboveUpper {
			return true
		}
	}
	return slices.ContainsFunc(e.Latches(), func(l Latch) bool {
		return l.cancelsEntries() && l.Scope.Covers(AccountScope(a))
	})
}

// TripAccount activates an account's kill switch because its venue reported an order for which no
// capacity is reserved. Unlike [Engine.Trip] it does not wait for the disk, and it does nothing if an
// earlier call is still in force.
func (e *Engine) TripAccount(a market.Account, m Mode, reason string, now Reading) {
	e.tripOnce(ownTrip{cause: unexpectedOrder, scope: AccountScope(a), mode: m, detail: reason}, now)
}

// TripOnManualOrder is like [Engine.TripAccount] with REDUCE_ONLY, for an order that no node has sent.
// The venue reports its fills, so the positions are known.
func (e *Engine) TripOnManualOrder(a market.Account, reason string, now Reading) {
	e.tripOnce(allowOnlyExits(manualOrder, AccountScope(a), reason), now)
}
