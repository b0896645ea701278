package risk

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// While the venue session is down, an open order may have changed a position, so the PnL is not known. The
// gate samples it as if nothing had filled, and checks the samples once the fills are known. The time of a
// fill is not known, so a loss or peak counts only if it holds whether the fill came before or after it.
//
// The samples are saved with the loss day, so that the account's next process or owner can check them.

// Bounds on the size of the samples, in marks, which take about 25 bytes each.
const (
	maxSavedMarks  = 2048
	maxSharedMarks = 128
	marksPerSample = 5 // the size of a sample's other fields
)

// outage holds the valuations that have yet to be checked against the loss limits.
type outage struct {
	samples []outageSample // oldest first
	down    bool           // the order manager is waiting for missed fills
}

// outageSample is a PnL that is a new peak or exceeds a loss limit, unless a fill was missed.
type outageSample struct {
	Begun int64                   `json:"begun_ns"` // with From and Peak, as in dayMark
	From  market.Notional         `json:"from"`
	Peak  market.Notional         `json:"peak"`
	Worth market.Notional         `json:"worth"`
	Marks map[string]market.Price `json:"marks"` // by markKey; immutable

	losses, gains market.Notional // of the later fills at Marks; losses is not positive
	suspected     bool            // the suspicion of this process covers it
}

func markKey(l *leaf) string { return l.strategy + "/" + string(l.instrument.Symbol()) }

// WatchOutage replaces [Gate.Watch] while fills may be missing. It activates no kill switch. The next
// Watch does so if the loss exceeded a limit meanwhile, given the fills that have arrived by then. That
// also holds after a restart or a change of owner.
func (g *Gate) WatchOutage(now Reading) {
	r, v := &g.pnl, g.view.Load()
	r.outage.down = true
	g.showUsage()
	if v == nil || !g.restored.Load() || !v.hasLossLimits || g.dayIsElsewhere() || r.day.Account == "" {
		return
	}
	if worth, known, err := g.revalue(); known && err == nil && r.day.Valuation == g.engine.valuation {
		g.sample(v, worth, false, now)
	}
	if len(r.outage.samples) > 0 {
		g.saveDay(v, now.Mono)
	}
}

// sample keeps the current PnL if it could matter.
func (g *Gate) sample(v *view, worth market.Notional, suspected bool, now Reading) {
	day, o := &g.pnl.day, &g.pnl.outage
	s := outageSample{Begun: day.Begun, From: day.From, Peak: day.Peak, Worth: worth, suspected: suspected}
	if begun := g.engine.cfg.Controls.begun(now.Wall); begun > day.Begun {
		s.Begun, s.From, s.Peak = begun, day.Last, day.Last
	}
	peak, worst := s.Peak, withinLimits
	for i := range o.samples {
		if earlier := &o.samples[i]; earlier.Begun == s.Begun {
			peak = peak.Max(earlier.Worth)
			worst = max(worst, earlier.level(v, peak))
		}
	}
	level := s.level(v, peak)
	if level == withinLimits && worth.Cmp(s.Peak) <= 0 {
		return
	}
	s.Marks = g.sampleMarks()
	if n := len(o.samples); n > 0 && o.samples[n-1].repeats(&s) {
		return
	}
	o.samples = thinned(append(o.samples, s), maxSavedMarks)
	g.samplesChanged(now, level > worst)
}

// level returns which limits s exceeds, if no fill was missed.
func (s *outageSample) level(v *view, peak market.Notional) lossLevel {
	daily, drawdown := excessOf(CodeDailyLoss, s.From, s.Worth, v.dailyLoss), excessOf(CodeDrawdown, peak, s.Worth, v.drawdown)
	return max(daily.level, drawdown.level)
}

func (s *outageSample) repeats(t *outageSample) bool {
	return s.Begun == t.Begun && s.Worth == t.Worth && s.suspected == t.suspected && maps.Equal(s.Marks, t.Marks)
}

// sampleMarks returns the marks of the positions, and of those that live orders could open.
func (g *Gate) sampleMarks() map[string]market.Price {
	marks, leaves := make(map[string]market.Price, len(g.pnl.marked)), *g.leaves.Load()
	for _, n := range g.pnl.marked {
		marks[markKey(leaves[n])] = leaves[n].last
	}
	for _, n := range g.working {
		if s := &g.slots[n]; s.leaf.pos == 0 {
			q, _ := g.engine.prices.Price(s.leaf.instrument)
			if at := markAt(q, s.side == market.Buy, 0, 0); at != 0 {
				marks[markKey(s.leaf)] = at
			}
		}
	}
	return marks
}

// samplesChanged makes saveDay write the samples.
func (g *Gate) samplesChanged(now Reading, atOnce bool) {
	r := &g.pnl
	r.day.Sampled = max(now.Wall, r.day.Sampled+1)
	if atOnce {
		r.asked = 0
	}
}

// checkOutage checks the samples. It keeps those of the next trading day while the day turns.
func (g *Gate) checkOutage(v *view, now Reading) {
	r := &g.pnl
	var begun int64
	var peak market.Notional
	for i, s := range r.outage.samples {
		if i == 0 || s.Begun != begun {
			begun, peak = s.Begun, s.Peak
		}
		if s.suspected {
			continue
		}
		low, high := plus(s.Worth, s.losses), plus(s.Worth, s.gains)
		if s.Begun == r.day.Begun {
			g.raisePeak(low)
		}
		peak = peak.Max(s.Peak).Max(low)
		g.checkLoss(CodeDrawdown, peak, high, v.drawdown, now)
		g.checkLoss(CodeDailyLoss, s.From, high, v.dailyLoss, now)
	}
	g.dropSamples(now, func(s outageSample) bool { return !s.suspected && (s.Begun <= r.day.Begun || r.turns == 0) })
}

// dropSamples removes the samples that have been checked.
func (g *Gate) dropSamples(now Reading, checked func(outageSample) bool) {
	o := &g.pnl.outage
	if !slices.ContainsFunc(o.samples, checked) {
		return
	}
	for _, l := range g.engine.Latches() {
		if l.By == byControl && l.Scope == g.scope {
			g.engine.files.keep(l) // ahead of the day file, so that a crash leaves the latch or its cause
		}
	}
	o.samples = slices.DeleteFunc(o.samples, checked)
	g.samplesChanged(now, true)
}

// restoreOutage applies the fills that the restored positions include and the samples do not. Only their
// net effect is known. A sample that lacks a mark for that stays as it is.
func (g *Gate) restoreOutage() {
	r, leaves := &g.pnl, *g.leaves.Load()
	for i := range r.outage.samples {
		s := &r.outage.samples[i]
		s.suspected = false
		worth, known := r.cash, r.day.Valuation == g.engine.valuation
		for _, n := range r.marked {
			l := leaves[n]
			mark := s.Marks[markKey(l)]
			value, err := market.Worth(mark, l.pos, l.multiplier, (l.pos < 0) != (mark < 0))
			worth, known = plus(worth, value), known && err == nil && (mark != 0 || l.pos == 0)
		}
		if known {
			s.add(minusSigned(worth, plus(s.Worth, plus(s.losses, s.gains))))
		}
	}
}

func (o *outage) onFill(l *leaf, qty market.Qty, price market.Price) {
	if len(o.samples) == 0 || qty == 0 {
		return
	}
	key := markKey(l)
	for i := range o.samples {
		mark, marked := o.samples[i].Marks[key]
		if gain, err := market.Worth(mark-price, qty, l.multiplier, false); marked && err == nil {
			o.samples[i].add(gain)
		}
	}
}

func (s *outageSample) add(gain market.Notional) {
	s.losses, s.gains = plus(s.losses, gain.Min(market.Notional{})), plus(s.gains, gain.Max(market.Notional{}))
}

// thinned returns samples of at most the given size, or else four. It does not change its argument.
func thinned(samples []outageSample, marks int) []outageSample {
	for len(samples) > 4 && len(samples)*(marksPerSample+len(samples[len(samples)-1].Marks)) > marks {
		var kept []outageSample
		for group := range slices.Chunk(samples, 8) {
			for _, i := range extremes(group) {
				kept = append(kept, group[i])
			}
		}
		samples = kept
	}
	return samples
}

// extremes returns the sorted indexes of the lowest and the highest sample, and of the ends of the deepest fall.
func extremes(samples []outageSample) []int {
	var low, high, top, bottom int
	fall := func(from, to int) market.Notional { return minusSigned(samples[from].Worth, samples[to].Worth) }
	for i := range samples {
		if fall(low, i).Sign() > 0 {
			low = i
		}
		if fall(high, i).Sign() < 0 {
			high = i
		}
		if fall(high, i).Cmp(fall(top, bottom)) > 0 {
			top, bottom = high, i
		}
	}
	all := []int{low, high, top, bottom}
	slices.Sort(all)
	return slices.Compact(all)
}
