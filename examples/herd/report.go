package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/examples"
	"github.com/failshut/failshut/examples/internal/demo"
)

// figures are the means of several runs of one policy.
type figures struct {
	Policy   string  `json:"policy"`
	Attempts int     `json:"attempts"`
	After    int     `json:"after_recovery"`
	Peak     int     `json:"peak_per_second"`
	Refused  int     `json:"refused"`
	P50      float64 `json:"p50_seconds"`
	P99      float64 `json:"p99_seconds"`
}

// report holds the results of all simulations.
type report struct {
	Herd   []figures `json:"herd"`
	First  []figures `json:"first_attempt"`
	Limits []figures `json:"limits"`
	Seeds  int       `json:"seeds"`

	chart examples.Chart
}

// play runs all simulations.
func (s settings) play() (*report, error) {
	r := &report{Seeds: s.seeds, chart: s.chart()}
	var err error
	r.Herd, err = s.means(s.scene, s.seeds, policies(s.base, s.cap), func(p policy, one *score, f figures) {
		r.chart.Rows = append(r.chart.Rows, examples.ChartRow{Name: p.name, Counts: one.byBucket, Refused: one.refusedBy, Notes: []string{
			fmt.Sprintf("%d refused", f.Refused), fmt.Sprintf("p99 %.1f s", f.P99),
		}})
		last := time.Duration(len(one.byBucket)) * demo.Bucket
		r.chart.Span = max(r.chart.Span, (last + 5*time.Second).Truncate(5*time.Second))
	})
	if err != nil {
		return nil, err
	}
	back := s.scene
	back.outage = 0
	drainTime := s.drainTime()
	r.First, err = s.means(back, s.seeds, spreads(s.base, s.cap, 0, max(s.base, drainTime/5), max(s.base, drainTime), max(s.base, 2*drainTime)), nil)
	if err != nil {
		return nil, err
	}
	big := s.scene
	big.clients *= 5
	few := max(1, s.seeds/5)
	for _, most := range []time.Duration{s.cap, 5 * s.cap} {
		full := policies(s.base, most)[4]
		full.name = fmt.Sprintf("%d clients, cap %v", big.clients, most)
		rows, err := s.means(big, few, []policy{full}, nil)
		if err != nil {
			return nil, err
		}
		r.Limits = append(r.Limits, rows...)
	}
	return r, nil
}

// drainTime returns the time that the gateway needs to log in every client.
func (s settings) drainTime() time.Duration {
	return time.Duration(s.scene.clients) * time.Second / time.Duration(s.scene.capacity)
}

func (s settings) chart() examples.Chart {
	return examples.Chart{
		Title: fmt.Sprintf("%d clients reconnect to a gateway that serves %d logins per second", s.scene.clients, s.scene.capacity),
		Caption: fmt.Sprintf("login attempts per %v, square-root scale; grey: outage; red: rejected, queue full; dashed: capacity; seed %d",
			demo.Bucket, s.scene.seed),
		Bucket: demo.Bucket, Outage: s.scene.outage, Capacity: int(time.Duration(s.scene.capacity) * demo.Bucket / time.Second),
	}
}

// means averages several runs of each policy. If first is set, it receives each policy's first run
// and averages.
func (s settings) means(in scene, seeds int, policies []policy, first func(policy, *score, figures)) ([]figures, error) {
	out := make([]figures, 0, len(policies))
	for _, p := range policies {
		in.policy = p
		f := figures{Policy: p.name}
		var one *score
		for i := range seeds {
			in.seed = s.scene.seed + uint64(i)
			got, err := in.run()
			if err != nil {
				return nil, fmt.Errorf("%s, seed %d: %w", p.name, in.seed, err)
			}
			if one == nil {
				one = got
			}
			f.add(got)
		}
		f.over(seeds)
		if first != nil {
			first(p, one, f)
		}
		out = append(out, f)
	}
	return out, nil
}

func (f *figures) add(s *score) {
	f.Attempts += s.attempts
	f.After += s.after
	f.Peak += s.peak()
	f.Refused += s.refused
	f.P50 += s.percentile(50).Seconds()
	f.P99 += s.percentile(99).Seconds()
}

func (f *figures) over(n int) {
	for _, sum := range []*int{&f.Attempts, &f.After, &f.Peak, &f.Refused} {
		*sum = (*sum + n/2) / n
	}
	f.P50 /= float64(n)
	f.P99 /= float64(n)
}

func table(of string, rows []figures) examples.Table {
	t := examples.Table{Head: []string{of, "attempts", "after recovery", "peak/s", "refused", "p50 s", "p99 s"}}
	for _, f := range rows {
		t.Rows = append(t.Rows, []string{
			f.Policy, strconv.Itoa(f.Attempts), strconv.Itoa(f.After), strconv.Itoa(f.Peak), strconv.Itoa(f.Refused),
			strconv.FormatFloat(f.P50, 'f', 1, 64), strconv.FormatFloat(f.P99, 'f', 1, 64),
		})
	}
	return t
}

// intro describes the main table.
func (s settings) intro() string {
	return fmt.Sprintf("%d clients disconnect together. After a %v outage, the gateway serves %d logins per second and queues up to %d. "+
		"Backoff grows from %v to %v. Results average %d runs; p50 and p99 measure the time from recovery to login.",
		s.scene.clients, s.scene.outage, s.scene.capacity, s.scene.queue, s.base, s.cap, s.seeds)
}

func (s settings) firstWords() string {
	return fmt.Sprintf("If the gateway recovers immediately, spread the first attempt over at least clients/capacity (%v here) to avoid overload.",
		s.drainTime())
}

func (s settings) limitWords() string {
	return fmt.Sprintf("Jitter is not enough if the cap is too low. The mean delay, half the cap, must reach clients/capacity (%v here). "+
		"A server retry hint spread over that period is better still. Results average %d runs.", 5*s.drainTime(), max(1, s.seeds/5))
}

func (r *report) text(s settings) string {
	return strings.Join([]string{
		examples.Wrap(s.intro()), table("policy", r.Herd).Text(), examples.Wrap(s.firstWords()), table("first attempt", r.First).Text(),
		examples.Wrap(s.limitWords()), table("full jitter", r.Limits).Text(),
	}, "\n")
}

// page renders README.md.
func (r *report) page(s settings) string {
	return "# Thundering herd\n\n" +
		"`go run ./examples/herd` compares `resilience.Backoff` policies on a virtual clock. `make charts` generates this page.\n\n" +
		s.intro() + "\n\n" + table("policy", r.Herd).Markdown() +
		"\n![attempts of each policy over time](herd.svg)\n\n" +
		"## The first attempt\n\n" + s.firstWords() + "\n\n" + table("first attempt", r.First).Markdown() +
		"\n## Limits\n\n" + s.limitWords() + "\n\n" + table("full jitter", r.Limits).Markdown()
}

// check verifies that full jitter avoids overload and reconnects clients in time.
func (r *report) check(s settings) error {
	for _, f := range r.Herd {
		if f.Policy != "full" {
			continue
		}
		most := 1.2 * max(s.cap, s.drainTime()).Seconds()
		if f.Refused > 0 || f.P99 > most {
			return fmt.Errorf("%w: with full jitter, %d logins were refused and the p99 login time was %.1f s; want 0 and at most %.1f s", demo.ErrCheck, f.Refused, f.P99, most)
		}
		return nil
	}
	return fmt.Errorf("%w: no result for the full jitter backoff policy", demo.ErrCheck)
}
