package parity

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/openingrange"
	"github.com/failshut/failshut/venues/sim"
)

// expected is what a backtest holds in one contract.
type expected struct {
	qty      market.Qty
	weighted market.Qty // the part of qty that weights have sized
	brackets []strategy.Bracket
}

// readFile reads a node file that uses Defs.
func (r *Run) readFile(text string) (*config.File, strategy.Defs) {
	defs, err := strategy.Collect(Defs()...)
	r.must(err)
	adapters, err := registry.New(builtin.Venues(), builtin.Feeds())
	r.must(err)
	file := config.ReadWith(filepath.Join(r.folder, "node.yaml"), []byte(text), defs, adapters)
	r.must(file.Err())
	return file, defs
}

// backtest sets r.want, and reports whether every strategy has traded. Its days have their real
// length.
func (r *Run) backtest() bool {
	opens, length, period := time.Date(2024, 1, 1, 14, 30, 0, 0, time.UTC), r.barLength(), day
	if !r.hasCalendar() {
		period = time.Duration(r.perDay) * length
	} else if r.perDay == 1 {
		length = 6 * time.Hour
	}
	var rows strings.Builder
	for k := range r.days * r.perDay {
		start := opens.Add(time.Duration(k/r.perDay)*period + time.Duration(k%r.perDay)*length)
		for n, c := range r.Contracts {
			b := r.bars[n][k]
			fmt.Fprintf(&rows, "%s,%s,%s,%s,%s,%s,%s,1000\n",
				start.Format(time.RFC3339), start.Add(length).Format(time.RFC3339), c.Instrument.Symbol(), b.open, b.high, b.low, b.close)
		}
	}
	file, defs := r.readFile(fmt.Sprintf(`node: {data: data}
venues: [{name: %s, kind: %s}]
feeds: [{venue: %[1]s, format: binance-spot, options: {stream_url: "ws://127.0.0.1:1", rest_url: "http://127.0.0.1:1"}}]
%[3]s%s`, r.Venue, venues[r.Venue].kind, Risk, r.keys(opens, opens.Add(time.Duration(r.perDay)*length), period, true)))

	brackets := map[market.Instrument][][]strategy.Bracket{}
	defs["openingrange"] = strategy.Define("openingrange", func() *watchedBreakout {
		return &watchedBreakout{*openingrange.New(), func(i market.Instrument, b []strategy.Bracket) { brackets[i] = append(brackets[i], b) }}
	})
	o := &observer{Run: r, held: make([]expected, r.symbols), traded: map[string]bool{}}
	r.want = make([][]expected, r.symbols)
	r.fills = map[int][]backtest.Fill{}
	cash, _ := market.NotionalOf(Cash, 0)
	result, err := backtest.Run(r.t.Context(), backtest.Config{
		Source:   backtest.Source{Files: []string{r.write("bars.csv", "time,end,symbol,open,high,low,close,volume\n"+rows.String())}},
		Settings: backtest.Settings{Defs: defs, Config: file, Latency: sim.PaperLatency, Cash: cash, Observer: o},
	})
	r.must(err)
	if len(result.Failures)+len(result.Trips) > 0 {
		r.t.Fatalf("the backtest has the failures %v and the kill switches %v", result.Failures, result.Trips)
	}
	r.trace("backtest: refused %v, rejected %v, lapsed %v, %d unfilled", result.Refused, result.RejectedBy, result.LapsedBy, result.Unfilled)
	for n, c := range r.Contracts {
		for k, b := range brackets[c.Instrument] {
			r.want[n][k].brackets = slices.DeleteFunc(b, func(b strategy.Bracket) bool { return b.Open == 0 })
		}
	}
	return len(o.traded) == len(r.strategies)
}

// observer records a backtest's positions.
type observer struct {
	*Run
	held   []expected
	traded map[string]bool // by strategy
}

func (*observer) Start([]market.Contract, risk.Currencies) {}

func (o *observer) Mark(_ market.Timestamp, n int, _ market.Price) {
	o.want[n] = append(o.want[n], o.held[n])
}

func (o *observer) Fill(f backtest.Fill) {
	held, qty := &o.held[f.Contract], f.Qty*market.Qty(f.Side.Sign())
	k := len(o.want[f.Contract])
	o.fills[k] = append(o.fills[k], f)
	o.trace("backtest: bar %d: %s trades %s %s at %s", k, f.Strategy, qty, f.Instrument, f.Price)
	o.traded[f.Strategy] = true
	held.qty += qty
	if o.usesWeights(f.Strategy) {
		held.weighted += qty
	}
}

func (r *Run) usesWeights(name string) bool {
	return slices.ContainsFunc(r.strategies, func(s instance) bool { return s.weighted && s.use+"-A1" == name })
}
