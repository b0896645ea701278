// Package request holds what all of a strategy's requests have in common, so that the packages
// target, bracket and opening need not import each other.
//
// A request is something that a strategy has asked for: a plain order, a target position, a resting
// order or a bracket. A target and a resting order are also called goals, because the runtime sends
// orders until it has reached them. An exit reduces a position, and an entry adds risk.
//
// # From a request to an order
//
// Each request becomes one or more values of [Order]: an intent for the order manager, its
// idempotency key, and what the runtime must remember about it. Package exec buffers these until
// the handler has returned, checks them and submits them. A request that cannot go ahead is one of:
//
//   - Refused. The runtime, the order manager or the risk gate has stopped its order before the
//     venue. [IsTransient] says whether waiting can help.
//   - Rejected, by the venue. [Setbacks] delays the next attempt.
//   - Held. It waits, for a price or for the open, say, and is reviewed on a timer.
//   - Lapsed or ended. It waits no longer, and has not traded in full.
//
// None of these is an error of the handler, so a strategy needs no check after each order. Each has
// a reason, a short string from reasons.go or from the layer that refused the order.
//
// # Who is informed
//
// The strategy gets an [Event] in OnOrder. [Events] queues those that the runtime generates itself,
// and throttles refusals, so that a strategy which retries on each one cannot spin. Operators get
// metrics and alerts through the [Reporter], and a [Status] for each request that waits or has
// ended. The node pages if an exit ends unreached.
//
// # Backoff
//
// The backoff after a rejection belongs to the instrument and side, not to the request. Otherwise a
// strategy that changes its target on every tick would reset it, and keep its stop lifted. To lift
// a stop is to cancel it so that an exit can use its quantity, which leaves the position
// unprotected. The backoff is not stored, so a restart tries at once.
//
// Times of type int64 are monotonic nanoseconds. Everything here runs on the goroutine of the
// strategy's actor, and nothing is safe for concurrent use.
package request
