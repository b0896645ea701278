package simulator

import (
	"slices"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/strategy"
)

const (
	bystanderName = "idle"

	warmupFile = "warmup.csv"
	warmupBars = "time,symbol,open,high,low,close,volume\n" +
		"2000-01-01T00:10:00Z,%[1]s,100,100,100,100,1\n2000-01-01T00:11:00Z,%[1]s,100,100,100,100,1\n"
)

// bystander is a strategy that has a state and never trades. It takes the changes after which the
// oracles could not judge a program, such as other bars. The programs must not notice them.
type bystander struct {
	strategy.Saved[struct{ Started bool }]
	Unused int // a parameter for a redeploy to change

	started func(restored bool)
}

func (b *bystander) OnStart(_ *strategy.Context, how strategy.Start) error {
	b.started(how.Restored)
	b.State.Started = true
	return nil
}

func (b *bystander) OnBar(*strategy.Context, feeds.Bar) error { return nil }

// defineBystanders returns the strategy under two names, for a change of the key use.
func defineBystanders(log *strategyLog, killed func() bool) (defs []strategy.Def) {
	started := func(restored bool) {
		if !killed() {
			log.started(start{Strategy: bystanderName, Restored: restored})
		}
	}
	for _, name := range []string{bystanderName, bystanderName + renameSuffix} {
		defs = append(defs, strategy.Define(name, func() *bystander { return &bystander{started: started} }))
	}
	return defs
}

// hasBystander reports whether the file has that strategy, and two listings that no program trades.
func (s Scenario) hasBystander() bool { return slices.ContainsFunc(s.edits(), edit.usesBystander) }

// listingCount returns the number of the venue's listings.
func (s Scenario) listingCount() int {
	n := slices.Max(s.symbols()) + 1
	if s.hasBystander() {
		n += 2
	}
	return n
}
