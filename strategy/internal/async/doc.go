// Package async runs what a strategy does beside its handlers: background calls, inboxes, messages from
// outside the process, and child actors. Package strategy has the generic functions that users call.
//
// # Arrivals
//
// Every result and every message is an [Arrival]. Any goroutine can put one in the run's [Inbox], which lies
// outside the actor's mailbox, so a flood of them causes no gap in market data. One actor message announces
// them. The [Dispatcher] then handles one for each message of the actor, and after a millisecond the rest
// wait behind the market data again.
//
// Timeouts and refusals are arrivals too, so a recording has all of them. A replay starts no call and no
// child, and only delivers the recorded arrivals.
//
// What a handler starts or sends takes effect only when that handler returns nil, like its orders. Until then
// it waits in a list of functions, which the shell runs with [Dispatcher.Commit].
//
// # Calls
//
// A call runs a function on its own goroutine, and has exactly one result, so results need no bound of their
// own. Results from one place in the source, or with one name, are delivered in the order of their calls.
//
// The idempotency keys of a result's orders derive from the event that made the call. An event that is
// delivered again after a crash therefore calls again, but repeats no order.
//
// On a virtual clock the work runs while the actor waits, and its result arrives after a set delay. Neither
// its duration nor a race between calls can then change a result. The circuit breaker runs on that clock,
// with seeded jitter.
//
// # Outside messages
//
// The sender's goroutine decodes a message, so bad input cannot crash or delay the strategy. Each admitted
// message gets one outcome. The node reports it if the run ends first, because a hung strategy cannot. Once
// the handler has returned nil, that outcome is never "crashed", because a retry could repeat its orders. A
// sender that times out withdraws its message unless the handler has begun, so a stale command is not obeyed.
//
// # Children
//
// A worker function of the strategy's run owns the children's supervisor, so they stop even if the strategy
// hangs. The next run does not wait for them, because it has orders to manage; only its own children do. They
// stop after the strategy, and restart outside the tree's restart limit, so they cannot delay an order manager
// or a feed.
//
// A message waits outside the child's mailbox until that is open. A request (strategy.Ask) is a call whose
// result is the child's reply, and fails when the child's run that received it ends. A native child is an
// actor of package actors, and a foreign one is a protoactor-go actor.
//
// A run is one start of the strategy or of a child. Its fence (actors.Fence) is a guard that it checks before
// a side effect. A run that has hung or was killed is fenced, or abandoned: its goroutine may go on, but what
// it sends is ignored.
//
// Giving up on a child is an arrival. The strategy then exits with an error, so its crash policy applies and
// a replay repeats it.
//
// # Concurrency
//
// The methods of Dispatcher run on the strategy's actor. Inbox, and the runs of children, are safe for
// concurrent use.
//
// # Terms
//
// The shell, in package strategy, is the actor that calls the user's handlers. An event's root
// (orderkey.Root) identifies it, and the keys of its orders derive from that. Warm-up is the
// delivery of past data, which places no orders. A missed bar ended while the strategy was down. A
// replay repeats a recorded run from its tape, and compares decisions, such as calls and messages,
// with the recorded ones. A deterministic system runs on a virtual clock, as in a backtest. Package
// run describes the shared run.State.
package async
