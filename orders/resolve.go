package orders

import (
	"cmp"
	"fmt"

	"github.com/failshut/failshut/market"
)

// An operator can resolve an UNKNOWN order after confirming its state with the venue. The
// resolution is journalled before it applies, and later venue reports override it. New orders are
// refused until the next complete mass status, which could contradict it.

// Ending is the outcome that an operator assigns to an UNKNOWN order. The zero value is invalid.
type Ending uint8

// Outcomes of a manual resolution.
const (
	EndingRejected  Ending = iota + 1 // never reached the venue, or was rejected
	EndingCancelled                   // ended with no fills beyond those already known
	EndingWorking                     // still working under its current terms
	EndingFilled                      // ended with Resolve.Qty executed
)

var endingWords = [...]string{"invalid", "rejected", "cancelled", "working", "filled"}

// String returns the lower-case name of e, or "invalid".
func (e Ending) String() string {
	if int(e) >= len(endingWords) {
		return endingWords[0]
	}
	return endingWords[e]
}

// ParseEnding parses the name of an order outcome, as returned by [Ending.String].
func ParseEnding(s string) (Ending, error) {
	for i, w := range endingWords[1:] {
		if w == s {
			return Ending(i + 1), nil
		}
	}
	return 0, fmt.Errorf("order outcome is %q, want one of %v", s, endingWords[1:])
}

// Resolve is an operator's manual resolution of an UNKNOWN order.
type Resolve struct {
	Of    Ref
	As    Ending
	Qty   market.Qty   // for EndingFilled: total executed, including known fills
	Price market.Price // price of the additional quantity; 0 means the order's price
	By    string       // operator name; required
	Why   string       // justification; required
}

// Accept is an operator's acceptance of a reconciliation break.
type Accept struct {
	Difference uint64 // Difference.Number of the break
	By, Why    string
}

func (Resolve) input() {}
func (Accept) input()  {}

// RefusesResolve returns the reason that the operator's manual order resolution v would be refused
// now, or "" if it would be accepted.
func (m *Machine) RefusesResolve(v *Resolve) Reason {
	o := m.find(v.Of)
	switch {
	case o == nil:
		return ReasonNoOrder
	case !o.uncertain():
		return ReasonKnown
	case v.As < EndingRejected || v.As > EndingFilled, v.By == "" || v.Why == "", v.Price < 0,
		o.phantom && v.As != EndingRejected, // a placeholder has no quantity or price
		v.As == EndingRejected && o.cum > 0,
		v.As == EndingFilled && (v.Qty < o.cum || v.Qty-o.cum > o.worstCase() || v.Qty <= 0),
		v.As != EndingFilled && (v.Qty != 0 || v.Price != 0):
		return ReasonInvalid
	default:
		return ""
	}
}

// worstCase is what could have executed beyond what is known, under any terms that may be in force.
func (o *order) worstCase() market.Qty {
	q, _ := o.held()
	return q
}

// unlist requires a new mass status, because an earlier request cannot verify what has happened
// since.
func (m *Machine) unlist() { m.listing, m.listWhole = false, false }

// resolve applies a manual resolution.
func (m *Machine) resolve(v *Resolve) {
	o := m.find(v.Of)
	if why := m.RefusesResolve(v); why != "" {
		if !m.folding {
			m.refuse(v.Of.ID, o, why)
		}
		return
	}
	m.touch(o)
	m.unlist()
	o.doubts, o.absents = 0, 0
	switch v.As {
	case EndingRejected:
		m.operatorEnds(o, v, wRejected, EventRejected)
	case EndingCancelled:
		m.operatorEnds(o, v, wCanceled, EventCancelled)
	case EndingWorking:
		m.prove(o)
		m.loseUnknown(o)
		if o.ended() {
			o.w, o.why = wWorking, ""
		}
	case EndingFilled:
		m.prove(o)
		if missing := v.Qty - o.cum; missing > 0 {
			px := v.Price
			px = cmp.Or(px, o.px)
			m.addSynthetic(o, missing, px)
		}
		o.qty = max(o.qty, o.cum)
		if o.cum < o.qty {
			m.operatorEnds(o, v, wCanceled, EventCancelled)
			return
		}
		m.endRequests(o, false)
	}
}

func (m *Machine) operatorEnds(o *order, v *Resolve, w working, k EventKind) {
	why := ReasonOperator
	if v.By == byPositionCheck {
		why = ReasonAbsent
		m.flag(FlagClosedByAbsence, o, "")
	}
	m.end(o, w, why)
	if !o.phantom {
		m.event(k, o).Reason = why
	}
}

// accept marks a reconciliation break as explained, so that it no longer blocks trading.
func (m *Machine) accept(v *Accept) {
	o := m.different(v.Difference)
	if o == nil || v.By == "" || v.Why == "" {
		return
	}
	m.touch(o)
	m.unlist()
	if o.phantom {
		m.releaseIDs()
		return
	}
	o.signed = true
	m.countForeign(false)
}

// different returns the order of the open reconciliation break with the given number, or nil.
func (m *Machine) different(number uint64) *order {
	if o := m.unexplainedIDs(); o != nil && o.difference == number {
		return o
	}
	for _, o := range m.sweep() {
		if o.difference == number && number > 0 && o.different() {
			return o
		}
	}
	return nil
}

// different reports whether o is a live foreign order that no operator has accepted.
func (o *order) different() bool { return o.foreign && !o.signed && !o.closed() }

// Difference is a reconciliation break, such as a venue order that the journal does not explain.
type Difference struct {
	Number uint64 // identifies the break in Accept; never reused
	Text   string
}

// Differing returns the open reconciliation breaks between the journal and the venue, oldest first.
func (m *Machine) Differing() []Difference {
	var out []Difference
	if o := m.unexplainedIDs(); o != nil {
		const text = "%d order IDs reserved before a crash may have been filled; compare positions with the venue"
		out = append(out, Difference{o.difference, fmt.Sprintf(text, m.sought)})
	}
	for _, o := range m.sweep() {
		if o.different() {
			out = append(out, Difference{o.difference, "foreign order " + string(heldID(o.ID, o.oid)) + " in " + o.Instrument.String()})
		}
	}
	return out
}
