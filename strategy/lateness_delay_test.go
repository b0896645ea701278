package strategy_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/node/signals"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// delayedBoard is a board with one delay for each tick, and another for the whole feed.
type delayedBoard struct {
	*board
	tick, feed time.Duration
}

func (b *delayedBoard) FeedDelay(feed int, _ int64, _ market.Timestamp) time.Duration {
	if feed < 0 {
		return b.feed
	}
	return b.tick
}

// stepRunner runs one step for each trade, bar, signal or inbox message.
type stepRunner struct {
	steps []func(*strategy.Context)
	done  int
	inbox strategy.Address[int]
	start func(*strategy.Context)
}

func (u *stepRunner) step(c *strategy.Context) error {
	if u.done < len(u.steps) {
		u.done++
		u.steps[u.done-1](c)
	}
	return nil
}

func (u *stepRunner) OnStart(c *strategy.Context, _ strategy.Start) error {
	u.inbox = strategy.Inbox(c, "step", func(c *strategy.Context, _ int) error { return u.step(c) })
	c.SubscribeSignals("step")
	if u.start != nil {
		u.start(c)
	}
	return nil
}

func (u *stepRunner) OnTrade(c *strategy.Context, _ feeds.Trade) error      { return u.step(c) }
func (u *stepRunner) OnBar(c *strategy.Context, _ feeds.Bar) error          { return u.step(c) }
func (u *stepRunner) OnSignal(c *strategy.Context, _ strategy.Signal) error { return u.step(c) }

// delayRig is a stepRunner on a feed that can be delayed.
type delayRig struct {
	*barRig
	user  stepRunner
	delay delayedBoard
	seen  int // orders
}

func newDelayRig(t *testing.T, change func(*delayRig)) *delayRig {
	t.Helper()
	return startDelayRig(newBarRig(t, time.Minute), change)
}

// withSlowHandlers runs test on a delayRig whose clock advances while a handler waits.
func withSlowHandlers(t *testing.T, test func(*delayRig)) {
	t.Helper()
	inBubble(t, func(_ *testing.T, r *liveRig) {
		r.cfg.BarInterval = time.Minute
		r.pass(time.Minute)
		test(startDelayRig(&barRig{rig: r.rig, origin: market.StampOf(r.sys.Now())}, nil))
	})
}

func startDelayRig(bars *barRig, change func(*delayRig)) *delayRig {
	r := &delayRig{barRig: bars}
	r.delay.board = r.board
	r.cfg.World = &r.delay
	if change != nil {
		change(r)
	}
	r.begin(&r.user)
	return r
}

func (r *delayRig) then(steps ...func(*strategy.Context)) {
	r.user.steps = append(r.user.steps, steps...)
}

func (r *delayRig) tick(steps ...func(*strategy.Context)) {
	r.then(steps...)
	x := r.tradeOf(0, acme, 50)
	x.Recv = r.now()
	x.Mono = r.sys.Mono()
	r.feed.Trade(x)
	r.settle()
}

// hold fills a timely target in ACME.
func (r *delayRig) hold(shares market.Qty) {
	r.tick(func(c *strategy.Context) { c.Target(acme, shares*market.Unit) })
	r.filled(r.seen)
	r.seen++
}

// expect checks the orders since its last call, and that a replay makes the same decisions.
func (r *delayRig) expect(want ...string) {
	r.t.Helper()
	var got []string
	for _, in := range r.desk.placed[r.seen:] {
		got = append(got, fmt.Sprint(in.Instrument.Symbol(), " ", in.Qty*market.Qty(in.Side.Sign())))
	}
	r.seen = len(r.desk.placed)
	same(r.t, got, want)
	if r.user.done != len(r.user.steps) {
		r.t.Errorf("%d steps have run, want %d", r.user.done, len(r.user.steps))
	}
	again := r.runs[0].replay(r.t, &stepRunner{steps: r.user.steps, start: r.user.start})
	if again.Stopped != nil || again.Differences != 0 {
		r.t.Errorf("the replay has %d differences, and was stopped by %v", again.Differences, again.Stopped)
	}
}

// lateBar runs step for a bar that is six seconds old, most of that through the feed's delay.
func (r *delayRig) lateBar(boltClose market.Price, step func(*strategy.Context)) {
	idle := func(*strategy.Context) {}
	r.then(idle, idle)
	r.trade(50, acme, 50)
	r.trade(50, bolt, boltClose)
	r.until(59)
	r.delay.feed = 4 * time.Second
	r.tick(func(*strategy.Context) { <-time.After(3 * time.Second) }, step)
	r.until(62)
}

func TestLatePairCutsOrdersThatAwaitAcceptance(t *testing.T) {
	withSlowHandlers(t, func(r *delayRig) {
		r.hold(100)
		r.lateBar(49, func(c *strategy.Context) {
			sale := c.Sell(acme, 200*market.Unit)
			c.Buy(acme, 100*market.Unit, strategy.StopAt(5500*cent), strategy.IfAccepted(sale))
			c.Buy(bolt, 100*market.Unit)
		})
		r.filled(1)
		r.expect("ACME -100")
	})
}

func TestLatePairKeepsExitThatAwaitsAcceptance(t *testing.T) {
	withSlowHandlers(t, func(r *delayRig) {
		r.hold(100)
		r.lateBar(49, func(c *strategy.Context) {
			c.Sell(acme, 160*market.Unit, strategy.IfAccepted(c.Sell(acme, 40*market.Unit)))
			c.Buy(bolt, 100*market.Unit)
		})
		r.filled(1)
		r.expect("ACME -40", "ACME -60")
	})
}

func TestLatePairKeepsHedgeOfEarlierCall(t *testing.T) {
	withSlowHandlers(t, func(r *delayRig) {
		pair := func(c *strategy.Context) { c.Sell(acme, market.Unit, strategy.IfAccepted(c.Buy(bolt, market.Unit))) }
		r.until(50)
		r.tick(pair)
		r.lateBar(49, pair)
		r.filled(0)
		r.expect("BOLT 1", "ACME -1")
	})
}

func TestPairOfDelayedBarWaitsForBothLegs(t *testing.T) {
	withSlowHandlers(t, func(r *delayRig) {
		delete(r.board.quotes, bolt)
		r.lateBar(50, func(c *strategy.Context) {
			c.Target(acme, market.Unit)
			c.Target(bolt, -market.Unit)
		})
		r.expect()
		r.board.quotes[bolt] = quote(bolt, 2)
		r.pass(2 * time.Second)
		r.expect("BOLT -1", "ACME 1")
	})
}

func TestDelayedTickFromBeforeFillOnlyExits(t *testing.T) {
	for name, tc := range map[string]struct {
		delay        time.Duration
		held, target market.Qty
		want         []string
	}{
		"entry":            {30 * time.Second, 0, 100, nil},
		"entry after fill": {8 * time.Second, 0, 100, []string{"ACME 100"}},
		"exit":             {30 * time.Second, 200, 0, []string{"ACME -200"}},
		"reversal":         {30 * time.Second, 200, -100, []string{"ACME -200"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newDelayRig(t, nil)
			r.hold(100)
			r.hold(tc.held)
			r.pass(10 * time.Second)
			r.delay.tick = tc.delay
			r.tick(func(c *strategy.Context) { c.Target(acme, tc.target*market.Unit, strategy.Within(50, time.Minute)) })
			r.expect(tc.want...)
		})
	}
}

func sell200(c *strategy.Context) { c.Sell(acme, 200*market.Unit) }

func TestInboxMessageInheritsDelay(t *testing.T) {
	for delay, want := range map[time.Duration]string{3 * time.Second: "ACME -200", 30 * time.Second: "ACME -100"} {
		r := newDelayRig(t, nil)
		r.hold(100)
		r.delay.tick = delay
		relay := func(*strategy.Context) { _ = r.user.inbox.Tell(0) } // expect counts the steps
		r.tick(relay, relay, sell200)
		r.expect(want)
	}
}

func TestSignalInheritsDelay(t *testing.T) {
	for name, tc := range map[string]struct {
		delay, maxAge time.Duration
		want          string
	}{
		"small delay":   {3 * time.Second, 0, "ACME -200"},
		"large delay":   {30 * time.Second, 0, "ACME -100"},
		"within maxAge": {30 * time.Second, time.Minute, "ACME -200"},
		"beyond maxAge": {30 * time.Second, 20 * time.Second, "ACME -100"},
	} {
		t.Run(name, func(t *testing.T) {
			var bus *signals.Bus
			alive := func() error { return nil }
			from := newDelayRig(t, func(r *delayRig) {
				bus = signals.New(signals.Config{Now: r.sys.Now, Log: slog.New(slog.DiscardHandler)})
				r.cfg.Signals = bus.Connect("from", r.to.Tell, alive)
			})
			to := newDelayRig(t, func(r *delayRig) {
				r.cfg.Signals = bus.Connect("to", r.to.Tell, alive)
				if tc.maxAge != 0 {
					r.user.start = func(c *strategy.Context) { c.TradeOnRetained(tc.maxAge) }
				}
			})
			to.hold(100)
			to.then(sell200)
			from.delay.tick = tc.delay
			from.tick(func(c *strategy.Context) { c.Publish("step", "") })
			to.settle()
			to.expect(tc.want)
		})
	}
}
