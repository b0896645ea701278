package warmup

import (
	"fmt"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/market"
)

// A load is overdue once a request has failed for failingLimit, or the whole has taken loadingLimit.
const (
	failingLimit = 30 * time.Second
	loadingLimit = 5 * time.Minute
)

// Outage describes a load of past bars that is failing or overdue.
type Outage struct {
	Since       time.Time           // when the strategy began to wait
	Instruments []market.Instrument // that still lack bars
	Cause       string              // safe to print
	Overdue     bool
}

// String returns one sentence for operators.
func (o Outage) String() string {
	const most = 3
	var names []string
	for _, i := range o.Instruments[:min(most, len(o.Instruments))] {
		names = append(names, string(i.Symbol()))
	}
	list := strings.Join(names, ", ")
	if more := len(o.Instruments) - most; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	effect := "so it waits for them"
	if o.Overdue {
		effect = "so it can only reduce positions"
	}
	return fmt.Sprintf("the past bars of %s have not loaded since %s, %s: %s", list, o.Since.UTC().Format(time.RFC3339), effect, o.Cause)
}

// failures tracks the requests of a load that are being retried. The zero value has none.
type failures struct {
	since   map[int]time.Time // by request
	latest  error
	resumed bool // the load of the previous run was overdue, so any failure is lasting
	expired bool // one of them has failed for failingLimit, even if it has succeeded since
}

// note records the outcome of an attempt at request n. A nil error means progress.
func (f *failures) note(n int, err error, now time.Time) {
	f.expired = f.lasting(now)
	if err == nil {
		delete(f.since, n)
		return
	}
	if f.since == nil {
		f.since = map[int]time.Time{}
	}
	if _, failing := f.since[n]; !failing {
		f.since[n] = now
	}
	f.latest = err
}

// lasting reports whether a request has failed for failingLimit.
func (f *failures) lasting(now time.Time) bool {
	for _, since := range f.since {
		if f.resumed || now.Sub(since) >= failingLimit {
			return true
		}
	}
	return f.expired
}

// cause explains a failing or overdue load.
func (f *failures) cause() string {
	if len(f.since) == 0 && !f.expired {
		return fmt.Sprintf("the download has taken more than %v", loadingLimit)
	}
	return fmt.Sprintf("%.300q", safetext.Line(f.latest.Error()))
}
