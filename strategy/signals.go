package strategy

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"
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
	MaxSignalSize  = 4096 // bytes of Signal.Data
	maxTopicLength = 128
	maxTopics      = 1024 // that a run of a strategy subscribes to, or one handler call publishes on
)

// SubscribeSignals delivers other strategies' signals on the given topics to OnSignal, from the time
// at which the strategy is ready. For earlier ones, also call [Context.ReceivePastSignals].
//
// The strategy exits with an error if SubscribeSignals is called outside OnStart, if it has no
// OnSignal handler, or if it subscribes to an invalid topic or to more than 1,024.
func (c *Context) SubscribeSignals(topics ...string) {
	if c.valid() {
		c.s.signals.subscribe(topics)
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
		c.s.signals.publish(topic, data)
	}
}

// Validate returns an error unless Topic is 1 to 128 printable ASCII characters other than space,
// and Data is at most MaxSignalSize bytes long.
func (s Signal) Validate() error {
	valid := s.Topic != "" && len(s.Topic) <= maxTopicLength
	for i := 0; valid && i < len(s.Topic); i++ {
		valid = s.Topic[i] > ' ' && s.Topic[i] <= '~'
	}
	if !valid {
		return fmt.Errorf("invalid topic %.200q: want 1 to %d printable ASCII characters without spaces", s.Topic, maxTopicLength)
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
		c.s.signals.includePast()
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
		c.s.signals.tradeOnRetained(maxAge)
	}
}

// signals owns a strategy's subscriptions to signals, and the signals that it has yet to publish.
type signals struct {
	*runState
	deliver func(root, Signal) error

	topics  []string        // subscribed in OnStart
	pending []pendingSignal // published by the current handler
	due     int             // announced signals that have not been handled yet

	// Retained and warm-up signals.
	wanted   bool          // see ReceivePastSignals
	tradeAge time.Duration // see TradeOnRetained; 0 if it was not called

	handling  bool      // OnSignal has such a signal
	published time.Time // its Time

	held   []pendingSignal // the last on each topic, while a warm-up file is replayed
	heldAt map[string]int  // index into held, by topic
}

func newSignals(run *runState, deliver func(root, Signal) error) signals {
	return signals{runState: run, deliver: deliver}
}

func (s *signals) hasPending() bool { return len(s.pending) > 0 }

func (s *signals) hasTopic(topic string) bool { return slices.Contains(s.topics, topic) }

type pendingSignal struct {
	topic, data string
	warmup      bool
	at          time.Time     // of a warm-up signal or a late event; otherwise zero
	delay       time.Duration // see lateDelay
}

func (s *signals) subscribe(topics []string) {
	switch {
	case !s.startup.inOnStart():
		s.fail("SubscribeSignals called outside OnStart")
	case s.on.signal == nil:
		s.fail("SubscribeSignals needs the method OnSignal(*strategy.Context, strategy.Signal) error, " +
			"or Needs.Signals for an actor")
	case len(s.topics)+len(topics) > maxTopics:
		s.fail("SubscribeSignals: %d topics, want at most %d", len(s.topics)+len(topics), maxTopics)
	}
	for _, topic := range topics {
		if err := (Signal{Topic: topic}).Validate(); err != nil {
			s.fail("SubscribeSignals: %w", err)
		}
	}
	s.topics = append(s.topics, topics...)
}

func (s *signals) publish(topic, data string) {
	switch err := (Signal{Topic: topic, Data: data}).Validate(); {
	case err != nil:
		s.fail("Publish: %w", err)
	case len(s.pending) == maxTopics:
		s.fail("Publish: more than %d signals in one handler call", maxTopics)
	case !s.stopping && !s.startup.rebuilding() && s.cfg.Signals != nil:
		at, warmup := s.pastTime()
		if !warmup {
			at = s.lateEventTime()
		}
		s.pending = append(s.pending, pendingSignal{topic, data, warmup, at, s.lateDelay()})
	}
}

// start activates the subscriptions made in OnStart.
func (s *signals) start() {
	if len(s.topics) == 0 || s.cfg.Signals == nil {
		return
	}
	if r, ok := s.cfg.Signals.(pastRouter); ok && s.wanted {
		r.IncludePast()
	}
	s.cfg.Signals.Subscribe(s.topics)
}

// flush sends the signals of a handler that has succeeded.
func (s *signals) flush() {
	for _, p := range s.pending {
		switch {
		case !p.warmup:
			if s.read == 0 || s.root.ofBar() { // a restart would repeat the event
				s.uncommitted.need(commitAfterOrders)
			}
			publishAt(s.cfg.Signals, p.topic, p.data, p.at, p.delay)
		case !s.startup.beforeCatchUp() || !s.hold(p):
			s.publishWarmup(p)
		}
	}
	clear(s.pending)
	s.pending = s.pending[:0]
}

// onQueued handles the signals that are queued now. Later ones wait behind the market data, so
// that neither can starve the other.
func (s *signals) onQueued() error {
	if s.cfg.Signals == nil {
		return nil
	}
	s.due = s.cfg.Signals.Queued()
	return s.onNext()
}

// onNext handles one signal. Each has a message of its own, so that order events and gate
// changes are handled in between and the watchdog sees progress.
func (s *signals) onNext() error {
	if s.on.signal == nil || s.due == 0 {
		return nil
	}
	s.due--
	if s.due > 0 {
		_ = s.tellSelf(Message{kind: gotNextSignal}) // fails only if the strategy is stopping
	}
	return s.cfg.Signals.Next(func(x Signal) error {
		defer s.leave(s.enter(&x))
		return s.deliver(s.rootOf(&x), x)
	})
}

// maxHeldSignals bounds the topics whose last signal waits for the end of a warm-up file.
const maxHeldSignals = 4096

// pastRouter is a SignalRouter that has signals from the past.
type pastRouter interface {
	// IncludePast makes a later Subscribe queue them too. Those that it queues at once are not
	// announced.
	IncludePast()
}

// datedRouter is a SignalRouter that can give a signal an earlier Time, and the delay of a feed.
type datedRouter interface {
	PublishAt(topic, data string, at time.Time, delay time.Duration)
	// CurrentDelay returns the delay of the signal that is being handled.
	CurrentDelay() time.Duration
}

func currentDelay(from SignalRouter) time.Duration {
	if r, ok := from.(datedRouter); ok {
		return r.CurrentDelay()
	}
	return 0
}

// publishAt sends a signal with the given Time, or with the current one if that is zero.
func publishAt(to SignalRouter, topic, data string, at time.Time, delay time.Duration) {
	if r, ok := to.(datedRouter); ok {
		r.PublishAt(topic, data, at, delay)
	} else {
		to.Publish(topic, data)
	}
}

func (s *signals) includePast() {
	if !s.startup.inOnStart() {
		s.fail("ReceivePastSignals called outside OnStart")
		return
	}
	s.wanted = true
}

func (s *signals) tradeOnRetained(maxAge time.Duration) {
	switch {
	case !s.startup.inOnStart():
		s.fail("TradeOnRetained called outside OnStart")
	case maxAge <= 0:
		s.fail("TradeOnRetained: maxAge is %v, want more than 0", maxAge)
	case s.cfg.Horizon:
		s.fail("TradeOnRetained could repeat an order, because orders.mode is horizon")
	default:
		s.wanted, s.tradeAge = true, maxAge
	}
}

// rootOf identifies a signal. If the strategy trades on retained signals, the root is the same
// in every run and on every node. Time separates the runs of the publisher's node.
func (s *signals) rootOf(x *Signal) root {
	if s.tradeAge == 0 {
		return s.moment(ofSignal, x.Topic, s.instant)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d %d", x.Node, x.Strategy, x.Topic, x.Seq, x.Time.UnixNano()))
	r := root{ofSignal}
	copy(r[1:], sum[:])
	return r
}

// enter prepares the handler call for x. Pass the result to leave.
func (s *signals) enter(x *Signal) (was source) {
	s.handling, s.published = x.Retained || x.Warmup, x.Time
	if x.Warmup || x.Retained && (s.tradeAge == 0 || s.now.Sub(x.Time) > s.tradeAge) {
		return s.enterSource(sourcePastSignal)
	}
	return s.source
}

func (s *signals) leave(was source) {
	s.enterSource(was)
	s.handling = false
}

// pastTime reports whether the current handler works on the past, and the time of its input if so.
func (s *signals) pastTime() (time.Time, bool) {
	switch {
	case s.handling:
		return s.published, true
	case s.source.replayed():
		return s.startup.replayTime().Time(), true
	default:
		return s.now, s.warming()
	}
}

// hold keeps a signal in place of the previous one on its topic, and reports whether it had room.
// Subscribers may be trading already, and must not see the values of the past go by.
func (s *signals) hold(x pendingSignal) bool {
	switch n, found := s.heldAt[x.topic]; {
	case found:
		s.held[n] = x
	case len(s.held) == maxHeldSignals:
		return false
	default:
		if s.heldAt == nil {
			s.heldAt = map[string]int{}
		}
		s.heldAt[x.topic], s.held = len(s.held), append(s.held, x)
	}
	return true
}

// releaseHeld publishes what a warm-up file has left, oldest first.
func (s *signals) releaseHeld() {
	held := s.held
	s.held, s.heldAt = nil, nil
	slices.SortStableFunc(held, func(a, b pendingSignal) int { return a.at.Compare(b.at) })
	for _, p := range held {
		s.publishWarmup(p)
	}
}

func (s *signals) publishWarmup(p pendingSignal) {
	if publish := s.cfg.PublishWarmup; publish != nil {
		publish(p.topic, p.data, p.at)
	}
}

// takeRetained begins to handle the signals that were queued during the start. They precede
// the market data in the mailbox, so the first price is handled with the last signal known.
func (s *signals) takeRetained() error {
	if len(s.topics) == 0 || !s.wanted {
		return nil
	}
	return s.onQueued()
}
