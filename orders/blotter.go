package orders

import (
	"cmp"
	"iter"
	"slices"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// closedKept is the number of recently closed orders that a blotter retains.
const closedKept = 10_000

// Blotter is an immutable snapshot of an account's orders and positions. It is safe for concurrent
// use.
type Blotter struct {
	At         risk.Reading
	Unknown    int   // orders that are UNKNOWN
	Partial    error // non-nil if the journal is incomplete, so rows may be missing
	Generation uint64
	Positions  []PositionRow // sorted by strategy, then instrument

	pages []*page
}

// OrderRow is one order of a blotter.
type OrderRow struct {
	OrderState
	Requests []PendingRequest // every request with its latest state, oldest first
	Paper    bool             // the order is at a paper-trading venue
	OpenedAt int64            // creation time in Unix nanoseconds; 0 if unknown
	First    journal.LSN      // journal record that created the order; 0 if unknown
	Last     journal.LSN      // no later journal record concerns the order; 0 if unknown
}

// Named reports whether id is one of the order's client order IDs, or "@" followed by its venue
// order ID.
func (r *OrderRow) Named(id string) bool {
	if id == string(heldID(r.ID, r.OrderID)) || r.OrderID != "" && id == "@"+r.OrderID {
		return true
	}
	return slices.ContainsFunc(r.Requests, func(q PendingRequest) bool { return string(q.ID) == id })
}

// PositionRow is one strategy's position in one instrument. Busts and corrections apply
// retroactively.
type PositionRow struct {
	Strategy   string // empty for orders that were discovered at the venue
	Instrument market.Instrument
	Inventory  market.Inventory
	Fees       market.Notional // in the contract's currency; not included in Inventory
	Executions int
	Unknown    int   // UNKNOWN orders that may still change the position
	Err        error // set if a sum overflowed, which makes Inventory invalid
}

// pageRows is how many rows are copied when one of them changes.
const pageRows = 256

type page [pageRows]*OrderRow

// Orders yields the orders, newest first.
func (b *Blotter) Orders() iter.Seq[*OrderRow] {
	return func(yield func(*OrderRow) bool) {
		for _, p := range slices.Backward(b.pages) {
			if p == nil {
				continue
			}
			for _, r := range slices.Backward(p[:]) {
				if r != nil && !yield(r) {
					return
				}
			}
		}
	}
}

// Order finds an order by any of its client order IDs, or by "@" followed by its venue order ID.
func (b *Blotter) Order(id string) (*OrderRow, bool) {
	for r := range b.Orders() {
		if r.Named(id) {
			return r, true
		}
	}
	return nil, false
}

// blotterBuilder builds blotters incrementally, sharing unchanged pages between them.
type blotterBuilder struct {
	at      stamp // position and time of the last journal record
	entries map[*order]*entry
	changed []*order // orders changed since the last blotter
	recent  []*entry // changed by the last step
	closed  []*order // in the order in which they closed
	stocks  map[positionKey]*PositionRow
	stale   map[positionKey]bool // positions to recompute
	keep    int
	fresh   []executed // buffer of updatePositions

	pages  []*page
	rows   []int  // row count of each page
	shared []bool // whether each page is published and must be copied on write
	next   int    // number of the next row
	last   *Blotter
}

type stamp struct {
	lsn  journal.LSN
	wall int64
}

// entry is the builder's state for one order.
type entry struct {
	row     int
	first   stamp
	last    journal.LSN
	execs   int // executions already included in the position
	pending bool
	queued  bool // listed in blotterBuilder.closed
}

type positionKey struct {
	strategy   string
	instrument market.Instrument
}

func (k positionKey) compare(other positionKey) int {
	return cmp.Or(cmp.Compare(k.strategy, other.strategy), k.instrument.Compare(other.instrument))
}

func newBlotterBuilder() *blotterBuilder {
	return &blotterBuilder{entries: map[*order]*entry{}, stocks: map[positionKey]*PositionRow{}, stale: map[positionKey]bool{}, keep: closedKept}
}

// take collects the orders that the last step changed. A new order is attributed to the latest
// journal record.
func (s *blotterBuilder) take(m *Machine) {
	s.recent = s.recent[:0]
	for i, o := range m.changed {
		m.changed[i] = nil
		if o.phantom {
			continue
		}
		e := s.entry(o, s.at)
		e.last = s.at.lsn
		s.recent = append(s.recent, e)
		if !e.pending {
			e.pending = true
			s.changed = append(s.changed, o)
		}
	}
	m.changed = m.changed[:0]
	s.dropRetired(m)
}

// dropRetired removes the orders that the machine has retired.
func (s *blotterBuilder) dropRetired(m *Machine) {
	if len(m.left) == 0 {
		return
	}
	for _, o := range m.left {
		if e := s.entries[o]; e != nil {
			s.put(e.row, nil)
			delete(s.entries, o)
		}
		s.stale[o.positionKey()] = true // its last executions may not be counted yet
	}
	gone := func(o *order) bool { return o.leaving }
	s.changed, s.closed = slices.DeleteFunc(s.changed, gone), slices.DeleteFunc(s.closed, gone)
	m.left = nil
}

// markWritten extends the history of the orders just changed to the latest journal record.
func (s *blotterBuilder) markWritten() {
	for _, e := range s.recent {
		e.last = s.at.lsn
	}
}

// begin adds the orders that came from a checkpoint, and marks carried-forward positions for
// recomputation.
func (s *blotterBuilder) begin(m *Machine) {
	m.watched = true
	for _, o := range m.orders {
		if s.entries[o] == nil && !o.phantom {
			o.noted = true
			s.entry(o, stamp{}).pending = true
			s.changed = append(s.changed, o)
		}
	}
	for key := range m.carried {
		s.stale[key] = true
	}
}

func (s *blotterBuilder) entry(o *order, at stamp) *entry {
	e := s.entries[o]
	if e == nil {
		e = &entry{row: s.next, first: at}
		s.next++
		s.entries[o] = e
		if o.noted { // evicted earlier, so its executions are already counted
			e.first, o.edited = stamp{}, true
		}
		o.noted = true
	}
	return e
}

// blotter returns a snapshot of the current state.
func (s *blotterBuilder) blotter(d *Manager) *Blotter {
	s.take(d.m)
	b := Blotter{At: d.now, Unknown: d.m.Unknown(), Partial: d.partial}
	if s.last != nil && len(s.changed) == 0 && len(s.stale) == 0 {
		b.pages, b.Positions = s.last.pages, s.last.Positions
		s.last = &b
		return s.last
	}
	s.updatePositions(d.m)
	for _, o := range s.changed {
		e := s.entries[o]
		e.pending = false
		s.put(e.row, d.m.rowOf(o, e))
		if o.closed() && !e.queued {
			e.queued = true
			s.closed = append(s.closed, o)
		}
	}
	s.changed = s.changed[:0]
	s.drop()
	b.pages, b.Positions = slices.Clone(s.pages), s.positions(d.m)
	for i := range s.shared {
		s.shared[i] = true
	}
	s.last = &b
	return s.last
}

func (m *Machine) rowOf(o *order, e *entry) *OrderRow {
	r := &OrderRow{OrderState: m.copyOf(o), Paper: o.paper, OpenedAt: e.first.wall, First: e.first.lsn, Last: e.last}
	for i := range o.reqs {
		q := &o.reqs[i]
		r.Requests = append(r.Requests, PendingRequest{Kind: " NCR"[q.kind], ID: q.id, Evidence: evidenceNames[q.ev]})
	}
	return r
}

// put sets row n, first copying its page if that has been published.
func (s *blotterBuilder) put(n int, r *OrderRow) {
	i, at := n/pageRows, n%pageRows
	for len(s.pages) <= i {
		s.pages, s.rows, s.shared = append(s.pages, nil), append(s.rows, 0), append(s.shared, false)
	}
	p := s.pages[i]
	switch {
	case p == nil:
		p = &page{}
	case s.shared[i]:
		fresh := *p
		p = &fresh
	}
	s.shared[i] = false
	if p[at] == nil {
		s.rows[i]++
	}
	if r == nil {
		s.rows[i]--
	}
	p[at] = r
	if s.pages[i] = p; s.rows[i] == 0 {
		s.pages[i] = nil
	}
}

// drop evicts the oldest closed orders beyond the limit. Reopened orders stay.
func (s *blotterBuilder) drop() {
	for len(s.closed) > s.keep {
		o := s.closed[0]
		s.closed[0] = nil
		s.closed = s.closed[1:]
		e := s.entries[o]
		if e.queued = false; o.closed() {
			s.put(e.row, nil)
			delete(s.entries, o)
		}
	}
}

// updatePositions adds new executions, and recomputes the positions in which an execution was
// amended.
func (s *blotterBuilder) updatePositions(m *Machine) {
	fresh := s.fresh[:0]
	for _, o := range s.changed {
		e, key := s.entries[o], o.positionKey()
		if o.edited {
			o.edited, s.stale[key] = false, true
		} else {
			fresh = o.appendExecuted(fresh, min(e.execs, len(o.execs)), key)
		}
		e.execs = len(o.execs)
	}
	if len(s.stale) > 0 {
		fresh = slices.DeleteFunc(fresh, func(x executed) bool { return s.stale[x.key] })
		for key := range s.stale {
			delete(s.stocks, key)
			if begun := m.carried[key]; begun != nil {
				p := s.stock(key)
				p.Inventory, p.Executions, p.Fees = begun.inventory, begun.executions, begun.fees
			}
		}
		for _, o := range m.orders {
			if key := o.positionKey(); s.stale[key] {
				fresh = o.appendExecuted(fresh, 0, key)
			}
		}
		clear(s.stale)
	}
	slices.SortFunc(fresh, func(a, b executed) int { return cmp.Compare(a.nth, b.nth) })
	for _, x := range fresh {
		s.stock(x.key).take(x)
	}
	s.fresh = fresh
}

func (s *blotterBuilder) stock(key positionKey) *PositionRow {
	p := s.stocks[key]
	if p == nil {
		p = &PositionRow{Strategy: key.strategy, Instrument: key.instrument}
		s.stocks[key] = p
	}
	return p
}

func (p *PositionRow) take(x executed) {
	p.Executions++
	p.Fees = addFee(p.Fees, x.fee)
	if err := p.Inventory.Take(x.px, x.qty); err != nil {
		p.Err = err
	}
}

// executed is an execution that has not been carried forward. qty is signed, and nth is its arrival
// order.
type executed struct {
	key positionKey
	nth uint64
	qty market.Qty
	px  market.Price
	fee market.Notional
}

// listed reports whether e counts in its position and has not been carried forward.
func (e *execution) listed() bool { return !e.gone && e.qty != 0 && !e.stocked }

func (o *order) executed(e *execution, key positionKey) executed {
	return executed{key, e.nth, e.qty * market.Qty(o.Side.Sign()), e.px, e.fee}
}

// appendExecuted appends the listed executions of o from the n-th on.
func (o *order) appendExecuted(out []executed, n int, key positionKey) []executed {
	for i := range o.execs[n:] {
		if e := &o.execs[n+i]; e.listed() {
			out = append(out, o.executed(e, key))
		}
	}
	return out
}

// positions returns the sorted positions, each with its count of UNKNOWN orders.
func (s *blotterBuilder) positions(m *Machine) []PositionRow {
	unknown := map[positionKey]int{}
	for _, o := range m.sweep() {
		if o.uncertain() && !o.phantom {
			key := o.positionKey()
			unknown[key]++
			s.stock(key)
		}
	}
	var out []PositionRow
	for key, p := range s.stocks {
		row := *p
		row.Unknown = unknown[key]
		out = append(out, row)
	}
	slices.SortFunc(out, func(a, b PositionRow) int {
		return cmp.Or(cmp.Compare(a.Strategy, b.Strategy), a.Instrument.Compare(b.Instrument))
	})
	return out
}
