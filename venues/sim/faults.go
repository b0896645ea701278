package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// ErrUnknownFault reports an unknown fault kind.
var ErrUnknownFault = errors.New("unknown fault kind")

// ErrNeedsWire reports a byte-level fault. The exchange cannot inject one because it sees only
// decoded messages.
var ErrNeedsWire = errors.New("byte-level faults are not supported")

// Certain is a probability of 1 in the units of FaultWhen.P.
const Certain = 1_000_000_000

// Fault describes a failure to inject: what happens, to which messages, and when.
type Fault struct {
	ID   string
	Kind FaultKind
	On   FaultOn
	When FaultWhen
	With FaultWith
}

// FaultOn selects the messages that a fault applies to. An empty Session or Symbol matches all.
type FaultOn struct {
	Session SessionID
	Msg     string // FIX type: D F G H AF q, 8 9 r j 3, or A; empty means the kind's default
	Symbol  market.Symbol
}

// FaultWhen selects when a fault fires. Set exactly one of Nth, Every, P and While, or only At.
// Only messages that match FaultOn and that the fault would affect are counted.
type FaultWhen struct {
	Nth   uint64 // fire on the nth message only, counting from 1
	Every uint64 // fire on every nth message
	P     int64  // fire with this probability, in units of 1e-9; seeded
	While bool   `json:",omitzero"` // fire on every message; requires For
	// At and For limit the fault to a time window. The window opens at offset At from the start of
	// the trading day, or from when the fault was added at run time. It lasts for the duration For;
	// 0 means no end. If only At is set, the fault fires once. A halt, split or restart fires at
	// exactly that time, and any other fault on the next matching message.
	At  time.Duration
	For time.Duration
}

// FaultWith holds a fault's parameters. See the FaultKind constants for their meaning.
type FaultWith struct {
	Delay time.Duration // a delay or duration, depending on the kind
	Byte  int           // unsupported and must be 0; see ErrNeedsWire
	Qty   market.Qty    `json:",omitzero"` // rounded up to lots; capped at the open quantity except for Overfill
}

// WithDefaults returns f with its kind's default delay, if no delay is set.
func (f Fault) WithDefaults() Fault {
	if r, _ := f.Kind.rule(); f.With.Delay == 0 {
		f.With.Delay = r.delay
	}
	return f
}

// Validate returns all errors in f. An unknown kind wraps ErrUnknownFault, and a byte-level fault
// wraps ErrNeedsWire.
func (f Fault) Validate() error {
	var errs []error
	bad := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("fault %q: "+format, append([]any{f.ID}, args...)...))
	}
	if f.ID == "" {
		bad("id = \"\", want a name for the fault")
	}
	r, ok := f.Kind.rule()
	if !ok {
		return errors.Join(append(errs, fmt.Errorf("fault %q: %w", f.ID, unknownKind(f.Kind)))...)
	}
	if m := f.msg(); !slices.Contains(r.on(), m) {
		bad("on.msg = %q, want %s for %s", m, strings.Join(r.on(), " "), f.Kind)
	}
	if f.msg() == "A" && f.On.Symbol != "" {
		bad("on.symbol = %q, want none for a logon fault, because a logon has no symbol", f.On.Symbol)
	}
	errs = append(errs, f.whenErrors()...)
	if f.With.Byte != 0 {
		errs = append(errs, fmt.Errorf("fault %q: with.byte = %d, want none: %w", f.ID, f.With.Byte, ErrNeedsWire))
	}
	switch needs := r.delay > 0; {
	case f.With.Delay < 0 || (needs && f.With.Delay == 0):
		bad("with.delay = %v, want above 0 for %s", f.With.Delay, f.Kind)
	case f.With.Delay > 0 && !needs && !r.later:
		bad("with.delay = %v, want none for %s", f.With.Delay, f.Kind)
	}
	switch {
	case f.With.Qty < 0:
		bad("with.qty = %v, want 0 or more", f.With.Qty)
	case f.With.Qty != 0 && !r.qty:
		bad("with.qty = %v, want none for %s", f.With.Qty, f.Kind)
	}
	return errors.Join(errs...)
}

func (f Fault) whenErrors() (errs []error) {
	w, set := f.When, 0
	for _, on := range []bool{w.Nth > 0, w.Every > 0, w.P != 0, w.While} {
		if on {
			set++
		}
	}
	bad := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("fault %q: "+format, append([]any{f.ID}, args...)...))
	}
	if set > 1 || (set == 0 && w.At == 0) {
		bad("when = %+v, want exactly one of nth, every, p and while, or at alone as the fault's trigger", w)
	}
	if w.While && w.For == 0 {
		bad("when.for = 0s, want above 0 if while is set; it is how long the fault lasts")
	}
	if set == 0 && w.For != 0 {
		bad("when.for = %v requires one of nth, every, p and while as the fault's trigger", w.For)
	}
	if w.P < 0 || w.P > Certain {
		bad("when.p = %v, want 0 to 1 as the probability of the fault", market.Qty(w.P))
	}
	if w.At < 0 || w.For < 0 {
		bad("when = %+v, want no negative durations in the fault's trigger", w)
	}
	return errs
}

func unknownKind(k FaultKind) error {
	if oneOf(k, wireKinds...) {
		return fmt.Errorf("%w: kind = %q: %w", ErrUnknownFault, k, ErrNeedsWire)
	}
	return fmt.Errorf("%w: kind = %q, want one of %v", ErrUnknownFault, k, FaultKinds())
}

// msg returns the message type that the fault applies to.
func (f Fault) msg() string {
	if f.On.Msg != "" {
		return f.On.Msg
	}
	if r, ok := f.Kind.rule(); ok {
		return r.on()[0]
	}
	return "D"
}

// once reports whether At is the only trigger, so that the fault fires once.
func (f Fault) once() bool {
	return f.When.Nth == 0 && f.When.Every == 0 && f.When.P == 0 && !f.When.While
}

// timed reports whether the fault fires at a fixed time instead of on a message.
func (f Fault) timed() bool {
	r, _ := f.Kind.rule()
	return r.alone && f.once()
}

// faultErrors validates faults against this exchange. A fault on an unknown session or symbol would
// never fire, and duplicate IDs would be ambiguous in the ledger.
func (c Config) faultErrors(faults []Fault) (errs []error) {
	seen := map[string]bool{}
	for _, f := range faults {
		if err := f.Validate(); err != nil {
			errs = append(errs, err)
		}
		if seen[f.ID] {
			errs = append(errs, fmt.Errorf("fault %q: duplicate id", f.ID))
		}
		seen[f.ID] = true
		if id := f.On.Session; id != "" && !slices.ContainsFunc(c.Sessions, func(s SessionConfig) bool { return s.ID == id }) {
			errs = append(errs, fmt.Errorf("fault %q: on.session = %q, want a configured session", f.ID, id))
		}
		if sym := f.On.Symbol; sym != "" && !slices.ContainsFunc(c.Listings, func(l Listing) bool { return l.Contract.Instrument.Symbol() == sym }) {
			errs = append(errs, fmt.Errorf("fault %q: on.symbol = %q, want a symbol listed on the exchange", f.ID, sym))
		}
	}
	return errs
}

// plan holds the active faults. It has its own random source, so faults do not disturb the
// background order flow.
type plan struct {
	rng    *rand.Rand
	start  market.Timestamp
	faults []*armed
}

type armed struct {
	Fault
	seen, fired uint64
}

// firing is one activation of a fault. The zero value means that no fault fired.
type firing struct {
	*armed
	drawn string
}

func newPlan(seed uint64, faults []Fault) *plan {
	p := &plan{rng: rand.New(rand.NewPCG(seed, 0xfa017))}
	p.arm(0, faults)
	return p
}

// arm replaces the faults and restarts their counters and time windows. The random source is not
// reseeded.
func (p *plan) arm(now market.Timestamp, faults []Fault) {
	p.start, p.faults = now, nil
	for _, f := range faults {
		p.faults = append(p.faults, &armed{Fault: f})
	}
}

// hit returns the first fault that fires on a message. Every matching fault counts the message.
// suits reports whether a kind would affect it.
func (p *plan) hit(now market.Timestamp, s SessionID, msg string, sym market.Symbol, suits func(FaultKind) bool) (firing, bool) {
	var got firing
	for _, f := range p.faults {
		if !f.chooses(now.Time().Sub(p.start.Time()), s, msg, sym) || !suits(f.Kind) {
			continue
		}
		f.seen++
		fires, drawn := f.fires(p.rng)
		if fires && got.armed == nil {
			f.fired++
			got = firing{f, drawn}
		}
	}
	return got, got.armed != nil
}

// kind returns the fault's kind, or "" if no fault fired.
func (f firing) kind() FaultKind {
	if f.armed == nil {
		return ""
	}
	return f.Kind
}

func (f *armed) chooses(since time.Duration, s SessionID, msg string, sym market.Symbol) bool {
	if f.msg() != msg || f.timed() || (f.On.Session != "" && f.On.Session != s) || (f.On.Symbol != "" && f.On.Symbol != sym) {
		return false
	}
	return since >= f.When.At && (f.When.For == 0 || since < f.When.At+f.When.For)
}

func (f *armed) fires(rng *rand.Rand) (bool, string) {
	switch {
	case f.When.Nth > 0:
		return f.seen == f.When.Nth, ""
	case f.When.Every > 0:
		return f.seen%f.When.Every == 0, ""
	case f.When.While:
		return true, ""
	case f.once():
		return f.fired == 0, ""
	}
	d := rng.Int64N(Certain)
	return d < f.When.P, market.Qty(d).String()
}
