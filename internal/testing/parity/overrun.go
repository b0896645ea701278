package parity

import (
	"time"

	"github.com/failshut/failshut/market"
)

// These bound the time that a correct node needs for the trades of a bar.
const (
	recoveryBeats = 8                      // from the open until any other trouble or failure is over
	nextOrderIn   = 250 * time.Millisecond // after a partial fill
	unblockedIn   = 2 * time.Second        // after the end of another strategy's order on the other side
)

// timeAtOpen returns how long a bar usually stays at its open.
func (r *Run) timeAtOpen() time.Duration {
	d := r.barLength() - r.spare - r.beats(9)
	if r.trails { // the stops need time to follow or fill
		d -= r.beats(17)
	}
	return d
}

// overrun returns by how much slow fills can make the trades of bar k exceed timeAtOpen. Each part
// of a trade may need an order of its own. Purchases by weight follow the sales, and a strategy waits
// while another has an order on the other side.
func (r *Run) overrun(k int, trouble []Event) time.Duration {
	var delay time.Duration
	var part market.Qty
	for _, e := range trouble {
		switch e.Kind {
		case SlowFills:
			delay = e.Lasts
		case PartialFills:
			part = e.Qty
		default:
		}
	}
	if delay == 0 || part == 0 {
		return 0
	}
	type turn struct {
		strategy string
		side     market.Side // zero if its sales and purchases run together
	}
	parts := map[turn]market.Qty{}
	for _, f := range r.fills[k] {
		t := turn{strategy: f.Strategy}
		if r.usesWeights(f.Strategy) {
			t.side = f.Side
		}
		parts[t] = max(parts[t], (f.Qty+part-1)/part)
	}
	needed := r.beats(recoveryBeats) + time.Duration(len(r.strategies)-1)*unblockedIn
	for _, n := range parts {
		needed += time.Duration(n) * (delay + nextOrderIn)
	}
	return max(0, needed-r.timeAtOpen())
}

// lengthenBars makes room for the longest overrun of the run, because all its bars have one length.
func (r *Run) lengthenBars() {
	unused := *r.source
	for k := 1; k < r.days*r.perDay; k++ {
		for late := r.overrun(k, r.drawTrouble(k, time.Time{}, time.Time{})); r.spare < late; {
			r.spare += r.beats(10)
		}
	}
	*r.source = unused // schedule draws the same trouble
}
