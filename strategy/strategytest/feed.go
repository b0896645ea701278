package strategytest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Feed is a source of test market data. Create one with Lines, Random or Recording.
type Feed interface {
	steps(m *scriptBuilder) ([]strategy.Step, error)
}

// lineInterval is the time between script lines. It exceeds the paper venue's 1 ms latency, so an
// order's result arrives before the next line.
const lineInterval = 10 * time.Millisecond

// Lines returns a scripted feed. Lines are played 10 ms apart:
//
//	quote SYMBOL BID QTY ASK QTY   set the book to one level per side
//	trade SYMBOL PRICE QTY         a trade; until the first quote, sets the book to PRICE ± 1 tick
//	bar SYMBOL O H L C VOLUME      a bar, after the clock has advanced by its length
//	suspect SYMBOL                 mark the book unreliable; also stale, recovering, quarantined
//	live SYMBOL                    mark the book live and resend it
//	halt SYMBOL                    halt trading; also auction, resume
//	signal TOPIC DATA...           a signal from another strategy; DATA may be several words
//	lost TOPIC                     a signal that does not arrive, and counts in Signal.Missed
//	send TOPIC DATA...             an outside message; DATA is the rest of the line, including any #
//	wait DURATION                  advance the clock
//	trip                           trigger the kill switch
//
// SYMBOL must be in the Setup. Prices and quantities are decimals. Quotes are withheld while a book
// is not live. Blank lines and text after # are ignored.
//
// Consecutive bars of different symbols end together. As in a backtest, an order placed at the end
// of one bar fills in the next. A symbol has either bars, or quotes and trades.
func Lines(lines ...string) Feed { return scriptFeed(lines) }

type scriptFeed []string

func (l scriptFeed) steps(m *scriptBuilder) ([]strategy.Step, error) {
	err := l.into(m)
	if m.wait > 0 {
		m.steps = append(m.steps, strategy.Step{Wait: m.wait})
	}
	return m.steps, err
}

// into parses the lines and appends their steps to m.
func (l scriptFeed) into(m *scriptBuilder) error {
	for n, line := range l {
		for part := range strings.Lines(line) {
			text, _, _ := strings.Cut(part, "#")
			words := strings.Fields(text)
			if len(words) == 0 {
				continue
			}
			var err error
			if words[0] == "send" {
				err = m.send(part)
			} else {
				err = m.line(words)
			}
			if err != nil {
				return fmt.Errorf("line %d, %q: %w", n+1, strings.TrimSpace(part), err)
			}
		}
	}
	return nil
}

// scriptBuilder generates script steps and tracks each instrument's book.
type scriptBuilder struct {
	contracts map[string]market.Contract
	books     map[market.Instrument]*book
	steps     []strategy.Step
	wait      time.Duration
	signals   map[string]uint64 // last Seq, by topic

	listed    []market.Contract
	barLength time.Duration
	barsFrom  int // index of the first step among the last bars that end together
}

// book is an order book with one level per side.
type book struct {
	bid, ask feeds.Level
	quoted   bool        // set by a quote rather than inferred from a trade
	state    feeds.State // updates are sent only while Live
	barStep  int         // 1-based index of the step of the last bar
	priced   bool        // the current feed has set a level
	outage   bool        // Random ended while the book was not live
}

func newMarket(contracts []market.Contract, bars time.Duration) *scriptBuilder {
	m := &scriptBuilder{
		contracts: map[string]market.Contract{}, books: map[market.Instrument]*book{}, signals: map[string]uint64{},
		listed: contracts, barLength: cmp.Or(bars, strategy.DefaultBarInterval),
	}
	for _, c := range contracts {
		m.contracts[string(c.Instrument.Symbol())] = c
		m.books[c.Instrument] = &book{state: feeds.Live}
	}
	return m
}

// next returns the steps of f, which follows the feeds of earlier calls.
func (m *scriptBuilder) next(f Feed) ([]strategy.Step, error) {
	m.steps, m.wait, m.barsFrom = nil, 0, 0
	for _, c := range m.listed {
		b := m.books[c.Instrument]
		if b.outage {
			m.state(c.Instrument, feeds.Live)
		}
		b.barStep, b.priced, b.outage = 0, false, false
	}
	return f.steps(m)
}

// states maps script keywords to feed states.
var states = map[string]feeds.State{
	"suspect": feeds.Suspect, "stale": feeds.Stale, "recovering": feeds.Recovering, "quarantined": feeds.Quarantined, "live": feeds.Live,
}

// statuses maps script keywords to trading statuses.
var statuses = map[string]market.TradingStatus{
	"halt": market.StatusHalted, "auction": market.StatusAuction, "resume": market.StatusTrading,
}

func (m *scriptBuilder) line(words []string) error {
	if words[0] == "signal" || words[0] == "lost" {
		return m.signal(words)
	}
	want := map[string]int{"quote": 6, "trade": 4, "bar": 7, "trip": 1, "wait": 2}
	_, state := states[words[0]]
	status, isStatus := statuses[words[0]]
	if state || isStatus {
		want[words[0]] = 2
	}
	switch n, known := want[words[0]]; {
	case !known:
		return fmt.Errorf("unknown event %q, want quote, trade, bar, suspect, stale, recovering, quarantined, live, halt, auction, resume, signal, lost, send, wait or trip", words[0])
	case n != len(words):
		return fmt.Errorf("the scripted feed event has %d words, want %d", len(words), n)
	}
	switch words[0] {
	case "trip":
		m.step(strategy.Step{Trip: true})
		return nil
	case "wait":
		d, err := time.ParseDuration(words[1])
		if err != nil || d < 0 {
			return fmt.Errorf("wait %q, want a duration such as 1s", words[1])
		}
		m.wait += d
		return nil
	}
	c, ok := m.contracts[words[1]]
	if !ok {
		return fmt.Errorf("symbol %q is not in the test's Setup", words[1])
	}
	if state {
		m.state(c.Instrument, states[words[0]])
		return nil
	}
	if isStatus {
		m.step(strategy.Step{Events: []feeds.Event{feeds.StatusChange{Instrument: c.Instrument, Status: status}}})
		return nil
	}
	if b := m.books[c.Instrument]; words[0] == "bar" && b.priced || words[0] != "bar" && b.barStep != 0 {
		return fmt.Errorf("%s has both bars and quotes or trades, want only one kind", words[1])
	}
	if words[0] == "bar" {
		return m.bar(c.Instrument, words[2:])
	}
	return m.priced(c, words)
}

func (m *scriptBuilder) priced(c market.Contract, words []string) error {
	var prices [2]market.Price
	var sizes [2]market.Qty
	for n := range (len(words) - 2) / 2 {
		var err error
		if prices[n], err = market.ParsePrice(words[2+2*n]); err != nil {
			return err
		}
		if sizes[n], err = market.ParseQty(words[3+2*n]); err != nil {
			return err
		}
	}
	if words[0] == "trade" {
		return m.trade(c, prices[0], sizes[0])
	}
	m.books[c.Instrument].quoted = true
	m.quote(c.Instrument, feeds.Level{Price: prices[0], Qty: sizes[0]}, feeds.Level{Price: prices[1], Qty: sizes[1]})
	return nil
}

func (m *scriptBuilder) step(s strategy.Step) {
	s.Wait = m.wait + lineInterval
	m.wait = 0
	m.steps = append(m.steps, s)
}

// trade adds a trade. If the script has no quote yet, it first moves the book to surround the
// price.
func (m *scriptBuilder) trade(c market.Contract, p market.Price, q market.Qty) error {
	b := m.books[c.Instrument]
	if !b.quoted {
		below, err := p.Sub(c.Tick)
		if err != nil {
			return err
		}
		above, err := p.Add(c.Tick)
		if err != nil {
			return err
		}
		size := 1000 * market.Unit
		if bid, ask := (feeds.Level{Price: below, Qty: size}), (feeds.Level{Price: above, Qty: size}); b.bid != bid || b.ask != ask {
			m.quote(c.Instrument, bid, ask)
			if b.state == feeds.Live {
				m.atOnce()
			}
		}
	}
	m.step(strategy.Step{Events: []feeds.Event{feeds.Trade{Instrument: c.Instrument, State: b.state, Price: p, Qty: q}}})
	return nil
}

// atOnce gives the next step the same time as the previous one, unless a wait is pending.
func (m *scriptBuilder) atOnce() {
	m.wait = cmp.Or(m.wait, -lineInterval)
}

// quote emits the removed levels, the new levels and then the top of the book.
func (m *scriptBuilder) quote(i market.Instrument, bid, ask feeds.Level) {
	b := m.books[i]
	b.priced = true
	if b.state != feeds.Live {
		b.bid, b.ask = bid, ask
		return
	}
	var events []feeds.Event
	level := func(side market.Side, l feeds.Level, complete bool) {
		if l.Price != 0 {
			events = append(events, feeds.Depth{Instrument: i, State: feeds.Live, Side: side, Price: l.Price, Qty: l.Qty, Complete: complete})
		}
	}
	if b.bid.Price != bid.Price {
		level(market.Buy, feeds.Level{Price: b.bid.Price}, false)
	}
	if b.ask.Price != ask.Price {
		level(market.Sell, feeds.Level{Price: b.ask.Price}, false)
	}
	level(market.Buy, bid, false)
	level(market.Sell, ask, true)
	b.bid, b.ask = bid, ask
	events = append(events, feeds.Quote{Instrument: i, State: feeds.Live, Bid: bid, Ask: ask})
	m.step(strategy.Step{Events: events})
}

// state emits a feed state change, and resends the book if it becomes Live. The Why text appears in
// users' golden files and must not change.
func (m *scriptBuilder) state(i market.Instrument, s feeds.State) {
	m.step(strategy.Step{Events: []feeds.Event{feeds.StateChange{Instrument: i, State: s, Why: "the script says so"}}})
	b := m.books[i]
	b.state = s
	if bid, ask := b.bid, b.ask; s == feeds.Live && bid.Price != 0 {
		b.bid, b.ask = feeds.Level{}, feeds.Level{}
		m.atOnce()
		m.quote(i, bid, ask)
	}
}

// Random returns a feed of n events generated deterministically from seed: random-walk quotes,
// trades around them, and occasional short outages. Bid and ask sizes are always equal, so use
// Lines to test a strategy that trades on book imbalance.
func Random(seed uint64, n int) Feed { return randomFeed{seed, n} }

type randomFeed struct {
	seed uint64
	n    int
}

func (d randomFeed) steps(m *scriptBuilder) ([]strategy.Step, error) {
	if d.n <= 0 {
		return nil, fmt.Errorf("Random called with %d events, want at least one", d.n)
	}
	contracts, r := m.listed, rand.New(rand.NewPCG(d.seed, 0))
	mid := make([]market.Price, len(contracts))
	doubt := make([]int, len(contracts)) // events remaining in the current outage
	for n := range contracts {
		mid[n] = 100 * market.Price(1e9)
	}
	for range d.n {
		n := r.IntN(len(contracts))
		c := contracts[n]
		m.books[c.Instrument].quoted = true
		if doubt[n] > 0 {
			if doubt[n]--; doubt[n] == 0 {
				m.state(c.Instrument, feeds.Live)
			}
			continue
		}
		half := c.Tick * market.Price(1+r.IntN(2))
		switch k := r.IntN(20); {
		case k == 0:
			m.state(c.Instrument, feeds.Suspect)
			doubt[n] = 1 + r.IntN(4)
		case k < 10 || m.books[c.Instrument].bid.Price == 0:
			mid[n] += c.Tick * market.Price(r.IntN(7)-3)
			size := market.Qty(1+r.IntN(20)) * c.Lot
			m.quote(c.Instrument, feeds.Level{Price: mid[n] - half, Qty: size}, feeds.Level{Price: mid[n] + half, Qty: size})
		default:
			at := mid[n] + c.Tick*market.Price(r.IntN(13)-6)
			if err := m.trade(c, at, market.Qty(1+r.IntN(5))*c.Lot); err != nil {
				return nil, err
			}
		}
		m.wait += time.Duration(r.IntN(200)) * time.Millisecond
	}
	for n, c := range contracts {
		m.books[c.Instrument].outage = doubt[n] > 0
	}
	return m.steps, nil
}
