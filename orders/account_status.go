package orders

import (
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// AccountStatus is a snapshot of an account's session, orders and positions.
type AccountStatus struct {
	Account    market.Account
	Session    string       // down, recovering, reconciling or open
	ListWhole  bool         // a complete mass status reply has arrived since logon
	ListShort  bool         // the last mass status reply was incomplete and will be requested again
	Listed     int64        // monotonic request time of the last complete mass status; 0 if none
	Heir       bool         // taken over from another node, and positions are not yet known
	Unknown    int          // orders that are UNKNOWN
	Reserved   int          // how many of Unknown are IDs reserved before a crash (see Deps.Block)
	Differing  []Difference // unresolved reconciliation breaks
	Live       int          // orders that are not closed, other than those placed outside Failshut
	Books      []Book       // Live, broken down by strategy and instrument
	ByStatus   [StatusSent + 1]int
	Waiting    int // orders waiting for their journal record to become durable
	Journal    journal.State
	Partial    error // why the account can only cancel, or nil; ErrUnsettled is temporary
	At         risk.Reading
	Positions  []Position
	Generation uint64 // actor epoch of the publishing manager; 0 before the first start

	PositionCheck PositionCheck
	Unprotected   []UnprotectedPosition // sorted by strategy, then instrument
	PassedStops   []PassedStop          // of the last five minutes; runtime plumbing

	// Unsettled lists the UNKNOWN orders that a cancel has not settled; see Options.NoOrderStatus.
	Unsettled []market.ClOrdID

	// Abandoned lists the UNKNOWN orders for which exits no longer wait; see EventAbandoned.
	Abandoned []market.ClOrdID

	// What a takeover without a current copy has left to an operator.
	Unverified      bool             // orders are refused with ReasonUnverified
	UnassignedStops []market.ClOrdID // see AssignStop

	closable map[positionKey]mismatchRoom // in mismatched instruments
}

// Book counts the live orders of one strategy in one instrument.
type Book struct {
	Strategy   string // empty for orders that were discovered at the venue
	Instrument market.Instrument
	Live       int
	Stops      int // how many of Live are protective stops
	Exits      int // how many of Live are resting exits that stay with them now; see Deps.KeepsExits
}

// Status returns a snapshot of the account.
func (m *Manager) Status() AccountStatus {
	s := AccountStatus{
		Account: m.deps.Options.Account, Session: m.machine.Session(), ListWhole: m.machine.listWhole, ListShort: m.listShort, Listed: m.listed, Heir: m.machine.takingOver, Unknown: m.machine.Unknown(),
		Waiting: m.waiting(), Journal: m.deps.Log.State(), Partial: m.partial, At: m.now, Positions: m.machine.Positions(),
		Differing: m.machine.Differing(), Unprotected: m.stops.unprotected(), PassedStops: m.stops.recentlyPassed(),
	}
	m.reconcile.describe(&s)
	m.settlement.describe(&s)
	m.lost.describe(&s)
	s.Unverified = m.takeover.positionsUnverified() && !m.reconcile.blocksOpening()
	for _, o := range m.doubtfulStops() {
		s.UnassignedStops = append(s.UnassignedStops, o.ID)
	}
	at := map[Book]int{} // index into s.Books; keys have Live == 0
	stops, exits := m.stops.protective(), m.keptExits()
	for _, o := range m.machine.sweep() {
		if o.phantom {
			s.Reserved++
			continue
		}
		s.ByStatus[o.status()]++
		if o.isManual() { // nothing waits for its end
			continue
		}
		s.Live++
		b := Book{Strategy: o.Strategy, Instrument: o.Instrument}
		n, ok := at[b]
		if !ok {
			n = len(s.Books)
			at[b] = n
			s.Books = append(s.Books, b)
		}
		s.Books[n].Live++
		if stops[o] {
			s.Books[n].Stops++
		} else if exits[o] {
			s.Books[n].Exits++
		}
	}
	return s
}

// LiveIn counts the orders that match k and are open or in an unknown state. An order without a
// strategy counts for every strategy.
func (s AccountStatus) LiveIn(k risk.Scope) int { return s.sumIn(k).Live }

// StopsIn returns how many of the orders that [AccountStatus.LiveIn] counts are protective stops.
func (s AccountStatus) StopsIn(k risk.Scope) int { return s.sumIn(k).Stops }

// KeptIn is like [AccountStatus.StopsIn], but also counts the resting exits that stay with the stops.
func (s AccountStatus) KeptIn(k risk.Scope) int {
	sum := s.sumIn(k)
	return sum.Stops + sum.Exits
}

func (s AccountStatus) sumIn(k risk.Scope) (sum Book) {
	for _, b := range s.Books {
		of := risk.Scope{Account: string(s.Account), Strategy: b.Strategy, Instrument: b.Instrument.String()}
		if b.Strategy == "" {
			of.Strategy = k.Strategy
		}
		if k.Covers(of) {
			sum.Live += b.Live
			sum.Stops += b.Stops
			sum.Exits += b.Exits
		}
	}
	return sum
}

// waiting counts the orders that will be sent once they are recorded.
func (m *Manager) waiting() (n int) {
	for range m.unsent {
		n++
	}
	return n
}

// Closable returns how much of its position in i a strategy may close, if a position mismatch limits
// that. The quantity is never negative.
func (s AccountStatus) Closable(strategy string, i market.Instrument) (qty market.Qty, limited bool) {
	room, limited := s.closable[positionKey{strategy, i}]
	return room.exits, limited
}

// Protectable is like [AccountStatus.Closable] for the strategy's stops, which can have more room at a
// spot venue. It is runtime plumbing.
func (s AccountStatus) Protectable(strategy string, i market.Instrument) (qty market.Qty, limited bool) {
	room, limited := s.closable[positionKey{strategy, i}]
	return room.stops, limited
}
