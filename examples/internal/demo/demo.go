// Package demo holds the command-line and simulation code shared by the herd and retrystorm examples.
package demo

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/resilience"
)

// Errors that have their own exit status.
var (
	ErrCheck = errors.New("check failed")
	ErrUsage = errors.New("invalid command-line usage")
)

// ExitStatus prints err, if it is a failure, and returns the matching exit status.
func ExitStatus(err error) int {
	if err == nil || errors.Is(err, flag.ErrHelp) {
		return 0
	}
	fmt.Fprintln(os.Stderr, err)
	switch {
	case errors.Is(err, ErrCheck):
		return 8
	case errors.Is(err, ErrUsage):
		return 2
	}
	return 1
}

// Require returns a formatted error unless ok is true.
func Require(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// Output holds the flags that select how results are written.
type Output struct{ svg, format string }

// Register adds --svg and --output to f.
func (o *Output) Register(f *flag.FlagSet) {
	f.StringVar(&o.svg, "svg", "", "write the chart to this file")
	f.StringVar(&o.format, "output", "table", "output format: table, json or page (Markdown)")
}

// Validate checks the output flags and joins the result with errs in an error wrapping ErrUsage.
func (o *Output) Validate(errs ...error) error {
	known := o.format == "table" || o.format == "json" || o.format == "page"
	if err := errors.Join(append(errs, Require(known, "--output %s, want table, json or page", o.format))...); err != nil {
		return fmt.Errorf("%w: %w", ErrUsage, err)
	}
	return nil
}

// Write saves svg if requested, then writes text, page or the JSON encoding of report to w.
func (o *Output) Write(w io.Writer, report any, svg, text, page string) error {
	if o.svg != "" {
		if err := os.WriteFile(o.svg, []byte(svg), 0o644); err != nil {
			return fmt.Errorf("write chart: %w", err)
		}
	}
	switch o.format {
	case "json":
		return json.NewEncoder(w).Encode(report)
	case "page":
		text = page
	}
	_, err := io.WriteString(w, text)
	return err
}

// NewSystem creates a deterministic actor system that stores its first actor failure in failure.
func NewSystem(seed uint64, failure *error) (*actors.System, error) {
	return actors.New(actors.Config{
		Clock: actors.Virtual(time.Unix(0, 0)), Dispatch: actors.Deterministic(), Seed: seed,
		Events: actors.Events{Ended: func(x actors.Exit) {
			if x.Reason.Abnormal() && *failure == nil {
				*failure = fmt.Errorf("actor %s exited: %s: %w", x.Name, x.Reason, x.Err)
			}
		}},
	})
}

// Bucket is the time resolution of the charts.
const Bucket = 100 * time.Millisecond

// Count increments the bucket that contains now, growing buckets as needed.
func Count(buckets []int, now resilience.Instant) []int {
	i := int(now / resilience.Instant(Bucket))
	for len(buckets) <= i {
		buckets = append(buckets, 0)
	}
	buckets[i]++
	return buckets
}
