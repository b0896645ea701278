package orders

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// A swap is the cancel of a protective stop and the order that follows it: an exit, an addition or the
// next stop. The cancel waits until that order could be sent:
//
//   - The rate limits have room for it beside the orders of the swaps under way. Other orders must leave
//     that room.
//   - The standbys have acknowledged a record since the swap was requested, and so have all before it.
//     That includes the stop's fallback; see stops_fallback.go.
//   - The lease is not about to end.
//
// A backtest has no swaps.

// swaps holds the swaps that wait or are under way. It is not journalled, and its zero value is empty.
type swaps struct {
	barriers map[*order]swapBarrier // by stop order
	underWay map[positionKey]int64  // the monotonic time at which the room for the next order is given up
	held     []heldCancel           // oldest first

	// confirmed has the planned fallbacks that the standbys have, and the monotonic time from which each
	// may be tried.
	confirmed map[idempotencyKey]int64
	givenUp   []*order // see endGivenUp
}

// swapBarrier is the record that the standbys must have before a stop is cancelled.
type swapBarrier struct {
	lsn     journal.LSN
	askedAt int64 // monotonic time of the latest attempt
	passed  bool  // the attempt has been woken
}

// barrierLasts is how long a barrier outlasts the last attempt. An older one says nothing about the
// standbys.
const barrierLasts = 500 * time.Millisecond

// heldCancel is a request that begins a swap, and waits.
type heldCancel struct {
	CancelOrder
	order *order
}

// rateReporter is a Gate that reports the room in its rate limits, like *risk.Gate.
type rateReporter interface {
	RateRoom(strategy string, i market.Instrument, now risk.Reading) (shared, own int64)
}

func (g *fencedGate) RateRoom(strategy string, i market.Instrument, now risk.Reading) (shared, own int64) {
	if reporter, reports := g.gate.(rateReporter); reports {
		return reporter.RateRoom(strategy, i, now)
	}
	return math.MaxInt64, math.MaxInt64
}

// beginSwap returns why the stop order o cannot be cancelled for another order yet. If it returns "", the
// caller must cancel o. With ReasonJournal, the caller must ask again after each tick.
func (m *Manager) beginSwap(o *order) Reason {
	if !m.guards() {
		return ""
	}
	if !m.hasRateRoom(o.positionKey(), m.slotsPerSwap()) {
		delete(m.swaps.barriers, o)
		return Reason(risk.CodeRate)
	}
	if m.leaseIsEnding() || !m.passesBarrier(o) {
		return ReasonJournal
	}
	if m.swaps.underWay == nil {
		m.swaps.underWay = map[positionKey]int64{}
	}
	m.swaps.underWay[o.positionKey()] = m.now.Mono + int64(m.deps.AnswerAfter)
	return ""
}

// slotsPerSwap returns how many orders a swap needs room for: the next one and, with standbys, the fallback.
func (m *Manager) slotsPerSwap() int64 {
	if m.deps.Replicated == nil {
		return 1
	}
	return 2
}

// hasRateRoom reports whether the rate limits would admit the given number of orders of k, beside those of
// other swaps. Without other swaps one is enough, because a limit may allow no more.
func (m *Manager) hasRateRoom(k positionKey, slots int64) bool {
	reporter, reports := m.deps.Gate.(rateReporter)
	if !reports {
		return true
	}
	shared, own := reporter.RateRoom(k.strategy, k.instrument, m.now)
	needShared, needOwn := int64(1), int64(1)
	for other := range m.swaps.underWay {
		if other == k || m.positions[other] == 0 { // its stop has filled
			continue
		}
		needShared = max(needShared, slots) + m.slotsPerSwap()
		if other.strategy == k.strategy {
			needOwn = max(needOwn, slots) + m.slotsPerSwap()
		}
	}
	return shared >= needShared && own >= needOwn
}

// takesSwapRoom reports whether in would leave the rate limits no room for the order of a swap. A
// stop is as urgent as that order. An exit behind a held cancel waits, or that cancel would be sent
// for nothing.
func (m *Manager) takesSwapRoom(in *risk.Intent) bool {
	k := positionKey{in.Strategy, in.Instrument}
	_, swapping := m.swaps.underWay[k]
	follows := in.LiftStops && m.swaps.holdsIn(k)
	return !swapping && !follows && in.Type != market.Stop && !m.hasRateRoom(k, 1)
}

// passesBarrier reports whether the standbys have acknowledged the fallback of o, and a record since
// the first call for o.
func (m *Manager) passesBarrier(o *order) bool {
	if m.deps.Replicated == nil {
		return true
	}
	if m.journalFallback(o) {
		delete(m.swaps.barriers, o)
	}
	b, waits := m.swaps.barriers[o]
	if !waits {
		if m.lastRecord() <= m.secured() {
			if _, err := m.append(Timeout{}); err != nil { // a no-op record
				return false
			}
		}
		b.lsn = m.lastRecord()
	}
	if waits && b.lsn <= m.secured() {
		delete(m.swaps.barriers, o)
		m.confirmFallback(o)
		return true
	}
	if m.swaps.barriers == nil {
		m.swaps.barriers = map[*order]swapBarrier{}
	}
	b.askedAt = m.now.Mono
	m.swaps.barriers[o] = b
	return false
}

// awaited returns the last record that a swap waits for, or 0.
func (s *swaps) awaited() (lsn journal.LSN) {
	for _, b := range s.barriers {
		if !b.passed {
			lsn = max(lsn, b.lsn)
		}
	}
	return lsn
}

// wakeSwaps retries the swaps whose barriers have reached the standbys.
func (m *Manager) wakeSwaps() {
	secured, woken := m.secured(), false
	for o, b := range m.swaps.barriers {
		if !b.passed && b.lsn <= secured {
			b.passed = true
			m.swaps.barriers[o] = b
			m.stops.request(o.Instrument)
			m.deferred.wake(o.Instrument)
			woken = true
		}
	}
	if woken {
		m.releaseCancels()
		m.retryDue()
	}
}

// reviewSwaps forgets the swaps that were given up, and retries the cancels that wait.
func (m *Manager) reviewSwaps() {
	maps.DeleteFunc(m.swaps.barriers, func(_ *order, b swapBarrier) bool { return m.now.Mono-b.askedAt > int64(barrierLasts) })
	maps.DeleteFunc(m.swaps.underWay, func(_ positionKey, until int64) bool { return m.now.Mono >= until })
	m.releaseCancels()
}

// hasSwap reports whether a stop of the strategy is about to make way, or has and lacks its next order.
func (m *Manager) hasSwap(strategy string) bool {
	for o := range m.swaps.barriers {
		if o.Strategy == strategy {
			return true
		}
	}
	for key := range m.swaps.confirmed {
		if key.strategy == strategy {
			return true
		}
	}
	for k := range m.swaps.underWay {
		if k.strategy == strategy && m.positions[k] != 0 {
			return true
		}
	}
	return false
}

// holdsCancel reports whether v begins a swap that has to wait, and then keeps v for
// releaseCancels. A flatten and the runtime of a bracket cancel the stop themselves, and send the
// next order once it has ended.
func (m *Manager) holdsCancel(v CancelOrder) bool {
	if !m.guards() {
		return false
	}
	o := m.machine.find(Ref{ID: v.ID, OrderID: v.OrderID})
	if v.Cause != noCause && o == nil {
		o = m.machine.byCause(idempotencyKey{v.Strategy, v.Cause})
	}
	if o == nil || !m.isSwap(v, o) {
		return false
	}
	if (v.Lift || m.stops.mayLiftBracketStop(o)) && m.beginSwap(o) == "" {
		return false
	}
	if !m.isEnding(o) {
		m.swaps.held = append(m.swaps.held, heldCancel{v, o})
	}
	return true
}

// mayLiftBracketStop reports whether the gate and the venue session would let another order follow
// the cancel of the bracket's stop o. Under a kill switch that lets the stop return, the node runs
// the exits with an exemption.
func (st *stops) mayLiftBracketStop(o *order) bool {
	k, entry := o.positionKey(), idempotencyKey{o.Strategy, o.Parent}
	return st.isTradable(k) && (st.mayReduce(k) || st.passesGate(entry, &guardedStop{New: o.New}, &stopAttempts{}))
}

// isSwap reports whether v cancels a protective stop o that another order is to follow. That includes a
// stop that has yet to be sent, because a bracket often asks at once to cancel its fallback.
func (m *Manager) isSwap(v CancelOrder, o *order) bool {
	if o.Type != market.Stop || o.closed() || o.uncertain() {
		return false
	}
	ofBracket := m.machine.brackets[idempotencyKey{o.Strategy, o.Parent}].StopLoss != 0
	if v.Lift {
		return (ofBracket || m.machine.isGuarded(o)) && m.stops.isProtective(o)
	}
	return ofBracket && v.ID == "" && v.OrderID == "" && m.stops.isProtective(o)
}

// releaseCancels handles the held cancels again. Those that still have to wait are held again.
func (m *Manager) releaseCancels() {
	held := m.swaps.held
	m.swaps.held = nil
	for _, h := range held {
		if !h.order.closed() {
			m.cancelOrder(h.CancelOrder)
		}
	}
}

// dropHeldLift forgets a flatten's cancel of the order id, if that has yet to be sent.
func (s *swaps) dropHeldLift(id market.ClOrdID) {
	s.held = slices.DeleteFunc(s.held, func(h heldCancel) bool { return h.Lift && h.ID == id })
}

// isEnding reports whether the cancel of o has been sent, or is held.
func (s *managerState) isEnding(o *order) bool {
	return o.closing || len(s.swaps.held) > 0 && s.swaps.holds(o)
}

func (s *swaps) holds(o *order) bool {
	return slices.ContainsFunc(s.held, func(h heldCancel) bool { return h.order == o })
}

func (s *swaps) holdsIn(k positionKey) bool {
	return slices.ContainsFunc(s.held, func(h heldCancel) bool { return h.order.positionKey() == k })
}

// refusesLift is beginSwap for an order o that is in the way of the waiting order in. The trading
// mode and the venue session may have changed during that wait. Any order but a protective stop may
// be cancelled.
func (m *Manager) refusesLift(in *risk.Intent, o *order) Reason {
	switch k := o.exitKey(); {
	case !m.guards() || o.Type != market.Stop || m.reducible(k) == 0 || !m.cancelDue(o):
		return ""
	case in.Exemption == nil && !m.stops.mayReduce(k.positionKey):
		return Reason(risk.CodeShut)
	case !m.stops.isTradable(k.positionKey):
		return ReasonGateway
	}
	return m.beginSwap(o)
}
