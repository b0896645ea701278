package mailbox

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// LaneConfig configures one of a mailbox's priority queues.
type LaneConfig struct {
	// Cap is the exact capacity in messages. Zero disables the lane.
	Cap int
	// Policy decides what happens when the lane is full. It is required if Cap is positive.
	Policy Policy
	// TTL is how long a message may stay queued before Take drops it as expired. Zero means no
	// limit. It requires Config.Now and is allowed only on Commands and Data.
	TTL time.Duration
	// Prealloc allocates the full capacity up front instead of growing on demand.
	Prealloc bool
}

// Config configures a mailbox. At least one of its priority queues must have a capacity.
type Config struct {
	// Class labels the mailbox in events and metrics. Use a small, fixed set of values.
	Class string
	// Lanes are indexed by Lane-1: Control, Reports, Commands, Data.
	Lanes [laneCount]LaneConfig
	// MaxKeys limits the distinct keys in a conflating lane and must be 0 if there is none. Each
	// key reserves one slot for a Barrier, so the lane's Cap must be greater.
	MaxKeys int
	// Now returns monotonic nanoseconds. If it is nil, message ages are not tracked. It runs with
	// the mailbox locked and must not call the mailbox.
	Now func() int64
	// EasyWake skips the extra timestamp that measures wake-up latency when a message reaches an
	// empty mailbox. Set it if the sender and consumer share a goroutine.
	EasyWake bool
	// Prompt, if set, skips that timestamp whenever it returns true. It should do so only if the
	// consumer is about to take the message. It runs with the mailbox locked, like Now.
	Prompt func() bool
	// Events holds optional hooks for metrics and logging.
	Events Events
}

// One returns the configuration of a mailbox without priorities: a single queue, the [Data] lane,
// with the given capacity and overflow policy.
func One(capacity int, p Policy) Config {
	var c Config
	c.Lanes[Data-1] = LaneConfig{Cap: capacity, Policy: p}
	return c
}

// DefaultConfig returns a mailbox configuration with four priority queues. Their capacities are
// 1088 for Control (cancels for 1024 open orders, plus 64), 4096 for Reports, 1024 for Commands and
// 8192 for Data. The overflow policy is [Block] for Reports and [Reject] for the others.
func DefaultConfig(class string) Config {
	c := Config{Class: class}
	c.Lanes[Control-1] = LaneConfig{Cap: 1088, Policy: Reject}
	c.Lanes[Reports-1] = LaneConfig{Cap: 4096, Policy: Block}
	c.Lanes[Commands-1] = LaneConfig{Cap: 1024, Policy: Reject}
	c.Lanes[Data-1] = LaneConfig{Cap: 8192, Policy: Reject}
	return c
}

// Validate returns an error that wraps ErrConfig and lists every invalid setting, or nil.
func (c Config) Validate() error {
	var errs []error
	lanes := 0
	for i, lc := range c.Lanes {
		errs = append(errs, lc.validate(Lane(i+1))...)
		if lc.TTL > 0 && c.Now == nil {
			errs = append(errs, fmt.Errorf("mailbox lane %s: ttl = %s requires Config.Now, the clock used to expire messages", Lane(i+1), lc.TTL))
		}
		if lc.Cap > 0 {
			lanes++
		}
	}
	if lanes == 0 {
		errs = append(errs, errors.New("no lane has a capacity; a mailbox needs at least one lane (queue) with a capacity above 0"))
	}
	errs = append(errs, c.validateKeys()...)
	if len(errs) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrConfig, errors.Join(errs...))
}

// validateKeys checks MaxKeys against Data, the only lane that can conflate.
func (c Config) validateKeys() []error {
	data := c.Lanes[Data-1]
	switch {
	case data.Policy != Conflate || data.Cap <= 0:
		if c.MaxKeys != 0 {
			return []error{fmt.Errorf("max keys = %d, want 0 because no mailbox queue conflates messages by key", c.MaxKeys)}
		}
	case c.MaxKeys < 1:
		return []error{fmt.Errorf("max keys = %d, want at least 1 conflation key with mailbox policy %s", c.MaxKeys, Conflate)}
	case data.Cap <= c.MaxKeys:
		return []error{fmt.Errorf("mailbox lane %s: cap = %d, want more than max keys = %d so that every conflation key fits", Data, data.Cap, c.MaxKeys)}
	case data.Cap > maxNodes:
		return []error{fmt.Errorf("mailbox lane %s: cap = %d, want at most %d with policy %s", Data, data.Cap, maxNodes, Conflate)}
	}
	return nil
}

func (lc LaneConfig) validate(l Lane) []error {
	var errs []error
	if lc.Cap < 0 {
		errs = append(errs, fmt.Errorf("mailbox lane %s: cap = %d, want 0 or more", l, lc.Cap))
	}
	if lc.TTL < 0 || lc.TTL > 0 && !mayAge(l) {
		errs = append(errs, fmt.Errorf("mailbox lane %s: ttl = %s, want 0 because messages in this queue cannot expire", l, lc.TTL))
	}
	if lc.Cap == 0 {
		return errs
	}
	if allowed := policiesOf(l); !slices.Contains(allowed, lc.Policy) {
		errs = append(errs, fmt.Errorf("mailbox lane %s: policy = %s, want one of %v", l, lc.Policy, allowed))
	}
	return errs
}

// policiesOf returns the policies allowed for a lane. Cancels must not be dropped or block their
// sender, reports must not be dropped, and an accepted command must not be evicted.
func policiesOf(l Lane) []Policy {
	switch l {
	case Control:
		return []Policy{Reject}
	case Reports:
		return []Policy{Reject, Block}
	case Commands:
		return []Policy{Reject, DropNewest}
	default:
		return []Policy{Reject, DropNewest, DropOldest, Conflate, Block}
	}
}

// Option configures mailbox behaviour that depends on the message type.
type Option[M any] func(*Box[M])

// ByLane sets the function f that selects the priority queue for each message. It is required if
// the mailbox has more than one queue. f must be pure and is called once per offered message,
// before the mailbox is locked.
func ByLane[M any](f func(M) Lane) Option[M] { return func(b *Box[M]) { b.byLane = f } }

// Sink sets the callback f for messages that will never be delivered (dead letters). It receives
// accepted messages that were later dropped, and messages rejected by a full queue with the
// DropNewest policy. f is called from Close, Offer or Take without the lock held. It must not block
// and may keep its argument. Concurrent offers may call it out of order.
func Sink[M any](f func(DeadLetter[M])) Option[M] { return func(b *Box[M]) { b.sink = f } }
