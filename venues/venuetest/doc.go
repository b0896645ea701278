// Package venuetest tests venue adapters without a real venue.
//
// An [Exchange] is one account at the simulated exchange, with the orders, fills, balances and
// faults of a typical HTTP or WebSocket venue. A protocol mock translates a venue's wire format
// into calls of an Exchange, and needs no state or fault handling of its own.
//
// [Run] is the conformance suite: it trades through a driver and its mock while the Exchange
// misbehaves.
package venuetest
