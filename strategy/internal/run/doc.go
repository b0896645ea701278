// Package run holds the state that the components of the strategy runtime share, and the rules that
// depend on nothing else.
//
// A run is one incarnation of a strategy, from its start to its exit. The shell, in package
// strategy, is the actor that receives messages and calls the user's handlers. It passes their
// requests to the components: bars, timers, exec and the packages that exec uses. Each component
// holds a pointer to the run's one [State], which has the settings, the progress of the start, the
// event that is being handled, and the strategy's orders and positions.
//
// # Ownership
//
// Only the shell assigns the fields of State. A component reads them freely, but changes them only
// through methods, such as [State.NextKey] and [State.EnterSource]. The possible changes are
// therefore few and named, and no component can replace the current event unnoticed.
// archtest.RunState enforces this. It reads only the syntax, so a component must hold the State in
// a field named run or a variable named rs.
//
// State belongs to the goroutine of the strategy's actor, and is not safe for concurrent use.
//
// # The phases of a start
//
// State.Startup passes through these phases in order, and skips those that have nothing to do:
//
//	attaching     the order manager has yet to supply positions and open orders
//	restoring     the strategy gets its saved state
//	OnStart       that handler runs; orders are refused
//	announcing    the run reports that it is ready
//	loading       past bars load; brackets are managed, but no handler runs
//	warming       past data is replayed to the handlers
//	catching up   the events of the downtime are delivered, and stored requests resume
//	live          the handlers get current events
//
// Only a run that commits its state to the order journal loads and catches up; a backtest does not.
// There are two detours. If the past bars are overdue and the strategy has a position or an open
// order, it gets its order events and timers without them, and may only reduce until it has had the
// bars. And after a feed outage, a live run catches up again on the bars that it has lost (a
// refill). Components do not compare phases. They ask what the phase allows.
//
// # The current event
//
// Before each handler call the shell describes the event:
//
//   - Its root identifies it. The idempotency keys of its orders derive from that (see package
//     orderkey), so an event that is handled again after a crash repeats no order.
//   - Its [Source] says where it comes from. It is live; or warm-up data, which only rebuilds
//     indicators and fields; or missed, which means due while the strategy was down; or a past
//     signal or message. Only live and missed events can lead to orders.
//   - Its [Origin] names the few kinds of handler whose targets are treated specially. For example,
//     a target that OnFill sets is a hedge.
//   - Its [EventDate] says when it happened, which gives its age.
//
// # Late events
//
// An event can be handled late because the strategy was down, or because it is overloaded. One pure
// function, [Permit], decides from the event's source, kind and age what its handler may do, so
// both cases share a rule. An exit is an order that reduces a position, and an entry one that adds
// risk. Age never prevents an exit. Without the option Within, which sets its own bounds:
//
//	a live event up to FreshFor old              may enter at any price
//	a live timer, until its session has closed   may enter at any price
//	an older live bar, until the next has ended  may enter near the bar's price
//	any other older event, and a missed one      may only reduce
//
// Whatever its age, an event may only reduce once a later fill has changed the position that it
// belongs to. So may a timer whose session has closed.
//
// The delay of the feed, which the node measures, adds to the age that bounds an entry. It does not
// move the event's time, because that time decides which fills an exit leaves open, and an estimate
// must not cut an exit. Signals and messages therefore carry the delay beside their time; see
// [State.LateDelay].
//
// # Rules and recordings
//
// A run can be recorded, and replayed later. The recording holds what the run has read from
// outside, such as quotes and gates, so adding or removing such a read changes behaviour. An older
// recording replays under the rules of its version. Backtests and "continuity: false" also differ
// from live trading. Each difference has a named predicate in a file of rules: rules.go here if
// several packages share it, and otherwise that of bracket, exec, timers or the shell.
//
// # Terms
//
//   - An instant is a monotonic time in nanoseconds. A market.Timestamp is a wall-clock time.
//   - A place is a 1-based index into Config.Contracts, so that 0 can mean no instrument. The
//     values of State.Indexes, however, are 0-based.
//   - A commit stores the strategy's state with its orders in the order journal, as entries: keys
//     with values. State.Stored has the entries that earlier runs have left.
//   - A target is a position that the strategy asks for, and that the runtime sends orders to reach.
//   - The gate is the risk engine's pre-trade check, and its mode says what may be traded.
//   - An order is UNKNOWN while the order manager cannot tell whether the venue has it.
//   - To lift a stop is to cancel it so that another exit can use its quantity.
//   - A stand-in is a run without handlers that continues the exits of a strategy which is down.
package run
