// Package fix is a FIX 4.4 acceptor for the simulated exchange, built on QuickFIX/Go. It translates
// between FIX messages and a sim.Port, so FIX clients and in-process clients share the same
// matching, fault injection and ledger.
//
// The acceptor numbers, stores and resends messages; the exchange validates orders. The ledger
// records the FIX sequence numbers of requests, but the exchange's own numbering of replies.
package fix
