package strategy_test

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

var replaySeed = flag.Uint64("replay.seed", 0, "run only this seed of the random replay test")

const cent = market.Price(10_000_000)

// wanderer hashes everything that it can observe, and chooses its actions by that hash. Any input
// that a replay gets wrong therefore changes its decisions.
type wanderer struct {
	plain bool // uses only actions that the shell passes on unchanged
	seen  uint64
	inbox strategy.Address[string]
}

func (w *wanderer) see(values ...any) {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, w.seen, values)
	w.seen = h.Sum64()
}

func (w *wanderer) OnStart(c *strategy.Context, s strategy.Start) error {
	c.SubscribeSignals("in")
	c.ReceivePastSignals()
	if !w.plain {
		c.TradeOnRetained(time.Minute)
	}
	c.SubscribeBars(2 * time.Minute)
	c.KeepHistory(3)
	c.Every("every", 20*time.Second)
	c.AtClose("close", -time.Minute)
	c.Metrics().Counter("seen", "Events seen.")
	w.inbox = strategy.Inbox(c, "notes", func(c *strategy.Context, m string) error { return w.act(c, m) })
	var positions []any // the stored recordings have a hash of these fields
	for _, p := range s.Positions {
		positions = append(positions, fmt.Sprintf("{%v %v %v %v %v %v}", p.Instrument, p.Qty, p.Avg, p.Realised, p.Fees, p.Unknown))
	}
	w.see(s.Epoch, s.Why, positions, s.Working, s.Restored, c.Param("size"))
	return nil
}

func (w *wanderer) OnQuote(c *strategy.Context, q feeds.Quote) error { return w.act(c, q) }

func (w *wanderer) OnTrade(c *strategy.Context, t feeds.Trade) error { return w.act(c, t) }

func (w *wanderer) OnBar(c *strategy.Context, b feeds.Bar) error { return w.act(c, b) }

func (w *wanderer) OnFill(c *strategy.Context, f strategy.Fill) error { return w.act(c, f) }

func (w *wanderer) OnTimer(c *strategy.Context, t strategy.Timer) error { return w.act(c, t) }

func (w *wanderer) OnGate(c *strategy.Context, g strategy.Gate) error { return w.act(c, g) }

func (w *wanderer) OnSignal(c *strategy.Context, s strategy.Signal) error { return w.act(c, s) }

func (w *wanderer) OnFeedState(c *strategy.Context, e feeds.StateChange) error { return w.act(c, e) }

func (w *wanderer) OnTradingStatus(c *strategy.Context, e feeds.StatusChange) error {
	return w.act(c, e)
}

func (w *wanderer) OnCorporateAction(c *strategy.Context, a market.CorporateAction) error {
	return w.act(c, a)
}

func (w *wanderer) OnBook(c *strategy.Context, v feeds.BookView) error {
	return w.act(c, fmt.Sprint(v.Pos, v.Known, v.Recv, levels(v)))
}

func (w *wanderer) OnOrder(_ *strategy.Context, e strategy.OrderEvent) error {
	w.see(e.Kind, e.Order, e.Decision, e.Qty, e.Leaves, e.Reason, e.Count, e.Replay)
	return nil
}

func (w *wanderer) OnStop(c *strategy.Context, s strategy.Stop) error {
	if w.see(s); w.seen%2 == 0 {
		c.CancelAll()
	}
	return nil
}

func (w *wanderer) Snapshot() ([]byte, error) { return fmt.Append(nil, w.seen), nil }
func (w *wanderer) Restore(b []byte) error    { w.see(b); return nil }

func (w *wanderer) act(c *strategy.Context, event any) error {
	all := c.Instruments()
	i := all[w.seen%3]
	q, quoteErr := c.Quote(i)
	book, bookErr := c.Book(i)
	equity, equityErr := c.Equity()
	if !w.plain { // types may gain fields
		w.see(event, q, c.Gate(i), c.Position(i), c.Working(i), c.Brackets(i), c.History(i, 3), quoteErr, bookErr, equityErr)
	}
	w.see(c.Now().UnixNano(), c.Instant(), c.Rand().Uint32(), q.Bid, q.Ask, c.Gate(i).Mode, c.Position(i).Qty, equity, bookErr == nil && book.Len(market.Buy) > 2)
	price, qty := (4990+market.Price(w.seen>>8%20))*cent, (1+market.Qty(w.seen>>16%5))*market.Unit
	switch choice := w.seen >> 24 % 32; choice {
	case 0, 1:
		c.Buy(i, qty, strategy.Limit(price))
	case 2:
		c.Sell(i, qty, strategy.Limit(price), strategy.Once(fmt.Sprint(w.seen%7)))
	case 3:
		for _, o := range c.Working(i) {
			c.Cancel(o.Decision)
		}
	case 4:
		c.Publish("out", fmt.Sprint(w.seen))
	case 5:
		c.After(fmt.Sprint("after", w.seen%3), time.Duration(w.seen%3000)*time.Millisecond)
	case 6:
		c.Stop("after0")
	case 7:
		strategy.Call(c, func(context.Context) (float64, error) {
			if v := rand.Float64(); v < 0.7 {
				return v, nil
			}
			return 0, errPlanted
		}, func(c *strategy.Context, v float64, err error) error {
			w.see(v, err)
			return w.act(c, nil)
		})
	default:
		if !w.plain {
			return w.manage(c, choice, i, price, qty)
		}
	}
	return nil
}

// manage uses the features in which the shell makes decisions of its own.
func (w *wanderer) manage(c *strategy.Context, choice uint64, i market.Instrument, price market.Price, qty market.Qty) error {
	switch choice {
	case 8, 9:
		c.Target(i, qty-3*market.Unit)
	case 10:
		c.Rest(i, market.Buy, price, qty)
	case 11, 12:
		c.Buy(i, qty, strategy.Limit(price), strategy.StopLoss(price-30*cent), strategy.TakeProfit(price+15*cent))
	case 13:
		c.Sell(i, qty, strategy.Limit(price), strategy.Trail(10*cent))
	case 14:
		for _, o := range c.Working(i) {
			c.Replace(o.Decision, strategy.Terms{Price: price})
		}
	case 15:
		weights := map[market.Instrument]float64{}
		for n, i := range c.Instruments() {
			weights[i] = float64(w.seen>>n%3) / 14
		}
		if w.seen%3 == 0 {
			c.Rebalance(weights)
		}
	case 16:
		if w.seen%5 == 0 {
			c.CancelAll()
		}
	case 17:
		switch w.seen % 40 {
		case 0:
			panic(fmt.Sprintf("planted at %p", w))
		case 1:
			return errPlanted
		}
	}
	return nil
}

// randomWorld is everything around a strategy. Each of its answers is random.
type randomWorld struct {
	*rig
	rand     *rand.Rand
	feed     feeds.Sink
	seq      uint64
	open     []orders.Event
	answered int // intents
	cancels  int
	signals  []strategy.Signal
	saved    []byte
}

func (w *randomWorld) chance(n int) bool { return w.rand.IntN(n) == 0 }

func (w *randomWorld) fail(n int, err error) error {
	if w.chance(n) {
		return fmt.Errorf("planted: %w", err)
	}
	return nil
}

func (w *randomWorld) Quote(i market.Instrument) (feeds.Quote, bool) {
	q, ok := w.board.Quote(i)
	if w.chance(8) { // the feed has moved on during the handler
		q.Ask.Price += cent
	}
	return q, ok
}

func (w *randomWorld) Gate(i market.Instrument) strategy.Gate {
	g := w.board.Gate(i)
	g.Since = time.Unix(1_700_000_000, 5).UTC()
	return g
}

func (*randomWorld) Subscribe([]string)       {}
func (*randomWorld) Publish(string, string)   {}
func (w *randomWorld) Queued() int            { return len(w.signals) }
func (w *randomWorld) Recall() ([]byte, bool) { return w.saved, true }
func (*randomWorld) Refuse(string)            {}
func (w *randomWorld) Keep(b []byte)          { w.saved = b }
func (*randomWorld) Close()                   {}

func (w *randomWorld) Next(handle func(strategy.Signal) error) error {
	if len(w.signals) == 0 {
		return nil
	}
	x := w.signals[0]
	w.signals = w.signals[1:]
	return handle(x)
}

func money(n int) market.Notional {
	v, _ := market.NotionalOf(int64(n), 0)
	return v
}

func newRandomWorld(t *testing.T, seed uint64) *randomWorld {
	t.Helper()
	w := &randomWorld{rig: newRig(t, nil), rand: rand.New(rand.NewPCG(seed, 1))}
	cfg, now := &w.cfg, w.sys.Now().UTC()
	closes := now.Add(5 * time.Minute).Format("15:04")
	sessions, err := calendar.Read(strings.NewReader("timezone UTC\nmon-sun 00:00-"+closes), "hours.txt")
	if err != nil {
		t.Fatal(err)
	}
	cfg.Contracts = append(cfg.Contracts, contract(market.MustListed("FAR", "AWAY")))
	for n := range 8 {
		cfg.Contracts = append(cfg.Contracts, contract(market.MustListed("SIM", market.Symbol(fmt.Sprint("S", n)))))
	}
	cfg.Calendars = map[market.Instrument]*calendar.Calendar{}
	for _, k := range cfg.Contracts {
		cfg.Calendars[k.Instrument], w.board.quotes[k.Instrument] = sessions, quote(k.Instrument, 1)
	}
	for n := range 70 {
		start := market.StampOf(now.Truncate(time.Minute).Add(time.Duration(n-70) * time.Minute))
		cfg.Warmup = append(cfg.Warmup, feeds.Bar{
			Instrument: acme, Start: start, End: start + market.Timestamp(time.Minute), Open: 50e9, High: 51e9, Low: 49e9, Close: 50e9, Volume: market.Unit,
		})
	}
	cfg.Seed, cfg.BarInterval, cfg.Params = seed, time.Minute, []strategy.Param{{Name: "size", Text: "3", From: strategy.FromFile}}
	w.connect()
	w.box = strategy.Box(len(cfg.Contracts), 1)
	w.box.Lanes[mailbox.Data-1].Cap = w.box.MaxKeys + 16
	w.feed = w.bookFeed(&wanderer{})
	return w
}

func (w *randomWorld) connect() {
	cfg := &w.cfg
	cfg.World, cfg.Signals, cfg.Memory, cfg.Books, cfg.Meters = w, w, w, strategy.NewBooks(cfg.Contracts), &strategy.Meters{}
	cfg.PublishWarmup = func(string, string, time.Time) {}
	cfg.Show = func() error { return w.fail(2, actors.ErrFull) }
	cfg.OrderSizeLimit = func(market.Instrument) (market.Qty, bool) { return 2 * market.Unit, w.chance(2) }
	cfg.MinOrderValue = func(market.Instrument) market.Notional { return money(w.rand.IntN(70)) }
	cfg.ExitTerms = func(market.Instrument) strategy.ExitTerms {
		return strategy.ExitTerms{Blocked: w.chance(8), Limited: w.chance(8), Closable: market.Unit, SlowFills: w.chance(2)}
	}
	cfg.Funds.Capital = func() (strategy.Capital, error) {
		return strategy.Capital{Cash: money(5000 + w.rand.IntN(100))}, w.fail(40, market.ErrOverflow)
	}
	cfg.Pacing.Fee = func(market.Contract, market.Price, market.Qty) (market.Notional, error) {
		return money(w.rand.IntN(99)), nil
	}
	cfg.Pacing.Throttles = func(market.Instrument, int64) (risk.Throttles, bool) {
		x := risk.Throttle{Limit: 100, Used: w.rand.Int64N(90)}
		return risk.Throttles{Rates: [3]risk.Throttle{x, x, x}, OpenOrders: x, Executions: x, Rejects: x}, true
	}
	cfg.Actions = func(bool) ([]market.CorporateAction, func()) {
		return []market.CorporateAction{{Instrument: bolt, NewShares: 1, OldShares: 1, Dividend: cent}}, func() {}
	}
	setExits := func(risk.Cause, orders.Exits) error { return w.fail(10, mailbox.ErrFull) }
	cfg.Routing = strategy.Routing{
		Replace: true, SetExits: setExits, StopPasses: func(market.Instrument) bool { return w.chance(2) },
		Others: []strategy.Route{{Venue: "FAR", Account: "A2", Desk: w.desk, SetExits: setExits, TIFs: []market.TIF{market.GTC, market.IOC}}},
	}
}

// send ignores a strategy that has crashed.
func (w *randomWorld) send(m strategy.Message) { _ = w.to.Tell(m) }

func (w *randomWorld) report(e orders.Event, kind orders.EventKind) {
	w.told++
	e.Kind, e.Evidence = kind, w.told
	w.send(strategy.Told(e, w.told))
}

// venue answers the new requests, and fills some orders.
func (w *randomWorld) venue() {
	for ; w.answered < len(w.desk.placed); w.answered++ {
		in, e := w.desk.placed[w.answered], w.of(w.answered, 0)
		if in.Amends != (risk.Amends{}) || w.chance(8) {
			e.Of, e.Order, e.Reason = in.Amends.Of, "", orders.Reason(risk.CodeRate)
			w.report(e, orders.EventRefused)
			continue
		}
		w.report(e, orders.EventAccepted)
		w.open = append(w.open, e)
	}
	cancelled := map[risk.Cause]bool{}
	for ; w.cancels < len(w.desk.cancelled); w.cancels++ {
		cancelled[w.desk.cancelled[w.cancels]] = true
	}
	open := w.open
	w.open = nil
	for _, e := range open {
		switch {
		case cancelled[e.Cause] || w.desk.swept > 0:
			e.Leaves = 0
			w.report(e, orders.EventCancelled)
		case w.chance(4):
			e.LastQty, e.LastPx, e.Cum, e.Leaves, e.Exec, e.Fee = e.Qty, 50e9, e.Qty, 0, fmt.Sprint("E", w.told), money(1)
			w.report(e, orders.EventFill)
		default:
			w.open = append(w.open, e)
			continue
		}
		w.report(e, orders.EventClosed)
	}
	w.desk.swept = 0
}

func (w *randomWorld) data() {
	w.seq++
	i, now := w.cfg.Contracts[w.rand.IntN(3)].Instrument, market.StampOf(w.sys.Now())
	price := (4960 + market.Price(w.rand.IntN(80))) * cent
	switch w.rand.IntN(8) {
	case 0, 1, 2:
		q := quote(i, w.seq)
		q.Bid.Price, q.Ask.Price, q.Recv, q.Mono = price, price+cent, now, w.sys.Mono()
		w.board.quotes[i] = q
		w.feed.Quote(q)
	case 3, 4:
		t := trade(i, w.seq)
		t.Price, t.Recv, t.ID = price, now, w.rand.Uint64()
		w.feed.Trade(t)
	default:
		d := level(w.seq, market.Buy+market.Side(w.rand.IntN(2)), 45+market.Price(w.rand.IntN(8)), market.Qty(w.rand.IntN(3)), !w.chance(3))
		d.Instrument = i
		w.feed.Depth(d)
	}
}

func (w *randomWorld) step(u *wanderer) {
	w.desk.err, w.desk.cancelErr = errors.Join(w.fail(20, mailbox.ErrFull), w.fail(30, actors.ErrFenced)), w.fail(10, errPlanted)
	switch w.rand.IntN(50) {
	case 0:
		for range 80 { // overflows the mailbox
			w.data()
		}
	case 1:
		w.feed.State(feeds.StateChange{State: feeds.Stale, Why: "silence"})
	case 2, 3, 4, 5:
		w.feed.State(feeds.StateChange{State: feeds.Live})
	case 6, 7:
		w.board.mode = []risk.Mode{risk.Open, risk.Open, risk.Open, risk.ReduceOnly, risk.Closed}[w.rand.IntN(5)]
		w.send(strategy.GateChanged(w.Gate(market.Instrument{})))
	case 8, 9:
		w.signals = append(w.signals, strategy.Signal{
			Topic: "in", Data: "x", Strategy: "p", Seq: w.seq, Time: w.sys.Now().UTC(), Retained: w.chance(4),
			Warmup: w.chance(6),
		})
		w.send(strategy.SignalsQueued())
	case 10:
		feeds.SendStatus(w.feed, feeds.StatusChange{Pos: feeds.Pos{Seq: w.seq}, Instrument: acme, Status: market.StatusHalted})
	case 11:
		w.send(strategy.Again(strategy.Untold{N: w.seq, Event: orders.Event{Kind: orders.EventFill, Instrument: acme, Side: market.Buy, LastQty: market.Unit}}))
	case 12:
		w.told++
		w.send(strategy.Restated(market.CorporateAction{Instrument: bolt, NewShares: 1, OldShares: 1, Dividend: cent}, orders.Entitlement{Fraction: 1}, w.told))
	case 13:
		_ = u.inbox.Tell(fmt.Sprint(w.seq))
	case 14, 15, 16, 17, 18:
		w.pass(time.Duration(w.rand.IntN(40_000)) * time.Millisecond)
	default:
		for range 1 + w.rand.IntN(3) {
			w.data()
		}
	}
	w.settle()
	w.venue()
	w.settle()
}

// recovered returns the open orders as a restart or a takeover finds them. Some have exits.
func (w *randomWorld) recovered() (working []strategy.Working, brackets []orders.Bracket) {
	for _, e := range w.open {
		working = append(working, strategy.Working{
			Order: e.Order, Decision: strategy.DecisionOf(e.Cause), Instrument: e.Instrument, Side: e.Side, Qty: e.Qty, Leaves: e.Qty, Price: e.Price,
			Unknown: w.chance(5),
		})
		if w.chance(2) {
			brackets = append(brackets, orders.Bracket{Entry: e.Cause, Exits: orders.Exits{Trail: 10 * cent}, Instrument: e.Instrument, Side: e.Side})
		}
	}
	return working, brackets
}

// wander runs the strategy for some steps, and restarts it whenever it crashes.
func (w *randomWorld) wander(steps int, plain bool) {
	var u *wanderer
	for range steps {
		if len(w.exits) == int(w.epoch) {
			u, w.answered = &wanderer{plain: plain}, len(w.desk.placed)
			working, brackets := w.recovered()
			w.start(u, strategy.State{
				Working: working, Brackets: brackets,
				Executions: []strategy.Execution{{Order: "H", Exec: "H1", Instrument: acme, Qty: 3 * market.Unit, Price: 49e9}},
				Untold:     []strategy.Untold{{N: 1, Event: orders.Event{Kind: orders.EventFill, Instrument: acme, Side: market.Buy, LastQty: market.Unit}}},
			})
			w.feed.State(feeds.StateChange{State: feeds.Live})
		}
		w.step(u)
	}
	w.stop()
}

func TestRandomRunsReplayWithoutDifference(t *testing.T) {
	tier.Long(t)
	first, last := uint64(1), soak.N[uint64](5, 300)
	if *replaySeed != 0 {
		first, last = *replaySeed, *replaySeed
	}
	seen := map[string]bool{}
	missing := func() []string {
		kinds := strings.Fields("W X T I D ! Sq Sg Sc Sl Sv St Sp AC AB AF AM AA AQ AS AE")
		return slices.DeleteFunc(kinds, func(kind string) bool { return seen[kind] || *replaySeed != 0 })
	}
	// The results of calls are not seeded, so a few runs can lack a rare frame.
	for seed := first; seed <= last || seed <= last+50 && len(missing()) > 0; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := newRandomWorld(t, seed)
			w.wander(300, false)
			decisions := 0
			for _, run := range w.runs {
				r := run.replay(t, &wanderer{})
				wantSame(t, r)
				if r.Guesses != 0 || r.Ended == "" || r.Panic != nil && !r.Panic.Recorded {
					t.Errorf("%d guesses, end %q, panic %+v; want no guess, an end, and only recorded panics", r.Guesses, r.Ended, r.Panic)
				}
				decisions += r.Decisions
				for _, frame := range run.frames {
					kind, _ := binary.Varint(frame[1:])
					seen[string([]byte{frame[0], byte(kind)})], seen[string(frame[:1])] = true, true
				}
			}
			if decisions < len(w.desk.placed) || decisions < 20 {
				t.Errorf("%d decisions for %d orders, want at least as many, and 20", decisions, len(w.desk.placed))
			}
		})
	}
	if kinds := missing(); len(kinds) > 0 {
		t.Errorf("no run has the frames %v, so the test does not cover them", kinds)
	}
}
