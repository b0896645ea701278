package bench

import (
	"cmp"
	"fmt"
	"math"
)

// comparedFigures are the JSON names and the labels of the figures that compare covers.
var comparedFigures = []struct{ name, label string }{
	{"ns_per_op", "time per message"}, {"p50", "p50"}, {"p99", "p99"}, {"p999", "p99.9"}, {"max", "max"},
}

const comparisonMethod = "comparisons: \"runs\" is the 95% confidence interval of the ratio of the runs' " +
	"geometric means (Welch's t-test on logarithms); a difference is within the noise if it includes 1"

// compare returns notes that compare each row with the baseline.
func compare(base, now Answer) []string {
	var out []string
	if base.Machine != now.Machine {
		out = append(out, "the baseline was measured on another machine: "+base.Machine.CPU+", "+base.Machine.Go)
	}
	if base.Mode != now.Mode {
		out = append(out, fmt.Sprintf("the baseline was measured in mode %q, not %q", base.Mode, now.Mode))
	}
	if base.Workload != now.Workload {
		const none = "the mode's defaults"
		out = append(out, fmt.Sprintf("the baseline was measured with %s, and this result with %s",
			cmp.Or(base.Workload.text(), none), cmp.Or(now.Workload.text(), none)))
	}
	for _, r := range now.Medians {
		for _, text := range compareRow(base, now, r) {
			out = append(out, r.System+", "+r.Case+": "+text)
		}
	}
	return append(out, comparisonMethod)
}

// compareRow returns one text for each figure that both r and its baseline have.
func compareRow(base, now Answer, r Row) (out []string) {
	earlier := runsOf(base.Medians, r.System, r.Case)
	if len(earlier) == 0 {
		return []string{"not in the baseline"}
	}
	for _, f := range comparedFigures {
		both := samples([]Row{earlier[0], r}, f.name)
		if both == nil {
			continue
		}
		was, is := both[0], both[1]
		before := samples(runsOf(base.Runs, r.System, r.Case), f.name)
		noise := noiseVerdict(before, samples(runsOf(now.Runs, r.System, r.Case), f.name))
		out = append(out, fmt.Sprintf("%s %s, was %s (%.2f times the baseline); %s", f.label,
			r.percentile(f.name, new(int64(math.Round(is)))),
			earlier[0].percentile(f.name, new(int64(math.Round(was)))),
			is/was, noise))
	}
	if out == nil {
		return []string{"nothing to compare"}
	}
	return out
}

// samples returns a figure of each row, or nil if a row lacks it. Earlier releases omitted values
// below the noise floor, and the remaining ones would be biased.
func samples(rows []Row, name string) (out []float64) {
	for _, r := range rows {
		if r.Mailboxed == nil {
			return nil
		}
		v, _ := r.figure(name)
		if v == nil || *v <= 0 {
			return nil
		}
		out = append(out, *v)
	}
	return out
}

// noiseVerdict says whether two sets of times differ by more than their spread explains.
func noiseVerdict(was, is []float64) string {
	if len(was) < 2 || len(is) < 2 {
		return "noise unknown: each side needs 2 runs or more with this figure"
	}
	low, high := ratioInterval(was, is)
	word := "within the noise"
	switch {
	case low > 1:
		word = "slower"
	case high < 1:
		word = "faster"
	}
	return fmt.Sprintf("%s (runs: %.2f to %.2f)", word, low, high)
}

// minMargin is the least half-width of an interval, about 1%. Histograms round, so runs can agree
// exactly although the measurement is not exact.
const minMargin = 0.01

// ratioInterval returns Welch's 95% confidence interval for the ratio of the geometric means of is
// and was. Each needs two values or more. Logarithms suit times, whose noise is multiplicative.
func ratioInterval(was, is []float64) (low, high float64) {
	a, varA := logMean(was)
	b, varB := logMean(is)
	margin := minMargin
	if sum := varA + varB; sum > 1e-12 {
		freedom := sum * sum / (varA*varA/float64(len(was)-1) + varB*varB/float64(len(is)-1))
		margin = max(margin, studentT(int(freedom+1e-9))*math.Sqrt(sum))
	}
	return math.Exp(b - a - margin), math.Exp(b - a + margin)
}

// logMean returns the mean of the logarithms of values, and the variance of that mean.
func logMean(values []float64) (mean, variance float64) {
	n := float64(len(values))
	for _, v := range values {
		mean += math.Log(v) / n
	}
	for _, v := range values {
		d := math.Log(v) - mean
		variance += d * d / (n - 1) / n
	}
	return mean, variance
}

// studentT returns the 97.5th percentile of Student's t-distribution. Beyond 10 degrees of freedom
// it is up to 0.5% too high.
func studentT(freedom int) float64 {
	table := [...]float64{12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228}
	if freedom > len(table) {
		return 1.96 + 2.7/float64(freedom)
	}
	return table[max(freedom, 1)-1]
}
