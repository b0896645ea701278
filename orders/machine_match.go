package orders

import (
	"cmp"
	"slices"

	"github.com/failshut/failshut/market"
)

// A venue's ExecIDs and OrderIDs are unique only within its trading day, which need not begin when
// ours does. Only our own ClOrdIDs never repeat. A report is therefore matched to an order first,
// and its ExecID is compared with that order's reports only.

// named returns the order that r is about, or nil if it is about no known order.
func (m *Machine) named(r *Report) *order {
	if id, o := m.ids.Last(); o != nil && !o.foreign && id != "" && id == r.ID { // the usual case
		return o
	}
	o := m.find(Ref{ID: r.ID})
	if o == nil {
		o = m.find(Ref{ID: r.Orig})
	}
	switch {
	case o != nil && (!o.foreign || o.recovered || !o.closed() && !r.refersBack()):
		return o
	case o != nil:
	case m.isSpent(r.ID) || m.isSpent(r.Orig):
		return nil
	case r.ID == "" && r.OrderID == "":
		o = m.byExec(m.execKey(r.ExecID, r.Instrument))
	default:
		o = m.byOrderID(r.OrderID)
	}
	if o == nil {
		return nil
	}
	if earlier := m.referredTo(r); earlier != nil {
		return earlier
	}
	// The gate cannot hold two live orders under one ID; contradicts handles that case.
	if m.isAnother(o, r) && (o.closed() || heldID(o.ID, o.oid) != heldID(r.ID, r.OrderID)) {
		return nil
	}
	return o
}

// refersBack reports whether r repeats or amends an earlier report.
func (r *Report) refersBack() bool { return r.PossDup || r.PossResend || r.amends() }

// referredTo returns the order that received the report which r repeats or amends. Its IDs may have
// passed to a newer order since.
func (m *Machine) referredTo(r *Report) *order {
	if !r.refersBack() {
		return nil
	}
	if len(m.archive.pages) > 0 {
		m.byOrderID(r.OrderID)
		m.unpackKey(keyOf(keyFormerOrderID, r.OrderID))
	}
	for _, o := range slices.Backward(m.orders) {
		if o.oid != r.OrderID || o.conflicts(r) || !r.amends() && o.otherClOrdID(r) {
			continue
		}
		if cum, seen := m.seenCum(o, r); seen && r.Cum <= cum || r.amends() && o.execIndex(r.ExecRef) >= 0 {
			return o
		}
	}
	return nil
}

// isAnother reports whether r shares a reusable ID with o but describes a different order.
func (m *Machine) isAnother(o *order, r *Report) bool {
	if o.conflicts(r) {
		return true
	}
	if r.amends() || r.Orig != "" && m.byID(r.Orig) == o {
		return false
	}
	acknowledges := r.Type == ExecNew || r.Type == ExecPendingNew
	resized := r.Qty != 0 && r.Qty != o.qty && r.Qty != o.Qty && r.Type != ExecReplaced && r.Type != ExecRestated
	if !o.closed() {
		return o.otherClOrdID(r) && (acknowledges || resized)
	}
	renamed := o.otherClOrdID(r) || r.OrderID != "" && o.oid != "" && r.OrderID != o.oid
	pastDay := o.over != 0
	begins := acknowledges || r.Type == ExecTrade && r.Cum == r.LastQty || r.Type == ExecStatus && r.Status.reportedOpen()
	return renamed && pastDay || (renamed || pastDay) && (begins || resized)
}

func (o *order) otherClOrdID(r *Report) bool {
	return r.ID != "" && o.ID != "" && r.ID != o.ID && r.Orig != o.ID && requestNamed(o, r.ID) == nil
}

// conflicts reports whether r has another symbol or side than o.
func (o *order) conflicts(r *Report) bool {
	return r.Instrument.Valid() && o.Instrument.Valid() && r.Instrument != o.Instrument ||
		r.Side.Valid() && o.Side.Valid() && r.Side != o.Side
}

// contradicts makes o UNKNOWN if r names it with another symbol or side; r must not be booked then.
// Rejects are exempt, because venues put placeholders into them.
func (m *Machine) contradicts(o *order, r *Report) bool {
	if r.Status == StatusRejected || !o.conflicts(r) {
		return false
	}
	m.flag(FlagIdentityMismatch, o, r.ID)
	m.doubt(o, doubtContradiction)
	o.arrived = true
	return true
}

// seenCum returns the CumQty of the report of o that had r's ExecID and type.
func (m *Machine) seenCum(o *order, r *Report) (market.Qty, bool) {
	cum, ok := o.seen.get(reportKey{r.ExecID, r.Type})
	if !ok {
		cum, ok = o.seen.get(reportKey{r.ExecID, 0})
	}
	return cum, ok
}

// seen reports whether r was already applied to o. A multi-day order can receive one ExecID twice;
// the second fill is new if it lies wholly above the CumQty of the first.
func (m *Machine) seen(o *order, r *Report) bool {
	cum, dup := m.seenCum(o, r)
	if !dup {
		return false
	}
	if r.Cum > cum && r.Cum > o.cum {
		if r.Type == ExecTrade && !r.PossResend && r.Cum-r.LastQty >= cum {
			return false
		}
		m.doubt(o, doubtMissingFill)
		m.ask(o)
	}
	m.flag(FlagDupExec, o, r.ID)
	return true
}

// remember records r for seen, and flags a fill whose ExecID breaks Options.ExecKey.
func (m *Machine) remember(o *order, r *Report) {
	if r.ExecID == "" {
		return
	}
	o.seen.put(reportKey{r.ExecID, r.Type}, r.Cum)
	if r.Type != ExecTrade && (r.ID != "" || r.OrderID != "") {
		return
	}
	k := m.execKey(r.ExecID, r.Instrument)
	if m.byExec(k) != nil {
		m.flag(FlagExecIDReused, o, r.ID)
	}
	m.execs.Set(k, o)
	o.execKeys = append(o.execKeys, k)
}

func (m *Machine) execKey(id string, sym market.Instrument) execKey {
	switch m.opt.ExecKey {
	case ExecBySymbol:
		return execKey{id: id, sym: sym}
	case ExecBySymbolDay:
		return execKey{id: id, sym: sym, day: m.day}
	default:
		return execKey{id: id}
	}
}

// reportKey identifies a report within its order. Entries from a version 4 checkpoint have kind 0.
type reportKey struct {
	exec string
	kind ExecType
}

type seenReport struct {
	reportKey
	cum market.Qty
}

func (r seenReport) compare(other seenReport) int {
	return cmp.Or(cmp.Compare(r.exec, other.exec), cmp.Compare(r.kind, other.kind))
}

// seenReports holds the CumQty of each report that was applied to an order. Most orders have too
// few to need a map.
type seenReports struct {
	few  []seenReport
	more map[reportKey]market.Qty // those beyond fewReports
}

const fewReports = 8

func (s *seenReports) get(k reportKey) (market.Qty, bool) {
	for i := range s.few {
		if s.few[i].reportKey == k {
			return s.few[i].cum, true
		}
	}
	if s.more == nil {
		return 0, false
	}
	cum, ok := s.more[k]
	return cum, ok
}

func (s *seenReports) put(k reportKey, cum market.Qty) {
	for i := range s.few {
		if s.few[i].reportKey == k {
			s.few[i].cum = cum
			return
		}
	}
	switch {
	case len(s.few) < fewReports:
		s.few = append(s.few, seenReport{k, cum})
	case s.more == nil:
		s.more = map[reportKey]market.Qty{k: cum}
	default:
		s.more[k] = cum
	}
}

// sorted returns all reports, after putting the first of them into few. The result depends only on
// the contents, and so does few afterwards.
func (s *seenReports) sorted() []seenReport {
	if s.more == nil {
		slices.SortFunc(s.few, seenReport.compare)
		return s.few
	}
	all := slices.Clone(s.few)
	for k, cum := range s.more {
		all = append(all, seenReport{k, cum})
	}
	slices.SortFunc(all, seenReport.compare)
	s.restore(all)
	return all
}

// restore replaces the contents with all, which it keeps.
func (s *seenReports) restore(all []seenReport) {
	s.few, s.more = all[:min(len(all), fewReports)], nil
	for _, r := range all[len(s.few):] {
		s.put(r.reportKey, r.cum)
	}
}

// disputeKey identifies an order of ours by its ClOrdID, because its OrderID can change, and any
// other by its OrderID.
func (m *Machine) disputeKey(of Ref) string {
	if o := m.copiedOrder(of); o != nil && o.first() != nil {
		return string(o.ID)
	}
	return of.OrderID
}

// copiedOrder finds the order of a drop copy report. A different ClOrdID under a reused OrderID is
// a different order.
func (m *Machine) copiedOrder(of Ref) *order {
	return m.named(&Report{ID: of.ID, OrderID: of.OrderID})
}
