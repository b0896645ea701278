package daemon_test

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// barCounter buys once, and sells after Limit bars with a position. It saves nothing.
type barCounter struct {
	Limit int
	held  int
	probe *counterProbe
}

// counterProbe is what a test shares with all runs of a barCounter.
type counterProbe struct {
	sync.Mutex
	enters   bool // at the next live bar
	held     int
	unknown  int // bars of the current run with an Unknown position
	position strategy.Position
}

func (s *barCounter) OnBar(c *strategy.Context, b feeds.Bar) error {
	s.probe.Lock()
	defer s.probe.Unlock()
	p := c.Position(b.Instrument)
	s.held++
	switch {
	case p.Qty == 0:
		s.held = 0
	case s.held > s.Limit:
		c.Target(b.Instrument, 0)
	}
	if s.probe.enters && !c.WarmingUp() {
		s.probe.enters = false
		c.Target(b.Instrument, 10*market.Unit)
	}
	if p.Unknown {
		s.probe.unknown++
	}
	s.probe.held = s.held
	s.probe.position = p
	return nil
}

// savedBarCounter keeps the count in its saved state.
type savedBarCounter struct {
	strategy.Saved[struct{ Held int }]
	Limit int
	probe *counterProbe
}

func (s *savedBarCounter) OnBar(c *strategy.Context, b feeds.Bar) error {
	counter := barCounter{s.Limit, s.State.Held, s.probe}
	err := counter.OnBar(c, b)
	s.State.Held = counter.held
	return err
}

// counterTrader is a trader whose barCounter has bought two bars ago, after twice its limit of flat bars.
type counterTrader struct {
	*trader
	probe  counterProbe
	length time.Duration // of the first run's bars
}

func withCounter(t *testing.T, use string, length time.Duration, test func(*counterTrader)) {
	withStocks(t, 1, func(stocks *trader) {
		r := &counterTrader{trader: stocks, length: length}
		r.defs = []strategy.Def{
			strategy.Define("counter", func() *barCounter { return &barCounter{probe: &r.probe} }),
			strategy.Define("savedcounter", func() *savedBarCounter { return &savedBarCounter{probe: &r.probe} }),
		}
		r.start()
		r.trade(14)
		r.read(func(p *counterProbe) { p.enters = true })
		r.trade(3)
		r.expect(stock(0), time.Second, "holds 10")
		test(r)
	}, "{use: manual}", "{use: "+use+", bars: "+length.String()+", params: {limit: 7}}")
}

// trade prints a trade at an unchanged price in each of n bars.
func (r *counterTrader) trade(n int) {
	for range n {
		r.must(r.Move("SAA", 100e9))
		r.Pass(r.length)
	}
}

func (r *counterTrader) read(f func(*counterProbe)) {
	r.probe.Lock()
	defer r.probe.Unlock()
	f(&r.probe)
}

// restartWith starts the node again with an edited file.
func (r *trader) restartWith(old, edited string) {
	if r.node() != nil {
		r.Kill(n1)
	}
	r.text = strings.Replace(r.text, old, edited, 1)
	r.Start(n1)
	r.Until("an open session", time.Minute, func() bool { return r.account().Session == "open" })
}

// expectOrders checks what the venue holds, and how many orders it has received.
func (r *trader) expectOrders(want string, count int) {
	r.t.Helper()
	orders := 0
	for _, q := range r.Alpaca.Requests() {
		if q.Method == http.MethodPost {
			orders++
		}
	}
	if got := r.Holding(stock(0)); got != want || orders != count {
		r.t.Fatalf("the venue %s after %d orders, want %q after %d", got, orders, want, count)
	}
}

func TestWarmupShowsThePositionOfEachBar(t *testing.T) {
	tier.Long(t)
	for _, c := range []struct {
		name, use   string
		length      time.Duration
		old, edited string
	}{
		{"restart", "counter", time.Second, "", ""},
		{"lost state", "savedcounter", time.Second, "limit: 7", "limit: 8"},
		{"other bar length", "savedcounter", time.Minute, "bars: 1m0s", "bars: 2m"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCounter(t, c.use, c.length, func(r *counterTrader) {
				var before strategy.Position
				r.read(func(p *counterProbe) { before = p.position })
				r.restartWith(c.old, c.edited)
				r.trade(4)
				r.expectOrders("holds 10", 1)
				r.read(func(p *counterProbe) {
					if p.position != before || before.Opened == 0 || p.unknown != 0 || p.held < 3 {
						r.t.Errorf("position %+v for %d bars, %d unknown; want %+v", p.position, p.held, p.unknown, before)
					}
				})
				if c.length == time.Second {
					r.trade(20)
					r.expectOrders("holds 0", 2)
				}
			})
		})
	}
}
