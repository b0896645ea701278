package strategytest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/handlers"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Holdings describes the positions and stop orders that the venue holds at the end of a run, such as
// "ACME 30, stop sell 30 ACME at 99", or "flat". Stops at one price are added up.
func Holdings(o strategy.Outcome) string {
	var positions, stops []string
	for i, qty := range o.Positions {
		positions = append(positions, fmt.Sprintf("%s %s", i.Symbol(), qty))
	}
	levels := map[strategy.Ordered]market.Qty{}
	for _, s := range o.Stops {
		levels[strategy.Ordered{Instrument: s.Instrument, Side: s.Side, Price: s.Price}] += s.Qty
	}
	for s, qty := range levels {
		s.Qty = qty
		stops = append(stops, "stop "+shown(s).String())
	}
	if len(positions) == 0 {
		positions = []string{"flat"}
	}
	slices.Sort(positions)
	slices.Sort(stops)
	return strings.Join(append(positions, stops...), ", ")
}

// comparison checks that each crash ends like a pause. A nil comparison checks nothing.
type comparison struct {
	w     *W
	clean string // the holdings without a crash
	saves bool

	paused  int            // runs that differ from the crash-free one, and equal a pause
	skipped map[string]int // runs without an equivalent pause, by reason
}

// verdict is the result of comparing one run.
type verdict struct {
	paused           bool
	skipped, failure string
}

// newComparison returns the comparison that c asks for.
func (w *W) newComparison(c Crashes) *comparison {
	w.t.Helper()
	_, saves := w.trial.Def.Fresh().(strategy.SnapshotHandler)
	if c.NoCompare || !c.Compare && (!saves || w.trial.NoContinuity) {
		return nil
	}
	clean, again := w.try(w.trial), w.try(w.trial)
	if !slices.Equal(again.Journal, clean.Journal) || Holdings(again) != Holdings(clean) {
		w.t.Logf("strategytest: crashes are not compared with pauses, because two runs without a crash differ; Twice shows where")
		return nil
	}
	return &comparison{w: w, clean: Holdings(clean), saves: saves, skipped: map[string]int{}}
}

// plans returns the pauses that the crash may be equivalent to, likeliest first.
func (j *comparison) plans(t *trace) (plans []pausePlan) {
	ends := []time.Time{t.resumedAt}
	if open := t.run.Outage.Continued; open.After(t.resumedAt) {
		ends = append(ends, open)
	}
	signals := handlers.Has[strategy.SignalHandler](j.w.trial.Def.Fresh())
	var variants []pausePlan
	for _, open := range t.openBars() {
		variants = append(variants, pausePlan{stored: true, openBars: open})
		if open != nil || signals || j.w.hasBars() {
			variants = append(variants, pausePlan{openBars: open})
		}
	}
	for _, until := range ends {
		for _, cut := range t.cuts() {
			for _, p := range variants {
				p.cut, p.until = cut, until
				plans = append(plans, p)
			}
		}
	}
	return plans
}

// compare looks for a pause that ends like the crash. It is safe for concurrent use.
func (j *comparison) compare(b *injector, crashed strategy.Outcome) (verdict, error) {
	t, killed, got := &b.trace, b.at.point == kill, Holdings(crashed)
	if j == nil || t.crashed == nil || got == j.clean {
		return verdict{}, nil
	}
	if t.resumedAt.IsZero() {
		return verdict{failure: fmt.Sprintf("the strategy did not resume, and the venue holds [%s], want [%s]", got, j.clean)}, nil
	}
	var likeliest *strategy.Outcome
	for _, plan := range j.plans(t) {
		p := &pauser{pausePlan: plan, crash: t, killed: killed}
		paused, err := j.w.trials.Try(context.Background(), p.install(j.w.trial))
		switch {
		case err != nil:
			return verdict{}, fmt.Errorf("repeat the crash at %s as a pause: %w", b.at, err)
		case undoesReply(crashed, paused):
		case Holdings(paused) == got:
			return verdict{paused: true}, nil
		case likeliest == nil:
			likeliest = &paused
		}
	}
	if why := t.incomparable(killed, j.saves); why != "" || likeliest == nil {
		return verdict{skipped: cmp.Or(why, "a message at the instant of the restart")}, nil
	}
	return verdict{failure: fmt.Sprintf("the venue holds [%s], but [%s] if the strategy only pauses there\n%s"+
		"a restart loses the unsaved fields that past bars do not rebuild; keep those in strategy.Saved, "+
		"or set Crashes.NoCompare if a restart is meant to differ",
		got, Holdings(*likeliest), orderDifference(crashed.Applied, likeliest.Applied))}, nil
}

// undoesReply reports whether the pause has dropped a message that the other run confirmed.
func undoesReply(crashed, paused strategy.Outcome) bool {
	return !slices.EqualFunc(crashed.Messages, paused.Messages, func(c, p strategy.OutsideMessage) bool { return c.Err != nil || p.Err == nil })
}

// orderDifference lists the orders of two runs from the first that differs.
func orderDifference(crashed, paused []strategy.Ordered) string {
	same := 0
	for same < min(len(crashed), len(paused)) && crashed[same] == paused[same] {
		same++
	}
	list := func(all []strategy.Ordered) string {
		const most = 5
		var texts []string
		for _, o := range all[:min(most, len(all))] {
			texts = append(texts, strings.TrimSuffix(shown(o).String(), " at 0"))
		}
		if len(all) > most {
			texts = append(texts, fmt.Sprintf("and %d more", len(all)-most))
		}
		return cmp.Or(strings.Join(texts, ", "), "none")
	}
	return fmt.Sprintf("orders after the first %d:\n  with the crash: %s\n  with the pause: %s\n", same, list(crashed[same:]), list(paused[same:]))
}

func (j *comparison) count(v verdict) {
	if v.paused {
		j.paused++
	} else if v.skipped != "" {
		j.skipped[v.skipped]++
	}
}

func (j *comparison) report() {
	if j == nil {
		return
	}
	j.w.t.Helper()
	j.w.t.Logf("strategytest: the crash-free run ends with [%s]; %d crashes end differently but pass, "+
		"because a pause at the same point has the same result", j.clean, j.paused)
	for _, why := range slices.Sorted(maps.Keys(j.skipped)) {
		j.w.t.Logf("strategytest: %d crashes end differently and cannot be compared with a pause, because of %s", j.skipped[why], why)
	}
}

// hasBars reports whether the script has a bar.
func (w *W) hasBars() bool {
	return slices.ContainsFunc(w.trial.Script, func(s strategy.Step) bool {
		return slices.ContainsFunc(s.Events, func(e feeds.Event) bool {
			_, isBar := e.(feeds.Bar)
			return isBar
		})
	})
}
