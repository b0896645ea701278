package fixbroker_test

import (
	"cmp"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/internal/testing/simulator/twin"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

var (
	twinSeed  = flag.Uint64("twin.seed", 1, "first seed of TestTwin")
	twinSeeds = flag.Uint64("twin.seeds", 0, "number of seeds of TestTwin")
)

// TestTwin has seeds only in `make simulate-fix`. Each takes three minutes of real time.
func TestTwin(t *testing.T) {
	for seed := *twinSeed; seed < *twinSeed+*twinSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := newTwinRig(t, twin.GenerateFIX(seed))
			r.edit("{account: A1,", fmt.Sprintf("{account: A1, cash: %d,", twin.Cash)) // the broker reports none
			r.open()
			if err := r.run.Play(r); err != nil {
				t.Errorf("%s%v", r.run.Scenario, err)
			}
		})
	}
}

// TestParity has seeds only in `make parity`. Each takes two and a half minutes of real time.
func TestParity(t *testing.T) {
	twin.EachShipped(t, func(t *testing.T, s twin.Scenario) {
		r := newTwinRig(t, s)
		r.change = func(p *nodeplan.Plan) { p.Disk.NoGrantsBps = 0 } // keeps the default timeouts, and runs with little free space
		r.repeatsQuotes = true
		r.open()
		if err := r.run.Play(r); err != nil {
			log := r.read(r.path("log"))
			t.Errorf("%v\n%s", err, log[max(0, len(log)-8000):])
		}
	}, twin.FIX)
}

func newTwinRig(t *testing.T, s twin.Scenario) *twinRig {
	const mapping = "      symbols: [{symbol: ACME, broker: ACME.N}]\n"
	r := &twinRig{
		rig:  newRig(t, mapping, "", mapping, ""),
		bids: map[string]market.Price{}, arrived: map[*fix44test.Order]arrival{}, quiet: map[string]bool{},
	}
	r.run = twin.New(t, s, twin.ClockAfter(time.Now().Add(15*time.Second), s.Beat()))
	r.text, _, _ = strings.Cut(r.text, "instruments:")
	r.text += "notify: []\n" + r.run.Keys()
	r.defs = r.run.Defs(func() bool { return false })
	r.prices.Do(func() { r.prices.Snapshot = "268=0|" })
	r.orders.Do(func() { r.orders.Rests = func(*fix44test.Order) bool { return true } })
	return r
}

// twinRig is a rig as a twin.Rig. Its broker fills whole orders at the quote.
type twinRig struct {
	*rig
	run     *twin.Run
	bids    map[string]market.Price // empty at night
	arrived map[*fix44test.Order]arrival
	delay   time.Duration // of each order's first match
	closed  bool

	quotes        int
	repeatsQuotes bool            // between trades
	quiet         map[string]bool // by symbol
}

type arrival struct {
	due   time.Time
	rests bool
}

func (r *twinRig) RunUntil(at time.Time) {
	for time.Now().Before(at) {
		r.orders.Do(r.match)
		if r.repeatsQuotes {
			for symbol := range r.bids {
				r.quote(symbol)
			}
		}
		<-time.After(min(20*time.Millisecond, time.Until(at)))
	}
}

func (r *twinRig) quote(symbol string) {
	if r.quiet[symbol] {
		return
	}
	r.quotes++
	bid := r.bids[symbol]
	r.prices.Do(func() {
		r.prices.Send("W", fmt.Sprintf("55=%s|268=2|269=0|270=%s|271=%d|269=1|270=%s|271=1000|", symbol, bid, 1000+r.quotes, bid+twin.Tick))
	})
}

func (r *twinRig) SetOpen(open bool) {
	r.closed = !open
	if r.closed {
		clear(r.bids)
	}
}

func (r *twinRig) Trade(n int, price market.Price) {
	if r.closed {
		return
	}
	symbol := string(r.run.Symbol(n))
	r.bids[symbol] = price
	r.orders.Do(r.match)
	r.quote(symbol)
	r.prices.Do(func() { r.prices.Send("X", fmt.Sprintf("268=1|279=0|269=2|55=%s|270=%s|271=100|", symbol, price)) })
}

func termsOf(o *fix44test.Order) twin.Order {
	terms := twin.Order{Side: market.Sell, Leaves: market.Qty(o.Qty-o.Cum) * market.Unit}
	if o.Side == "1" {
		terms.Side = market.Buy
	}
	terms.Limit, _ = market.ParsePrice(o.Price) // 0 if there is none
	terms.Level, _ = market.ParsePrice(o.StopPrice)
	return terms
}

func (r *twinRig) match() {
	const immediateOrCancel, cancelled = "3", "4"
	for _, o := range r.orders.Working() {
		if _, seen := r.arrived[o]; !seen {
			r.arrived[o] = arrival{due: time.Now().Add(r.delay)}
		}
		terms := termsOf(o)
		touch, quoted := r.bids[o.Symbol]
		if terms.Side == market.Buy {
			touch += twin.Tick
		}
		sign := market.Price(terms.Side.Sign())
		switch a := r.arrived[o]; {
		case time.Now().Before(a.due), terms.Level != 0 && (touch-terms.Level)*sign < 0:
		case quoted && (terms.Limit == 0 || (terms.Limit-touch)*sign >= 0):
			price := touch
			if a.rests {
				price = terms.Limit
			}
			r.orders.FillAt(o, price.String())
		case o.TIF == immediateOrCancel:
			r.orders.Announce(o, cancelled, cancelled)
		default:
			r.arrived[o] = arrival{rests: true}
		}
	}
}

func (r *twinRig) Begin(t twin.Trouble) (end func()) {
	switch t.Kind {
	case twin.SlowFills:
		r.delay = r.run.Duration(cmp.Or(t.Delay, 1))
		return func() { r.delay = 0 }
	case twin.Disconnect:
		// A logon that succeeded meanwhile could lose an order, and finding that out takes most of a bar.
		r.orders.Do(func() {
			r.orders.Offline = true
			r.orders.Disconnect()
		})
		return func() { r.orders.Do(func() { r.orders.Offline = false }) }
	case twin.QuietQuote:
		symbol := string(r.run.Symbol(t.Symbol))
		r.quiet[symbol] = true
		return func() { delete(r.quiet, symbol) }
	case twin.Panic:
		for _, s := range r.Node().Plan().Strategies {
			r.must(r.Node().Tree().Inject(string(node.StrategyActor(s.Name)), supervision.Panic))
		}
	default:
		r.t.Fatalf("cannot cause %s", t.Kind)
	}
	return func() {}
}

// Pages returns none, because those of a node in real time depend on the machine's load.
func (*twinRig) Pages() []slo.Alert { return nil }

func (r *twinRig) Holding(n int) (h twin.Holding) {
	symbol := string(r.run.Symbol(n))
	r.orders.Do(func() {
		h.Qty = market.Qty(r.orders.Positions[symbol]) * market.Unit
		for _, o := range r.orders.Working() {
			if o.Symbol == symbol {
				h.Add(termsOf(o))
			}
		}
	})
	return h
}
