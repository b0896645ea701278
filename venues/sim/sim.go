// Package sim is a simulated exchange for testing trading systems. It provides a price-time
// matching engine, seeded background order flow, fault injection, an ITCH market data feed and a
// paper venue that fills orders against recorded data.
//
// Every request, order change and trade is written to an audit log, the ledger, before clients
// learn of it. Package ledger uses that record to verify a client, for example that no order was
// sent twice and that positions agree.
//
// Engine is a deterministic state machine: each input carries its time, and the same inputs produce
// the same ledger byte for byte. Venue connects it to a ledger and to clients, and Exchange runs a
// Venue as an actor. Clients use the Port interface, either through Gateway or through the FIX
// acceptor in venues/fix.
package sim
