package simtest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Point is a numbered place in order handling at which the node can crash.
type Point struct {
	Number int
	Name   string
	// Unknown is how often the crash must leave an unanswered request UNKNOWN.
	Unknown Must
	// Replace means that the crash interrupts a replace instead of a new order.
	Replace bool
	hook    int
	passes  func(l *incarnation) bool // selects the eligible calls of the hook; nil selects all
	wire    wireFate
	disk    []diskFate // one is chosen at random
	again   bool       // occurs while reconciling after an earlier crash
	victim  func(o orders.OrderState, known bool) string
}

// stream returns the point's random stream number.
func (p Point) stream() uint64 {
	if p.Replace {
		return 100 + uint64(p.Number)
	}
	return uint64(p.Number)
}

// Must says how often something has to happen.
type Must uint8

// Values of Must.
const (
	MustNot  Must = iota // not required
	MustSome             // in at least one run
	MustEach             // in every run
)

// wireFate determines which in-flight messages the venue reads after a crash.
type wireFate uint8

const (
	wireAny   wireFate = iota // the venue reads the first few messages
	wireCut                   // all but the last, which is truncated
	wireLater                 // all, after a delay
	wireRead                  // all, at once
)

// diskFate is the state of pending journal writes at a crash.
type diskFate uint8

const (
	diskNone  diskFate = iota // not written
	diskTorn                  // written but not synced; a random part survives
	diskWhole                 // synced, but the order manager was not notified
)

var anyDisk = []diskFate{diskNone, diskTorn, diskWhole}

// Points returns all crash points, in order.
func Points() []Point {
	report := func(l *incarnation) bool { // the first report for a new order
		r, ok := reportUnderWay(l)
		return ok && l.awaits(r.ID)
	}
	heard := func(l *incarnation) bool {
		r, ok := reportUnderWay(l)
		return ok && (r.Type == orders.ExecTrade || r.Type == orders.ExecNew)
	}
	armed := func(l *incarnation) bool { // not cancelled during the journal write
		o, _ := l.manager.Machine().Order(orders.Ref{ID: l.victim})
		return !slices.Contains(l.held, l.victim) && slices.ContainsFunc(o.Pending, func(p orders.PendingRequest) bool { return p.Kind == 'N' })
	}
	placing := func(l *incarnation) bool { return !l.w.moves[l.victim] }
	moving := func(l *incarnation) bool { return l.w.moves[l.victim] && l.isPending(l.victim) }
	atOnce := func(l *incarnation) bool { // a held order cannot have been sent
		p, ok := l.doing.(orders.Place)
		return ok && !p.Held
	}
	asked := func(l *incarnation) bool {
		_, ok := l.doing.(orders.ReplaceOrder)
		return ok
	}
	return []Point{
		{Number: 1, Name: "checked, nothing written", hook: orders.CrashChecked, disk: anyDisk},
		{Number: 2, Name: "intent written, not synced", hook: orders.CrashAppended, passes: atOnce, disk: []diskFate{diskNone, diskTorn}, victim: absentOrUnknown},
		{Number: 3, Name: "held intent durable", hook: orders.CrashHeld, disk: anyDisk, victim: provenUnsent},
		{Number: 4, Name: "armed intent durable", hook: orders.CrashArmed, passes: armed, disk: anyDisk, Unknown: MustEach, victim: isUnknown},
		{Number: 5, Name: "handed over, nothing on the wire", hook: orders.CrashHanding, passes: placing, disk: anyDisk, Unknown: MustEach, victim: isUnknown},
		{Number: 6, Name: "part of it on the wire", hook: orders.CrashHandedOver, passes: placing, wire: wireCut, disk: anyDisk, Unknown: MustEach, victim: isUnknown},
		{Number: 7, Name: "on the wire, not read", hook: orders.CrashHandedOver, passes: placing, wire: wireLater, disk: anyDisk, Unknown: MustEach, victim: isUnknown},
		{Number: 8, Name: "taken by the venue, report not sent", hook: orders.CrashHandedOver, passes: placing, wire: wireRead, disk: anyDisk, Unknown: MustEach, victim: isUnknown},
		{Number: 9, Name: "report received, not written", hook: orders.CrashHeard, passes: report, disk: anyDisk, Unknown: MustEach, victim: isUnknown},
		{Number: 10, Name: "report written, not synced", hook: orders.CrashEvidence, passes: report, disk: []diskFate{diskNone, diskTorn}, Unknown: MustSome},
		{Number: 11, Name: "report durable, risk not updated", hook: orders.CrashStepped, passes: heard, disk: []diskFate{diskWhole}},
		{Number: 12, Name: "risk updated, strategy not notified", hook: orders.CrashPosted, passes: heard, disk: []diskFate{diskWhole}},
		{Number: 13, Name: "cancel sent, nothing written", hook: orders.CrashCancelled, disk: anyDisk},
		{Number: 14, Name: "in reconcile, after some answers", hook: orders.CrashAnswered, passes: moreToAsk, disk: anyDisk, again: true},
		{Number: 15, Name: "in a checkpoint", hook: orders.CrashCheckpoint, disk: anyDisk},
		{Number: 1, Replace: true, Name: "replace checked, nothing written", hook: orders.CrashChecked, passes: asked, disk: anyDisk},
		{Number: 2, Replace: true, Name: "replace written, not synced", hook: orders.CrashAppended, passes: asked, disk: []diskFate{diskNone, diskTorn}},
		{Number: 4, Replace: true, Name: "replace durable", hook: orders.CrashArmed, passes: moving, disk: anyDisk, Unknown: MustEach, victim: isMoving},
		{Number: 5, Replace: true, Name: "replace handed over, nothing on the wire", hook: orders.CrashHanding, passes: moving, disk: anyDisk, Unknown: MustEach, victim: isMoving},
		{Number: 6, Replace: true, Name: "part of a replace on the wire", hook: orders.CrashHandedOver, passes: moving, wire: wireCut, disk: anyDisk, Unknown: MustEach, victim: isMoving},
		{Number: 7, Replace: true, Name: "replace on the wire, not read", hook: orders.CrashHandedOver, passes: moving, wire: wireLater, disk: anyDisk, Unknown: MustEach, victim: isMoving},
		{Number: 8, Replace: true, Name: "replace taken by the venue, report not sent", hook: orders.CrashHandedOver, passes: moving, wire: wireRead, disk: anyDisk, Unknown: MustEach, victim: isMoving},
		{Number: 9, Replace: true, Name: "answer to a replace received, not written", hook: orders.CrashHeard, passes: answered, disk: anyDisk, Unknown: MustEach, victim: isMoving},
		{Number: 10, Replace: true, Name: "answer to a replace written, not synced", hook: orders.CrashEvidence, passes: answered, disk: []diskFate{diskNone, diskTorn}, Unknown: MustSome},
	}
}

func reportUnderWay(l *incarnation) (orders.Report, bool) {
	m, ok := l.doing.(orders.Received)
	if !ok {
		return orders.Report{}, false
	}
	r, ok := m.In.(orders.Report)
	if o, known := l.manager.Machine().Order(orders.Ref{ID: r.ID}); ok && known {
		l.victim = o.ID
	}
	return r, ok
}

// answered reports whether the order manager is handling the first response to a replace.
func answered(l *incarnation) bool {
	m, ok := l.doing.(orders.Received)
	if !ok {
		return false
	}
	var id market.ClOrdID
	switch in := m.In.(type) {
	case orders.Report:
		id = in.ID
	case orders.CancelReject:
		id = in.ID
	case orders.BusinessReject:
		id = in.ID
	}
	if !l.w.moves[id] || !l.isPending(id) {
		return false
	}
	l.victim = id
	return true
}

func moreToAsk(l *incarnation) bool { return l.inFlight() > 0 }

func absentOrUnknown(o orders.OrderState, known bool) string {
	if !known {
		return ""
	}
	return isUnknown(o, known)
}

func isUnknown(o orders.OrderState, known bool) string {
	if known && o.Status == orders.StatusUnknown && unacknowledged(o) {
		return ""
	}
	return fmt.Sprintf("known %v, %v, pending %v, want UNKNOWN", known, o.Status, o.Pending)
}

func isMoving(o orders.OrderState, known bool) string {
	if known && o.Status == orders.StatusUnknown && replaceInDoubt(o) {
		return ""
	}
	return fmt.Sprintf("known %v, %v, pending %v, want UNKNOWN with a replace", known, o.Status, o.Pending)
}

func provenUnsent(o orders.OrderState, known bool) string {
	if known && o.Status == orders.StatusRejected && o.Reason == orders.ReasonUnsent && o.Held == 0 {
		return ""
	}
	return fmt.Sprintf("known %v, %v %s, holds %v, want REJ unsent and nothing held", known, o.Status, o.Reason, o.Held)
}

// armCrash makes l crash at p after skipping a random number of eligible calls. least is the
// minimum number of requests in flight.
func (w *world) armCrash(l *incarnation, p Point, least int) {
	skip := w.rng.IntN(6)
	if p.again {
		skip = 0
	}
	l.trap = func(hook int) bool {
		if hook != p.hook || p.passes != nil && !p.passes(l) {
			return false
		}
		if !p.again && (w.fills < 3 || l.inFlight() < least) {
			return false
		}
		skip--
		return skip < 0
	}
}

// Resolved counts how the orders that were UNKNOWN after a restart were resolved.
type Resolved struct{ Found, Absent, Report, Other int }

func (r *Resolved) count(m orders.Message) {
	in, _ := m.(orders.Received)
	switch v := in.In.(type) {
	case orders.Report, orders.CancelReject:
		r.Report++
	case orders.MassEnd:
		r.Absent++
	case orders.Answer:
		if v.IsAbsent() {
			r.Absent++
			return
		}
		r.Found++
	default:
		r.Other++
	}
}

// Add adds the counts of o to r.
func (r *Resolved) Add(o Resolved) {
	r.Found, r.Absent, r.Report, r.Other = r.Found+o.Found, r.Absent+o.Absent, r.Report+o.Report, r.Other+o.Other
}

// idOf formats an order ID for a finding.
func idOf(id market.ClOrdID) string {
	return cmp.Or(string(id), "no order")
}
