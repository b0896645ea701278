package backtest

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// MaxLatency is the largest Settings.Latency. A node cannot reconcile with a slower venue.
const MaxLatency = time.Second

// maxSpan is the longest period that the virtual clock can cover, with room for the timers.
const maxSpan = 200 * 365 * 24 * time.Hour

// Run runs one backtest. A recording without packets gives an empty result, and its Report says so.
func (d *Data) Run(ctx context.Context, s Settings) (Result, error) {
	return abandonIfStuck(ctx, func() (Result, error) { return d.run(ctx, s) })
}

func (d *Data) run(ctx context.Context, s Settings) (Result, error) {
	if s.Latency < 0 || s.Latency > MaxLatency {
		return Result{}, invalidf("latency is %v, want 0 to %v", s.Latency, MaxLatency)
	}
	r := &runner{settings: s, priceFiles: d.Report == nil, toSend: d.messages}
	r.result.ReplaySummary = blank(ReplayConfig{Format: judge.Format{Name: d.Format}, Strategy: s.Strategy, Seed: s.Seed}, judge.Report{})
	if d.Report != nil {
		r.result.ReplaySummary = blank(ReplayConfig{Format: d.format, Strategy: s.Strategy, Seed: s.Seed}, *d.Report)
		if d.Report.FirstTime == nil {
			return r.result, nil
		}
	}
	if err := cmp.Or(d.CheckRows(&s), r.setWindow(d.Start, d.End)); err != nil {
		return Result{}, err
	}
	if span := r.result.End.Time().Sub(d.Start.Time()); span > maxSpan {
		return Result{}, fmt.Errorf("the data is from %s to %s, want a span of at most 200 years; set --until", d.Start, r.result.End)
	}
	var err error
	if r.plan, err = d.planFor(&s); err != nil {
		return Result{}, err
	}
	if err = d.setBars(ctx, r); err != nil {
		return Result{}, err
	}
	if r.result.Deaf, err = d.deaf(r.plan); err != nil {
		return Result{}, err
	}
	play := d.runHistory
	if d.Report != nil {
		play = d.runRecording
	}
	result, err := play(ctx, r)
	if err == nil {
		result.noteSessions(r.plan)
	}
	return result, err
}

func (d *Data) planFor(s *Settings) (*nodeplan.Plan, error) {
	if s.Config != nil && d.source.Calendar != nil {
		s.Config = s.Config.WithCalendar(d.source.Calendar)
	}
	switch {
	case s.Config != nil && d.recording != nil:
		return nodeplan.PaperFromFile(s.Config, d.format.Venue, s.Defs)
	case s.Config != nil:
		return nodeplan.PaperFromFile(s.Config, "", s.Defs)
	}
	contracts, err := d.multiplied(s.Terms.Multiplier)
	if err != nil {
		return nil, err
	}
	plan, err := nodeplan.Unlimited(cmp.Or(d.format.Venue, historyVenue), contracts, d.highest, s.Strategy, s.Defs)
	if err != nil {
		return nil, err
	}
	if d.source.Calendar != nil {
		plan.SetCalendar(d.source.Calendar)
	}
	return plan, plan.Strategies[0].SetParams(s.Params, strategy.FromFlag, s.Defs)
}

// needsOf returns the kinds of market data for which a strategy has handlers.
func needsOf(p *nodeplan.StrategyPlan) (strategy.Needs, error) {
	user, err := p.Fresh()
	if err != nil {
		return strategy.Needs{}, fmt.Errorf("strategy %s: %w", p.Name, err)
	}
	return strategy.NeedsOf(user), nil
}

// needsOnlySignals reports whether p handles signals instead of prices, and runs beside a strategy
// that could publish them.
func needsOnlySignals(plan *nodeplan.Plan, p *nodeplan.StrategyPlan) bool {
	n, _ := needsOf(p) // Data.deaf reports the error
	return subscribes(*p) && len(plan.Strategies) > 1 && !n.Quotes && !n.Depths && !n.Trades && !n.Bars
}

// deaf returns the strategies that the data would give no prices.
func (d *Data) deaf(plan *nodeplan.Plan) (names []string, err error) {
	for i := range plan.Strategies {
		p := &plan.Strategies[i]
		if needsOnlySignals(plan, p) {
			continue
		}
		n, err := needsOf(p)
		if err != nil {
			return nil, err
		}
		hears := n.Quotes || n.Depths || n.Bars || n.Trades && d.Kind != history.Quotes
		if d.recording != nil && !d.recording.trades {
			hears = n.Quotes || n.Depths || n.Bars && p.Bars.Mid
		}
		if !hears || p.NoFeeds {
			names = append(names, p.Name)
		}
	}
	return names, nil
}

func (d *Data) runRecording(ctx context.Context, r *runner) (Result, error) {
	rec, err := d.format.Open(ctx, d.source.Files, d.source.Snapshots)
	if err != nil {
		return Result{}, err
	}
	defer func() { _ = rec.Close() }() // read only
	if err := r.start(ctx, instrumentsOf(d.Contracts), r.newRecorded(d.format, rec, d.Report.Packets)); err != nil {
		return Result{}, err
	}
	return r.run(ctx)
}

func (d *Data) runHistory(ctx context.Context, r *runner) (Result, error) {
	instruments, err := d.instrumentsIn(r.plan)
	if err != nil {
		return Result{}, err
	}
	if err := d.checkAdjusted(); err != nil {
		return Result{}, err
	}
	var rows rowReader = d.cache.reader()
	if d.cache.overflowed {
		files, err := d.summary.Open(ctx)
		if err != nil {
			return Result{}, err
		}
		defer func() { _ = files.Close() }() // read only
		rows = files
	}
	r.origin = d.warmUpInStep(r)
	d.adapt(r)
	d.noteMidBars(r)
	traded := tradedIn(r.plan, instruments)
	if err := d.checkPrices(r, traded); err != nil {
		return Result{}, err
	}
	d.noteMultipliers(r, traded)
	d.noteIgnored(r, instruments)
	if err := d.warnQuotesOnly(r, instruments); err != nil {
		return Result{}, err
	}
	listed := slices.DeleteFunc(slices.Clone(instruments), func(i market.Instrument) bool { return !i.Valid() })
	slices.SortFunc(listed, market.Instrument.Compare)
	c := &historyChannel{data: d, instruments: instruments, rows: rows, progress: progress{report: r.settings.Progress, total: d.Rows}}
	if c.actions.pending, err = d.selectActions(r, traded); err != nil {
		return Result{}, err
	}
	if err := r.start(ctx, listed, c); err != nil {
		return Result{}, err
	}
	result, err := r.run(ctx)
	if err == nil && result.Rows == 0 {
		return Result{}, fmt.Errorf("%w: the data is from %s to %s", ErrWindow, d.Start, d.End)
	}
	result.FinalState = "live"
	c.noteLooseEnds(&result)
	return result, err
}

// tradedIn reports for each instrument whether the plan has it.
func tradedIn(plan *nodeplan.Plan, instruments []market.Instrument) []bool {
	listed := make(map[market.Instrument]bool, len(plan.Contracts))
	for _, c := range plan.Contracts {
		listed[c.Instrument] = true
	}
	traded := make([]bool, len(instruments))
	for n, i := range instruments {
		traded[n] = listed[i]
	}
	return traded
}

// neverStale is the maximum age of a price in a run on bars. A strategy acts when its own bar ends or
// its timer fires, which can be days after the last row, and no feed can fail meanwhile.
const neverStale time.Duration = math.MaxInt64

func takesBars(p nodeplan.StrategyPlan) bool {
	needs, _ := needsOf(&p) // Data.deaf has reported the error
	return needs.Bars
}

// adapt gives the plan's controls their meaning on history files.
func (d *Data) adapt(r *runner) {
	c := &r.plan.Risk.Controls
	c.MarketUnpriced = true // an order fills at the next price, however far away that is
	if d.longest > 0 || slices.ContainsFunc(r.plan.Strategies, takesBars) {
		c.MaxAge = neverStale
	}
	if day := c.Day; d.longest > 0 && r.settings.Config != nil {
		c.Day = func(wall int64) int64 { return day(wall-1) + 1 } // a bar that ends at midnight belongs to the day before
	}
}

// noteMidBars adds a notice for each strategy whose bars are not built from trades.
func (d *Data) noteMidBars(r *runner) {
	for _, p := range r.plan.Strategies {
		if p.Bars.Mid && d.Kind == history.Quotes {
			r.result.Notices = append(r.result.Notices, "the data has no trades, so the bars of "+p.Name+" are built from mid prices")
		}
	}
}

// setBars tells each strategy how to build bars and what to warm up on.
func (d *Data) setBars(ctx context.Context, r *runner) error {
	o := nodeplan.BarOptions{Interval: r.settings.Bars, Warmup: r.settings.Warmup, LongFiles: d.longFiles, History: d.source.Reader, Start: d.Start}
	if d.Kind != Books {
		o.Data = &d.summary
	}
	for i := range r.plan.Strategies {
		p := &r.plan.Strategies[i]
		own := o
		if needsOnlySignals(r.plan, p) {
			own.Interval, own.Warmup, own.LongFiles = 0, nil, nil
		}
		if err := p.SetBars(ctx, own); err != nil {
			return err
		}
		for _, notice := range p.Bars.Notices {
			if notice = "warm-up: " + notice; !slices.Contains(r.result.Notices, notice) {
				r.result.Notices = append(r.result.Notices, notice)
			}
		}
		p.Bars.Notices = nil // the node would log them again
		if d.Kind != Books && r.result.Start > d.Start {
			p.Bars.WarmupUntil = r.result.Start
		}
	}
	return nil
}
