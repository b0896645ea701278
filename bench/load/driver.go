// Package load generates benchmark workloads for message queues. Any system that implements
// [Driver] runs with the same schedule, handler and histogram, so the results are comparable.
//
// Scheduled workloads are open loop: latency is measured from a message's scheduled send time, so a
// stalled sender cannot hide delays (coordinated omission).
package load

import (
	"context"
	"errors"
)

// Message is the 32-byte benchmark payload. Drivers pass it by value where they can.
type Message struct {
	Due    int64  // scheduled send time, in nanoseconds since the run started
	Seq    uint64 // starts at 1 for each sender
	Sender uint32
	Lane   Lane
	Key    uint16 // conflation key, such as an instrument
	_      [7]byte
}

// Lane is a message's priority class. The zero value is Data.
type Lane uint8

// Priority classes.
const (
	Data   Lane = iota // normal priority
	Cancel             // delivered ahead of queued data
)

// Traits describes the features of a system under test.
type Traits struct {
	// Bounded means that a full queue refuses messages or blocks the sender instead of growing.
	Bounded bool
	// Lanes means that Cancel messages overtake Data messages.
	Lanes bool
	// Conflates means that a new message replaces a queued message with the same key.
	Conflates bool
	// Spins means that the receiver busy-polls, and so needs a core of its own.
	Spins bool
}

// Setup configures the message consumer that a [Driver] starts for one benchmark run.
type Setup struct {
	// Capacity is the maximum number of queued Data messages in a bounded system.
	Capacity int
	// Lanes is true if the workload sends Cancel messages.
	Lanes bool
	// Keys is the number of distinct Message.Key values, or 0 if keys are unused. A conflating
	// receiver requires it.
	Keys int
	// Handle must be called for each delivered message, one at a time. It never blocks.
	Handle func(Message)
}

// Driver adapts a system under test. Open and Pair may be called again after the previous result is
// closed.
type Driver interface {
	// Name and Version identify the system in results.
	Name() string
	Version() string
	Traits() Traits
	// Open starts one receiver.
	Open(ctx context.Context, s Setup) (Receiver, error)
	// Pair starts two receivers that pass one message back and forth, incrementing its Seq. Each
	// calls turn on receipt, and the exchange stops when turn returns false.
	Pair(ctx context.Context, turn func(Message) bool) (Pair, error)
}

// Receiver is a running message consumer.
type Receiver interface {
	// Senders runs f on n goroutines, each with its own Sender, and waits for them to return.
	Senders(n int, f func(i int, s Sender)) error
	// Dropped returns the number of messages accepted and later discarded, or 0 if that is unknown.
	Dropped() uint64
	// Close stops the receiver. It need not handle queued messages first.
	Close() error
}

// Sender sends to one receiver from one goroutine.
type Sender interface {
	// Offer sends m without blocking and reports whether it was accepted.
	Offer(m Message) bool
	// Send sends m, blocking while the queue is full.
	Send(m Message) error
}

// Pair is two receivers that pass a message back and forth.
type Pair interface {
	// Kick sends the initial message to the first receiver.
	Kick(m Message) error
	Close() error
}

// Errors returned by workloads and drivers.
var (
	// ErrNotPossible means that the system lacks a feature that the workload needs.
	ErrNotPossible = errors.New("benchmark is not possible with this actor system")
	// ErrNoSpareCore means that no core is available for a busy-polling receiver.
	ErrNoSpareCore = errors.New("no spare core")
	// ErrUnbalanced means that some messages were neither handled, refused nor dropped. It
	// indicates a bug in the system or its driver.
	ErrUnbalanced = errors.New("the number of messages sent differs from the number handled, refused and dropped")
)
