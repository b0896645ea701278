// Command retrystorm measures how retries amplify the load on a failed dependency, during an outage
// and after recovery. It compares package resilience with models of the Envoy, Finagle and gRPC
// retry budgets. It runs on a virtual clock, so results are reproducible.
//
//	go run ./examples/retrystorm
//	go run ./examples/retrystorm --rate 50 --outage 2m
//	go run ./examples/retrystorm --check
package main

import (
	"flag"
	"io"
	"os"
	"time"

	"github.com/failshut/failshut/examples/internal/demo"
	"github.com/failshut/failshut/resilience"
)

func main() { os.Exit(demo.ExitStatus(run(os.Args[1:], os.Stdout))) }

// settings are the flags.
type settings struct {
	storm  storm
	output demo.Output
	check  bool
}

func parse(args []string) (settings, error) {
	s := settings{storm: storm{backoff: resilience.Backoff{Jitter: resilience.Full, First: resilience.Now}}}
	f := flag.NewFlagSet("retrystorm", flag.ContinueOnError)
	f.IntVar(&s.storm.rate, "rate", 1000, "requests per second (at most 1000)")
	f.DurationVar(&s.storm.outage, "outage", 30*time.Second, "duration of the outage")
	retries := f.Int("retries", 4, "maximum retries per request")
	f.DurationVar(&s.storm.backoff.Base, "base", 100*time.Millisecond, "initial backoff delay")
	f.DurationVar(&s.storm.backoff.Cap, "cap", 10*time.Second, "maximum backoff delay")
	f.Uint64Var(&s.storm.seed, "seed", 1, "random seed")
	s.output.Register(f)
	f.BoolVar(&s.check, "check", false, "exit with status 8 if the default budget allows more than 1.25 attempts per request")
	if err := f.Parse(args); err != nil {
		return s, err
	}
	s.storm.backoff.Attempts = 1 + *retries
	// Keep simulating until the breaker has closed and waiting requests have finished.
	s.storm.after = resilience.DefaultBreaker().OpenMax + requestTimeout
	return s, s.validate()
}

// validate reports every invalid flag.
func (s settings) validate() error {
	return s.output.Validate(
		demo.Require(1 <= s.storm.rate && s.storm.rate <= 1000, "--rate %d, want 1 to 1000", s.storm.rate),
		demo.Require(10*time.Second <= s.storm.outage && s.storm.outage <= time.Hour, "--outage %v, want 10s to an hour", s.storm.outage),
		demo.Require(1 <= s.storm.backoff.Attempts && s.storm.backoff.Attempts <= 11, "--retries %d, want 0 to 10", s.storm.backoff.Attempts-1),
		s.storm.backoff.Validate(),
	)
}

func run(args []string, out io.Writer) error {
	s, err := parse(args)
	if err != nil {
		return err
	}
	r, err := s.play()
	if err != nil {
		return err
	}
	err = s.output.Write(out, r, r.chart.SVG(), r.text(s), r.page(s))
	if err == nil && s.check {
		err = r.check()
	}
	return err
}
