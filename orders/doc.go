// Package orders sends risk-checked orders to a venue and tracks their state and the resulting
// positions across crashes and disconnects. It guarantees that:
//   - an order is sent at most once, and is UNKNOWN while its outcome is uncertain;
//   - every execution counts exactly once;
//   - a cancel needs no journal, risk permit or cluster leader;
//   - the exposure reported to the risk gate is never less than the worst case;
//   - replaying the same journal records produces the same state.
//
// [Machine] is the order state machine, with no goroutines, clock or I/O. [Manager] connects it to
// a journal, a risk gate and a [Gateway]. [Account] runs a Manager and its venue session as
// supervised actors.
//
// Quantities and prices are in units of 1e-9. Monotonic times are nanoseconds, as in
// risk.Reading.Mono.
package orders
