package orders

import (
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// A risk.Intent with Protect and without a quantity is no order. It stands for one of four requests,
// and has that form so that the recordings of strategies stay readable.

func isLevelRequest(in *risk.Intent) bool { return in.Protect != 0 && in.Qty == 0 }

func (m *Manager) applyLevelRequest(in *risk.Intent) {
	if in.Protect == stoprule.ExitWaits {
		m.resends.onWaitingExit(in)
		return
	}
	decodeLevelRequest(in).apply(m.stops)
}

// levelRequest is a decoded request of that kind that concerns a stop.
type levelRequest interface{ apply(st *stops) }

func decodeLevelRequest(in *risk.Intent) levelRequest {
	switch k := exitKeyOf(in); {
	case in.Protect == stoprule.EndLevel:
		return endLevelRequest{k.positionKey}
	case in.ReduceOnly:
		return returnStopRequest{k, in.Protect}
	default:
		return moveLevelRequest{k, in.Protect}
	}
}

// moveLevelRequest sets the level of a position that is held, or whose entry is open. It works beside
// older releases too, because they keep the stop.
type moveLevelRequest struct {
	of    exitKey
	price market.Price
}

func (r moveLevelRequest) apply(st *stops) { st.moveLevel(r) }

func (st *stops) moveLevel(r moveLevelRequest) {
	p := st.machine.protections[r.of]
	if !st.needsLevel(r.of, p) { // the entry may have had no level, or lost it to a cancel
		p.entry = st.openEntry(r.of)
	}
	if r.price > 0 && st.restoresStops() && st.needsLevel(r.of, p) {
		st.setLevel(r.of, p, st.requestPrice(idempotencyKey{r.of.strategy, p.stop}, r.of.side, r.price))
	}
}

// returnStopRequest places a stop that a strategy has cancelled for an exit which then failed. It sets
// no level.
type returnStopRequest struct {
	of    exitKey
	price market.Price
}

func (r returnStopRequest) apply(st *stops) { st.returnStop(r) }

func (st *stops) returnStop(r returnStopRequest) {
	if t := st.levelTerms(r.of, st.coverOf(r.of).Uncovered(), r.price); t.Qty > 0 && st.guards() && !st.isClosed(r.of) {
		_ = st.addPositionStop(r.of, stoprule.PositionKey(string(st.nextID())), t) // a failed journal refuses its order
	}
}

// endLevelRequest ends the levels on both sides of a position, and their stops.
type endLevelRequest struct{ of positionKey }

func (r endLevelRequest) apply(st *stops) { st.endLevelsOf(r) }

func (st *stops) endLevelsOf(r endLevelRequest) {
	if b := st.books.find(r.of.instrument); b != nil {
		st.dropLevels(b.alone, func(k exitKey, _ protection) bool { return k.positionKey == r.of })
	}
}
