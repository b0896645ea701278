package orders

import (
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/retry"
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// lostOrders decides what a lost order blocks: one that the venue has never reported, and
// repeatedly does not find. Its request may still arrive, so it stays UNKNOWN until it appears, its
// deadline passes or an operator resolves it. Meanwhile it blocks entries, but only those exits
// that it could make unsafe. Where the venue allows that, resends makes it appear.
//
// Otherwise a lost order is abandoned if it is in the way of a position's exits and they are safe
// beside it. It is then cancelled as soon as it appears, and its strategy stops waiting for it.
// That is always safe for an entry. An exit that arrives after its replacement would reverse the
// position, so it is abandoned only if its strategy owns the whole holding, and the venue would
// refuse the reversal.
//
// Only the cancel is journalled. After a restart, the venue's answers lead to the same states
// again.
type lostOrders struct {
	*managerState
	host      lostHost
	reconcile mismatches
	stops     stopWants
	resends   resender
	searches  map[*order]*search
}

// lostHost is what lostOrders needs of the Manager.
type lostHost interface {
	step(in Input)
	emitCopy(e Event)
	cancelFor(o *order, why string)
	cancelDue(o *order) bool
	retryCancel(o *order)
}

// stopWants is what lostOrders needs of stops.
type stopWants interface{ wantsStop(k exitKey) bool }

// resender is what lostOrders needs of resends.
type resender interface {
	onNotFound(o *order)
	pursues(o *order) bool
}

// search is the progress of looking for one order. Times are monotonic.
type search struct {
	lostAt int64 // an answer of "not found" from then on makes the order lost; afterwards, when it did
	state  searchState
}

// searchState is the last step that a search has taken.
type searchState uint8

const (
	searchWaiting   searchState = iota // a status request is to be sent at lostAt
	searchAsked                        // that request has been sent
	searchAbandoned                    // the order must be cancelled if it appears
	searchReported                     // likewise, and the current run of its strategy has had the event
)

// lostState says what an unconfirmed order still blocks.
type lostState uint8

const (
	notLost        lostState = iota
	lostWaiting              // exits on its side must leave room for it; opposite orders ignore it
	lostEntry                // abandoned, and reserved like any order
	lostSuperseded           // it was lostRefusable, and is reserved again beside its replacement
	lostRefusable            // abandoned, and not reserved: the venue would refuse to let it add exposure
)

// unconfirmed reports whether o is UNKNOWN, and nothing shows that the venue has received it.
func (o *order) unconfirmed() bool {
	n := o.first()
	return n != nil && (n.ev == sent || n.ev == unknown) && o.oid == "" && o.cum == 0 && !o.phantom && o.uncertain()
}

// lostState returns the state of o, which a report ends at once.
func (o *order) lostState() lostState {
	if o.lostAs == notLost || !o.unconfirmed() {
		return notLost
	}
	return o.lostAs
}

func (o *order) isLost() bool    { return o.lostState() != notLost }
func (o *order) abandoned() bool { return o.lostState() >= lostEntry }

// describeLoss changes h to what a lost order reserves.
func (o *order) describeLoss(h *risk.Held) {
	state := o.lostState()
	h.Absent = state != notLost
	h.Superseded = state == lostSuperseded
	if state == lostRefusable { // otherwise a long outage would use up max_open_orders
		h.Qty = 0
		h.Unknown = false
	}
}

func newLostOrders(state *managerState, host lostHost, reconcile mismatches, stops stopWants, resends resender) *lostOrders {
	return &lostOrders{managerState: state, host: host, reconcile: reconcile, stops: stops, resends: resends, searches: map[*order]*search{}}
}

// onNotFound takes a NotFound answer, which the machine has applied.
func (l *lostOrders) onNotFound(id market.ClOrdID) {
	o := l.machine.ids.Get(id)
	if o == nil || !o.unconfirmed() || !l.guards() {
		return
	}
	switch s := l.searches[o]; {
	case s == nil:
		l.searches[o] = &search{lostAt: l.now.Mono + int64(l.searchTime(o))}
	case !o.isLost() && l.now.Mono >= s.lostAt:
		s.lostAt = l.now.Mono
		l.enter(o, lostWaiting)
	}
	if o.isLost() {
		l.resends.onNotFound(o)
	}
}

// searchTime returns how long the venue must keep denying o. It grows with the orders that the
// position has lost already, because each replacement may be lost too and then needs an operator.
func (l *lostOrders) searchTime(o *order) time.Duration {
	failures := 1
	for other := range l.searches {
		if other.exitKey() == o.exitKey() && other.abandoned() && !o.closing {
			failures++
		}
	}
	return max(l.machine.opt.AbsentSpacing, retry.Delay(failures, retry.Max))
}

// onRecall tells a starting strategy about its abandoned orders again. It leaves out the earlier
// orders of a guarded stop, which the strategy knows as one order.
func (l *lostOrders) onRecall(strategy string, r *Recalled) {
	for o, s := range l.searches {
		if s.state == searchReported && o.Strategy == strategy {
			s.state = searchAbandoned
		}
	}
	r.Orders = slices.DeleteFunc(r.Orders, func(v OrderState) bool {
		s, guarded := l.machine.stops[idempotencyKey{strategy, v.Cause}]
		o := l.machine.ids.Get(v.ID)
		if !guarded || o == nil {
			return false
		}
		succeeded := s.ID != o.ID && !s.cancelled && o.uncertain() // its successor has appeared first
		return succeeded || o.closing && o.unconfirmed() && (s.ID != o.ID || o.abandoned())
	})
}

// review takes the next step for each order that is being looked for, and reports whether it has
// abandoned one.
func (l *lostOrders) review() (abandoned bool) {
	if len(l.searches) == 0 {
		return false
	}
	maps.DeleteFunc(l.searches, func(o *order, _ *search) bool { return o.closed() })
	for _, o := range slices.Clone(l.machine.sweep()) {
		switch s := l.searches[o]; {
		case s == nil:
		case !o.unconfirmed():
			l.reviewFound(o, s)
		case o.isLost():
			abandoned = l.reviewLost(o, s) || abandoned
		case s.state == searchWaiting && l.now.Mono >= s.lostAt:
			s.state = searchAsked // the reconciler repeats it
			l.host.step(Ask{Of: Ref{ID: o.ID}})
		}
	}
	return abandoned
}

// reviewFound takes an order that has appeared at the venue after all.
func (l *lostOrders) reviewFound(o *order, s *search) {
	if o.lostAs != notLost && o.uncertain() { // only a status ends the doubts of a restart
		l.host.step(Ask{Of: Ref{ID: o.ID, OrderID: o.oid}})
	}
	l.enter(o, notLost)
	switch {
	case s.state < searchAbandoned:
		delete(l.searches, o)
	case o.leaves() > 0 && o.openOf(kindCancel) == nil && l.machine.session != sessionDown && l.host.cancelDue(o):
		l.host.retryCancel(o)
	}
}

// reviewLost brings the state of the lost order o up to date, and reports whether it has just been
// abandoned.
func (l *lostOrders) reviewLost(o *order, s *search) (abandoned bool) {
	if l.machine.Accepts() && !l.machine.takingOver {
		l.enter(o, l.nextState(o, s))
	}
	if !o.abandoned() {
		return false
	}
	abandoned = s.state < searchAbandoned
	s.state = max(s.state, searchAbandoned)
	if !o.closing {
		l.host.cancelFor(o, "lost")
	}
	if s.state == searchAbandoned {
		s.state = searchReported
		e := l.machine.describe(EventAbandoned, o, "")
		e.Reason = ReasonAbsent
		l.host.emitCopy(e)
	}
	return abandoned
}

// nextState returns the state that the lost order o should have. An abandoned order stays so.
func (l *lostOrders) nextState(o *order, s *search) lostState {
	replaced := o.lostAs >= lostSuperseded
	exit := replaced || o.ReduceOnly || l.reducible(o.exitKey()) > 0
	switch {
	case l.venueRefusesShort(o) && !l.resends.pursues(o):
		return lostRefusable
	case replaced:
		return lostSuperseded
	case o.lostAs == lostEntry, !exit && l.opposesExits(o) && (!l.resends.pursues(o) || l.delaysStop(o, s)):
		return lostEntry
	}
	return lostWaiting
}

// delaysStop reports whether the lost entry o has had its time to be sent again, while its position
// waits for a stop.
func (l *lostOrders) delaysStop(o *order, s *search) bool {
	return l.now.Mono-s.lostAt >= int64(stoprule.EntryGrace) && l.stops.wantsStop(exitKey{o.positionKey(), o.Side.Opposite()})
}

// venueRefusesShort reports whether the venue would let the sale o sell only what its strategy
// holds.
func (l *lostOrders) venueRefusesShort(o *order) bool {
	return o.Side == market.Sell && l.deps.NoShorting != nil && l.deps.NoShorting() && l.ownsHolding(o)
}

// ownsHolding reports whether the account's position is that of the strategy of o alone, and stays
// so. Otherwise o could close another strategy's position, and its reservation could block that
// one's exits.
func (l *lostOrders) ownsHolding(o *order) bool {
	if l.reconcile.mismatched(o.Instrument) || l.lacksRecords() {
		return false
	}
	for k, qty := range l.positions {
		if k.instrument == o.Instrument && k.strategy != o.Strategy && qty != 0 {
			return false
		}
	}
	return !slices.ContainsFunc(l.machine.sweep(), func(other *order) bool {
		return other.Instrument == o.Instrument && other.Side != o.Side && other.Strategy != o.Strategy
	})
}

// opposesExits reports whether some strategy has a position whose exits are on the other side of o.
func (l *lostOrders) opposesExits(o *order) bool {
	for k, qty := range l.positions {
		if k.instrument == o.Instrument && opposing(qty, o.Side.Opposite()) > 0 {
			return true
		}
	}
	return false
}

// enter changes the state of o, and its reservation.
func (l *lostOrders) enter(o *order, next lostState) {
	if o.lostAs != next {
		o.lostAs = next
		l.deps.Gate.Hold(o.heldNow())
	}
}

// markExit makes in reduce-only if it closes no more than its position, and an UNKNOWN order would
// otherwise block it. The gate then counts that order as if it had filled.
func (s *managerState) markExit(in *risk.Intent) {
	m := s.machine
	if in.ReduceOnly || m.unknowns == 0 || m.opt.BlockUnknown != BlockAccount && m.unknown[in.Instrument] == 0 {
		return
	}
	k, sum := exitKeyOf(in), in.Qty
	for _, o := range m.sweep() {
		ends := (o.closing || in.LiftStops && o.Type == market.Stop) && !o.uncertain()
		if qty, _ := o.held(); o.exitKey() == k && !ends && o.lostState() < lostSuperseded {
			sum = sumQty(sum, qty)
		}
	}
	in.ReduceOnly = sum <= s.reducible(k)
}

// blocks reports whether a lost exit keeps in from being placed. One that has been replaced blocks
// every entry, whatever Options.BlockUnknown says, because it could close the new position.
func (l *lostOrders) blocks(in *risk.Intent) bool {
	if len(l.searches) == 0 {
		return false
	}
	var waiting market.Qty
	for o := range l.searches {
		switch state := o.lostState(); {
		case o.Instrument != in.Instrument:
		case state >= lostSuperseded && !in.ReduceOnly:
			return true
		case state == lostWaiting && o.exitKey() == exitKeyOf(in):
			waiting = sumQty(waiting, o.worstCase())
		}
	}
	return in.ReduceOnly && waiting > 0 && sumQty(waiting, in.Qty) > l.reducible(exitKeyOf(in))
}

// describe adds the abandoned orders to s.
func (l *lostOrders) describe(s *AccountStatus) {
	for o := range l.searches {
		if o.abandoned() {
			s.Abandoned = append(s.Abandoned, o.ID)
		}
	}
	slices.Sort(s.Abandoned)
}
