package request

import (
	"time"

	"github.com/failshut/failshut/internal/util/reasons"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file classifies refusals by whether waiting can help. Package reasons has the current table.
// A recorded run is replayed under the rules of its version, so the lists from before version 4
// remain here; run.State.KeepsExits is false only in such a replay.

// WasDelayed reports whether a bracket treats a refusal as temporary, in the replay of a recording
// before version 4. The list must not change.
func WasDelayed(reason string) bool {
	switch reason {
	case string(risk.CodeRate), string(risk.CodeDuplicateOrder), string(risk.CodeShut),
		string(risk.CodeNoPermission), string(risk.CodeStalePrice), string(risk.CodeUnknownOrders),
		string(risk.CodeNoCapacity), string(risk.CodeSelfTrade), string(orders.ReasonSession),
		string(orders.ReasonUnknown), ReasonFull, ReasonSuspended:
		return true
	}
	return false
}

// MaxRefusalDelay replaces retry.Max after a refusal, which costs the venue nothing.
const MaxRefusalDelay = 2 * time.Second

// IsTransient reports whether waiting can resolve the refusal of a target's order, or of one that
// has waited. A cancel that the strategy meant for such an order has already ended it.
func IsTransient(s *run.State, reason string) bool {
	if !s.KeepsExits() {
		return wasTransient(reason)
	}
	return reasons.OfExit(reason) == reasons.Waits || reason == string(orders.ReasonCancelled)
}

// wasTransient is IsTransient for a recording before version 4. The list must not change.
func wasTransient(reason string) bool {
	switch risk.Code(reason) {
	case risk.CodePermitExpired, risk.CodePhase, risk.CodeCollar, risk.CodeOrderToTrade, risk.CodeReduceOnly,
		risk.CodeOpenOrders, risk.CodeLiveValue, risk.CodeBreak, ReasonFlood, ReasonFenced:
		return true
	default:
	}
	switch orders.Reason(reason) {
	case orders.ReasonJournal, orders.ReasonGateway, orders.ReasonPermit, orders.ReasonCancelled,
		orders.ReasonStale, orders.ReasonWashTrade, orders.ReasonReversal, orders.ReasonUnverified,
		orders.ReasonUnassignedStop, orders.ReasonRaftLog:
		return true
	default:
		return WasDelayed(reason)
	}
}

// IsExposure reports whether a refusal is due to a limit on exposure or credit, so that a sale can
// resolve it.
func IsExposure(reason string) bool {
	code := risk.Code(reason)
	return code == risk.CodeNotionalLimit || code == risk.CodeGrossLimit || code == risk.CodeCredit
}
