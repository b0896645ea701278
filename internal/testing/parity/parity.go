// Package parity checks that a whole node holds what a backtest holds, on the same prices and
// through trouble and failures. A seed selects a [Run]. The tests that own a node implement [Rig] and
// call [Run.Play].
//
// To add a strategy, add a row to plans. To add a failure, add a [Kind], and apply it in a Rig.
package parity

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/shortdays"
	"github.com/failshut/failshut/market"
)

var (
	firstSeed  = flag.Uint64("parity.seed", 1, "first seed")
	seeds      = flag.Uint64("parity.seeds", 0, "number of seeds; 0 runs a few short ones")
	continuity = flag.Bool("parity.continuity", true, "the node's strategies[].continuity")
	traced     = flag.Bool("parity.trace", false, "print each event and comparison")
)

const day = 24 * time.Hour

// Venue selects a Rig.
type Venue string

// The venues.
const (
	Alpaca  Venue = "ALPACA"
	Binance Venue = "BINANCE"
	Cluster Venue = "SIM"    // three nodes and the simulated exchange
	FIX     Venue = "BROKER" // in real time
)

// Terms of all runs.
const (
	Tick = market.Price(0.01e9)
	Cash = 1_000_000

	// Risk is the node file's key risk. No run reaches its limits. The default window of the price
	// collar, a minute, would span the moves of several days.
	Risk = "risk: {first_open: auto, controls: {collar_window: 1s},\n" +
		"  preset: {name: standard, max_order_value: 5000000, max_position_value: 9000000, max_daily_loss: 1000000, short_sales: true}}\n"

	// Supervision is the node file's key supervision. Panics are only seconds apart here, which the
	// defaults would treat as a crash loop.
	Supervision = "supervision: {budget: {restarts: 1000, within: 10s},\n" +
		"  groups: {strategy: {intensity: 100, period: 60s, backoff: {base: 500ms, cap: 1s, reset: 5m}}}}\n"
)

// Run is the strategies, prices and trouble of one seed.
type Run struct {
	plan
	Venue      Venue
	Contracts  []market.Contract
	Continuity bool

	t      *testing.T
	seed   uint64
	source *rand.PCG // of rng
	rng    *rand.Rand
	days   int
	bars   [][]bar                 // by contract
	want   [][]expected            // by contract, at the end of each bar
	fills  map[int][]backtest.Fill // by bar
	spare  time.Duration           // added to each bar; see lengthenBars
	start  time.Time               // of the first bar
	folder string
}

// Each runs test in a subtest for each selected seed that belongs to one of the venues.
func Each(t *testing.T, test func(t *testing.T, seed uint64), venues ...Venue) {
	selected := shortSeeds
	if *seeds > 0 {
		selected = nil
		for n := range *seeds {
			selected = append(selected, *firstSeed+n)
		}
	}
	for _, seed := range selected {
		venue, p := planOf(seed)
		for _, v := range venues {
			if v == venue {
				t.Run(fmt.Sprintf("seed=%d,%s,%s", seed, v, p.name), func(t *testing.T) { test(t, seed) })
			}
		}
	}
}

// New draws prices on which each strategy trades, and runs the backtest.
func New(t *testing.T, seed uint64) *Run {
	r := &Run{t: t, seed: seed, source: rand.NewPCG(seed, 1), days: 20, Continuity: *continuity, folder: t.TempDir()}
	r.rng = rand.New(r.source)
	if *seeds == 0 {
		r.days = 8
	}
	r.Venue, r.plan = planOf(seed)
	for n := range r.symbols {
		symbol, c := fmt.Sprintf("S%c%c", 'A'+n/26, 'A'+n%26), market.Contract{Currency: "USD", Tick: Tick, Lot: venues[r.Venue].lot}
		if r.Venue == Binance {
			symbol, c.Currency = symbol+"USDT", "USDT"
		}
		c.Instrument = market.MustListed(market.Venue(r.Venue), market.Symbol(symbol))
		r.Contracts = append(r.Contracts, c)
	}
	for range 50 {
		if r.drawPrices(); r.backtest() {
			r.lengthenBars()
			return r
		}
	}
	t.Fatal("a strategy has no fill in any backtest")
	return nil
}

func (r *Run) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *Run) write(name, text string) string {
	path := filepath.Join(r.folder, name)
	r.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// beats returns the duration of n beats, the unit of a run's schedule.
func (r *Run) beats(n float64) time.Duration { return time.Duration(n * float64(venues[r.Venue].beat)) }

func (r *Run) barLength() time.Duration { return r.beats(cmp.Or(r.length, 30)) + r.spare }

// Hours returns the first session, and the time from one open to the next. Call it after Keys.
func (r *Run) Hours() (opens, closes time.Time, period time.Duration) {
	session := time.Duration(r.perDay) * r.barLength()
	return r.start, r.start.Add(session), session + r.beats(venues[r.Venue].night)
}

// FirstPrice returns the price at which the nth contract opens.
func (r *Run) FirstPrice(n int) market.Price { return r.bars[n][0].open }

// Keys starts the run's schedule after the given time, and returns the node file's keys instruments
// and strategies. The strategies trade the account A1.
func (r *Run) Keys(after time.Time) string {
	r.start = after.UTC().Truncate(time.Second).Add(time.Second)
	if !r.hasCalendar() {
		r.start = r.start.Truncate(r.barLength()).Add(r.barLength())
	}
	opens, closes, period := r.Hours()
	return r.keys(opens, closes, period, r.Continuity)
}

func (r *Run) hasCalendar() bool { return r.sessions || venues[r.Venue].night > 0 }

func (r *Run) keys(opens, closes time.Time, period time.Duration, continuity bool) string {
	var text strings.Builder
	calendar, bars := "", r.barLength().String()
	if r.hasCalendar() {
		calendar = fmt.Sprintf(", calendar: %q", r.write("sessions.csv", shortdays.Calendar(opens, closes, period, r.days+1)))
		if r.perDay == 1 {
			bars = "1d"
		}
	}
	text.WriteString("instruments:\n")
	for _, c := range r.Contracts {
		fmt.Fprintf(&text, "  - {symbol: %s, currency: %s, tick: %s, lot: %s, max_qty: 1000000, multiplier: 1%s}\n",
			c.Instrument.Symbol(), c.Currency, c.Tick, c.Lot, calendar)
	}
	text.WriteString("strategies:\n")
	for _, s := range r.strategies {
		fmt.Fprintf(&text, "  - {name: %s-A1, use: %[1]s, account: A1, params: {%s}, bars: %s, allocation: %v, continuity: %t}\n",
			s.use, s.params, bars, 1/float64(len(r.strategies)), continuity)
	}
	return text.String()
}
