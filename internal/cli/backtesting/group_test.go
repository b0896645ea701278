package backtesting

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/indicator"
)

// regime publishes whether the close is above its average.
type regime struct {
	Days int
	avg  indicator.SMA
}

func (s *regime) Validate() error {
	return strategy.Want(s.Days > 0, "days = %d, want more than 0", s.Days)
}

func (s *regime) up(price market.Price) bool {
	return price > s.avg.Add(price, s.Days) && s.avg.Ready()
}

func (s *regime) OnBar(c *strategy.Context, b feeds.Bar) error {
	c.Publish("regime", strconv.FormatBool(s.up(b.Close)))
	return nil
}

// breakout buys a new high while the regime is up, and sells at a new low.
type breakout struct {
	Hours int
	up    bool
	bars  []feeds.Bar
}

func (s *breakout) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.SubscribeSignals("regime")
	c.ReceivePastSignals()
	return nil
}

// OnSignal fails unless it receives every signal, directly after its own bar of that time.
func (s *breakout) OnSignal(_ *strategy.Context, x strategy.Signal) error {
	if s.up = x.Data == "true"; x.Missed > 0 || len(s.bars) == 0 || s.bars[len(s.bars)-1].End != market.StampOf(x.Time) {
		return fmt.Errorf("signal %+v is out of step", x)
	}
	return nil
}

func (s *breakout) OnBar(c *strategy.Context, b feeds.Bar) error {
	switch {
	case len(s.bars) < s.Hours:
	case s.up && !slices.ContainsFunc(s.bars, func(p feeds.Bar) bool { return p.High >= b.Close }):
		c.Target(b.Instrument, market.Unit)
	case !slices.ContainsFunc(s.bars, func(p feeds.Bar) bool { return p.Low <= b.Close }):
		c.Target(b.Instrument, 0)
	}
	s.bars = append(s.bars[max(0, len(s.bars)+1-s.Hours):], b)
	return nil
}

// combined is regime and breakout in one strategy.
type combined struct {
	Days, Hours int
	daily       regime
	hourly      breakout
}

func (s *combined) OnBar(c *strategy.Context, b feeds.Bar) error {
	s.daily.Days, s.hourly.Hours = s.Days, s.Hours
	err := s.hourly.OnBar(c, b)
	if b.End%market.Timestamp(24*time.Hour) == 0 {
		s.hourly.up = s.daily.up(b.Close)
	}
	return err
}

// switcher holds one unit while the regime is up, and takes no market data.
type switcher struct{}

func (*switcher) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.SubscribeSignals("regime")
	c.ReceivePastSignals()
	return nil
}

func (*switcher) OnSignal(c *strategy.Context, x strategy.Signal) error {
	var qty market.Qty
	if x.Data == "true" {
		qty = market.Unit
	}
	c.Target(c.Instruments()[0], qty)
	return nil
}

const (
	asOne   = "{use: combined}"
	asGroup = "{use: regime, bars: 24h}, {use: breakout, bars: 1h}"
)

// groupOptions returns the options for the given strategies of a node file.
func groupOptions(t *testing.T, strategies string, days int, file string) Options {
	t.Helper()
	defs, err := strategy.Collect(
		strategy.Define("regime", func() *regime { return &regime{Days: days} }),
		strategy.Define("breakout", func() *breakout { return &breakout{Hours: 24} }),
		strategy.Define("combined", func() *combined { return &combined{Days: days, Hours: 24} }),
		strategy.Define("switcher", func() *switcher { return &switcher{} }),
	)
	o := smaOptions(t, "")
	o.Settings.Defs, o.Settings.Params, o.Source.Files = defs, "", []string{file}
	o.Settings.Config = config.Read("node.yaml", []byte(`node: {data: data}
venues: [{name: X, kind: sim, fees: {maker: 0.05%, taker: 0.05%}}]
instruments: [{symbol: BTCUSDT, currency: USDT, tick: 0.1, lot: 0.001, multiplier: 1}]
risk: {preset: {name: standard, max_order_value: 1000000, max_position_value: 1000000, max_daily_loss: 100000}}
strategies: [`+strategies+"]\n"), defs)
	if err := cmp.Or(err, o.Settings.Config.Err()); err != nil {
		t.Fatal(err)
	}
	return o
}

func january(day int) market.Timestamp {
	return market.StampOf(time.Date(2025, 1, day, 0, 0, 0, 0, time.UTC))
}

// hourlyFile writes the bars from one day of January until another. Prices rise for four days in
// six.
func hourlyFile(t *testing.T, from, until int) string {
	t.Helper()
	var text strings.Builder
	text.WriteString("time,open,high,low,close,volume\n")
	random, price := rand.New(rand.NewPCG(1, 1)), 5000
	for hour := range 24 * (until - 1) {
		open := price
		if price += random.IntN(21) - 6; hour/24%6 >= 4 {
			price -= 10
		}
		if at := january(1).Time().Add(time.Duration(hour) * time.Hour); market.StampOf(at) >= january(from) {
			fmt.Fprintf(&text, "%s,%d,%d,%d,%d,100\n", at.UTC().Format(time.RFC3339), open, max(open, price), min(open, price), price)
		}
	}
	path := filepath.Join(t.TempDir(), "BTCUSDT.csv")
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func mustRun(t *testing.T, o Options) Outcome {
	t.Helper()
	out, err := Run(t.Context(), o)
	if err != nil || len(out.Failures) > 0 {
		t.Fatal(err, out.Failures)
	}
	return out
}

// fillsOf runs o, and returns its net PnL and the time, side, quantity and price of each fill.
func fillsOf(t *testing.T, o Options) (pnl string, fills []string) {
	t.Helper()
	o.Trades = filepath.Join(t.TempDir(), "trades.csv")
	r := mustRun(t, o).JSON.(*result)
	text, err := os.ReadFile(o.Trades)
	if err != nil || r.Fills == 0 {
		t.Fatalf("%d fills, %v", r.Fills, err)
	}
	for line := range strings.Lines(string(text)) {
		fills = append(fills, strings.Join(strings.Split(line, ",")[:5], " "))
	}
	return formatMoney(r.NetPnL), fills[1:]
}

func TestPublisherAndFollowerTradeLikeOneStrategy(t *testing.T) {
	t.Parallel()
	all, before, after := hourlyFile(t, 1, 21), hourlyFile(t, 1, 9), hourlyFile(t, 9, 21)
	for name, adjust := range map[string]func(*Options){
		"all data": func(*Options) {},
		"--from":   func(o *Options) { o.Settings.From = january(9) },
		"--warmup": func(o *Options) { o.Source.Files, o.Settings.Warmup = []string{after}, []string{before} },
		"both": func(o *Options) {
			o.Source.Files, o.Settings.Warmup, o.Settings.From = []string{after}, []string{before}, january(10)
		},
	} {
		run := func(strategies string) []string {
			o := groupOptions(t, strategies, 2, all)
			adjust(&o)
			_, fills := fillsOf(t, o)
			return fills
		}
		want := run(asOne)
		if name == "--from" && !strings.HasPrefix(want[0], "2025-01-09") {
			t.Errorf("the first fill is %s, want one that needs the last signal of the warm-up", want[0])
		}
		for _, strategies := range []string{asGroup, "{use: breakout}, {use: regime, bars: 24h}"} {
			if got := run(strategies); !slices.Equal(got, want) {
				t.Errorf("%s, %s: fills %q, want %q", name, strategies, got, want)
			}
		}
	}
}

func TestPublisherAndFollowerMatchTheReference(t *testing.T) {
	t.Parallel()
	file := recordings.Reference(t, "authoring/data/BTCUSDT-1h.csv.gz")
	for from, wantPnL := range map[market.Timestamp]string{0: "-6,202.00", market.StampOf(time.Date(2025, 4, 22, 0, 0, 0, 0, time.UTC)): "7,572.90"} {
		one, group := groupOptions(t, asOne, 20, file), groupOptions(t, asGroup, 20, file)
		one.Settings.From, group.Settings.From = from, from
		_, want := fillsOf(t, one)
		if pnl, got := fillsOf(t, group); pnl != wantPnL || !slices.Equal(got, want) {
			t.Errorf("from %s: PnL %s and fills %q, want %s and %q", from, pnl, got, wantPnL, want)
		}
	}
}

func TestWarmupSignalPlacesNoOrder(t *testing.T) {
	t.Parallel()
	from := groupOptions(t, "{use: switcher}, {use: regime, bars: 24h}", 2, hourlyFile(t, 1, 14))
	files := from
	from.Settings.From = january(9)
	files.Source.Files, files.Settings.Warmup = []string{hourlyFile(t, 9, 14)}, []string{hourlyFile(t, 1, 9)}
	for _, o := range []Options{from, files} {
		if _, fills := fillsOf(t, o); !strings.HasPrefix(fills[0], "2025-01-10T00:00:00Z") {
			t.Errorf("the first fill is %s, want it after the first daily bar that is traded", fills[0])
		}
	}
}

func TestSweepRunsTheGroup(t *testing.T) {
	t.Parallel()
	file := hourlyFile(t, 1, 15)
	sweep := func(strategies, chosen string, axes ...string) (*sweepResult, string) {
		o := groupOptions(t, strategies, 2, file)
		o.Settings.Strategy, o.Sweep = chosen, axes
		out := mustRun(t, o)
		return out.JSON.(*sweepResult), out.Text
	}
	const withOther = asGroup + ", " + asOne
	want, _ := sweep(withOther, "combined", "days=2,5", "hours=3,24")
	if want.Strategy != "combined" {
		t.Errorf("a strategy without signals ran as %q, want it alone", want.Strategy)
	}
	got, text := sweep(asGroup, "", "days=0,2,5", "breakout.hours=3:24:21")
	for n, run := range got.Runs {
		w := want.Runs[n]
		params := fmt.Sprintf("{regime.days: %s, breakout.hours: %s}", w.Values["days"], w.Values["hours"])
		if s := run.Strategies; run.Params != params || run.NetPnL != w.NetPnL || len(s) != 2 || s[0].NetPnL != w.NetPnL || s[1].Strategy != "regime" {
			t.Errorf("rank %d is %s with %v and %+v, want %s with %v", n+1, run.Params, run.NetPnL, s, params, w.NetPnL)
		}
	}
	if len(got.Runs) != 4 || len(got.Invalid) != 2 || !strings.Contains(text, "\nbreakout  +") || !strings.Contains(text, "regime: days = 0") {
		t.Errorf("want 4 runs, 2 invalid ones and the PnL by strategy:\n%s", text)
	}

	for _, c := range [][2]string{{"regime", "days=2,5"}, {"breakout", "hours=3,24"}} {
		r, _ := sweep(withOther, c[0], c[1])
		if r.Strategy != "regime, breakout" || r.Runs[0].Fills == 0 {
			t.Fatalf("a sweep of %s ran %q with %d fills, want the publisher and its follower", c[0], r.Strategy, r.Runs[0].Fills)
		}
		o := groupOptions(t, withOther, 2, file)
		o.Settings.Strategy, o.Settings.Params = r.Strategy, r.Runs[0].Params
		out, _, page := runWithFiles(t, o)
		if pnl := out.JSON.(*result).NetPnL; pnl != r.Runs[0].NetPnL || !strings.Contains(page, ">regime<") {
			t.Errorf("--params %s gives %v, want %v and a report with each strategy", o.Settings.Params, pnl, r.Runs[0].NetPnL)
		}
	}
}

func TestWalkForwardRunsTheGroup(t *testing.T) {
	t.Parallel()
	file := hourlyFile(t, 1, 15)
	walk := func(strategies, chosen string) *walkResult {
		o := groupOptions(t, strategies, 2, file)
		o.Settings.Strategy, o.Sweep, o.Analysis.WalkForward = chosen, []string{"days=2,5"}, "8d,3d"
		return mustRun(t, o).JSON.(*walkResult)
	}
	if got, want := walk(asGroup, "regime"), walk(asOne, ""); got.NetPnL != want.NetPnL || got.Fills == 0 || len(got.Strategies) != 2 {
		t.Errorf("PnL %v of %+v, want %v of two strategies", got.NetPnL, got.Strategies, want.NetPnL)
	}
}

func TestGroupUsageErrors(t *testing.T) {
	for want, c := range map[string]struct{ strategy, params, sweep string }{
		"days is a parameter of regime, combined; name the strategy, as in regime.days": {sweep: "days=1"},
		"none of the strategies regime, breakout, combined has the parameter x":         {params: "{x: 1}"},
		"nobody.days does not name one strategy":                                        {sweep: "nobody.days=1"},
		"--sweep names regime.days twice":                                               {strategy: "regime", sweep: "days=1 regime.Days=2"},
		"--params: regime: days = 0":                                                    {params: "{regime.days: 0}"},
		"found a list, want a mapping":                                                  {params: "[1]"},
		"no combination of the --sweep values is valid":                                 {sweep: "regime.x=1"},
		`--strategy is "x"`:                                                             {strategy: "regime,x"},
	} {
		o := groupOptions(t, asGroup+", "+asOne, 2, "unread.csv")
		o.Settings.Strategy, o.Settings.Params, o.Sweep = c.strategy, c.params, strings.Fields(c.sweep)
		_, err := Run(t.Context(), o)
		if _, usage := errors.AsType[UsageError](err); !usage || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}
