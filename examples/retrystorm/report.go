package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/examples"
	"github.com/failshut/failshut/examples/internal/demo"
)

// figures holds the results for one retry policy.
type figures struct {
	Way   string    `json:"way"`
	Load  []float64 `json:"load_by_failure_time"` // indexed like failing
	Burst int       `json:"burst"`
	First float64   `json:"first_answer_seconds"`
	Rates []float64 `json:"load_by_rate"` // indexed like report.Rates
}

// failing lists the failure latencies to simulate.
var failing = []time.Duration{0, 100 * time.Millisecond, 500 * time.Millisecond}

// rates returns the request rates to simulate, starting with --rate.
func (s settings) rates() []int {
	out := []int{s.storm.rate}
	for _, n := range []int{100, 10, 1} {
		if n < s.storm.rate {
			out = append(out, n)
		}
	}
	return out
}

// report holds the results of all simulations.
type report struct {
	Ways  []figures `json:"ways"`
	Rates []int     `json:"rates"`

	chart examples.Chart
}

// play runs all simulations.
func (s settings) play() (*report, error) {
	r := &report{Rates: s.rates(), chart: examples.Chart{
		Title: fmt.Sprintf("%d requests per second to a failed dependency", s.storm.rate),
		Caption: fmt.Sprintf("attempts per %v, square-root scale; grey: outage with instant failures; dashed: normal load; seed %d",
			demo.Bucket, s.storm.seed),
		Bucket: demo.Bucket, Outage: s.storm.outage, Span: s.storm.outage + s.storm.after,
		Capacity: max(1, int(time.Duration(s.storm.rate)*demo.Bucket/time.Second)),
	}}
	for _, w := range policies() {
		f := figures{Way: w.name}
		in := s.storm
		in.policy = w
		for _, in.took = range failing {
			got, err := in.run()
			if err != nil {
				return nil, fmt.Errorf("simulate %s with calls that fail after %v: %w", w.name, in.took, err)
			}
			f.Load = append(f.Load, got.load())
			if in.took == 0 {
				f.Burst, f.First = got.burst(), got.first.Sub(got.back).Seconds()
				f.Rates = append(f.Rates, got.load())
				r.chart.Rows = append(r.chart.Rows, examples.ChartRow{Name: w.name, Counts: got.byBucket, Notes: []string{
					fmt.Sprintf("load %.2fx", got.load()), fmt.Sprintf("peak %d per %v", got.burst(), demo.Bucket),
				}})
			}
		}
		in.took = 0
		for _, in.rate = range r.Rates[1:] {
			got, err := in.run()
			if err != nil {
				return nil, fmt.Errorf("simulate %s at %d requests per second: %w", w.name, in.rate, err)
			}
			f.Rates = append(f.Rates, got.load())
		}
		r.Ways = append(r.Ways, f)
	}
	return r, nil
}

func times(x float64) string { return strconv.FormatFloat(x, 'f', 2, 64) + "x" }

func (r *report) loads() examples.Table {
	t := examples.Table{Head: []string{"retry policy"}}
	for _, took := range failing {
		name := "after " + took.String()
		if took == 0 {
			name = "fails instantly"
		}
		t.Head = append(t.Head, name)
	}
	t.Head = append(t.Head, "recovery peak per "+demo.Bucket.String(), "first success (s)")
	for _, f := range r.Ways {
		row := []string{f.Way}
		for _, x := range f.Load {
			row = append(row, times(x))
		}
		t.Rows = append(t.Rows, append(row, strconv.Itoa(f.Burst), strconv.FormatFloat(f.First, 'f', 1, 64)))
	}
	return t
}

func (r *report) byRate() examples.Table {
	t := examples.Table{Head: []string{"retry policy"}}
	for _, n := range r.Rates {
		t.Head = append(t.Head, fmt.Sprintf("%d/s", n))
	}
	for _, f := range r.Ways {
		row := []string{f.Way}
		for _, x := range f.Rates {
			row = append(row, times(x))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

func (s settings) intro() string {
	return fmt.Sprintf("A dependency is down for %v under %d requests per second. Each is retried up to %d times, with full jitter from %v to %v. "+
		"The table shows attempts per request during the outage, by failure latency. For instant failures, it also shows "+
		"the peak attempts per %v after recovery and the time to the first success.",
		s.storm.outage, s.storm.rate, s.storm.backoff.Attempts-1, s.storm.backoff.Base, s.storm.backoff.Cap, demo.Bucket)
}

const (
	rateWords = "At low request rates, a budget's fixed reserve dominates. These results are for instant failures."
	endWords  = "Limiting in-flight retries does not help when calls fail instantly. A circuit breaker removes almost all load, " +
		"but delays recovery and releases a burst when it closes. A rate limit smooths that burst."
)

func (r *report) text(s settings) string {
	return strings.Join([]string{
		examples.Wrap(s.intro()), r.loads().Text(), examples.Wrap(endWords), examples.Wrap(rateWords), r.byRate().Text(),
	}, "\n")
}

// page renders README.md.
func (r *report) page(s settings) string {
	return "# Retry storm\n\n" +
		"`go run ./examples/retrystorm` compares package `resilience` (\"ours\") with simple models of the Envoy, Finagle and gRPC " +
		"retry budgets on a virtual clock. `make charts` generates this page.\n\n" +
		s.intro() + "\n\n" + r.loads().Markdown() +
		"\n![attempts over time](retrystorm.svg)\n\n" + endWords + "\n\n## Low traffic\n\n" + rateWords + "\n\n" + r.byRate().Markdown()
}

// check verifies that the default budget allows at most 1.25 attempts per request at 10 or more
// requests per second.
func (r *report) check() error {
	for _, f := range r.Ways {
		if f.Way != "ours" {
			continue
		}
		loads := slices.Clone(f.Load)
		for i, rate := range r.Rates {
			if rate >= 10 {
				loads = append(loads, f.Rates[i])
			}
		}
		if most := slices.Max(loads); most > 1.25 {
			return fmt.Errorf("%w: retries raised the load to %s, want at most 1.25x", demo.ErrCheck, times(most))
		}
		return nil
	}
	return fmt.Errorf("%w: no result for the default retry budget", demo.ErrCheck)
}
