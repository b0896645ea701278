package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/bench/load"
)

// ErrMailbox is wrapped by the error returned for an invalid [MailboxConfig].
var ErrMailbox = errors.New("bench mailbox: invalid configuration")

// MailboxConfig configures [Mailbox].
type MailboxConfig struct {
	// Mode is one of MailboxModes.
	Mode string
	// Rate is the number of messages per second in steady mode. If it is zero, the benchmark runs
	// at 10%, 50% and 80% of the measured capacity of the channel or of an actor, whichever is less.
	Rate     float64
	Duration time.Duration // length of each run
	Warmup   time.Duration // unmeasured time before each run
	Runs     int
	Seed     uint64 // seeds the order of runs
	// Workload overrides the mode's parameters. The project's targets apply only if it is zero.
	Workload Workload
	// Thresholds are bounds of the form "[SYSTEM:][CASE:]FIGURE<=NUMBER" (or >=). SYSTEM defaults
	// to "failshut". Every matching row must meet the bound. Without CASE, the rows of a sleeping sender
	// do not match.
	Thresholds []string
	// Base is an optional earlier result to compare with.
	Base *Answer
	// Progress, if not nil, is called before each run and never during a measurement.
	Progress func(run, of int, what string)
}

// Validate returns an error that lists every invalid field.
func (c MailboxConfig) Validate() error {
	var errs []error
	if _, err := mailboxModeOf(c.Mode); err != nil {
		errs = append(errs, err)
	} else {
		errs = append(errs, c.Workload.validate(c.Mode)...)
	}
	switch {
	case c.Rate < 0:
		errs = append(errs, fmt.Errorf("rate = %v, want 0 or more messages per second", c.Rate))
	case c.Rate > 0 && c.Mode != "steady":
		errs = append(errs, fmt.Errorf("rate = %v cannot be used with mode %s; it applies only to mode steady", c.Rate, c.Mode))
	case c.Rate > 0 && c.Workload.Burst > 0 && float64(c.Workload.Burst) >= c.Rate*c.Duration.Seconds():
		errs = append(errs, fmt.Errorf("burst = %d, want fewer than the %.0f messages of one run; raise the rate or the duration",
			c.Workload.Burst, c.Rate*c.Duration.Seconds()))
	}
	if c.Duration <= 0 || c.Warmup < 0 {
		errs = append(errs, fmt.Errorf("duration = %s and warmup = %s, want a duration above 0 and a warmup of at least 0", c.Duration, c.Warmup))
	}
	if c.Runs < 1 {
		errs = append(errs, fmt.Errorf("number of benchmark runs = %d, want at least 1", c.Runs))
	}
	for _, t := range c.Thresholds {
		if _, err := parseRowBound(t); err != nil {
			errs = append(errs, err)
		}
	}
	return configError(ErrMailbox, errs)
}

// floorTime is the maximum time spent measuring the noise floor.
const floorTime = time.Second

// Mailbox compares Failshut's mailboxes with Go channels and protoactor-go under the workload
// cfg.Mode. It runs each case cfg.Runs times, shuffling the order of the systems, and summarizes
// each by its median run, with the percentiles and the total counts of all runs.
func Mailbox(ctx context.Context, cfg MailboxConfig) (Answer, error) {
	if err := cfg.Validate(); err != nil {
		return Answer{}, err
	}
	mode, _ := mailboxModeOf(cfg.Mode)
	a := Answer{
		Schema: Schema, Bench: "mailbox", Mode: cfg.Mode, Seed: cfg.Seed, Machine: machine(), Runs: []Row{},
		Notes: slices.Clone(mode.notes), Thresholds: []Threshold{}, Workload: cfg.Workload,
	}
	cases, err := mode.cases(ctx, cfg)
	if err != nil {
		return Answer{}, err
	}
	s := series{mode: mode, systems: mode.systems(cfg.Workload.Size), cfg: cfg, cases: cases}
	if _, err := checkRows(cfg.Thresholds, s.emptyRows()); err != nil {
		return Answer{}, err
	}
	s.floor = load.Floor(min(floorTime, cfg.Duration), mode.sends == replies)
	a.Floor = floorOf(s.floor)
	err = s.run(ctx)
	a.Runs, a.Medians, a.distributions = s.rows, s.medians(), s.distributions
	if err != nil {
		return a.partial(ctx, err)
	}
	a.Median = a.Medians[0]
	if cfg.Workload == (Workload{}) {
		a.Targets = mode.targets(a.Medians)
	}
	if a.Thresholds, err = checkRows(cfg.Thresholds, a.Medians); err != nil {
		return Answer{}, err
	}
	if cfg.Base != nil {
		a.Notes = append(a.Notes, compare(*cfg.Base, a)...)
	}
	return a, nil
}

func floorOf(l *load.Latencies) *Floor {
	p, _ := l.Percentiles()
	return &Floor{P50: p.P50, P99: p.P99, Max: p.Max}
}

// mailboxCase is one parameter set of a workload, such as a number of senders.
type mailboxCase struct {
	name string
	plan load.Plan
}

// series collects the runs of a mailbox benchmark.
type series struct {
	mode    mailboxMode
	systems []load.Driver
	cfg     MailboxConfig
	floor   *load.Latencies
	cases   []mailboxCase

	rows          []Row
	distributions []distribution
}

// distribution holds the merged latencies of all runs of one system and case.
type distribution struct {
	system, caseName string
	latencies        *load.Latencies
	idle             *load.Latencies // see load.Outcome.Idle
}

// emptyRows returns a row without figures for each system and case.
func (s *series) emptyRows() []Row {
	var rows []Row
	for _, c := range s.cases {
		for _, d := range s.systems {
			rows = append(rows, Row{System: d.Name(), Case: c.name, Mailboxed: &Mailboxed{}})
		}
	}
	return rows
}

func (s *series) run(ctx context.Context) error {
	draw := rand.New(rand.NewPCG(s.cfg.Seed, 0x72756e73))
	of := s.cfg.Runs * len(s.cases) * len(s.systems)
	for range s.cfg.Runs {
		for _, c := range s.cases {
			for _, at := range draw.Perm(len(s.systems)) {
				d := s.systems[at]
				if s.cfg.Progress != nil {
					s.cfg.Progress(len(s.rows)+1, of, d.Name()+", "+c.name)
				}
				if err := s.one(ctx, d, c); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (s *series) one(ctx context.Context, d load.Driver, c mailboxCase) error {
	row := Row{System: d.Name(), Case: c.name, Mailboxed: &Mailboxed{}}
	o, err := s.mode.run(ctx, d, c.plan)
	switch {
	case errors.Is(err, load.ErrNoSpareCore), errors.Is(err, load.ErrNotPossible):
		row.Note = noteOf(err)
	case err != nil:
		return fmt.Errorf("%s, %s: %w", d.Name(), c.name, err)
	default:
		row.Call = s.mode.sends.call(d)
		s.fill(&row, o)
		s.keep(row, o)
	}
	s.rows = append(s.rows, row)
	return nil
}

func noteOf(err error) string {
	if errors.Is(err, load.ErrNoSpareCore) {
		return load.ErrNoSpareCore.Error()
	}
	return err.Error()
}

func (s *series) fill(row *Row, o load.Outcome) {
	row.Achieved, row.Overloaded = int64(o.AchievedRate), o.Overloaded()
	if o.OfferedRate > 0 {
		row.Offered = new(int64(o.OfferedRate))
	}
	row.AllocsPerOp, row.BytesPerOp = o.AllocsPerOp(), o.BytesPerOp()
	row.CPUms, row.GC = o.CPU.Milliseconds(), o.GC
	row.Refused, row.Dropped, row.Handled = o.Refused, o.Dropped, o.Handled
	if o.Handled == 0 {
		row.Note = "no messages were handled; use a longer duration"
	}
	s.mode.fill(row, o)
	if o.Latencies != nil {
		row.setPercentiles(o.Latencies, s.floor)
	}
}

// setPercentiles replaces the row's percentiles, and lists those below the noise floor in Void.
func (r *Row) setPercentiles(l, floor *load.Latencies) {
	if l.Count() == 0 {
		return
	}
	r.Void = nil
	for _, q := range []struct {
		name    string
		percent float64
		into    **int64
	}{
		{"p50", 50, &r.P50},
		{"p90", 90, &r.P90},
		{"p99", 99, &r.P99},
		{"p999", 99.9, &r.P999},
		{"p9999", 99.99, &r.P9999},
		{"max", 100, &r.Max},
	} {
		v := l.At(q.percent)
		*q.into = &v
		if v < floor.At(q.percent) {
			r.Void = append(r.Void, q.name)
		}
	}
}

// keep merges the latencies of a run with those of the row's earlier runs.
func (s *series) keep(row Row, o load.Outcome) {
	if o.Latencies == nil {
		return
	}
	d, ok := s.distributionOf(row)
	if !ok {
		s.distributions = append(s.distributions, distribution{row.System, row.Case, o.Latencies, o.Idle})
		return
	}
	d.latencies.Merge(o.Latencies)
	if o.Idle != nil {
		d.idle.Merge(o.Idle)
	}
}

func (s *series) distributionOf(row Row) (distribution, bool) {
	for _, d := range s.distributions {
		if d.system == row.System && d.caseName == row.Case {
			return d, true
		}
	}
	return distribution{}, false
}

// summary returns the median of the runs of one system and case, with the percentiles and the total
// counts of all runs.
func (s *series) summary(runs []Row) Row {
	m := middle(runs)
	m.Mailboxed = new(*m.Mailboxed)
	m.setTotals(runs)
	if d, ok := s.distributionOf(m); ok {
		m.setPercentiles(d.latencies, s.floor)
		cancelRow(&m, load.Outcome{Idle: d.idle})
	}
	if !m.Overloaded && m.Note == "" && slices.ContainsFunc(runs, func(r Row) bool { return r.Overloaded }) {
		m.Note = "includes an overloaded run"
	}
	return m
}

// setTotals replaces the counts of m with their sums over runs.
func (m *Mailboxed) setTotals(runs []Row) {
	var total Mailboxed
	for _, r := range runs {
		total.Refused += r.Refused
		total.Dropped += r.Dropped
		total.Handled += r.Handled
		total.Starved = addCounts(total.Starved, r.Starved)
		total.Behind = addCounts(total.Behind, r.Behind)
	}
	m.Refused, m.Dropped, m.Handled = total.Refused, total.Dropped, total.Handled
	m.Starved, m.Behind = total.Starved, total.Behind
}

// addCounts returns a+b, or nil if neither was measured.
func addCounts(a, b *int) *int {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	return new(*a + *b)
}

// runsOf returns the rows of one system and case.
func runsOf(rows []Row, system, caseName string) []Row {
	return slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.System != system || r.Case != caseName })
}

// medians returns the summary of each system and case.
func (s *series) medians() []Row {
	var out []Row
	for _, c := range s.cases {
		var channel *float64
		for _, d := range s.systems {
			of := runsOf(s.rows, d.Name(), c.name)
			if len(of) == 0 { // the benchmark was interrupted
				continue
			}
			m := s.summary(of)
			figure, ok := m.primary()
			if ok && d.Name() == (load.Channel{}).Name() {
				channel = &figure
			}
			if ok && channel != nil && *channel > 0 {
				m.VsChannel = new(figure / *channel)
			}
			out = append(out, m)
		}
	}
	return out
}

// middle returns the median row. Rows without a primary figure rank as slowest.
func middle(rows []Row) Row {
	sorted := slices.Clone(rows)
	slices.SortStableFunc(sorted, func(a, b Row) int {
		x, hasX := a.primary()
		y, hasY := b.primary()
		switch {
		case !hasX && !hasY:
			return 0
		case !hasX:
			return 1
		case !hasY || x < y:
			return -1
		case x > y:
			return 1
		}
		return 0
	})
	return sorted[(len(sorted)-1)/2]
}

// primary returns the figure used to rank rows: NsPerOp if it was measured, otherwise P50.
func (r Row) primary() (float64, bool) {
	switch {
	case r.NsPerOp != nil:
		return *r.NsPerOp, true
	case r.P50 != nil:
		return float64(*r.P50), true
	}
	return 0, false
}

func mailboxModeNames() []string {
	out := make([]string, 0, len(mailboxModes))
	for _, m := range mailboxModes {
		out = append(out, m.name)
	}
	return out
}

// MailboxModes returns the valid values of [MailboxConfig.Mode], separated by commas.
func MailboxModes() string { return strings.Join(mailboxModeNames(), ", ") }

func mailboxModeOf(name string) (mailboxMode, error) {
	for _, m := range mailboxModes {
		if m.name == name {
			return m, nil
		}
	}
	return mailboxMode{}, fmt.Errorf("mode = %q, want one of %s", name, MailboxModes())
}
