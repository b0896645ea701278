package link

import (
	"fmt"
	"sync/atomic"
)

// Reason is the cause of a rejected or aborted connection. The zero value means none.
type Reason uint8

// The reasons for rejecting or aborting a connection.
const (
	Missing   Reason = iota + 1 // the peer presented no certificate
	Expired                     // the certificate has expired or is not yet valid
	Foreign                     // the certificate has an untrusted CA or the wrong key usage
	Misnamed                    // the certificate does not name a node, or not the dialed node
	Stranger                    // the peer is not a current member
	Handshake                   // the TLS 1.3 handshake failed or timed out
	Abroad                      // an unencrypted connection used a non-loopback address
	Crowded                     // a connection limit was reached
	Garbled                     // the peer sent a malformed or unexpected frame
	Elsewhere                   // the peer belongs to another cluster
	Impostor                    // the peer claimed to be another node
	Silent                      // a read timed out
	Stuck                       // the peer is not reading: a write timed out or the response queue is full
	reasonsEnd
)

var reasonNames = [reasonsEnd]string{
	"none", "missing", "expired", "foreign", "misnamed", "stranger", "handshake", "abroad", "crowded",
	"garbled", "elsewhere", "impostor", "silent", "stuck",
}

// String returns the name used in metrics and logs.
func (r Reason) String() string {
	if r >= reasonsEnd {
		return fmt.Sprintf("reason(%d)", uint8(r))
	}
	return reasonNames[r]
}

// Refusal describes an inbound or outbound connection that was rejected or aborted.
type Refusal struct {
	Reason Reason
	Node   string // peer name, if known
	Addr   string // remote address
	Err    error
}

// Error returns the reason, the peer and the underlying error.
func (r *Refusal) Error() string {
	return fmt.Sprintf("%s: %s (%s): %v", r.Reason, r.Addr, r.Node, r.Err)
}

// Unwrap returns the underlying error.
func (r *Refusal) Unwrap() error { return r.Err }

func refuse(r Reason, format string, args ...any) *Refusal {
	return &Refusal{Reason: r, Err: fmt.Errorf(format, args...)}
}

// Refusals holds counts of rejected or aborted connections, indexed by Reason.
type Refusals [reasonsEnd]uint64

// refusals holds the atomic counters behind Refusals.
type refusals [reasonsEnd]atomic.Uint64

func (r *refusals) read() (all Refusals) {
	for i := range r {
		all[i] = r[i].Load()
	}
	return all
}
