package strategy_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// entryLog is a commit.Log in front of a rig's desk.
type entryLog struct {
	*desk
	entries   map[string][]byte
	held      []risk.Intent
	calls     []string // those that submitted orders, with the state at that time
	waiting   []func(error)
	suspended []string
	bytes     int
	commits   int
}

func (l *entryLog) Place(in risk.Intent) error {
	l.held = append(l.held, in)
	return nil
}

func (l *entryLog) Put(changes []commit.Entry) {
	for _, e := range changes {
		l.entries[e.Key], l.bytes = e.Value, l.bytes+len(e.Value)
		if len(e.Value) == 0 {
			delete(l.entries, e.Key)
		}
	}
}

func (l *entryLog) Commit(changes []commit.Entry, done func(error)) {
	l.commits++
	l.Put(changes)
	l.Send()
	if done != nil {
		l.waiting = append(l.waiting, done)
	}
}

func (l *entryLog) Send() {
	for _, in := range l.held {
		l.calls = append(l.calls, fmt.Sprint(in.Side, " ", in.Qty, " ", in.Instrument.Symbol(), " at ", l.state()))
	}
	l.placed, l.held = append(l.placed, l.held...), nil
}

func (*entryLog) HoldCancel() {}

func (l *entryLog) Suspend(why string, _ bool) { l.suspended = append(l.suspended, why) }

func (l *entryLog) sorted() (all commit.Entries) {
	for _, key := range slices.Sorted(maps.Keys(l.entries)) {
		all = append(all, commit.Entry{Key: key, Value: l.entries[key]})
	}
	return all
}

func (l *entryLog) state() string { return strings.Trim(string(l.entries[commit.State]), "\x01 ") }

// tally is a trader whose state is the number of trades that it has handled.
type tally struct {
	*trader
	n, padding int
}

func (s *tally) Snapshot() ([]byte, error) {
	return fmt.Append(nil, s.n, strings.Repeat(" ", s.padding)), nil
}

func (s *tally) Restore(b []byte) error { return json.Unmarshal(b, &s.n) }

// committed is a rig whose strategy has Config.Commits. The market is open from 09:00 to 10:00, and it is 09:50.
type committed struct {
	*rig
	log    *entryLog
	user   *tally
	trades uint64
}

func newCommitted(t *testing.T, u *trader, held market.Qty) *committed {
	t.Helper()
	r := &committed{rig: newRig(t, withSessions), user: &tally{trader: u}}
	r.log = &entryLog{desk: r.desk, entries: map[string][]byte{}}
	r.cfg.Desk, r.cfg.Commits = r.log, r.log
	r.resume(held)
	return r
}

func (r *committed) do(f func(*strategy.Context)) {
	r.user.trade = func(c *strategy.Context, _ feeds.Trade) error {
		r.user.n++
		f(c)
		return nil
	}
	r.trades++
	strategy.Inlet(r.to, 0, r.cfg.Contracts, strategy.NeedsOf(r.user)).Trade(trade(acme, r.trades))
	r.settle()
}

func (r *committed) crash(downtime time.Duration) {
	r.do(func(*strategy.Context) { panic("planted") })
	r.pass(downtime)
}

// resume starts the next run with a position in ACME.
func (r *committed) resume(held market.Qty, missed ...orders.Event) {
	r.resumeWith(strategy.State{Positions: []strategy.Position{{Instrument: acme, Qty: held * market.Unit, Avg: 50e9}}}, missed...)
}

func (r *committed) resumeWith(state strategy.State, missed ...orders.Event) {
	state.Stored = r.log.sorted()
	for _, e := range missed {
		r.told++
		state.Untold = append(state.Untold, strategy.Untold{N: r.told, Event: e})
	}
	r.user.heardSince()
	r.user, r.log.held, r.cfg.Outside = &tally{trader: r.user.trader}, nil, &outside.Port{}
	r.start(r.user, state)
}

func (r *committed) wantHeard(prefix string, want ...string) {
	r.t.Helper()
	same(r.t, slices.DeleteFunc(slices.Clone(r.user.heard), func(s string) bool { return !strings.HasPrefix(s, prefix) }), want)
}

func TestStateIsCommittedBeforeOrdersButNotBeforeQuotes(t *testing.T) {
	r := newCommitted(t, &trader{}, 0)
	r.do(func(c *strategy.Context) { c.Buy(acme, market.Unit) })
	r.do(func(c *strategy.Context) { c.Target(bolt, 2*market.Unit) })
	r.do(func(c *strategy.Context) { c.Rest(acme, market.Sell, 60e9, market.Unit) })
	same(t, r.log.calls, []string{"buy 1 ACME at 1", "buy 2 BOLT at 2", "sell 1 ACME at 2"})
	r.pass(time.Second)
	r.crash(0)
	if r.resume(0); r.user.n != 3 {
		t.Errorf("the state is %d after the crash, want 3", r.user.n)
	}
}

func TestMessageIsAnsweredOnceItsCommitIsDurable(t *testing.T) {
	r := newCommitted(t, &trader{start: func(c *strategy.Context, _ strategy.Start) error {
		strategy.Accept(c, "job", func(*strategy.Context, int) error { return nil })
		return nil
	}}, 0)
	var got []string
	for range 2 {
		_, err := r.cfg.Outside.Deliver(outside.Message{Topic: "job", Payload: []byte("1")}, func(_ outside.Reply, err error) {
			got = append(got, fmt.Sprint(err))
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	r.settle()
	same(t, got, nil)
	r.log.waiting[0](nil)
	r.log.waiting[1](errPlanted)
	same(t, got, []string{"<nil>", outside.ErrUnconfirmed.Error() + ": planted"})
}

func TestCommittedOrderThatNeverLeftIsRefusedOnce(t *testing.T) {
	r := newCommitted(t, &trader{}, 0)
	r.do(func(c *strategy.Context) {
		for range 3 {
			c.Place(buy(acme))
		}
	})
	r.crash(0)
	r.resume(1, r.fill(0, market.Unit, market.Unit), r.closed(0, market.Unit))
	same(t, r.user.heard[1:], []string{"fill 1", "order fill ", "order closed ", "order refused unsent", "order refused unsent", "gate OPEN"})
	r.crash(0)
	r.resume(1)
	r.wantHeard("order")
	if len(r.desk.placed) != 3 {
		t.Errorf("%d orders were placed, want 3", len(r.desk.placed))
	}
}

func TestCommittedStopThatNeverLeftIsPlaced(t *testing.T) {
	r := newCommitted(t, &trader{}, 30)
	r.do(func(c *strategy.Context) { c.Sell(acme, 30*market.Unit, strategy.StopAt(45e9)) })
	r.crash(0)
	r.resume(30)
	if p := r.desk.placed; len(p) != 2 || p[1].Cause != p[0].Cause || p[1].StopPrice != 45e9 {
		t.Errorf("placed %+v, want the same stop again", p)
	}
	r.wantHeard("order")
}

func TestMissedFillWaitsForTheGate(t *testing.T) {
	r := newCommitted(t, &trader{}, 0)
	r.do(func(c *strategy.Context) { c.Place(buy(acme)) })
	r.crash(0)
	r.board.mode = risk.CancelOnly
	r.resume(1, r.fill(0, market.Unit, market.Unit))
	attached := r.desk.attached
	r.pass(5 * time.Second)
	same(t, r.user.heard, nil)
	r.board.mode = risk.Open
	if r.pass(100 * time.Millisecond); r.desk.attached != attached+1 {
		t.Errorf("the state was requested %d more times, want once", r.desk.attached-attached)
	}
}

func TestSavedStateHearsOfEachRefusal(t *testing.T) {
	for _, crashes := range []bool{false, true} {
		r := newCommitted(t, &trader{}, 0)
		r.do(func(c *strategy.Context) {
			for range 4 {
				c.Place(buy(acme))
			}
		})
		for n := range 4 {
			r.event(r.refusal(n, risk.CodeUnknownOrders))
		}
		if crashes {
			r.do(func(c *strategy.Context) { c.Buy(bolt, market.Unit) })
			r.crash(0)
			r.resume(0)
		}
		r.pass(time.Second)
		heard := map[risk.Cause]int{}
		for _, e := range r.user.told() {
			heard[e.Decision.Cause()] += e.Count
		}
		for n, in := range r.desk.placed {
			if heard[in.Cause] != 1 {
				t.Errorf("crash %t: order %d had %d refusals, want 1", crashes, n, heard[in.Cause])
			}
		}
	}
}

func TestWaitingTargetResumesAfterMissedFills(t *testing.T) {
	stop := orders.Event{Kind: orders.EventFill, Cause: risk.Cause{9}, Instrument: acme, Side: market.Sell, LastQty: 30 * market.Unit, StopPrice: 49e9}
	for name, c := range map[string]struct {
		target, held   market.Qty
		down           time.Duration
		missed         []orders.Event
		orders, lapsed []string
	}{
		"entry":              {target: 40, held: 30, down: 4 * time.Minute, orders: []string{"buy 10 ACME at 1"}},
		"entry past its end": {target: 40, held: 30, down: 6 * time.Minute, lapsed: []string{"order lapsed unfilled"}},
		"exit, a day later":  {target: 0, held: 30, down: 24 * time.Hour, orders: []string{"sell 30 ACME at 1"}},
		"the stop filled":    {target: 40, missed: []orders.Event{stop}, lapsed: []string{"order lapsed exited"}},
		"another position":   {target: 40, held: 5, lapsed: []string{"order lapsed adjusted"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newCommitted(t, &trader{}, 30)
			r.board.mode = risk.CancelOnly
			r.do(func(x *strategy.Context) { x.Target(acme, c.target*market.Unit) })
			r.crash(0)
			r.resume(30) // a second restart must not lose it either
			r.crash(c.down)
			r.board.mode = risk.Open
			r.resume(c.held, c.missed...)
			r.pass(time.Second)
			same(t, r.log.calls, c.orders)
			r.wantHeard("order lapsed", c.lapsed...)
		})
	}
}

func TestResumedTargetFollowsItsOpenOrder(t *testing.T) {
	r := newCommitted(t, &trader{}, 0)
	r.do(func(c *strategy.Context) { c.Target(acme, 10*market.Unit) })
	r.crash(0)
	in := r.desk.placed[0]
	r.resumeWith(strategy.State{Working: []strategy.Working{
		{Order: "O0", Decision: strategy.DecisionOf(in.Cause), Instrument: acme, Side: in.Side, Qty: in.Qty, Leaves: in.Qty, Price: in.Price},
	}})
	r.pass(time.Second)
	r.crash(0)
	r.resume(4, r.fill(0, 4*market.Unit, 4*market.Unit), r.closed(0, 4*market.Unit))
	r.filled(1)
	r.crash(0)
	r.resume(10)
	r.pass(time.Second)
	same(t, r.log.calls, []string{"buy 10 ACME at 1", "buy 6 ACME at 1"})
	same(t, r.desk.order, nil)
	same(t, slices.Sorted(maps.Keys(r.log.entries)), []string{"bars/cursor", "state", "version"})
}

func TestSecondLegFollowsAfterRestart(t *testing.T) {
	r := newCommitted(t, &trader{}, 0)
	r.do(func(c *strategy.Context) { c.Sell(bolt, market.Unit, strategy.IfAccepted(c.Buy(acme, market.Unit))) })
	r.crash(0)
	r.resume(1, r.fill(0, market.Unit, market.Unit), r.closed(0, market.Unit))
	same(t, r.log.calls, []string{"buy 1 ACME at 1", "sell 1 BOLT at 1"})
}

func TestLargeStateIsPacedAndMarkedBehind(t *testing.T) {
	r := newCommitted(t, &trader{}, 0)
	r.user.padding = 500_000
	for range 100 {
		r.do(func(c *strategy.Context) { c.Buy(acme, market.Unit) })
	}
	if len(r.desk.placed) != 100 || r.log.entries[commit.Behind] == nil || r.log.bytes > 10<<20 {
		t.Fatalf("%d orders wrote %d bytes, behind = %v", len(r.desk.placed), r.log.bytes, r.log.entries[commit.Behind])
	}
	if r.pass(20 * time.Second); r.log.entries[commit.Behind] != nil || r.log.state() != "100" {
		t.Errorf("the state is %s, behind = %v; want it to have caught up", r.log.state(), r.log.entries[commit.Behind])
	}
}

func TestBurstOfFillsSharesACommitUnlessThatIsTiny(t *testing.T) {
	const orders = 10
	for padding, want := range map[int]int{0: orders, 8000: 1} {
		r := newCommitted(t, &trader{}, 0)
		r.user.padding = padding
		r.do(func(c *strategy.Context) {
			for range orders {
				c.Place(buy(acme))
			}
		})
		before := r.log.commits
		for n := range orders {
			r.event(r.fill(n, market.Unit, market.Unit))
		}
		if r.pass(5 * time.Millisecond); r.log.commits-before != want {
			t.Errorf("a state of %d bytes had %d commits, want %d", padding, r.log.commits-before, want)
		}
	}
}

func TestDamagedEntrySuspends(t *testing.T) {
	r := newCommitted(t, &trader{}, 30)
	r.crash(0)
	r.log.entries[commit.Targets+acme.String()] = []byte{0}
	r.resume(30)
	same(t, r.log.suspended, []string{"the stored entry target/ACME@SIM is damaged"})
	same(t, r.log.calls, nil)
}

func timed(start func(*strategy.Context), fire func(*strategy.Context)) *trader {
	u := &trader{start: func(c *strategy.Context, _ strategy.Start) error {
		start(c)
		return nil
	}}
	u.timer = func(c *strategy.Context, t strategy.Timer) error {
		u.say("fired %s at %s late %t", t.Key, c.Now().UTC().Format("15:04"), t.Late)
		if fire != nil {
			fire(c)
		}
		return nil
	}
	return u
}

func TestOverdueTimersFireOnceInOrderWhenTradingIsAllowed(t *testing.T) {
	r := newCommitted(t, timed(func(c *strategy.Context) { c.Every("every", 7*time.Minute) }, nil), 0)
	r.do(func(c *strategy.Context) {
		c.After("a", 2*time.Minute)
		c.After("b", time.Minute)
		c.After("later", 6*time.Minute)
		c.After("stopped", time.Minute)
		c.Stop("stopped")
	})
	r.pass(time.Second)
	r.crash(3 * time.Minute)
	r.board.mode = risk.CancelOnly
	r.resume(0)
	r.pass(time.Minute)
	r.board.mode = risk.Open
	r.pass(4 * time.Minute)
	r.wantHeard("fired", "fired b at 09:54 late true", "fired a at 09:54 late true", "fired later at 09:56 late false", "fired every at 09:57 late false")
	r.crash(0)
	r.resume(0)
	r.pass(time.Minute)
	r.wantHeard("fired")
}

func TestTimerAfterItsSessionOnlyReduces(t *testing.T) {
	for name, set := range map[string]func(*strategy.Context){
		"After":   func(c *strategy.Context) { c.After("t", time.Minute) },
		"AtClose": func(c *strategy.Context) { c.AtClose("t", -time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newCommitted(t, timed(func(*strategy.Context) {}, func(c *strategy.Context) {
				c.Buy(bolt, market.Unit)
				c.Target(bolt, market.Unit)
				c.Sell(acme, 30*market.Unit)
			}), 30)
			r.do(set)
			r.pass(time.Second)
			r.crash(48 * time.Hour)
			r.resume(30)
			r.pass(time.Second)
			r.wantHeard("fired", "fired t at 09:50 late true")
			r.wantHeard("order", "order refused late", "order lapsed late")
			same(t, r.log.calls, []string{"sell 30 ACME at 1"})
		})
	}
}

func TestMissedOpenFiresLateAndTrades(t *testing.T) {
	r := newCommitted(t, timed(func(c *strategy.Context) { c.AtOpen("t", 0) }, func(c *strategy.Context) { c.Buy(acme, market.Unit) }), 0)
	r.crash(23*time.Hour + 20*time.Minute)
	r.resume(0)
	r.wantHeard("fired", "fired t at 09:10 late true")
	r.filled(0)
	r.crash(0)
	r.resume(1)
	r.pass(time.Minute)
	same(t, r.log.calls, []string{"buy 1 ACME at 0"})
}

func TestLostExitsOfAtCloseAreSent(t *testing.T) {
	r := newCommitted(t, timed(func(c *strategy.Context) { c.AtClose("t", -9*time.Minute) }, func(c *strategy.Context) {
		c.Sell(acme, market.Unit)
		c.Sell(acme, 2*market.Unit)
		c.Sell(acme, 3*market.Unit)
		c.Buy(bolt, market.Unit)
	}), 7)
	r.pass(time.Minute)
	r.crash(time.Second)
	r.resume(6, r.fill(0, market.Unit, market.Unit), r.closed(0, market.Unit))
	r.pass(time.Minute)
	r.wantHeard("fired")
	same(t, r.log.calls[4:], []string{"sell 2 ACME at 0", "sell 3 ACME at 0"})
}

func TestOnStartDoesNotRepeatRestoredTimers(t *testing.T) {
	r := newCommitted(t, timed(func(c *strategy.Context) {
		c.At("once", c.Now().Truncate(time.Hour).Add(51*time.Minute))
		c.After("chain", 0)
	}, func(c *strategy.Context) { c.After("chain", 5*time.Minute) }), 0)
	r.pass(2 * time.Minute)
	for range 2 {
		r.crash(0)
		r.resume(0)
		r.wantHeard("fired")
	}
	r.pass(5 * time.Minute)
	r.wantHeard("fired", "fired chain at 09:56 late false")
}

func TestLateTimerKeepsItsStop(t *testing.T) {
	r := newCommitted(t, timed(func(c *strategy.Context) { c.AtClose("t", -time.Minute) }, func(c *strategy.Context) {
		c.Buy(acme, 10*market.Unit)
		c.Rest(bolt, market.Buy, 40e9, market.Unit)
		c.Sell(acme, 40*market.Unit, strategy.StopAt(45e9))
	}), 30)
	r.crash(24 * time.Hour)
	r.resume(30)
	same(t, r.log.calls, []string{"sell 30 ACME at 0"})
}

func TestMissedFillDoesNotBuyBackLaterStop(t *testing.T) {
	r := newCommitted(t, &trader{fill: func(c *strategy.Context, f strategy.Fill) error {
		if f.Side == market.Buy {
			c.Target(acme, 20*market.Unit)
		}
		return nil
	}}, 0)
	r.do(func(c *strategy.Context) { c.Buy(acme, market.Unit) })
	r.crash(0)
	r.resume(0, r.fill(0, market.Unit, market.Unit),
		orders.Event{Kind: orders.EventFill, Cause: risk.Cause{9}, Instrument: acme, Side: market.Sell, LastQty: market.Unit, StopPrice: 49e9})
	r.pass(time.Second)
	same(t, r.log.calls, []string{"buy 1 ACME at 1"})
}

func TestLostReplaceAndCancelledFirstLegAreRefused(t *testing.T) {
	r := newCommitted(t, &trader{}, 0)
	var d strategy.Decision
	r.do(func(c *strategy.Context) { d = c.Place(buy(acme)) })
	r.event(r.of(0, orders.EventAccepted))
	r.do(func(c *strategy.Context) {
		c.Replace(d, strategy.Terms{Price: 49e9})
		c.Sell(bolt, market.Unit, strategy.IfAccepted(c.Place(buy(acme))))
	})
	r.crash(0)
	r.resumeWith(strategy.State{Working: []strategy.Working{{Order: "O0", Decision: d, Instrument: acme}}}, r.of(2, orders.EventAccepted), r.closed(2, 0))
	r.wantHeard("order refused", "order refused "+strategy.ReasonFirstLeg, "order refused unsent")
	same(t, r.log.calls[3:], nil)
}

func TestTimerThatCrashesTwiceIsSkipped(t *testing.T) {
	r := newCommitted(t, timed(func(*strategy.Context) {}, func(*strategy.Context) { panic("planted") }), 0)
	r.do(func(c *strategy.Context) { c.After("t", time.Minute) })
	r.pass(time.Minute)
	r.resume(0)
	r.resume(0)
	if r.pass(time.Minute); len(r.exits) != 2 {
		t.Errorf("the strategy crashed %d times, want 2", len(r.exits))
	}
	same(t, slices.Sorted(maps.Keys(r.log.entries)), []string{"bars/cursor", "state", "version"})
}
