// Package fix is a FIX 4.4 acceptor for the simulated exchange, built on QuickFIX/Go. It translates
// between FIX messages and a sim.Port, so FIX clients and in-process clients share the same
// matching, fault injection and audit log.
//
// The acceptor numbers, stores and resends messages; the exchange validates orders. In the audit
// log, requests have their FIX sequence numbers, but replies have the exchange's internal numbers.
package fix
