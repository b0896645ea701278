// Package fix is a FIX 4.4 and 4.2 order entry client, built on quickfixgo. It provides the venue
// session ([orders.Line]) that an order manager uses.
//
// An order is never resent, and is reported as unsent only if that is certain. Cancels take
// priority over orders. The client logs on only when asked to and stores no messages; the inbound
// sequence number comes from the order journal. DESIGN.md gives the reasons.
package fix
