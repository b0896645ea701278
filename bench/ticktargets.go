package bench

import (
	"fmt"
	"slices"
)

// The targets of the tick-to-trade benchmark.
const (
	// horizonAllowance is horizon mode's latency relative to the plain client's.
	horizonAllowance = 1.6
	// workerAllowance is the factor by which a worker process may raise journal mode's latency.
	workerAllowance = 1.3
	// recordingAllowance is the same for recording the strategy.
	recordingAllowance = 1.05
)

// judge adds the targets to a, and as notes the ratios that have none.
func (b *tickBench) judge(a *Answer) {
	ratioOf := func(system, base string) (string, *float64) {
		pairs := slices.DeleteFunc(slices.Clone(a.Runs), func(r Row) bool { return r.System != base && r.System != system })
		return fmt.Sprintf("%s p50 / %s p50, median of the pairs of runs", system, base), pairRatio(pairs)
	}
	target := func(system, base string, most float64) {
		text, got := ratioOf(system, base)
		a.Targets = append(a.Targets, atMost(text, got, most))
	}
	note := func(text string, got *float64) {
		if got != nil {
			a.Notes = append(a.Notes, text+": "+number(got))
		}
	}
	switch {
	case b.Standby:
		note(ratioOf(withStandby, journalMode))
	case b.process:
		target(inWorker, journalMode, workerAllowance)
	case b.Recording:
		target(horizonMode+recorded, horizonMode, recordingAllowance)
		target(journalMode+recorded, journalMode, recordingAllowance)
	default:
		target(horizonMode, plainClient, horizonAllowance)
		note("horizon allocations per order, without the venue's replies", b.toSend)
	}
}

// pairRatio returns the median, over all pairs of runs, of the second p50 relative to the first.
func pairRatio(runs []Row) *float64 {
	var ratios []float64
	for i := 1; i < len(runs); i += 2 {
		if r := ratio(runs[i].P50, runs[i-1].P50); r != nil {
			ratios = append(ratios, *r)
		}
	}
	if len(ratios) == 0 {
		return nil
	}
	slices.Sort(ratios)
	return &ratios[len(ratios)/2]
}
