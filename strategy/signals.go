package strategy

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/strategy/internal/async"
)

// Signal is a message that one strategy has published for others, on the same node or on other
// nodes. Each run of a subscriber receives it at most once. The signals of one publisher arrive in
// order, but any of them can be lost, so publish complete values instead of changes.
//
// A Retained or Warmup signal describes the past. Only a subscriber that has called
// [Context.ReceivePastSignals] receives those.
type Signal struct {
	Topic    string
	Data     string    // any bytes, as given to [Context.Publish]
	Strategy string    // name of the publisher
	Node     string    // node on which the publisher runs
	Time     time.Time // of its publication, or of a late event that caused it, by that node's clock
	Seq      uint64    // counts the publisher's signals on Topic, from 1 at each start of its node
	// Missed is the number of the publisher's signals on Topic that this subscriber did not receive
	// directly before this one.
	Missed uint64
	// First is set on the first signal on Topic that arrives from the publisher after the subscriber
	// or the publisher's node has started. Missed is then Seq-1, and cannot include signals from
	// before that node's start.
	First   bool
	TraceID string // for `failshut trace`; empty unless the signal's trace is kept
	// Retained marks the publisher's last signal on Topic, delivered late: at the subscriber's
	// start, or when a link between nodes has opened. An earlier run of the subscriber may have
	// handled it.
	Retained bool
	// Warmup marks a signal that was published during warm-up, or while handling a Retained or
	// Warmup signal. Time is then that of the data or signal that it was derived from. Seq and
	// Missed count these signals separately from the others.
	Warmup bool
}

// SignalHandler receives the signals on the topics given to [Context.SubscribeSignals]. A signal
// that crashes the handler is not delivered again.
type SignalHandler interface {
	OnSignal(c *Context, s Signal) error
}

// SignalRouter connects one run of a strategy to the other strategies. The strategy's actor calls
// its methods, which must not block.
type SignalRouter interface {
	// Subscribe begins to queue the signals on topics. The router announces them with
	// [SignalsQueued].
	Subscribe(topics []string)
	// Publish sends a signal to the subscribers of topic.
	Publish(topic, data string)
	// Queued returns the number of queued signals. The router announces the next arrival again.
	Queued() int
	// Next calls handle with the oldest queued signal, if there is one, and returns its error.
	Next(handle func(Signal) error) error
}

// SignalsQueued returns the actor message that tells a strategy that its [SignalRouter] has signals
// for it. The message waits behind market data, and is accepted even if the mailbox is full.
func SignalsQueued() Message { return Message{kind: gotSignals} }

// Limits on signals. A strategy that exceeds one exits with an error.
const (
	MaxSignalSize = 4096 // bytes of Signal.Data
	maxTopics     = 1024 // that a run of a strategy subscribes to, or one handler call publishes on
)

// SubscribeSignals delivers other strategies' signals on the given topics to OnSignal, from the time
// at which the strategy is ready. For earlier ones, also call [Context.ReceivePastSignals].
//
// The strategy exits with an error if SubscribeSignals is called outside OnStart, if it has no
// OnSignal handler, or if it subscribes to an invalid topic or to more than 1,024.
func (c *Context) SubscribeSignals(topics ...string) {
	if c.valid() {
		c.shell().signals.subscribe(topics)
	}
}

// Publish sends data to the other strategies that subscribe to topic. Like an order, the signal is
// sent when the handler returns nil, and discarded if it fails. Publish never waits for a subscriber
// or for the network. It has no effect in OnStop.
//
// During warm-up the signal is marked Warmup, and reaches only subscribers that have called
// [Context.ReceivePastSignals]. On a live node, a warm-up file yields only the last signal on each
// topic, and none if the strategy has published a later one before a restart.
//
// The strategy exits with an error if the signal fails [Signal.Validate], or if one handler call
// publishes more than 1,024 signals.
func (c *Context) Publish(topic, data string) {
	if c.valid() {
		c.shell().signals.publish(topic, data)
	}
}

// Validate returns an error unless Topic is 1 to 128 printable ASCII characters other than space,
// and Data is at most MaxSignalSize bytes long.
func (s Signal) Validate() error {
	if !async.ValidName(s.Topic) {
		return fmt.Errorf("invalid topic %.200q: want 1 to %d printable ASCII characters without spaces", s.Topic, async.MaxNameLength)
	}
	if len(s.Data) > MaxSignalSize {
		return fmt.Errorf("the signal on topic %q has %d bytes, want at most %d", s.Topic, len(s.Data), MaxSignalSize)
	}
	return nil
}

// ReceivePastSignals makes OnSignal also receive, on all subscribed topics, each publisher's last
// signal (marked Retained) and the signals published during warm-up (marked Warmup). Use it for
// signals that describe a state, such as a trend. Do not use it for commands such as "buy once",
// because a Retained signal arrives again after each restart.
//
// While OnSignal handles such a signal, [Context.WarmingUp] is true, and orders, targets and
// cancels have no effect. So do not skip a signal because it equals the previous one, which may not
// have been traded. Call [Context.Target] for every signal, or remember only those that could
// trade:
//
//	if c.WarmingUp() || x.Data == s.traded {
//		return nil
//	}
//	s.traded = x.Data
//
// The strategy exits with an error if ReceivePastSignals is called outside OnStart.
func (c *Context) ReceivePastSignals() {
	if c.valid() {
		c.shell().signals.includePast()
	}
}

// TradeOnRetained is like [Context.ReceivePastSignals], and lets OnSignal trade on a Retained
// signal that is at most maxAge old and is not a Warmup signal. Use it to act on a signal that was
// published while the strategy was down.
//
// The idempotency keys of OnSignal then derive from the signal, with the limits of [Once]. An order
// is not placed again if an earlier run, which also called TradeOnRetained, placed it for the same
// signal. A target is set again, so it must not depend on the current position.
//
// The strategy exits with an error if TradeOnRetained is called outside OnStart, if maxAge is not
// positive, or if orders.mode is horizon, which can lose idempotency keys.
func (c *Context) TradeOnRetained(maxAge time.Duration) {
	if c.valid() {
		c.shell().signals.tradeOnRetained(maxAge)
	}
}
