package sim

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/market"
)

// ErrFaultText reports that a fault description cannot be parsed or is invalid.
var ErrFaultText = errors.New("invalid fault injection rule")

// faultKeys are the keys of a fault's text, in the order in which String writes them.
var faultKeys = []struct {
	name string
	want string
	set  func(f *Fault, v string) error
	text func(f *Fault) string // returns "" to omit the key
}{
	{"id", "a name", func(f *Fault, v string) error { f.ID = v; return nil }, nil},
	{"session", "a session ID", func(f *Fault, v string) error { f.On.Session = SessionID(v); return nil }, func(f *Fault) string { return string(f.On.Session) }},
	{"msg", "D F G H AF q 8 9 r j 3 or A", func(f *Fault, v string) error { f.On.Msg = v; return nil }, func(f *Fault) string { return f.On.Msg }},
	{"symbol", "a symbol", setSymbol, func(f *Fault) string { return string(f.On.Symbol) }},
	{"nth", "a whole number of 1 or more", func(f *Fault, v string) error { return setCount(&f.When.Nth, v) }, func(f *Fault) string { return unlessZero(f.When.Nth) }},
	{"every", "a whole number of 1 or more", func(f *Fault, v string) error { return setCount(&f.When.Every, v) }, func(f *Fault) string { return unlessZero(f.When.Every) }},
	{"p", "a decimal above 0 and up to 1", setChance, func(f *Fault) string { return unlessZero(market.Qty(f.When.P)) }},
	{"while", "true", setWhile, func(f *Fault) string { return unlessZero(f.When.While) }},
	{"at", "a duration above 0", func(f *Fault, v string) error { return setSpan(&f.When.At, v) }, func(f *Fault) string { return unlessZero(f.When.At) }},
	{"for", "a duration above 0", func(f *Fault, v string) error { return setSpan(&f.When.For, v) }, func(f *Fault) string { return unlessZero(f.When.For) }},
	{"delay", "a duration above 0", func(f *Fault, v string) error { return setSpan(&f.With.Delay, v) }, func(f *Fault) string { return unlessZero(f.With.Delay) }},
	{"byte", "a whole number of 1 or more", setByte, func(f *Fault) string { return unlessZero(f.With.Byte) }},
	{"qty", "a decimal above 0", setQty, func(f *Fault) string { return unlessZero(f.With.Qty) }},
}

// ParseFault parses a fault kind followed by key=value pairs, separated by white space:
//
//	late_ack nth=3
//	fill_while_pending_cancel p=0.1 session=A1 qty=2
//
// The trigger is exactly one of nth, every, p and while=true, or at alone. The other keys are
// session, msg, symbol, for, delay, qty and id; byte is recognized but rejected. Each key may
// appear once. Durations use the syntax of time.ParseDuration. The ID defaults to the fault's text,
// and the delay to the default for its kind.
//
// Errors wrap ErrFaultText, and also ErrUnknownFault if the kind is unknown.
func ParseFault(text string) (Fault, error) {
	words := strings.Fields(text)
	if len(words) == 0 {
		return Fault{}, fmt.Errorf("%w: %q is empty, want KIND key=value, KIND one of %v", ErrFaultText, text, FaultKinds())
	}
	f := Fault{Kind: FaultKind(words[0])}
	if _, ok := f.Kind.rule(); !ok {
		return Fault{}, fmt.Errorf("%w: %q: %w", ErrFaultText, text, unknownKind(f.Kind))
	}
	seen := map[string]bool{}
	for _, w := range words[1:] {
		if err := f.setWord(w, seen); err != nil {
			return Fault{}, fmt.Errorf("%w: %q: %w", ErrFaultText, text, err)
		}
	}
	f = f.WithDefaults()
	if f.ID == "" {
		f.ID = f.body()
	}
	if err := f.Validate(); err != nil {
		return Fault{}, fmt.Errorf("%w: %q: %w", ErrFaultText, text, err)
	}
	return f, nil
}

// ParseFaults parses each text with ParseFault, for use in Config.Faults or Arm. It returns all
// errors, joined.
func ParseFaults(texts ...string) ([]Fault, error) {
	var faults []Fault
	var errs []error
	for _, t := range texts {
		f, err := ParseFault(t)
		faults, errs = append(faults, f), append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return faults, nil
}

// String formats the fault for ParseFault. IDs and session names that contain white space do not
// round-trip.
func (f Fault) String() string {
	body := f.body()
	if f.ID == "" || f.ID == body {
		return body
	}
	return body + " id=" + f.ID
}

// body formats the fault without its ID.
func (f Fault) body() string {
	words := []string{string(f.Kind)}
	for _, k := range faultKeys {
		if k.text == nil {
			continue
		}
		if v := k.text(&f); v != "" {
			words = append(words, k.name+"="+v)
		}
	}
	return strings.Join(words, " ")
}

func (f *Fault) setWord(word string, seen map[string]bool) error {
	key, value, _ := strings.Cut(word, "=")
	if value == "" {
		return fmt.Errorf("found %q, want key=value", word)
	}
	if seen[key] {
		return fmt.Errorf("found %s twice, want it once", key)
	}
	seen[key] = true
	names := make([]string, 0, len(faultKeys))
	for _, k := range faultKeys {
		if k.name != key {
			names = append(names, k.name)
			continue
		}
		if err := k.set(f, value); err != nil {
			return fmt.Errorf("%s = %q, want %s: %w", key, value, k.want, err)
		}
		return nil
	}
	return fmt.Errorf("found key %q, want one of %v", key, names)
}

var errOutOfRange = errors.New("value out of range")

func setSymbol(f *Fault, v string) error {
	if f.On.Symbol = market.Symbol(v); !f.On.Symbol.Valid() {
		return errOutOfRange
	}
	return nil
}

func setCount(to *uint64, v string) (err error) {
	if *to, err = strconv.ParseUint(v, 10, 64); err == nil && *to == 0 {
		return errOutOfRange
	}
	return err
}

func setByte(f *Fault, v string) (err error) {
	if f.With.Byte, err = strconv.Atoi(v); err == nil && f.With.Byte < 1 {
		return errOutOfRange
	}
	return err
}

func setWhile(f *Fault, v string) error {
	if f.When.While = v == "true"; !f.When.While {
		return errOutOfRange
	}
	return nil
}

func setChance(f *Fault, v string) error {
	p, err := market.ParseQty(v)
	if f.When.P = int64(p); err == nil && (p <= 0 || p > Certain) {
		return errOutOfRange
	}
	return err
}

func setQty(f *Fault, v string) (err error) {
	if f.With.Qty, err = market.ParseQty(v); err == nil && f.With.Qty <= 0 {
		return errOutOfRange
	}
	return err
}

func setSpan(to *time.Duration, v string) (err error) {
	if *to, err = time.ParseDuration(v); err == nil && *to <= 0 {
		return errOutOfRange
	}
	return err
}

// unlessZero formats v, or returns "" for the zero value.
func unlessZero[T comparable](v T) string {
	var zero T
	if v == zero {
		return ""
	}
	return fmt.Sprint(v)
}
