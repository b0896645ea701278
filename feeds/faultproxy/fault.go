// Package faultproxy is a UDP and TCP proxy that injects network faults. It drops, duplicates,
// delays, reorders, truncates and corrupts messages, and breaks connections, according to a script.
//
// The choice of faults depends only on the seed and the traffic, never on timing or on other
// connections. Every injected fault is reported, so that a test can predict its consequences.
package faultproxy

import (
	"errors"
	"fmt"
	"time"
)

// Certain is a probability of 1, in the units of When.P.
const Certain = 1_000_000_000

// Direction is the direction in which a message travels.
type Direction string

// The directions of a link.
const (
	Forward Direction = "forward" // from the client to the target
	Back    Direction = "back"    // from the target to the client
)

// Fault is one entry of a fault script: what to inject, on which traffic, and when.
type Fault struct {
	ID   string
	Kind Kind
	On   On
	When When
	With With
}

// On selects the traffic that a fault applies to. A zero field matches everything.
type On struct {
	Link       string // udp1, udp2 … tcp1, tcp2 …, in the order of Config.Links
	Direction  Direction
	Connection int // TCP connection number, from 1 in order of acceptance
}

// When selects the messages that trigger a fault. Set exactly one field. Messages are counted from
// 1, separately for each connection and direction, and only if the fault can apply to them.
type When struct {
	Nth   int   // the nth message
	Every int   // every nth message
	P     int64 // each message with this probability, in billionths
}

// With holds the parameters of a fault. The Kind constants describe which ones each kind uses.
type With struct {
	Run    int // consecutive messages affected per trigger; 0 means 1
	Delay  time.Duration
	Jitter time.Duration // maximum random addition to Delay
	Depth  int           // number of later messages that overtake this one
	Copies int
	Rate   int // bytes per second
	Byte   int // position of the byte to corrupt, from 1
	Keep   int // bytes to keep, or to send at a time
}

// The maximum number of faults in a script, and the maximum values of their parameters.
const (
	MostFaults = 1000
	MostRun    = 1_000_000_000
	MostDelay  = 10 * time.Minute
	MostCopies = 100
)

// Validate returns an error that lists every problem in f. Each starts with the name of the key, as
// in "with.depth = 3, …".
func (f Fault) Validate() error {
	var errs []error
	want := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	r, known := rules[f.Kind]
	want(f.ID != "", "id is empty, want a name for the fault")
	want(known, "kind = %q, want one of %s", f.Kind, listed())
	want(f.On.Direction == "" || f.On.Direction == Forward || f.On.Direction == Back, "on.direction = %q, want forward or back", f.On.Direction)
	want(f.On.Connection >= 0, "on.connection = %d, want at least 1", f.On.Connection)
	set := 0
	for _, is := range []bool{f.When.Nth != 0, f.When.Every != 0, f.When.P != 0} {
		if is {
			set++
		}
	}
	want(set == 1, "when sets %d of nth, every and p, want exactly one", set)
	want(f.When.Nth >= 0, "when.nth = %d, want at least 1 (the number of the message that triggers the fault)", f.When.Nth)
	want(f.When.Every >= 0, "when.every = %d, want at least 1 (the fault triggers on every Nth message)", f.When.Every)
	want(f.When.P >= 0 && f.When.P <= Certain, "when.p = %d billionths, want above 0 and at most 1 as the probability of the fault", f.When.P)
	if known {
		for _, p := range f.With.params() {
			needs, takes := r.with[p.name]
			switch {
			case !takes:
				want(p.value == 0, "with.%s = %v, but %s does not use this parameter", p.name, p.text, f.Kind)
			case p.value == 0:
				want(!needs, "with.%s is missing; %s requires it", p.name, f.Kind)
			default:
				want(p.value > 0 && p.value <= p.most, "with.%s = %v, want above 0 and at most %v", p.name, p.text, p.bound)
			}
		}
		want(f.Kind != Delay || f.With.Delay+f.With.Jitter > 0, "with sets neither delay nor jitter; a delay fault requires one")
	}
	return errors.Join(errs...)
}

// param is one field of With and its upper bound.
type param struct {
	name        string
	value, most int64
	text, bound any
}

func (w With) params() []param {
	count := func(name string, v, most int) param { return param{name, int64(v), int64(most), v, most} }
	span := func(name string, v time.Duration) param { return param{name, int64(v), int64(MostDelay), v, MostDelay} }
	return []param{
		count("run", w.Run, MostRun), span("delay", w.Delay), span("jitter", w.Jitter), count("depth", w.Depth, maxQueued/2),
		count("copies", w.Copies, MostCopies), count("rate", w.Rate, 1<<40), count("byte", w.Byte, maxMessage), count("keep", w.Keep, maxMessage),
	}
}

// Validate checks each fault in script and that the IDs are unique. If links is not nil, faults may
// refer only to those links.
func Validate(script []Fault, links []string) error {
	var errs []error
	if len(script) > MostFaults {
		errs = append(errs, fmt.Errorf("the fault script has %d faults, want at most %d", len(script), MostFaults))
	}
	known := map[string]bool{"": true}
	for _, l := range links {
		known[l] = true
	}
	seen := map[string]bool{}
	for _, f := range script {
		if err := f.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("fault %q: %w", f.ID, err))
		}
		if seen[f.ID] {
			errs = append(errs, fmt.Errorf("fault %q: duplicate id", f.ID))
		}
		seen[f.ID] = true
		if links != nil && !known[f.On.Link] {
			errs = append(errs, fmt.Errorf("fault %q: on.link = %q, want one of %v", f.ID, f.On.Link, links))
		}
	}
	return errors.Join(errs...)
}
