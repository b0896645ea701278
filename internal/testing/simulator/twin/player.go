package twin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/indicator"
)

// player is the part of a strategy that all programs share. It counts the events that it gets, reports its
// state at each bar, and passes the events on to its family.
type player struct {
	program Program
	family  family
	first   int // index of its first symbol
	run     *Run
	record  *record
	killed  func() bool

	state    *state
	averages [legs]indicator.SMA // which the warm-up must rebuild
	relays   relays
}

// state is what a program saves.
type state struct {
	Inputs [legs]inputs
	Plans  [legs]plan
	Bar    int // the last one that has ended
}

// inputs sums up what the handlers have got for one symbol.
type inputs struct {
	Bars, LongBars, Timers int
	Splits                 int
	Digest                 uint32     // of the bars' prices, in order
	Filled                 market.Qty // signed
}

// plan is what a family remembers from one handler to the next.
type plan struct {
	Want  market.Qty
	Level market.Price
	Due   bool

	StopAtSplit market.Price // the stop's price, until the program has resumed
}

// Keys of timers have the form NAME/LEG/BAR.
const (
	countTimer = "count" // set by each bar
	lookTimer  = "look"  // reports the holdings of the backtest
)

func (p *player) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.KeepHistory(4)
	for leg, i := range c.Instruments() {
		t := p.turn(c, leg)
		c.Subscribe(i, feeds.Quotes|feeds.Trades)
		t.used("OnStart", "Context.Instruments", "Context.KeepHistory", "Context.Subscribe", "Policy")
		t.note("start")
		for bar := 0; p.record == p.run.want && bar < p.run.Bars; bar++ {
			c.At(fmt.Sprint(lookTimer, "/", leg, "/", bar), p.run.clock.time(p.run.start(bar)+comparedAt))
		}
		p.family.start.call(t)
	}
	if p.run.PerDay != 1 {
		c.SubscribeBars(p.longBars())
		p.turn(c, 0).used("Context.SubscribeBars")
	}
	return nil
}

// Policy keeps the resting orders of half of the programs through a crash.
func (p *player) Policy() strategy.Policy {
	if p.run.random(0, p.first, 0).IntN(2) == 0 {
		return strategy.Policy{OnCrash: strategy.Keep}
	}
	return strategy.Policy{}
}

func (p *player) longBars() time.Duration { return p.run.clock.duration(3 * barLength) }

func (p *player) turnOf(c *strategy.Context, i market.Instrument) turn {
	return p.turn(c, slices.Index(c.Instruments(), i))
}

func (p *player) OnBar(c *strategy.Context, b feeds.Bar) error {
	t := p.turnOf(c, b.Instrument)
	in := &p.state.Inputs[t.leg]
	t.used("OnBar", "Context.BarLength")
	if c.BarLength() == p.longBars() {
		in.LongBars++
		return nil
	}
	in.Bars++
	for _, price := range []market.Price{b.Open, b.High, b.Low, b.Close} {
		in.Digest = 31*in.Digest + uint32(price/Tick)
	}
	p.averages[t.leg].Add(b.Close, 3)
	return nil
}

func (p *player) OnBars(c *strategy.Context, bars []feeds.Bar) error {
	if c.BarLength() == p.longBars() {
		return nil
	}
	p.state.Bar = p.run.ended(p.run.clock.beats(bars[0].End.Time()))
	for _, b := range bars {
		p.reportState(p.turnOf(c, b.Instrument))
	}
	for _, b := range bars {
		t := p.turnOf(c, b.Instrument)
		t.price = b.Close
		c.At(t.key(countTimer)+strconv.Itoa(t.bar), t.timerTime())
		t.used("OnBars", "Context.At")
		if t.awaitsSplit() {
			t.StopAtSplit = t.stopLevel()
		}
		if p.run.mayDecide(t.bar) && !t.mayGapPastStop() {
			p.family.bar.call(t)
		}
	}
	return nil
}

// reportState records all that follows from the events of one symbol.
func (p *player) reportState(t turn) {
	if p.killed() || t.WarmingUp() {
		return
	}
	position := t.Position(t.i)
	_, open := t.Calendar(t.i).Trading(p.run.clock.time(p.run.end(t.bar)))
	in := p.state.Inputs[t.leg]
	held := fmt.Sprintf("fills of %s, position %s at %s", in.Filled, position.Qty, position.Avg)
	text := fmt.Sprintf("%d bars, %d long bars, digest %d, %d timers, %d splits, lot %s, open %t, history",
		in.Bars, in.LongBars, in.Digest, in.Timers, in.Splits, t.Contract(t.i).Lot, open)
	history := t.History(t.i, 4)
	if p.run.PerDay != 1 {
		history = append(history, t.HistoryOf(t.i, p.longBars(), 2)...)
		t.used("Context.HistoryOf")
	}
	var closes []market.Price
	for _, b := range history {
		closes = append(closes, b.Close)
	}
	text += fmt.Sprint(" ", closes)
	if p.program.Form != Snapshot { // which gets no bar twice
		text += fmt.Sprint(", average ", p.averages[t.leg].Value())
	}
	t.used("Context.WarmingUp", "Context.Position", "Context.History", "Context.Now", "Context.Calendar", "Context.Contract")
	p.record.setState(cell{t.bar, t.symbol()}, seenState{events: text, position: held})
}

func (p *player) OnTimer(c *strategy.Context, timer strategy.Timer) error {
	parts := strings.Split(timer.Key, "/")
	leg, _ := strconv.Atoi(parts[1])
	bar, _ := strconv.Atoi(parts[2])
	switch t := p.turn(c, leg); parts[0] {
	case countTimer:
		p.state.Inputs[leg].Timers++
		t.used("OnTimer")
	case lookTimer:
		h := Holding{Qty: c.Position(t.i).Qty}
		for _, w := range c.Working(t.i) {
			h.Add(Order{Side: w.Side, Leaves: w.Leaves, Limit: w.Price, Level: w.StopPrice})
		}
		p.record.setHolding(cell{bar, t.symbol()}, h)
		t.note("%s", h)
	default:
		p.family.timer(t, parts[0])
	}
	return nil
}

func (p *player) OnFill(c *strategy.Context, f strategy.Fill) error {
	t := p.turnOf(c, f.Instrument)
	p.state.Inputs[t.leg].Filled += f.Qty * market.Qty(f.Side.Sign())
	t.used("OnFill")
	t.note("fill: %s %s at %s", f.Side, f.Qty, f.Price)
	if p.family.fill != nil {
		p.family.fill(t, f)
	}
	return nil
}

func (p *player) OnOrder(c *strategy.Context, e strategy.OrderEvent) error {
	if e.Instrument.Valid() && e.Kind != "closed" && e.Kind != "fill" {
		t := p.turnOf(c, e.Instrument)
		t.used("OnOrder")
		t.note("%s: %s %s at %s %s", e.Kind, e.Side, e.Qty, e.Price, e.Reason)
	}
	return nil
}

func (p *player) OnQuote(c *strategy.Context, q feeds.Quote) error {
	p.family.quote.call(p.turnOf(c, q.Instrument))
	return nil
}

func (p *player) OnTrade(c *strategy.Context, trade feeds.Trade) error {
	t := p.turnOf(c, trade.Instrument)
	t.price = trade.Price
	if !t.awaitsSplit() {
		t.resumeAfterSplit()
		p.family.trade.call(t)
	}
	return nil
}

func (p *player) OnGate(c *strategy.Context, _ strategy.Gate) error {
	for leg := range legs {
		p.family.gate.call(p.turn(c, leg))
	}
	return nil
}

func (p *player) OnSignal(c *strategy.Context, s strategy.Signal) error {
	var d decision
	if _, err := fmt.Sscan(s.Data, &d.Leg, &d.Bar); err != nil {
		return err
	}
	return p.follow(c, d, "OnSignal", "Context.Publish")
}
