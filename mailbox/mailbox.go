// Package mailbox provides a bounded, multi-producer, single-consumer queue with explicit
// backpressure. Offer never blocks and reports whether the message was accepted. A mailbox has up
// to four queues, called lanes, each with its own capacity and overflow policy. They are served in
// strict priority order, so a cancel never waits behind market data.
//
// No message is lost silently: accepted = handled + dropped + queued holds at all times. The
// package does not depend on actors, starts no goroutines and uses only the clock it is given.
package mailbox

import (
	"errors"
	"strconv"
)

// Lane identifies one of a mailbox's priority queues. Lower numbers are always served first, and
// lanes do not share capacity. The zero value is invalid.
type Lane uint8

// The priority queues of a mailbox, in the order in which they are served.
const (
	Control  Lane = iota + 1 // urgent requests, such as order cancels
	Reports                  // execution reports and replies
	Commands                 // new orders and other requests
	Data                     // market data
)

const laneCount = 4

var laneNames = [laneCount + 1]string{"invalid", "control", "reports", "commands", "data"}

// Valid reports whether l is one of a mailbox's four priority queues.
func (l Lane) Valid() bool { return l >= Control && l <= Data }

// String returns the lower-case name of the priority queue, or "invalid(N)".
func (l Lane) String() string {
	if !l.Valid() {
		return "invalid(" + strconv.Itoa(int(l)) + ")"
	}
	return laneNames[l]
}

// Policy decides what a full mailbox queue does with a new message. The zero value is invalid, so a
// policy must be chosen explicitly.
type Policy uint8

// Overflow policies for a full mailbox queue. Every queue allows Reject. The Reports queue also
// allows Block, the Commands queue also allows DropNewest, and the Data queue allows all policies.
const (
	Reject     Policy = iota + 1 // the sender gets ErrFull
	DropNewest                   // like Reject, and the new message also goes to the dead-letter sink
	DropOldest                   // the oldest message goes to the dead-letter sink to make room
	Conflate                     // a newer State replaces the queued one with the same key; see Description
	Block                        // Offer returns ErrFull, and OfferWait waits for room
)

var policyNames = [...]string{"invalid", "reject", "drop_newest", "drop_oldest", "conflate", "block"}

// String returns the lower-case name of the policy, or "invalid(N)".
func (p Policy) String() string {
	if p < Reject || p > Block {
		return "invalid(" + strconv.Itoa(int(p)) + ")"
	}
	return policyNames[p]
}

// Reason describes why a message was rejected or dropped. The zero value is invalid.
type Reason uint8

// The reasons for rejecting a new message, followed by those for dropping a queued one.
const (
	Full      Reason = iota + 1 // no room in the lane
	Suspended                   // the mailbox is suspended and accepts only Control
	Closed                      // the mailbox is closed
	Policing                    // the lane does not exist, or its policy does not allow the call
	Cancelled                   // the context of an OfferWait ended
	Gapped                      // this Event, or an earlier one with its key, did not fit
	Keys                        // the lane has reached MaxKeys

	Stopped    // dropped: the owner stopped
	Restarted  // dropped: the owner failed and will be restarted
	Abandoned  // dropped: the owner hung and was abandoned
	Expired    // dropped or rejected: its deadline or TTL passed
	Overflow   // dropped: made room for a newer one
	Conflated  // dropped: superseded by a State or Barrier, or a duplicate Control message
	Stale      // dropped: a newer State with its key was already queued
	Poison     // dropped: quarantined for repeatedly crashing its owner
	Shutdown   // dropped: the whole system stopped
	HandedOn   // moved to the restarted owner's mailbox and counted again there
	reasonsEnd // one past the last reason
)

var reasonNames = [reasonsEnd]string{
	"invalid", "full", "suspended", "closed", "policy", "cancelled", "gapped", "keys",
	"stopped", "restarted", "abandoned", "expired", "overflow", "conflated", "stale", "poison", "shutdown", "handed_on",
}

// String returns the lower-case name used in metrics and reports.
func (r Reason) String() string {
	if r == 0 || r >= reasonsEnd {
		return "invalid(" + strconv.Itoa(int(r)) + ")"
	}
	return reasonNames[r]
}

// Errors returned by Offer and OfferWait. They are not wrapped, so a rejection does not allocate.
var (
	// ErrFull means that the message's priority queue has reached its limit on messages or on
	// distinct keys.
	ErrFull = errors.New("mailbox: full")
	// ErrClosed means that the mailbox is permanently closed.
	ErrClosed = errors.New("mailbox: closed")
	// ErrSuspended means that the mailbox is paused and accepts only top-priority ([Control])
	// messages.
	ErrSuspended = errors.New("mailbox: suspended")
	// ErrExpired means that the message's deadline has passed.
	ErrExpired = errors.New("mailbox: message expired")
	// ErrGapped means that an [Event] message, this one or an earlier one with the same key, was
	// lost because its queue was full. The consumer is notified of the gap, and further events for
	// that key are rejected until a snapshot is offered. Wake the consumer on this error too,
	// because the notification may be the only message queued.
	ErrGapped = errors.New("mailbox: message dropped; the receiver is notified of the loss")
	// ErrPolicy means that the message's priority queue is not configured, or that its overflow
	// policy does not allow the operation or message kind.
	ErrPolicy = errors.New("mailbox: operation not allowed by the mailbox's overflow policy")
)

// ErrConfig is wrapped by every error from New.
var ErrConfig = errors.New("mailbox: invalid configuration")

// Signal is a set of out-of-band flags whose meaning the mailbox's owner defines.
type Signal uint32

// Item is a message returned by Take, with its metadata.
type Item[M any] struct {
	// Message is the value that was offered.
	Message M
	// Lane is the priority queue that held the message.
	Lane Lane
	// At is the Config.Now time at which the message was accepted, or 0 if the message was not
	// timestamped.
	At int64
	// Coalesced describes the older queued updates that this message replaced (conflation).
	Coalesced Coalesced
}

// DeadLetter is a message that will never be delivered, together with the reason. It was either
// dropped after being accepted, or rejected by a full queue with the DropNewest policy.
type DeadLetter[M any] = Letter[M]

// Letter is the original name of [DeadLetter].
//
// Deprecated: Use [DeadLetter].
type Letter[M any] struct {
	Message M
	Lane    Lane
	Reason  Reason
	// At is the Config.Now time at which the message was accepted, or 0 if the message was not
	// timestamped.
	At int64
}
