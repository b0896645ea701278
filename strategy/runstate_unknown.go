package strategy

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// inDoubt reports whether w is UNKNOWN and the rules let exits pass it if it leaves room for them.
func (s *runState) inDoubt(w *blotter.Working) bool { return w.Unknown && s.exitsBesideUnknown() }

// blocksEveryExit reports whether no exit in i may be sent, whatever its size.
func (s *runState) blocksEveryExit(i market.Instrument) bool {
	if !s.exitsBesideUnknown() {
		return s.blotter.uncertain(i)
	}
	return s.blotter.overflowed(i)
}

// doubt is what the UNKNOWN orders in an instrument allow. The zero value allows every order.
type doubt struct {
	present bool
	room    market.Qty // the most that an exit may close
}

// blocks reports whether an order for qty must wait. reduces is true if it is reduce-only.
func (d doubt) blocks(qty market.Qty, reduces bool) bool {
	return d.present && (!reduces || qty > d.room)
}

func (s *runState) doubtIn(i market.Instrument) doubt {
	if !s.blotter.uncertain(i) {
		return doubt{}
	}
	if s.blocksEveryExit(i) {
		return doubt{present: true}
	}
	held := s.blotter.position(i)
	room := signed.Abs(held)
	for _, w := range s.blotter.in(i) {
		if w.Unknown && w.Side != signed.Side(held) && !s.blotter.isAbandoned(w.Decision) {
			room -= w.Leaves
		}
	}
	return doubt{present: true, room: room}
}

// unknownBlocks reports whether an UNKNOWN order or position keeps an order on side, as large as the
// position in i, from being sent.
func (s *runState) unknownBlocks(i market.Instrument, side market.Side) bool {
	held := s.blotter.position(i)
	return s.doubtIn(i).blocks(signed.Abs(held), held != 0 && side != signed.Side(held))
}
