package backtest

import (
	"context"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/supervision"
)

const (
	pollerName = "poller"
	// tickEvery is the interval at which a live order manager checks the loss limits.
	tickEvery = 100 * time.Millisecond
	// dayRollover is how long a gate waits before it accepts a new trading day.
	dayRollover = 2 * time.Second
	// eventsPerTick is the number of order events after which closed orders may be packed.
	eventsPerTick = 128
	// eventsPerContract raises that number for a portfolio, because a tick visits every position.
	eventsPerContract = 4
	// reconciling is how long the periodic timers run at the start, and after a change of a kill switch.
	// A reconciler and the lease holder learn of such changes only by polling.
	reconciling = 5 * time.Second
	// throttling is how long the periodic timers run while a request waits for the venue's rate limit.
	throttling = 2 * time.Second
	// recovery is how long the periodic timers run after a failure. It covers a restart's backoff.
	recovery = time.Minute
)

// poller stands in for the node's periodic timers, which it pauses so that the cost of a run
// follows its events and not its calendar time. It sends the order managers a tick only when one
// can change something. Its methods are called directly by the other actors, which share its
// thread. A nil poller leaves the timers running.
type poller struct {
	sys      *actors.System
	accounts []*node.Account
	begun    func(wall int64) int64 // start of the trading day; nil if there are no loss limits
	newDay   func(begun int64)      // called once the gates have started a trading day

	contracts int

	paused  bool
	events  int   // order events since the last tick
	armed   bool  // a tick is scheduled after a price change
	day     int64 // start of the last day whose ticks were scheduled
	running int64 // monotonic time until which the periodic timers run
}

// poll is a message to the poller: with a delay, it schedules itself.
type poll struct {
	kind  pollKind
	delay time.Duration
}

type pollKind uint8

const (
	pollPrices pollKind = iota
	pollDay
	pollRollover
	pollPause
)

func (p *poller) child() supervision.Child {
	return supervision.DefaultChild(pollerName, func(_ context.Context, b *supervision.StartContext) error {
		_, err := supervision.Spawn[poll](b, p, actors.WithBox(mailbox.One(1024, mailbox.Reject)))
		return err
	})
}

// Receive schedules or runs a poll.
func (p *poller) Receive(c *actors.Context[poll], m poll) error {
	if m.delay > 0 {
		c.After(m.kind, m.delay, poll{kind: m.kind})
		return nil
	}
	switch m.kind {
	case pollPause:
		if p.paused {
			return p.sys.PausePeriodic()
		}
		return nil
	case pollPrices:
		p.armed = false
	case pollDay:
		c.After(pollRollover, dayRollover, poll{kind: pollRollover})
	case pollRollover:
		defer p.newDay(p.begun(c.Now().UnixNano()))
	}
	p.tick()
	return nil
}

func (p *poller) schedule(kind pollKind, delay time.Duration) {
	_ = actors.Follow[poll](p.sys, pollerName).Tell(poll{kind, delay}) // fails only during shutdown
}

// pause begins to stand in for the periodic timers.
func (p *poller) pause() {
	if p != nil {
		p.paused = true
		p.runFor(reconciling)
	}
}

// resume gives the periodic timers back for good.
func (p *poller) resume() {
	if p != nil {
		p.paused = false
		p.sys.ResumePeriodic()
	}
}

// runFor lets the periodic timers run for at least d.
func (p *poller) runFor(d time.Duration) {
	if p == nil || !p.paused || p.sys.Mono()+int64(d) <= p.running {
		return
	}
	p.running = p.sys.Mono() + int64(d)
	p.sys.ResumePeriodic()
	p.schedule(pollPause, d)
}

func (p *poller) tick() {
	p.events = 0
	for _, a := range p.accounts {
		_ = a.Tell(orders.Tick{}) // an order manager that is down ends the run
	}
}

// watchesLoss reports whether a price change needs a tick.
func (p *poller) watchesLoss() bool { return p != nil && p.begun != nil }

// orderEvent is called for each order event.
func (p *poller) orderEvent() {
	if p == nil {
		return
	}
	if p.events++; p.events >= max(eventsPerTick, eventsPerContract*p.contracts) {
		p.tick()
	}
	p.changed()
}

// changed schedules a check of the loss limits for when a live node would next make it.
func (p *poller) changed() {
	if p.watchesLoss() && !p.armed {
		p.armed = true
		p.schedule(pollPrices, tickEvery-time.Duration(p.sys.Mono())%tickEvery)
	}
}

// expect is called with the time of the next market data. If that is in a new trading day, the
// gates get the two ticks with which they start it. Days without data need none.
func (p *poller) expect(wall int64) {
	if !p.watchesLoss() {
		return
	}
	if day := p.begun(wall); day != p.day {
		p.day = day
		p.schedule(pollDay, time.Duration(day-p.sys.Now().UnixNano()))
	}
}
