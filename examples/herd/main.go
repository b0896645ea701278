// Command herd simulates a thundering herd: 1,000 clients reconnect to a gateway after a 30-second
// outage, under each of six backoff policies. It uses resilience.Backoff and actors on a virtual
// clock, so results are reproducible.
//
//	go run ./examples/herd
//	go run ./examples/herd --n 5000 --cap 50s --seeds 3
//	go run ./examples/herd --check
package main

import (
	"flag"
	"io"
	"os"
	"time"

	"github.com/failshut/failshut/examples/internal/demo"
)

func main() { os.Exit(demo.ExitStatus(run(os.Args[1:], os.Stdout))) }

// settings are the flags.
type settings struct {
	scene     scene
	base, cap time.Duration
	seeds     int
	output    demo.Output
	check     bool
}

func parse(args []string) (settings, error) {
	var s settings
	f := flag.NewFlagSet("herd", flag.ContinueOnError)
	f.IntVar(&s.scene.clients, "n", 1000, "number of clients (at most 100000)")
	f.IntVar(&s.scene.capacity, "capacity", 200, "logins the gateway serves per second")
	f.IntVar(&s.scene.queue, "queue", 100, "capacity of the gateway's login queue")
	f.DurationVar(&s.scene.outage, "outage", 30*time.Second, "duration of the gateway outage")
	f.DurationVar(&s.scene.timeout, "timeout", time.Second, "timeout for each login attempt")
	f.DurationVar(&s.base, "base", 100*time.Millisecond, "initial backoff delay")
	f.DurationVar(&s.cap, "cap", 10*time.Second, "maximum backoff delay")
	f.Uint64Var(&s.scene.seed, "seed", 1, "seed of the first run")
	f.IntVar(&s.seeds, "seeds", 20, "number of runs to average, with consecutive seeds")
	s.output.Register(f)
	f.BoolVar(&s.check, "check", false, "exit with status 8 unless full jitter has no rejections and p99 is within 1.2 × max(cap, n/capacity)")
	if err := f.Parse(args); err != nil {
		return s, err
	}
	return s, s.validate()
}

// validate reports every invalid flag.
func (s settings) validate() error {
	wait := time.Duration(s.scene.queue+1) * time.Second / time.Duration(max(s.scene.capacity, 1))
	return s.output.Validate(
		demo.Require(1 <= s.scene.clients && s.scene.clients <= 100_000, "--n %d, want 1 to 100000", s.scene.clients),
		demo.Require(1 <= s.scene.capacity && s.scene.capacity <= 1_000_000, "--capacity %d, want 1 to 1000000", s.scene.capacity),
		demo.Require(0 <= s.scene.queue && s.scene.queue <= 1_000_000, "--queue %d, want 0 to 1000000", s.scene.queue),
		demo.Require(0 <= s.scene.outage && s.scene.outage <= time.Hour, "--outage %v, want 0 to an hour", s.scene.outage),
		demo.Require(s.scene.timeout > 0, "--timeout %v, want more than 0", s.scene.timeout),
		demo.Require(wait < s.scene.timeout, "--queue %d at --capacity %d takes %v to drain, want less than --timeout %v",
			s.scene.queue, s.scene.capacity, wait, s.scene.timeout),
		demo.Require(s.base >= time.Millisecond && s.cap >= s.base && s.cap <= time.Hour,
			"--base %v --cap %v, want 1ms ≤ base ≤ cap ≤ 1h (the initial and maximum retry delays)", s.base, s.cap),
		demo.Require(1 <= s.seeds && s.seeds <= 1000, "--seeds %d, want 1 to 1000", s.seeds),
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
		err = r.check(s)
	}
	return err
}
