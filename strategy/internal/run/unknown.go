package run

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file decides what an UNKNOWN order blocks. It may still fill, so it blocks every entry in
// its instrument. It blocks an exit only if both together could close more than the position.

// InDoubt reports whether w is UNKNOWN, in a run where such an order blocks only the exits for
// which it leaves no room.
func (s *State) InDoubt(w *blotter.Working) bool { return w.Unknown && s.ExitsBesideUnknown() }

// BlocksEveryExit reports whether no exit in i may be sent, whatever its size.
func (s *State) BlocksEveryExit(i market.Instrument) bool {
	if !s.ExitsBesideUnknown() {
		return s.Blotter.Uncertain(i)
	}
	return s.Blotter.Overflowed(i)
}

// Doubt is what the UNKNOWN orders in an instrument allow. The zero value allows every order.
type Doubt struct {
	present bool
	room    market.Qty // the most that an exit may close
}

// Blocks reports whether an order for qty must wait. reduces is true if it is reduce-only.
func (d Doubt) Blocks(qty market.Qty, reduces bool) bool {
	return d.present && (!reduces || qty > d.room)
}

// DoubtIn returns what the UNKNOWN orders in i allow.
func (s *State) DoubtIn(i market.Instrument) Doubt {
	if !s.Blotter.Uncertain(i) {
		return Doubt{}
	}
	if s.BlocksEveryExit(i) {
		return Doubt{present: true}
	}
	held := s.Blotter.Position(i)
	// Assume that each UNKNOWN order on the closing side fills completely.
	room := signed.Abs(held)
	for _, w := range s.Blotter.In(i) {
		if w.Unknown && w.Side != signed.Side(held) && !s.Blotter.IsAbandoned(w.Key) {
			room -= w.Leaves
		}
	}
	return Doubt{present: true, room: room}
}

// UnknownBlocks reports whether an UNKNOWN order or position keeps an order on side, as large as
// the position in i, from being sent.
func (s *State) UnknownBlocks(i market.Instrument, side market.Side) bool {
	held := s.Blotter.Position(i)
	return s.DoubtIn(i).Blocks(signed.Abs(held), held != 0 && side != signed.Side(held))
}
