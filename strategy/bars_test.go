package strategy_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// charter records its bars, with times in seconds since the start of a barRig.
type charter struct {
	origin market.Timestamp
	heard  []string
	bars   []feeds.Bar
	onBar  func(*strategy.Context, feeds.Bar) error
}

func (u *charter) OnBar(c *strategy.Context, b feeds.Bar) error {
	text := fmt.Sprintf("%s %d-%d %s %s %s %s %s", b.Instrument.Symbol(), (b.Start-u.origin)/1e9, (b.End-u.origin)/1e9, b.Open, b.High, b.Low, b.Close, b.Volume)
	if b.Partial {
		text += " partial"
	}
	if c.WarmingUp() {
		text += " warm"
	}
	u.heard, u.bars = append(u.heard, text), append(u.bars, b)
	return run(u.onBar, c, b)
}

// barRig is a rig whose clock starts on a Monday at midnight, with a feed.
type barRig struct {
	*rig
	origin market.Timestamp
	u      *charter
	feed   feeds.Sink
	seq    uint64
}

func newBarRig(t *testing.T, interval time.Duration) *barRig {
	t.Helper()
	const week = 7 * 24 * time.Hour
	r := &barRig{rig: newRig(t, func(r *rig) { r.cfg.BarInterval = interval })}
	r.pass(r.sys.Now().Truncate(week).Add(week).Sub(r.sys.Now()))
	r.origin = r.now()
	r.u = &charter{origin: r.origin}
	return r
}

func (r *barRig) begin(user any) {
	needs := strategy.NeedsOf(user)
	needs.MidBars = r.cfg.MidBars
	r.feed = strategy.Inlet(r.to, 0, r.cfg.Contracts, needs)
	r.start(user, strategy.State{})
}

func (r *barRig) now() market.Timestamp { return market.StampOf(r.sys.Now()) }

func (r *barRig) stamp(second int) market.Timestamp { return r.origin + market.Timestamp(second)*1e9 }

func (r *barRig) until(second int) { r.pass(time.Duration(r.stamp(second) - r.now())) }

func (r *barRig) pos() feeds.Pos {
	r.seq++
	return feeds.Pos{Epoch: 1, Seq: r.seq}
}

func (r *barRig) tradeOf(second int, i market.Instrument, price market.Price) feeds.Trade {
	return feeds.Trade{Pos: r.pos(), Instrument: i, State: feeds.Live, Price: price * 1e9, Qty: market.Unit, Recv: r.stamp(second)}
}

func (r *barRig) barOf(start, end int, price market.Price) feeds.Bar {
	p := price * 1e9
	return feeds.Bar{Pos: r.pos(), Instrument: acme, Start: r.stamp(start), End: r.stamp(end), Open: p, High: p + 2e9, Low: p - 1e9, Close: p + 1e9, Volume: market.Unit}
}

func (r *barRig) trade(second int, i market.Instrument, price market.Price) {
	r.until(second)
	r.feed.Trade(r.tradeOf(second, i, price))
	r.settle()
}

func (r *barRig) bar(start, end int, price market.Price) {
	r.until(end)
	feeds.SendBar(r.feed, r.barOf(start, end, price))
	r.settle()
}

func (r *barRig) state(second int, i market.Instrument, s feeds.State) {
	r.until(second)
	r.feed.State(feeds.StateChange{Pos: r.pos(), Instrument: i, State: s, Recv: r.now()})
	r.settle()
}

func (r *barRig) want(bars ...string) {
	r.t.Helper()
	same(r.t, r.u.heard, bars)
	r.u.heard = nil
}

func TestQueuedBarsAreAllDeliveredWithDistinctDecisions(t *testing.T) {
	r := newBarRig(t, 0)
	decisions := map[strategy.Decision]bool{}
	r.u.onBar = func(c *strategy.Context, b feeds.Bar) error {
		decisions[c.Place(buy(b.Instrument))] = true
		return nil
	}
	r.begin(r.u)
	sent := []feeds.Bar{r.barOf(0, 60, 10), r.barOf(0, 60, 20), r.barOf(60, 120, 30), r.barOf(60, 120, 40)}
	sent[2].Pos, sent[2].Partial, sent[2].Mono = sent[1].Pos, true, 7
	sent[3].Pos, sent[3].Instrument = sent[1].Pos, bolt
	for _, b := range sent {
		feeds.SendBar(r.feed, b)
	}
	r.settle()
	if fmt.Sprint(r.u.bars) != fmt.Sprint(sent) || len(decisions) != len(sent) {
		t.Errorf("received %v with %d decisions, want %v", r.u.bars, len(decisions), sent)
	}
}

func TestBarsFromTradesCloseOnTime(t *testing.T) {
	r := newBarRig(t, 0)
	r.until(10)
	r.begin(r.u)
	r.trade(20, bolt, 7)
	for n, price := range []market.Price{10, 12, 9, 11} {
		r.trade(56+n, acme, price)
	}
	r.want()
	r.until(60)
	r.want("ACME 0-60 10 12 9 11 4 partial", "BOLT 0-60 7 7 7 7 1 partial")
	r.trade(60, acme, 13)
	r.trade(250, acme, 14)
	r.until(3600)
	r.want("ACME 60-120 13 13 13 13 1", "ACME 240-300 14 14 14 14 1")
}

func TestLateTradeCountsTowardTheNextBar(t *testing.T) {
	r := newBarRig(t, 0)
	r.begin(r.u)
	r.trade(59, acme, 10)
	r.feed.Trade(r.tradeOf(59, acme, 11))
	r.feed.Trade(r.tradeOf(60, acme, 12))
	r.feed.Trade(r.tradeOf(59, acme, 13)) // its bar has closed
	r.until(120)
	r.want("ACME 0-60 10 11 10 11 2", "ACME 60-120 12 13 12 13 2")
}

func TestBarsDuringAnOutageArePartial(t *testing.T) {
	for name, of := range map[string]market.Instrument{"book": acme, "channel": {}} {
		t.Run(name, func(t *testing.T) {
			r := newBarRig(t, 0)
			r.begin(r.u)
			r.trade(1, acme, 1)
			r.state(2, bolt, feeds.Suspect)
			r.trade(61, acme, 2)
			r.state(62, of, feeds.Suspect)
			r.state(130, of, feeds.Live)
			r.trade(131, acme, 3)
			r.trade(181, acme, 4)
			r.until(240)
			r.want("ACME 0-60 1 1 1 1 1", "ACME 60-120 2 2 2 2 1 partial", "ACME 120-180 3 3 3 3 1 partial", "ACME 180-240 4 4 4 4 1")
		})
	}
}

func TestMailboxOverflowMakesTheBarPartial(t *testing.T) {
	r := newBarRig(t, 0)
	r.box.Lanes[mailbox.Data-1].Cap = r.box.MaxKeys + 2
	r.begin(r.u)
	r.trade(0, acme, 1)
	for range 5 {
		r.feed.Trade(r.tradeOf(0, acme, 1))
	}
	r.until(60)
	r.feed.State(feeds.StateChange{State: feeds.Live, Reset: true, Recv: r.now()})
	r.trade(61, acme, 2)
	r.until(120)
	r.want("ACME 0-60 1 1 1 1 1 partial", "ACME 60-120 2 2 2 2 1")
}

func TestMidBarsKeepTheExtremesOfQueuedQuotes(t *testing.T) {
	r := newBarRig(t, 0)
	r.cfg.MidBars = true
	r.begin(r.u)
	for _, bid := range []market.Price{10, 15, 0, 5, 11} {
		q := quote(acme, r.pos().Seq)
		q.Bid.Price, q.Ask.Price, q.Recv = bid*1e9, (bid+1)*1e9, r.now()
		if bid == 0 {
			q.Bid = feeds.Level{}
		}
		r.feed.Quote(q)
	}
	r.trade(1, acme, 99)
	r.until(60)
	r.want("ACME 0-60 10.5 15.5 5.5 11.5 0")
}

func TestShorterBarsAreMerged(t *testing.T) {
	r := newBarRig(t, 3*time.Minute)
	r.begin(r.u)
	for _, minute := range []int{1, 2, 3, 4, 5} {
		r.bar(60*minute, 60*minute+60, market.Price(10*minute))
	}
	r.want("ACME 0-180 10 22 9 21 2 partial", "ACME 180-360 30 52 29 51 3")
	r.bar(360, 420, 60) // the rest of its interval is missing
	r.until(541)
	r.want("ACME 360-540 60 62 59 61 1")
}

func TestWeeksBeginOnMondayAndShortDaysStayDays(t *testing.T) {
	const day = 86400
	r := newBarRig(t, 7*24*time.Hour)
	r.begin(r.u)
	for n := range 8 {
		r.bar(n*day, n*day+day, 10)
	}
	r.want("ACME 0-604800 10 12 9 11 7")

	r = newBarRig(t, 24*time.Hour)
	r.begin(r.u)
	r.bar(5*3600, day+4*3600, 10)
	r.want("ACME 18000-100800 10 12 9 11 1")
}

func TestBuiltBarsAccountForEveryTrade(t *testing.T) {
	for seed := range uint64(10) {
		r, random := newBarRig(t, 7*time.Second), rand.New(rand.NewPCG(seed, 0))
		r.begin(r.u)
		type key struct {
			of  market.Instrument
			end market.Timestamp
		}
		want, second := map[key]market.Qty{}, 0
		for range 200 {
			second += random.IntN(4) * random.IntN(4)
			i := []market.Instrument{acme, bolt}[random.IntN(2)]
			r.trade(second, i, 1)
			want[key{i, r.now() - r.now()%7e9 + 7e9}] += market.Unit
		}
		r.until(second + 7)
		for _, b := range r.u.bars {
			if k := (key{b.Instrument, b.End}); want[k] != b.Volume {
				t.Fatalf("seed %d: %+v, want a volume of %s", seed, b, want[k])
			}
		}
		if len(r.u.bars) != len(want) {
			t.Fatalf("seed %d: %d bars, want %d", seed, len(r.u.bars), len(want))
		}
	}
}

func TestStrategyWithoutOnBarReceivesClosesAsTrades(t *testing.T) {
	r := newBarRig(t, 0)
	var got []string
	r.begin(&trader{trade: func(_ *strategy.Context, t feeds.Trade) error {
		got = append(got, fmt.Sprint(t.Price, t.Qty, t.Event == r.now()))
		return nil
	}})
	r.bar(0, 60, 10)
	same(t, got, []string{"11 1 true"})
}

// gatedCharter also records OnGate and OnOrder.
type gatedCharter struct{ *charter }

func (u gatedCharter) OnGate(c *strategy.Context, _ strategy.Gate) error {
	u.heard = append(u.heard, fmt.Sprint("gate warm=", c.WarmingUp()))
	return nil
}

func (u gatedCharter) OnOrder(_ *strategy.Context, e strategy.OrderEvent) error {
	u.heard = append(u.heard, e.Reason)
	return nil
}

func TestWarmupReplaysThePastOnEveryStart(t *testing.T) {
	r := newBarRig(t, 0)
	for minute := range 5 {
		r.cfg.Warmup = append(r.cfg.Warmup, r.barOf(60*minute, 60*minute+60, 10))
	}
	r.until(150)
	r.begin(gatedCharter{r.u})
	r.want("ACME 0-60 10 12 9 11 1 warm", "ACME 60-120 10 12 9 11 1 warm", "gate warm=false")
	r.bar(180, 240, 20) // the file overlaps the feed from here
	r.want("ACME 120-180 10 12 9 11 1 warm", "ACME 180-240 20 22 19 21 1")
	r.u.onBar = func(*strategy.Context, feeds.Bar) error { return errPlanted }
	r.bar(240, 300, 20)
	r.u.heard, r.u.onBar = nil, nil
	r.begin(r.u)
	r.bar(240, 300, 20)
	if got := strings.Join(r.u.heard, ","); len(r.u.heard) != 5 || strings.Count(got, "warm") != 5 {
		t.Errorf("after the restart: %s; want each bar once, as warm-up", got)
	}
}

func TestNoOrderLeavesDuringWarmup(t *testing.T) {
	r := newBarRig(t, 0)
	for n := -12_000; n < 0; n++ { // more refusals than a trading strategy may cause
		r.cfg.Warmup = append(r.cfg.Warmup, r.barOf(n, n+1, 10))
	}
	r.cfg.WarmupUntil = r.stamp(60)
	r.u.onBar = func(c *strategy.Context, _ feeds.Bar) error {
		c.Place(buy(acme))
		c.Target(bolt, market.Unit)
		return nil
	}
	r.begin(r.u)
	r.bar(0, 30, 10)
	r.bar(30, 60, 10)
	r.until(119)
	if len(r.desk.placed) != 0 || len(r.exits) != 0 || r.noes[strategy.ReasonWarmingUp] != 12_002 {
		t.Fatalf("warm-up gave orders %v, exits %v and refusals %v", r.desk.placed, r.exits, r.noes)
	}
	if r.bar(60, 120, 10); len(r.desk.placed) != 2 {
		t.Errorf("the first bar after warm-up gave %d orders, want 2", len(r.desk.placed))
	}
}

func TestOnGateReportsTheEndOfWarmup(t *testing.T) {
	r := newBarRig(t, 0)
	r.cfg.WarmupUntil = r.stamp(60)
	r.begin(gatedCharter{r.u})
	r.until(60)
	r.want("gate warm=true", "gate warm=false")
}

func TestWarmupTradesJoinTheBarsOfTheFeed(t *testing.T) {
	r := newBarRig(t, 0)
	r.cfg.Warmup = []feeds.Event{r.tradeOf(30, acme, 1), r.tradeOf(70, acme, 2), r.tradeOf(110, acme, 3), r.tradeOf(125, acme, 4), r.tradeOf(140, acme, 5)}
	r.until(100)
	r.begin(r.u)
	r.trade(130, acme, 6)
	r.until(180)
	r.want("ACME 0-60 1 1 1 1 1 partial warm", "ACME 60-120 2 3 2 3 2 warm", "ACME 120-180 4 6 4 6 2")
}

func TestRestoredSnapshotReplacesWarmup(t *testing.T) {
	for snapshot, want := range map[string]byte{"": 1, "\x07": 7} {
		r, u := newBarRig(t, 0), &learner{}
		memory := &shelf{}
		if snapshot != "" {
			memory.holds = []byte(snapshot)
		}
		r.cfg.Memory, r.cfg.Warmup = memory, []feeds.Event{r.barOf(-60, 0, 10)}
		if r.begin(u); u.seen[0] != want {
			t.Errorf("with snapshot %q the strategy has seen %d trades, want %d", snapshot, u.seen[0], want)
		}
	}
}

// timedCharter runs a function 60 seconds after its start.
type timedCharter struct {
	*charter
	then func()
}

func (timedCharter) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.After("then", time.Minute)
	return nil
}

func (u timedCharter) OnTimer(*strategy.Context, strategy.Timer) error {
	u.then()
	return nil
}

func TestClosingTimerDoesNotOvertakeQueuedTrades(t *testing.T) {
	r := newBarRig(t, 0)
	r.begin(timedCharter{r.u, func() { r.feed.Trade(r.tradeOf(59, acme, 11)) }})
	r.trade(1, acme, 10)
	r.until(120)
	r.want("ACME 0-60 10 11 10 11 2")
}
