package strategy

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"github.com/failshut/failshut/strategy/internal/goroutine"
)

// MaxSeries is the maximum number of custom time series per strategy. A counter or gauge uses one,
// and a histogram uses one per bound plus three.
const MaxSeries = 32

// MeterKind is the type of a custom metric. The zero value is invalid.
type MeterKind uint8

// The kinds of Meter.
const (
	CounterMeter MeterKind = iota + 1
	GaugeMeter
	HistogramMeter
)

// Counter is a metric that only increases. It is safe for concurrent use and never blocks.
type Counter struct {
	n     atomic.Uint64
	muted goroutine.Mark
}

// Add increases the counter by n.
func (c *Counter) Add(n uint64) {
	if !c.muted.MatchesCaller() {
		c.n.Add(n)
	}
}

// Gauge is a metric that can go up and down. It is safe for concurrent use and never blocks.
type Gauge struct {
	bits  atomic.Uint64
	muted goroutine.Mark
}

// Set sets the gauge to v.
func (g *Gauge) Set(v float64) {
	if !g.muted.MatchesCaller() {
		g.bits.Store(math.Float64bits(v))
	}
}

// Histogram counts observations in buckets with inclusive upper bounds. It is safe for concurrent
// use and never blocks.
type Histogram struct {
	bounds  []float64
	buckets []atomic.Uint64 // one more than bounds
	sum     Gauge
}

// Observe records v. NaN is ignored.
func (h *Histogram) Observe(v float64) {
	if math.IsNaN(v) || h.sum.muted.MatchesCaller() {
		return
	}
	at, _ := slices.BinarySearch(h.bounds, v)
	h.buckets[at].Add(1)
	h.addToSum(v)
}

func (h *Histogram) addToSum(v float64) {
	for {
		old := h.sum.bits.Load()
		if h.sum.bits.CompareAndSwap(old, math.Float64bits(math.Float64frombits(old)+v)) {
			return
		}
	}
}

// Metrics registers a strategy's custom metrics and may be used only in OnStart. The node exports
// them as failshut_user_NAME with a strategy label. Values survive strategy restarts. They cannot
// be read back, so decisions cannot depend on them.
//
// A name is 1 to 64 lower-case letters, digits and underscores, starts with a letter, and must have
// the same metric type in all strategies of a node. Breaking these rules or exceeding MaxSeries
// makes the strategy exit with an error.
type Metrics struct{ c *Context }

// Metrics returns the registry for the strategy's custom metrics.
func (c *Context) Metrics() Metrics { return Metrics{c} }

// Counter returns the named counter, creating it if needed. It is exported with the suffix _total.
func (m Metrics) Counter(name, help string) *Counter {
	return &m.make(Meter{Name: name, Help: help, Kind: CounterMeter}).counter
}

// Gauge returns the named gauge, creating it if needed.
func (m Metrics) Gauge(name, help string) *Gauge {
	return &m.make(Meter{Name: name, Help: help, Kind: GaugeMeter}).gauge
}

// Histogram returns the named histogram, creating it if needed. Bounds must be finite and
// ascending; a +Inf bucket is added.
func (m Metrics) Histogram(name, help string, bounds ...float64) *Histogram {
	return &m.make(Meter{Name: name, Help: help, Kind: HistogramMeter, Bounds: bounds}).histogram
}

// make registers a metric. On failure it returns an unregistered one, so that callers never get
// nil.
func (m Metrics) make(want Meter) *meter {
	s := m.c.shell()
	switch {
	case !m.c.valid():
		return newMeter(want)
	case !s.run.Startup.InOnStart():
		s.run.Fail("metric %q: registered outside OnStart", want.Name)
		return newMeter(want)
	case s.cfg.Meters == nil:
		return newMeter(want)
	}
	want.Strategy = s.cfg.Name
	made, err := s.cfg.Meters.make(want)
	if err = s.self.observed("metric "+want.Name, err); err != nil {
		s.run.Fail("%w", err)
		return newMeter(want)
	}
	return made
}

// Meters holds the custom metrics of all strategies in a process. The zero value is ready to use.
type Meters struct {
	mu    sync.Mutex
	all   []*meter
	kinds map[string]MeterKind
	plots map[string]plotNames // by strategy

	// register, in a worker, adds a metric to the node's Meters; see takeChanges.
	register func(Meter) error
}

// Meter is a snapshot of one custom metric.
type Meter struct {
	Strategy, Name, Help string
	Kind                 MeterKind
	Value                float64   // counter or gauge value, or histogram sum
	Bounds               []float64 // upper bounds of the histogram buckets
	Buckets              []uint64  // non-cumulative count per bucket, ending with +Inf
}

type meter struct {
	Meter
	counter   Counter
	gauge     Gauge
	histogram Histogram
}

func newMeter(want Meter) *meter {
	m := &meter{Meter: want}
	m.Bounds = slices.Clone(want.Bounds)
	m.histogram.bounds, m.histogram.buckets = m.Bounds, make([]atomic.Uint64, len(m.Bounds)+1)
	return m
}

func (m *Meter) series() int {
	if m.Kind == HistogramMeter {
		return len(m.Bounds) + 3
	}
	return 1
}

func (r *Meters) make(want Meter) (*meter, error) {
	if err := want.check(); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	used := want.series()
	for _, m := range r.all {
		switch {
		case m.Strategy != want.Strategy:
		case m.Name != want.Name:
			used += m.series()
		case m.Kind != want.Kind || !slices.Equal(m.Bounds, want.Bounds):
			return nil, fmt.Errorf("metric %q is already registered with a different type or bounds", want.Name)
		default:
			return m, nil
		}
	}
	if kind, taken := r.kinds[want.Name]; taken && kind != want.Kind {
		return nil, fmt.Errorf("metric %q has a different type in another strategy", want.Name)
	}
	if used > MaxSeries {
		return nil, fmt.Errorf("metric %q brings the strategy to %d series, want at most %d", want.Name, used, MaxSeries)
	}
	if r.kinds == nil {
		r.kinds = map[string]MeterKind{}
	}
	m := newMeter(want)
	if r.register != nil {
		if err := r.register(want); err != nil {
			return nil, err
		}
		m.gauge.bits.Store(unsetGauge)
	}
	r.kinds[want.Name] = want.Kind
	r.all = append(r.all, m)
	return m, nil
}

// mute makes a strategy's metrics ignore a goroutine, or none for the ID 0.
func (r *Meters) mute(strategy string, id uintptr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.all {
		if m.Strategy == strategy {
			m.counter.muted.Set(id)
			m.gauge.muted.Set(id)
			m.histogram.sum.muted.Set(id)
		}
	}
}

func (m *Meter) check() error {
	good := len(m.Name) > 0 && len(m.Name) <= 64
	for n, r := range m.Name {
		letter := 'a' <= r && r <= 'z'
		good = good && (letter || n > 0 && (r == '_' || '0' <= r && r <= '9'))
	}
	if !good {
		return fmt.Errorf("invalid metric name %q: want 1 to 64 lower case letters, digits and underscores, starting with a letter", m.Name)
	}
	for _, end := range []string{"_total", "_bucket", "_sum", "_count"} {
		if strings.HasSuffix(m.Name, end) {
			return fmt.Errorf("metric %q ends in %s; remove the suffix, which is added automatically", m.Name, end)
		}
	}
	for n, b := range m.Bounds {
		if math.IsNaN(b) || math.IsInf(b, 0) || n > 0 && b <= m.Bounds[n-1] {
			return fmt.Errorf("metric %q has bounds %v, want finite values in ascending order", m.Name, m.Bounds)
		}
	}
	return nil
}

// Read returns a snapshot of all metrics, sorted by name and strategy. It is safe for concurrent
// use.
func (r *Meters) Read() []Meter {
	r.mu.Lock()
	all := slices.Clone(r.all)
	r.mu.Unlock()
	out := make([]Meter, 0, len(all))
	for _, m := range all {
		out = append(out, m.read())
	}
	slices.SortFunc(out, func(a, b Meter) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Strategy, b.Strategy)) })
	return out
}

func (m *meter) read() Meter {
	out := m.Meter
	switch m.Kind {
	case CounterMeter:
		out.Value = float64(m.counter.n.Load())
	case GaugeMeter:
		out.Value = math.Float64frombits(m.gauge.bits.Load())
	case HistogramMeter:
		out.Value = math.Float64frombits(m.histogram.sum.bits.Load())
		for i := range m.histogram.buckets {
			out.Buckets = append(out.Buckets, m.histogram.buckets[i].Load())
		}
	}
	return out
}

// MaxPlots is the number of names under which one strategy can plot values.
const MaxPlots = 16

const maxPlotName = 64

// Plot records the current value of a series, such as an indicator. The report of a backtest or of
// paper trading charts it from the start of the data, and a live node exports it as the gauge
// failshut_strategy_plot. Names with the same text before a slash, such as "average/fast" and
// "average/slow", share a chart.
//
// A name is 1 to 64 bytes of UTF-8. Values with another name, or with more than MaxPlots names, are
// dropped with a warning. Plot ignores NaN, infinities and calls during warm-up.
func (c *Context) Plot(name string, value float64) {
	if !c.valid() {
		return
	}
	s := c.shell()
	if s.cfg.Meters == nil || s.run.Warming() || math.IsNaN(value) || math.IsInf(value, 0) {
		return
	}
	switch admitted, firstDrop := s.cfg.Meters.admitPlot(s.cfg.Name, name); {
	case admitted && s.cfg.Events.Plotted != nil:
		s.cfg.Events.Plotted(s.cfg.Name, name, value)
	case firstDrop:
		name = name[:min(len(name), 2*maxPlotName)]
		s.run.Log.Warn("plot dropped: too many names, or an invalid one", "plot", name, "max_names", MaxPlots, "max_bytes", maxPlotName)
		if f := s.cfg.Events.PlotDropped; f != nil {
			f(s.cfg.Name, name)
		}
	}
}

// plotNames holds the names of one strategy's plots. They outlast its restarts, as the gauges do.
type plotNames struct {
	names   []string
	dropped bool
}

// admitPlot reports whether a strategy may use a name, and if not, whether it is the first such name.
func (r *Meters) admitPlot(strategy, name string) (admitted, firstDrop bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.plots[strategy]
	if slices.Contains(p.names, name) {
		return true, false
	}
	if admitted = len(p.names) < MaxPlots && name != "" && len(name) <= maxPlotName && utf8.ValidString(name); admitted {
		p.names = append(p.names, name)
	} else {
		firstDrop, p.dropped = !p.dropped, true
	}
	if r.plots == nil {
		r.plots = map[string]plotNames{}
	}
	r.plots[strategy] = p
	return admitted, firstDrop
}
