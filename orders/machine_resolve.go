package orders

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failshut/failshut/internal/util/commit"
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
	if m.folding && v.By == byAbsence {
		m.endAbsent(o)
		return
	}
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
func (m *Machine) Differing() []Difference { return m.differing((*order).different) }

func (m *Machine) differing(counts func(*order) bool) []Difference {
	var out []Difference
	if o := m.unexplainedIDs(); o != nil {
		const text = "%d order IDs reserved before a crash may have been filled; compare positions with the venue"
		out = append(out, Difference{o.difference, fmt.Sprintf(text, m.sought)})
	}
	for _, o := range m.sweep() {
		if counts(o) {
			out = append(out, Difference{o.difference, "foreign order " + string(heldID(o.ID, o.oid)) + " in " + o.Instrument.String()})
		}
	}
	return out
}

// Missed reports that messages from the venue are lost and will not be resent: either a message
// could not be parsed, or the sequence numbers were reset. Every live order becomes UNKNOWN, and
// new orders are refused until the venue has listed its orders again.
type Missed struct {
	Origin
	Why   string
	Reset bool // the sequence numbers were reset; not journalled
}

func (Missed) inbound() {}
func (Missed) input()   {}

// missed starts a reconciliation. The reconciler requests the list, with backoff, so a venue whose
// replies are unreadable causes no request loop.
func (m *Machine) missed() {
	m.unlist()
	m.missFallbacks()
	if m.sought > 0 {
		m.lastDifference++
	}
	for _, o := range m.sweep() {
		if o.waits() {
			continue
		}
		o.arrived = true // the lost message may have been its fill
		m.doubt(o, doubtDisconnect)
		if o.phantom {
			o.difference = m.lastDifference
		}
	}
}

// unexplainedIDs returns one of the IDs reserved before a crash, if the venue denies all of them
// but messages were lost, so that any may have been filled. Together they are one Difference.
func (m *Machine) unexplainedIDs() (one *order) {
	for _, o := range m.sweep() {
		if !o.phantom {
			continue
		}
		if !m.vanished(o) {
			return nil
		}
		one = o
	}
	return one
}

// releaseIDs ends the reserved IDs as never used.
func (m *Machine) releaseIDs() {
	for _, o := range m.sweep() {
		if o.phantom {
			o.doubts = 0
			m.end(o, wRejected, ReasonAbsent)
		}
	}
}

// accountedFor reports whether the venue has reported the end of o and all of its fills.
func (o *order) accountedFor() bool {
	return !o.phantom && (o.idle() || o.worstCase() == 0) && o.cum >= o.greatest &&
		o.doubts&(doubtMissingFill|doubtCumBehind) == 0
}

// vanished reports whether the venue keeps denying an order that may have executed.
func (m *Machine) vanished(o *order) bool {
	return o.doubts&doubtForgot != 0 && int(o.absents) >= m.opt.AbsentNeeded
}

// In horizon mode a crash can lose the record of an order that reached the venue. IDs are therefore
// reserved in blocks, each durable before its first use. After a restart, every reserved ID without
// a record is UNKNOWN and is looked up before trading resumes. The size of such orders is not
// known, so the risk engine keeps the previous run's whole capacity charged until then.

// Reserve is a journal record that sets aside the client order IDs From through To, so that orders
// sent with them can be looked up at the venue after a crash. A later record with Done set ends the
// reservation. Every order that used one of the IDs appears in the journal before that record.
type Reserve struct {
	From, To market.ClOrdID
	Done     bool
}

func (Reserve) input() {}

// block is an open range of reserved IDs.
type block struct {
	group    string
	epoch    uint32
	from, to uint64 // both included
}

// maxBlock is the largest block size. A crash leaves at most two blocks to look up.
const maxBlock = 1 << 16

// blockOf parses r. ok is false if the range is invalid.
func blockOf(r Reserve) (b block, ok bool) {
	group, epoch, from, okFrom := ParseID(r.From)
	groupTo, epochTo, to, okTo := ParseID(r.To)
	ok = okFrom && okTo && group == groupTo && epoch == epochTo && from <= to && to-from < maxBlock
	return block{group: group, epoch: epoch, from: from, to: to}, ok
}

func (m *Machine) reserve(r Reserve) {
	b, ok := blockOf(r)
	switch at := slices.Index(m.blocks, b); {
	case !ok:
	case r.Done && at >= 0:
		m.blocks = slices.Delete(m.blocks, at, at+1)
	case !r.Done && at < 0:
		m.blocks = append(m.blocks, b)
	}
}

// lookUpID is the ID in the Timeout record that makes the next Crash treat every block as another
// owner's. No request has it, so older releases ignore the record.
const lookUpID market.ClOrdID = "?"

// addPlaceholders creates a placeholder for each ID of an earlier epoch or owner that was reserved but has
// no record. The current epoch loses no records, because a restarted manager waits for them.
func (m *Machine) addPlaceholders() {
	m.blocks = slices.DeleteFunc(m.blocks, func(b block) bool {
		if b.epoch == m.epoch && !m.copied {
			return false
		}
		for seq := b.from; seq <= b.to; seq++ {
			id, err := MakeID(b.group, b.epoch, seq)
			if err == nil && m.byID(id) == nil {
				m.phantom(id)
			}
		}
		return true
	})
}

// phantom creates an UNKNOWN placeholder order for id. It emits no events and reserves no exposure
// until the venue confirms that it exists.
func (m *Machine) phantom(id market.ClOrdID) {
	o := &order{New: New{ID: id, Account: m.opt.Account}, w: wSent, round: m.round, phantom: true}
	o.reqs = append(o.reqs, request{id: id, kind: kindNew, ev: unknown})
	m.add(o)
	m.ids.Set(id, o)
	m.phantoms++
	m.sought++
	m.touch(o)
}

// recover turns a placeholder into a foreign order with the terms in r, to be cancelled. It returns
// false if r lacks an instrument or side, or is a duplicate-ID reject.
func (m *Machine) recover(o *order, r *Report) bool {
	dup := r.Type == ExecRejected && (r.Status != StatusRejected || r.Reason == ReasonDuplicateID)
	if dup || !r.Instrument.Valid() || !r.Side.Valid() {
		return false
	}
	o.Instrument, o.Side, o.Type, o.TIF = r.Instrument, r.Side, market.Limit, market.GTC
	o.Qty, o.Price, o.qty, o.px, o.paper = r.Qty, r.Price, r.Qty, r.Price, r.Paper
	o.Short = r.Short
	o.phantom, o.foreign, o.recovered = false, true, true
	m.commits.loseAll(commit.LostOrder)
	if r.OrderID != "" && o.oid == "" {
		m.setOrderID(o, r.OrderID)
	}
	m.phantoms--
	if !o.toldClosed {
		m.sought--
	}
	o.toldClosed = false
	if !o.listed {
		o.listed = true
		m.live = append(m.live, o)
	}
	m.addDifference(o)
	if o.toldUnknown {
		m.unknown[market.Instrument{}]--
		m.unknown[o.Instrument]++
	}
	m.flag(FlagForeignOrder, o, r.ID)
	if o.toldUnknown {
		m.event(EventUnknown, o)
	}
	return true
}

// seek adjusts the count of placeholders that are being looked up.
func (m *Machine) seek(again bool) {
	if again {
		m.sought++
		return
	}
	m.sought--
}

// forget drops the placeholders once all are known to be unused. A later report for one creates a
// foreign order.
func (m *Machine) forget() {
	if m.phantoms == 0 || m.sought > 0 {
		return
	}
	m.sweep()
	m.orders = slices.DeleteFunc(m.orders, func(o *order) bool {
		if o.phantom {
			m.ids.Delete(o.ID)
		}
		return o.phantom
	})
	m.phantoms = 0
}

// Reserved returns the number of client order IDs that may have been used just before a crash and
// are still being looked up at the venue. The count from [Machine.Unknown] includes them.
func (m *Machine) Reserved() int { return m.sought }
