package strategy

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// signalsTurn is how long live signals may keep market data waiting, besides the last one's handler.
const signalsTurn = int64(time.Millisecond)

// signals owns a strategy's subscriptions to signals, and the signals that it has yet to publish.
type signals struct {
	run     *run.State
	cfg     *Config
	self    *host
	handled bool // the strategy has OnSignal
	deliver func(orderkey.Root, Signal) error

	topics  []string        // subscribed in OnStart
	pending []pendingSignal // published by the current handler
	due     int             // announced signals that have not been handled yet
	turnEnd int64           // monotonic time from which the next signal waits behind the market data

	// Retained and warm-up signals.
	wanted   bool          // see ReceivePastSignals
	tradeAge time.Duration // see TradeOnRetained; 0 if it was not called

	handling  bool      // OnSignal has such a signal
	published time.Time // its Time

	held   []pendingSignal // the last on each topic, while a warm-up file is replayed
	heldAt map[string]int  // index into held, by topic
}

func newSignals(rs *run.State, cfg *Config, self *host, handled bool, deliver func(orderkey.Root, Signal) error) signals {
	return signals{run: rs, cfg: cfg, self: self, handled: handled, deliver: deliver}
}

func (s *signals) hasPending() bool { return len(s.pending) > 0 }

func (s *signals) hasTopic(topic string) bool { return slices.Contains(s.topics, topic) }

type pendingSignal struct {
	topic, data string
	warmup      bool
	at          time.Time     // of a warm-up signal or a late event; otherwise zero
	delay       time.Duration // see LateDelay
}

func (s *signals) subscribe(topics []string) {
	switch {
	case !s.run.Startup.InOnStart():
		s.run.Fail("SubscribeSignals called outside OnStart")
	case !s.handled:
		s.run.Fail("SubscribeSignals needs the method OnSignal(*strategy.Context, strategy.Signal) error, " +
			"or Needs.Signals for an actor")
	case len(s.topics)+len(topics) > maxTopics:
		s.run.Fail("SubscribeSignals: %d topics, want at most %d", len(s.topics)+len(topics), maxTopics)
	}
	for _, topic := range topics {
		if err := (Signal{Topic: topic}).Validate(); err != nil {
			s.run.Fail("SubscribeSignals: %w", err)
		}
	}
	s.topics = append(s.topics, topics...)
}

func (s *signals) publish(topic, data string) {
	switch err := (Signal{Topic: topic, Data: data}).Validate(); {
	case err != nil:
		s.run.Fail("Publish: %w", err)
	case len(s.pending) == maxTopics:
		s.run.Fail("Publish: more than %d signals in one handler call", maxTopics)
	case !s.run.Stopping && !s.run.Startup.Rebuilding() && s.cfg.Signals != nil:
		at, warmup := s.pastTime()
		if !warmup {
			at = s.run.LateEventTime()
		}
		s.pending = append(s.pending, pendingSignal{topic, data, warmup, at, s.run.LateDelay()})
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
			if s.run.ReadAt == 0 || s.run.Root.IsBar() { // a restart would repeat the event
				s.run.Uncommitted.Need(run.CommitAfterOrders)
			}
			publishAt(s.cfg.Signals, p.topic, p.data, p.at, p.delay)
		case !s.run.Startup.BeforeCatchUp() || !s.hold(p):
			s.publishWarmup(p)
		}
	}
	clear(s.pending)
	s.pending = s.pending[:0]
}

// onQueued handles the signals that are queued now, for up to signalsTurn. The others wait behind
// the market data, so that neither can starve the other.
func (s *signals) onQueued() error {
	if s.cfg.Signals == nil {
		return nil
	}
	s.due = s.cfg.Signals.Queued()
	s.turnEnd = s.run.Instant + signalsTurn
	return s.onNext()
}

// onNext handles one signal. Each has a message of its own, so that order events and gate
// changes are handled in between and the watchdog sees progress.
func (s *signals) onNext() error {
	if !s.handled || s.due == 0 {
		return nil
	}
	s.due--
	// A replay follows the recorded order of messages, and so has no turns.
	yields := s.run.Instant >= s.turnEnd && !s.run.Replaying
	err := s.cfg.Signals.Next(func(x Signal) error {
		yields = yields && !x.Retained && !x.Warmup // those restore a state that the next price needs
		defer s.leave(s.enter(&x))
		return s.deliver(s.rootOf(&x), x)
	})
	if err != nil || s.due == 0 {
		return err
	}
	next := gotNextSignal
	if yields {
		next = gotSignals
	}
	_ = s.self.tellSelf(Message{kind: next}) // fails only if the strategy is stopping
	return nil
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
	if !s.run.Startup.InOnStart() {
		s.run.Fail("ReceivePastSignals called outside OnStart")
		return
	}
	s.wanted = true
}

func (s *signals) tradeOnRetained(maxAge time.Duration) {
	switch {
	case !s.run.Startup.InOnStart():
		s.run.Fail("TradeOnRetained called outside OnStart")
	case maxAge <= 0:
		s.run.Fail("TradeOnRetained: maxAge is %v, want more than 0", maxAge)
	case s.cfg.Horizon:
		s.run.Fail("TradeOnRetained could repeat an order, because orders.mode is horizon")
	default:
		s.wanted, s.tradeAge = true, maxAge
	}
}

// rootOf identifies a signal. If the strategy trades on retained signals, the root is the same
// in every run and on every node. Time separates the runs of the publisher's node.
func (s *signals) rootOf(x *Signal) orderkey.Root {
	if s.tradeAge == 0 {
		return s.run.Moment(orderkey.OfSignal, x.Topic, s.run.Instant)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d %d", x.Node, x.Strategy, x.Topic, x.Seq, x.Time.UnixNano()))
	r := orderkey.Root{orderkey.OfSignal}
	copy(r[1:], sum[:])
	return r
}

// enter prepares the handler call for x. Pass the result to leave.
func (s *signals) enter(x *Signal) (was run.Source) {
	s.handling, s.published = x.Retained || x.Warmup, x.Time
	if x.Warmup || x.Retained && (s.tradeAge == 0 || s.run.Now.Sub(x.Time) > s.tradeAge) {
		return s.run.EnterSource(run.SourcePastSignal)
	}
	return s.run.Source
}

func (s *signals) leave(was run.Source) {
	s.run.EnterSource(was)
	s.handling = false
}

// pastTime reports whether the current handler works on the past, and the time of its input if so.
func (s *signals) pastTime() (time.Time, bool) {
	switch {
	case s.handling:
		return s.published, true
	case s.run.Source.Replayed():
		return s.run.Startup.ReplayTime().Time(), true
	default:
		return s.run.Now, s.run.Warming()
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

// dateSignal dates the call of OnSignal r, unless TradeOnRetained accepts the age of x.
func (s *signals) dateSignal(r *orderkey.Root, x *Signal) {
	delay := s.run.InheritDelay(currentDelay(s.cfg.Signals))
	var age time.Duration
	if !x.Time.IsZero() {
		age = s.run.Now.Sub(x.Time)
	}
	switch {
	case s.tradeAge == 0:
		s.run.DelayDerived(r, delay)
	case age > s.tradeAge:
		s.run.DelayEvent(r, delay)
	case age+delay > s.tradeAge: // the event stays undated, so that the delay cuts no exit
		s.run.DelayEvent(r, age+delay)
	}
	if age > s.tradeAge {
		s.run.DateEvent(r, run.QueuedEvent, s.run.InstantOf(market.StampOf(x.Time)))
	}
}
