// Package orders sends risk-checked orders to a venue and tracks their state and the resulting
// positions across crashes and disconnects. A trading strategy places orders through package
// strategy instead. A venue adapter (see package venues) needs only these names:
//   - Every adapter: the requests [New], [Cancel] and [Question], and an order's [Status].
//   - An adapter that runs its own session: [Line], [Gateway], [Replace], [SessionCallbacks], and
//     the [Inbound] messages, such as [Report], [PositionReport] and [Link].
//
// # Guarantees
//
//   - An order takes effect at most once, and is UNKNOWN while its outcome is uncertain.
//   - Every execution counts exactly once.
//   - A cancel needs no journal, risk permit or cluster leader.
//   - The exposure reported to the risk gate is never less than the worst case.
//   - Replaying the same journal records produces the same state.
//
// Quantities and prices are in units of 1e-9. Monotonic times are nanoseconds, as in
// risk.Reading.Mono.
//
// # Runtime plumbing
//
// The node uses the other names to run an account:
//   - [Machine] is the order state machine, with no goroutines, clock or I/O. It turns each [Input]
//     into [Output] values.
//   - [Manager] connects it to a journal ([Log]), a risk gate ([Gate]) and a [Gateway]. It receives
//     a [Message], such as [Place], and reports each change as an [Event].
//   - [Account] runs a Manager and its venue session as supervised actors.
//   - [AccountStatus], [Blotter] and [History] serve the admin API and the command line.
//
// DESIGN.md gives the invariants and the components.
package orders
