// Package series represents metrics as plain data, for code that evaluates them without a
// Prometheus server.
package series

import (
	"slices"
	"strconv"
)

// Bucket bounds of the SLI histograms, in seconds. A latency objective must use one of them as its
// threshold.
var (
	FastBuckets = []float64{
		.00001, .000025, .00005, .0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5,
	}
	SlowBuckets = []float64{.001, .005, .01, .025, .05, .1, .25, .5, 1, 2, 5, 10, 30, 60, 300}
)

// Sample is the value of one series. A histogram consists of _bucket, _sum and _count samples.
type Sample struct {
	Name   string
	Labels map[string]string
	Value  float64
}

// Snapshot holds the samples of one scrape.
type Snapshot []Sample

// Select returns the samples that have the given name and labels, which are name-value pairs.
func (s Snapshot) Select(name string, labels ...string) Snapshot {
	var out Snapshot
	for _, sample := range s {
		if sample.Name == name && sample.has(labels) {
			out = append(out, sample)
		}
	}
	return out
}

func (s Sample) has(labels []string) bool {
	for pair := range slices.Chunk(labels, 2) {
		if len(pair) < 2 || s.Labels[pair[0]] != pair[1] {
			return false
		}
	}
	return true
}

// Sum adds up the samples that Select returns.
func (s Snapshot) Sum(name string, labels ...string) (sum float64) {
	for _, sample := range s.Select(name, labels...) {
		sum += sample.Value
	}
	return sum
}

// Within returns how many of a histogram's observations were at most bound, and how many there were
// in total. good is 0 unless bound is a bucket bound.
func (s Snapshot) Within(histogram string, bound float64, labels ...string) (good, total float64) {
	for _, bucket := range s.Select(histogram+"_bucket", labels...) {
		if le, err := strconv.ParseFloat(bucket.Labels["le"], 64); err == nil && le == bound {
			good += bucket.Value
		}
	}
	return good, s.Sum(histogram+"_count", labels...)
}
