// Package risk implements pre-trade risk controls that fail closed. An order is refused if a
// required limit is unset, market data is stale, the node's trading lease has expired or a kill
// switch is active. Cancels are always allowed.
//
// Limits are set in the node's configuration; docs/reference/controls.md lists the controls. A
// trading strategy needs only these names:
//   - [Mode] says which orders may be sent: [Open], [ReduceOnly], [CancelOnly] or [Closed].
//   - [Code] says why an order was refused or trading is restricted.
//   - [Scope] names the account, strategy and instrument that a limit or mode applies to.
//   - [Intent] is an order request, as passed to strategy.Context.Place.
//
// # Runtime plumbing
//
// The node and the order manager use the other names.
//
// Each process has one [Engine], with a [Gate] for each account. [Gate.Check] checks an Intent,
// reserves its exposure and returns a single-use [Permit] to send it, or a [Refusal]. A [Case]
// records the inputs of a refusal. [Engine.Trip] is the kill switch: it sets a [Latch] that
// restricts trading until an operator resets it.
//
// To enforce limits across a cluster, a replicated state machine ([Machine]) allocates each account
// a share of every exposure [Limit] in advance. The gate checks orders against that share locally.
// The [Holder] requests shares and renews the node's time-limited right to trade ([Permission]). A
// timeout can stop trading but never frees a failed node's share, so limits do not depend on
// clocks.
//
// The package opens no sockets, and its rules take the time as an argument.
//
// # Files
//
// DESIGN.md gives the invariants. The source files, by topic:
//   - Basic types: intent.go, mode.go, scope.go, refusal.go, indexes.go.
//   - Engine and configuration: engine.go, controls.go, currency.go, configcheck.go, additions.go,
//     dependency.go.
//   - Limits: limits.go, limitcache.go, limitrows.go, limitgroup.go, usage.go.
//   - Pre-trade checks: gate.go, bounds.go, shortcut.go, price.go, collar.go, stop.go, exit.go,
//     phase.go, rate.go, venuerate.go, duplicate.go, selftrade.go, parent.go, replace.go,
//     ordersize.go, throttles.go, room.go, obstacle.go, permit.go.
//   - Exposure of an account: exposure.go, leaf.go, reserve.go, hold.go, ids.go, view.go,
//     layout.go.
//   - Inputs of a refusal: case.go, caseof.go.
//   - Loss limits: loss.go, mark.go, baseline.go, passedstops.go, split.go, daycopy.go,
//     lossreport.go.
//   - Kill switches: trip.go, tripaccount.go, tripstops.go, tripstore.go, tripfiles.go,
//     tripsync.go, savelatch.go, peers.go, exemption.go, quarantine.go, break.go.
//   - Replicated ledger: machine.go, ledger.go, apply.go, applylimits.go, shards.go,
//     cellchanges.go, digests.go, log.go, recovery.go, params.go, records.go.
//   - Stored formats: command.go, encoding.go, codec.go, snapshot.go.
//   - Holder and trading lease: holder.go, actor.go, start.go, message.go, notices.go, propose.go,
//     permission.go, clock.go, sessions.go.
//   - Shares of limits: sync.go, plan.go, headroom.go, refresh.go, bitset.go.
//   - Opening for trading: leader.go, opening.go, consent.go, scopemode.go.
//   - Failover and account moves: failover.go, eviction.go, owners.go, standbys.go, takeover.go,
//     move.go, together.go, succession.go, vacancies.go, operatorfence.go, attest.go.
//   - Operator requests and status: requests.go, approval.go, pending.go, status.go, gatez.go.
//   - Former names: deprecated.go.
package risk
