package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// managerState is what the Manager shares with its components.
type managerState struct {
	deps      Deps
	machine   *Machine
	nextIn    map[string]uint64          // see Manager.NextIn
	positions map[positionKey]market.Qty // signed
	coinFees  map[positionKey]market.Qty // taken from each position since it was last flat
	now       risk.Reading               // of the current message

	swaps swaps

	partial        error  // cause of cancel-only mode, or nil
	discarding     bool   // see discarder
	listShort      bool   // the last mass status reply was incomplete
	takeoverNumber uint64 // takeover in progress when the Manager opened, or 0

	owners       positionOwners
	lastFilled   positionKey // of the latest addPosition
	lastPosition market.Qty  // positions[lastFilled]
}

func (s *managerState) nextID() market.ClOrdID {
	id, _ := MakeID(s.deps.Log.Group(), s.deps.Log.Epoch(), s.deps.Log.Next())
	return id // empty if IDs are exhausted; requests with an empty ID are refused
}

// discards reports whether the Manager's journal has started to discard records, which is final.
func (s *managerState) discards() bool {
	s.discarding = s.discarding || discards(s.deps.Log)
	return s.discarding
}

func (s *managerState) lacksRecords() bool {
	return s.deps.LacksRecords != nil && s.deps.LacksRecords()
}

// awaitsTakeover reports whether the journal's positions and orders are those of an earlier ownership.
func (s *managerState) awaitsTakeover() bool {
	return s.machine.takingOver || s.partial != nil && s.takeoverNumber != 0
}

// restoresStops reports whether guarded stops are placed again.
func (s *managerState) restoresStops() bool { return s.deps.ModeOf != nil && s.partial == nil }

// guards reports whether stops are guarded against failures. A backtest has none.
func (s *managerState) guards() bool { return s.restoresStops() && !s.discards() }

func (s *managerState) venueReportsPositions() bool {
	return s.deps.PositionsWait > 0 || s.nextIn[reportsPositions] > 1
}

// closedNow returns the scopes in which no order may be working.
func (s *managerState) closedNow() []risk.Scope {
	if s.deps.Closed == nil {
		return nil
	}
	return s.deps.Closed(s.now)
}

// exitKey identifies the orders of one strategy on one side of an instrument.
type exitKey struct {
	positionKey
	side market.Side
}

func (n *New) exitKey() exitKey { return exitKey{positionKey{n.Strategy, n.Instrument}, n.Side} }

func exitKeyOf(in *risk.Intent) exitKey {
	return exitKey{positionKey{in.Strategy, in.Instrument}, in.Side}
}

// opposing returns how much of a signed position an order on side can close.
func opposing(position market.Qty, side market.Side) market.Qty {
	return max(0, position*market.Qty(-side.Sign()))
}

// reducible returns how much of the strategy's position the orders of k can close.
func (s *managerState) reducible(k exitKey) market.Qty {
	held := opposing(s.positions[k.positionKey], k.side)
	if room, limited := s.roomAtVenue(k, func(o *order) bool { return o.Type == market.Stop && !o.closing && o.Strategy != k.strategy }); limited {
		return min(held, room)
	}
	return held
}

// isExit reports whether in is a stop or an immediate order that is no larger than the position that
// it closes.
func (s *managerState) isExit(in *risk.Intent) bool {
	return (in.Type == market.Stop || immediate(in.TIF)) && in.Qty <= s.reducible(exitKeyOf(in))
}

// roomAtVenue returns how much the orders of k may close beside the other orders that count. It is limited
// only while a takeover has left part of the position without a strategy, and no operator has confirmed
// that. The strategy may then have less at the venue than in the journal.
func (s *managerState) roomAtVenue(k exitKey, counts func(*order) bool) (room market.Qty, limited bool) {
	if !s.mayBeClosed(k.positionKey) {
		return 0, false
	}
	room = closableIn(s.positions, k.instrument, k.side)
	for _, o := range s.machine.live { // callers may be ranging over it
		if qty, _ := o.held(); !o.closed() && o.Instrument == k.instrument && o.Side == k.side && counts(o) {
			room -= qty
		}
	}
	return max(0, room), true
}

// mayBeClosed reports whether the position without a strategy may stand for the fills that closed k.
func (s *managerState) mayBeClosed(k positionKey) bool {
	if !s.machine.takeoverOnce || k.strategy == "" || s.positions[positionKey{instrument: k.instrument}] == 0 || !s.lacksRecords() {
		return false
	}
	return !s.machine.hadStop[k] || !s.stopProvesPosition(k.instrument)
}

// positionsInDoubt returns the sum of the positions in i that orders on side close, and that may be
// closed already. Up to that quantity, an opposite position without a strategy adds no risk.
func (s *managerState) positionsInDoubt(i market.Instrument, side market.Side) (sum market.Qty) {
	for k, qty := range s.positions {
		if k.instrument == i && s.mayBeClosed(k) {
			sum = sumQty(sum, opposing(qty, side))
		}
	}
	return sum
}

// closableIn returns how much the orders on one side can close of all positions in i. A position without a
// strategy counts with its sign, because it may be the fill that closed a strategy's position.
func closableIn(positions map[positionKey]market.Qty, i market.Instrument, side market.Side) (sum market.Qty) {
	for k, qty := range positions {
		if k.instrument == i && k.strategy != "" {
			sum = sumQty(sum, opposing(qty, side))
		}
	}
	return max(0, sumQty(sum, positions[positionKey{instrument: i}]*market.Qty(-side.Sign())))
}

// stopProvesPosition reports whether a live stop in i outweighs a difference that would close its position.
// It does if another strategy's fill can explain that difference.
func (s *managerState) stopProvesPosition(i market.Instrument) bool {
	return s.deps.Ledger != nil && s.deps.Ledger.Shared(i)
}

// reviewsUnassignedStops reports whether the takeover cancels a stop without a strategy once it could open a
// position. Any such stop that is not being cancelled is then protective, whatever the account's net position.
func (s *managerState) reviewsUnassignedStops() bool {
	return s.machine.takeoverOnce && !s.machine.takingOver && s.partial == nil
}

// doubtfulStops returns the stops that a node placed, and that cover the position of some strategy without
// belonging to one.
func (s *managerState) doubtfulStops() (stops []*order) {
	if !s.machine.takeoverOnce || s.machine.takingOver {
		return nil
	}
	var sums map[exitKey]market.Qty
	for _, o := range s.machine.live { // callers may be ranging over it
		if !o.isUnassignedStop() || o.closed() || o.closing {
			continue
		}
		if _, _, _, ours := ParseID(o.ID); ours {
			if sums == nil {
				sums = map[exitKey]market.Qty{}
			}
			stops, sums[o.exitKey()] = append(stops, o), sumQty(sums[o.exitKey()], o.leaves())
		}
	}
	return slices.DeleteFunc(stops, func(o *order) bool {
		return sums[o.exitKey()] <= opposing(s.positions[o.positionKey()], o.Side)
	})
}

// position returns positions[key], without hashing if key is that of the latest fill.
func (s *managerState) position(key positionKey) market.Qty {
	if key == s.lastFilled && key.instrument.Valid() {
		return s.lastPosition
	}
	return s.positions[key]
}

// addPosition changes a position, which saturates instead of overflowing.
func (s *managerState) addPosition(key positionKey, by market.Qty) {
	s.lastPosition = sumQty(s.position(key), by)
	s.lastFilled = key
	s.positions[key] = s.lastPosition
}

// noteTakeover records a takeover that is in progress when the Manager opens. The highest number counts.
func (s *managerState) noteTakeover(n uint64) { s.takeoverNumber = max(s.takeoverNumber, n) }

// resetInbound restarts the inbound sequence numbers of all sessions.
func (s *managerState) resetInbound() { clearProgress(s.nextIn) }
