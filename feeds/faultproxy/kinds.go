package faultproxy

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// Kind is a type of fault.
type Kind string

// The fault kinds, described in terms of the fields of With. On TCP, a message is a FIX or
// SoupBinTCP message if the connection uses one of those protocols, and otherwise one read.
const (
	Drop        Kind = "drop"         // discard the message
	Duplicate   Kind = "duplicate"    // send Copies extra copies (default 1), Delay apart
	Reorder     Kind = "reorder"      // hold it for Depth messages (default 1), at most Delay (default 100ms)
	Delay       Kind = "delay"        // delay it by Delay plus up to Jitter
	RateLimit   Kind = "rate_limit"   // limit throughput to Rate bytes per second
	Truncate    Kind = "truncate"     // send only the first Keep bytes (default random)
	Corrupt     Kind = "corrupt"      // flip one bit at position Byte (default random)
	LengthLie   Kind = "length_lie"   // make a length field slightly wrong
	SessionFlip Kind = "session_flip" // flip one bit of the session ID
	Reset       Kind = "reset"        // drop the message and reset both ends of the connection
	HalfOpen    Kind = "half_open"    // keep the connection open but stop forwarding in both directions
	SlowLoris   Kind = "slow_loris"   // send Keep bytes (default 1) every Delay (default 100ms)
)

// rule defines the behaviour of one fault kind.
type rule struct {
	with     map[string]bool // accepted parameters; true if required
	defaults With
	tcp      bool                                                          // applies to TCP only
	applies  func(f *Fault, form framing, m []byte) bool                   // whether it can affect m; nil means always
	do       func(a *activeFault, form framing, p *queuedMessage) []Detail // modifies p; may be nil
	loses    bool                                                          // the message is dropped
	then     connAction                                                    // effect on the connection
}

var rules = map[Kind]rule{
	Drop:      {with: map[string]bool{"run": false}, loses: true},
	Duplicate: {with: map[string]bool{"run": false, "copies": false, "delay": false}, defaults: With{Copies: 1}, do: duplicate},
	Reorder:   {with: map[string]bool{"depth": false, "delay": false}, defaults: With{Depth: 1, Delay: 100 * time.Millisecond}, do: reorder},
	Delay:     {with: map[string]bool{"run": false, "delay": false, "jitter": false}, do: delay},
	RateLimit: {with: map[string]bool{"run": false, "rate": true}, do: throttle},
	Truncate: {
		with: map[string]bool{"run": false, "keep": false}, do: truncate,
		applies: func(f *Fault, _ framing, m []byte) bool { return len(m) > max(1, f.With.Keep) },
	},
	Corrupt: {
		with: map[string]bool{"run": false, "byte": false}, do: corrupt,
		applies: func(f *Fault, _ framing, m []byte) bool { return len(m) >= max(1, f.With.Byte) },
	},
	LengthLie: {
		with: map[string]bool{"run": false}, do: corruptLength,
		applies: func(_ *Fault, form framing, m []byte) bool { return form.length(m).present() },
	},
	SessionFlip: {
		with: map[string]bool{"run": false}, do: flipSession,
		applies: func(_ *Fault, form framing, m []byte) bool { return form.session(m).present() },
	},
	Reset:    {tcp: true, loses: true, then: isReset},
	HalfOpen: {tcp: true, loses: true, then: isSilent},
	SlowLoris: {
		with:     map[string]bool{"run": false, "keep": false, "delay": false},
		defaults: With{Keep: 1, Delay: 100 * time.Millisecond}, tcp: true, do: trickle,
	},
}

// Kinds lists every kind, sorted.
func Kinds() []Kind { return slices.Sorted(maps.Keys(rules)) }

func listed() string {
	words := []string{}
	for _, k := range Kinds() {
		words = append(words, string(k))
	}
	return strings.Join(words, ", ")
}

// withDefaults returns f with its unset parameters filled in.
func (f Fault) withDefaults() Fault {
	p := rules[f.Kind].defaults
	f.With.Run = max(1, f.With.Run)
	f.With.Copies = cmp.Or(f.With.Copies, p.Copies)
	f.With.Depth = cmp.Or(f.With.Depth, p.Depth)
	f.With.Keep = cmp.Or(f.With.Keep, p.Keep)
	f.With.Delay = cmp.Or(f.With.Delay, p.Delay)
	return f
}

// applies reports whether f can affect m.
func (f *Fault) applies(form framing, m []byte) bool {
	r := rules[f.Kind]
	return (!r.tcp || form.connected()) && (r.applies == nil || r.applies(f, form, m))
}
