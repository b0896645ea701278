package tradelog

import (
	"cmp"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// Reasons of gaps.
const (
	gapBefore   = "the history begins later"
	gapMissing  = "no member that answered has these fills"
	gapTakeover = "the account was taken over without a copy of its journal"
	gapRestated = "the venue reported on fills that this history lacks"
	gapOwner    = "the account's owner did not supply its history"
)

// account holds the records of one account from all members.
type account struct {
	name       market.Account
	executions []version
	charges    charges
	books      []*Books
	splits     []*Restatement
	heads      []*head
	lapses     []*Lapse
	outages    []*Outage

	// The member that trades the account and keeps up with its journal, and its head; or -1 and nil.
	owner int
	end   *head
}

// version is an Execution of one member.
type version struct {
	*Execution
	member int
}

// booking is a fill or a split, in the order of the books.
type booking struct {
	*Fill        // for a split, only Key, Time and Qty
	split *Split // nil for a fill

	was     market.Qty       // the fill's first quantity
	changed market.Timestamp // when it got its last
	counts  market.Timestamp // decides its period: Time, or that of an earlier booking if later
}

// merged is an account's history from some Books on.
type merged struct {
	start    *Books // nil if there are none
	bookings []booking
	gaps     []Gap
	partial  bool // it needs earlier Books

	account market.Account
	point   Point
	known   market.Timestamp // no fill after point precedes this time
	open    *openGap         // not yet followed by Books
	prices  map[market.Instrument]market.Price
	earlier map[fillID]int // the index of each booking before the latest takeover
}

// openGap is where Bridged fills will go.
type openGap struct {
	index    int
	at       market.Timestamp
	takeover bool
}

type fillID struct {
	order market.ClOrdID
	exec  string
}

// merge joins the members' records from the last Books before since.
func (a *account) merge(since, now market.Timestamp) *merged {
	m := &merged{account: a.name, prices: map[market.Instrument]market.Price{}}
	if end := a.end; end != nil { // anything beyond it is from a copy that has diverged
		a.executions = slices.DeleteFunc(a.executions, func(v version) bool { return v.Point.compare(end.Point) > 0 })
		a.books = slices.DeleteFunc(a.books, func(b *Books) bool { return b.Point.compare(end.Point) > 0 })
	}
	slices.SortFunc(a.executions, func(x, y version) int {
		return cmp.Or(x.Point.compare(y.Point), cmp.Compare(x.At, y.At))
	})
	slices.SortFunc(a.books, func(x, y *Books) int {
		return cmp.Or(x.Point.compare(y.Point), cmp.Compare(x.At, y.At))
	})
	slices.SortFunc(a.splits, func(x, y *Restatement) int {
		return cmp.Or(x.Point.compare(y.Point), cmp.Compare(x.Time, y.Time))
	})
	if len(a.books) == 0 {
		m.partial = true
		return m
	}
	first := 0
	for i, b := range a.books {
		if b.At <= since {
			first = i
		}
	}
	m.start, m.point = a.books[first], a.books[first].Point
	if m.start.At > since && m.point != (Point{}) {
		m.partial = true
		m.gaps = append(m.gaps, Gap{a.name, 0, m.start.At, gapBefore})
	}
	m.bookings = make([]booking, 0, len(a.executions))
	books, splits, applied := a.books[first:], a.splits, map[Restatement]bool{}
	// upTo takes the splits and the Books before p. Books follow the splits of their Point by time.
	upTo := func(p Point) {
		for {
			split := len(splits) > 0 && splits[0].Point.compare(p) < 0
			book := len(books) > 0 && books[0].Point.compare(p) < 0
			switch {
			case split && (!book ||
				cmp.Or(splits[0].Point.compare(books[0].Point), cmp.Compare(splits[0].Time, books[0].At)) <= 0):
				m.takeSplit(splits[0], applied)
				splits = splits[1:]
			case book:
				m.takeBooks(books[0])
				books = books[1:]
			default:
				return
			}
		}
	}
	for rest := a.executions; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].Point == rest[0].Point {
			n++
		}
		upTo(rest[0].Point)
		m.takeVersions(rest[:n], a.owner)
		rest = rest[n:]
	}
	upTo(Point{Takeover: ^uint64(0)})
	for _, h := range a.heads {
		if h.owned && h.Point.compare(m.point) >= 0 {
			m.reach(h.Point, min(h.At, now))
			m.known = max(m.known, h.At)
		}
	}
	return m
}

// takeVersions books the execution at one Point. The owner's latest version decides, or else the
// latest of all.
func (m *merged) takeVersions(all []version, owner int) {
	last := all[len(all)-1]
	for _, v := range all {
		if v.member == owner {
			last = v
		}
	}
	all = slices.DeleteFunc(all, func(v version) bool { return v.Order != last.Order || v.Exec != last.Exec })
	first := all[0]
	b := booking{Fill: &last.Fill, was: first.Qty}
	b.changed = all[slices.IndexFunc(all, func(v version) bool { return v.Qty == last.Qty })].At
	if last.Point.compare(m.start.Point) <= 0 {
		// The Books include the fill, but not a later change of it. A standby may book the same
		// version late.
		amends := func(v version) bool {
			return v.At > m.start.At && !v.Listed && (first.At > m.start.At || v.Fill != first.Fill)
		}
		m.partial = m.partial || slices.ContainsFunc(all, amends)
		return
	}
	b.Origin, b.Time = first.Origin, cmp.Or(first.Time, last.Time, first.At)
	booked := first.At
	if first.Listed {
		booked = b.Time
	}
	m.reach(Point{last.Point.Takeover, last.Point.Executed - 1}, b.Time)
	m.point = last.Point
	m.prices[b.Instrument] = b.Price
	if i, known := m.earlier[fillID{b.Order, b.Exec}]; known {
		// The new owner may lack the order's record, so it knows neither the strategy nor the cause.
		if old := &m.bookings[i]; !first.Listed && (old.Qty != b.Qty || old.Price != b.Price) {
			old.Qty, old.Price, old.Fee = b.Qty, b.Price, b.Fee
			old.FeeEstimated = b.FeeEstimated
			old.changed = b.changed
		}
		return
	}
	if m.open != nil && m.open.takeover {
		if first.Listed || b.Time < m.start.At {
			return // the new owner had it before the takeover
		}
	} else {
		m.known = max(m.known, booked)
	}
	if b.Origin != Counted {
		m.bookings = append(m.bookings, b)
	}
}

// reach moves to p, and notes a gap that ends at the given time if that skips executions.
func (m *merged) reach(p Point, at market.Timestamp) {
	takeover := p.Takeover != m.point.Takeover
	switch {
	case takeover:
		m.gaps = append(m.gaps, Gap{m.account, m.known, at, gapTakeover})
		m.earlier = map[fillID]int{}
		for i, b := range m.bookings {
			m.earlier[fillID{b.Order, b.Exec}] = i
		}
	case m.open != nil && m.open.takeover: // it lasts until the positions are known
		gap := &m.gaps[len(m.gaps)-1]
		gap.To = max(gap.To, at)
	case p.Executed > m.point.Executed:
		m.gaps = append(m.gaps, Gap{m.account, m.known, at, gapMissing})
	default:
		return
	}
	if m.open == nil || takeover || m.open.takeover {
		m.open = &openGap{len(m.bookings), at, takeover || m.open != nil}
	}
	m.point = p
}

func (m *merged) takeSplit(s *Restatement, applied map[Restatement]bool) {
	id := *s
	id.Time = 0
	if applied[id] || s.Point.compare(m.start.Point) < 0 || s.Point == m.start.Point && m.startsWith(s) {
		return
	}
	applied[id] = true
	m.reach(s.Point, s.Time)
	m.bookings = append(m.bookings, booking{Fill: &Fill{Key: s.Key, Time: s.Time, Qty: s.Qty}, split: &s.Split})
	if m.open != nil {
		m.open.index = len(m.bookings)
	}
}

// startsWith reports whether the first Books include a split of the same Point.
func (m *merged) startsWith(s *Restatement) bool {
	return s.Time < m.start.At || slices.ContainsFunc(m.start.Positions, func(p Position) bool {
		return p.Key == s.Key && p.Inventory.Qty() == s.Qty
	})
}

// takeBooks closes an open gap with a Bridged fill for each position that differs.
func (m *merged) takeBooks(b *Books) {
	m.reach(b.Point, b.At)
	if m.open != nil || b.Restated && b != m.start {
		gap := cmp.Or(m.open, &openGap{index: len(m.bookings), at: b.At})
		fills := m.differences(b, gap.at)
		if m.open == nil && len(fills) > 0 {
			m.gaps = append(m.gaps, Gap{m.account, b.At - 1, b.At, gapRestated})
		}
		m.bookings = slices.Insert(m.bookings, gap.index, fills...)
		for id, i := range m.earlier {
			if i >= gap.index {
				m.earlier[id] = i + len(fills)
			}
		}
		m.open, m.known = nil, max(m.known, gap.at)
	}
	if b.owned {
		m.known = max(m.known, b.At)
	}
}

func (m *merged) differences(b *Books, at market.Timestamp) (fills []booking) {
	held := map[Key]market.Qty{}
	for _, p := range m.start.Positions {
		held[p.Key] = p.Inventory.Qty()
		average, _ := p.Inventory.Average() // 0 after an overflow
		m.prices[p.Instrument] = cmp.Or(m.prices[p.Instrument], average)
	}
	for _, x := range m.bookings {
		switch {
		case x.split != nil:
			held[x.Key] = x.Qty
		case x.changed > b.At:
			held[x.Key] += x.was
		default:
			held[x.Key] += x.Qty
		}
	}
	for _, p := range b.Positions {
		held[p.Key] -= p.Inventory.Qty()
		average, _ := p.Inventory.Average()
		m.prices[p.Instrument] = cmp.Or(m.prices[p.Instrument], average)
	}
	for _, k := range slices.SortedFunc(maps.Keys(held), Key.compare) {
		if qty := -held[k]; qty != 0 {
			f := &Fill{Key: k, Time: at, Qty: qty, Price: m.prices[k.Instrument], Origin: Bridged, Cause: "unknown"}
			fills = append(fills, booking{Fill: f, was: qty})
		}
	}
	return fills
}

func (k Key) compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Account, o.Account), cmp.Compare(k.Strategy, o.Strategy),
		k.Instrument.Compare(o.Instrument))
}
