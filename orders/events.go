package orders

import (
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/risk"
)

// Events holds optional hooks for observing an account. All except Breaker run on the Manager's
// goroutine. They must not block or call the Manager.
type Events struct {
	Intent        func(in *risk.Intent)                       // an order passed the risk check and was journalled
	Durable       func(id market.ClOrdID, took time.Duration) // took is the time from append to fsync
	Sent          func(n New, now risk.Reading)               // an order was passed to the gateway
	Report        func(in Inbound)
	Fill          func(e Event)
	Unknown       func(e Event)
	Resolved      func(e Event)
	Flag          func(f Flag, e Event)
	Refused       func(e Event)
	Vetoed        func(id market.ClOrdID, why Reason)
	LinkState     func(e LinkEvent, why string)
	ReconcileStep func(session string, unknown int)
	ReconcileDone func(differences int, took time.Duration)
	CloseStep     func(id market.ClOrdID, why string) // a cancel went to the gateway
	JournalDead   func(state journal.State, why error)
	Survived      func(e Event) // an order is still working despite cancel-on-disconnect
	Leak          func(e Event) // the venue has an order with no recorded risk check

	// Unrecorded is called, before the report is journalled, for a working or executed order that
	// has this journal's ID prefix but no record. Other records may be lost too, so the hook must
	// stop the account's trading. If it is nil, Deps.Trip is called instead.
	Unrecorded func(what string)

	// Decided is called once for each new order, before it is journalled. refusal is empty if the
	// order passed the risk check.
	Decided func(in risk.Intent, t Timing, refusal Reason)

	// Break is called when a mismatch between the account's executions and the venue's drop copy
	// changes the allowed trading mode. The differ argument is the number of orders affected.
	Break func(m risk.Mode, differ int)

	// Positions is called when the result of comparing the account's positions with the venue's
	// changes.
	Positions func(PositionCheck)

	// Balance is called after each comparison of positions whose reply had a Balance.
	Balance func(BalanceCheck)

	// Adjusted is called once for each adjustment applied. A split produces no Event: listeners
	// that track positions must reload them with a [Recall] message.
	Adjusted func(Adjustment)

	// BracketStop is called when the Manager has placed an exit order of a bracket, because its
	// strategy was not running. A strategy that was just starting must reload its orders.
	BracketStop func(strategy string)

	// Breaker is called by the reconciler when the circuit breaker for status requests changes
	// state.
	Breaker func(from, to resilience.State)

	// The reconciler calls Retried for each retry of a status request, passing the remaining retry
	// budget in thousandths of a retry. It calls Late for each response that arrives too late to be
	// used.
	Retried func(budget int64)
	Late    func()

	// FeeIgnored is called for an execution report whose fee is implausible or is not in the
	// contract's currency. The order manager estimates the fee from Deps.Fees instead.
	FeeIgnored func(r Report)
}
