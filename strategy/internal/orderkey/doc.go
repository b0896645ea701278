// Package orderkey derives the idempotency keys of a strategy's orders.
//
// The order manager places at most one order for each key. A strategy that crashes can get the same
// event again, and must then request its orders under the same keys. A running counter would differ
// after the restart, so a key derives from the input: it combines the identity of the triggering
// event with the order's index among that event's requests. Users see a key as a strategy.Decision,
// and the journal stores it as a risk.Cause of 24 bytes:
//
//	byte  0       the type of the event
//	bytes 1-20    the identity of the event, in a layout that depends on its type
//	byte  21      [PartByte], which is zero unless one request needs several orders
//	bytes 22-23   the index of the request, counting from 1
//
// The first 21 bytes are the event's [Root]. Two kinds of key have no root, but a type and a hash:
// those that a user names with [Once], and those of a stand-in. A stand-in is a run without
// handlers that continues the exits of a strategy which is down. It gets the same order events as
// the strategy's next run, so if it used their keys, a handler's order would be dropped as a
// repeat.
//
// Most roots include the incarnation, a number that increases with each start of the process,
// because feed positions and the monotonic clock can repeat after a restart. A place is the 1-based
// index of an instrument among the strategy's contracts.
//
// Journals outlast releases, so no layout, type byte or hashed text may change. The functions are
// pure, except that [Moments] keeps counts and is not safe for concurrent use.
package orderkey
