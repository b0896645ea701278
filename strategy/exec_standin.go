package strategy

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// A stand-in (Config.StandIn) continues the stored exits of a strategy, and stores nothing. The next run
// therefore loads the same exits, and has to recognise what the stand-in has sent for them: a plain
// order by its own key, and the order of a target by the first byte of its key.

// standInKey returns the key that a stand-in uses in place of d. The strategy will derive d itself when
// it gets the same event.
func standInKey(d Decision, incarnation uint32, epoch uint64) Decision {
	text := binary.BigEndian.AppendUint32(d.cause[:], incarnation)
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(text, epoch))
	var key Decision
	key.cause[0] = ofStandIn
	copy(key.cause[1:17], sum[:])
	return key
}

// sentByStandIn reports whether a stand-in has sent the order with this key for a target.
func sentByStandIn(key risk.Cause) bool { return key[0] == ofStandIn }

// adoptStandInOrder makes the open order of a stand-in in i, if there is one, that of the target t.
func (x *exec) adoptStandInOrder(i market.Instrument, t *storedTarget) {
	for _, w := range x.blotter.in(i) {
		if sentByStandIn(w.Decision.cause) && !w.Closing {
			t.order = w.Decision
			t.rests = t.price != 0
			t.cancelling = false
			t.placedAt = market.StampOf(x.now)
		}
	}
}

// adoptSentOrders marks the stored orders as sent that a stand-in has sent since the last commit.
func (x *exec) adoptSentOrders(missed []Untold) {
	if x.keepsExits() && x.opening.active() {
		x.opening.adoptSent(missed)
	}
}
