package simtest

import (
	"errors"

	"github.com/failshut/failshut/orders"
)

// Outcome is the result of Ambiguous. Findings is empty if every check passed.
type Outcome struct {
	Ambiguous               int // requests whose outcome was unknown
	News, Cancels, Replaces int // the same requests by kind
	Lines                   int // order updates at the venue that were compared with the node
	Lives, Orders, Fills    int
	Findings                []string
}

// Ambiguous trades through lost messages, disconnects and crashes, with defect d injected, until
// least requests have had an unknown outcome. It checks that nothing was sent twice, that no order
// ended on the node before it did at the venue, and that open quantity was always reserved.
func Ambiguous(seed uint64, least int, d Defect) (Outcome, error) {
	w, err := newWorld(Config{Seed: seed, Defect: d, Horizon: horizonFor(seed), scenario: losses})
	if err != nil {
		return Outcome{}, err
	}
	r := &run{world: w}
	r.onDoubt = []orders.BlockUnknown{orders.BlockInstrument, orders.BlockNone}[r.rng.IntN(2)]
	err = r.rough(least)
	o := Outcome{
		Ambiguous: len(r.ambiguous), Lines: r.compared, Lives: r.lives, Orders: r.Orders, Fills: r.fills, Findings: r.Findings,
	}
	for _, k := range r.ambiguous {
		switch k {
		case 'N':
			o.News++
		case 'C':
			o.Cancels++
		default:
			o.Replaces++
		}
	}
	return o, err
}

func (r *run) rough(least int) error {
	if err := r.start(); err != nil {
		return err
	}
	if !r.untilOpen() {
		return nil
	}
	for n := 0; len(r.ambiguous) < least && len(r.Findings) == 0; n++ {
		if n == roughActions {
			r.find("%d requests were of unknown outcome in %d actions, want %d", len(r.ambiguous), n, least)
			return nil
		}
		switch r.rng.IntN(2000) {
		case 0, 1:
			if r.node.manager.Machine().Session() != "down" { // this simulation does not retry a lost logon
				r.node.wire.disconnect(r.rng.IntN(4), r.rng.IntN(4))
			}
		case 2:
			if err := r.crashAndReopen(); err != nil {
				return err
			}
		default:
			r.action(true)
		}
		for _, s := range r.short {
			r.find("%s", s)
		}
		r.short = nil
	}
	r.finish()
	return r.venue.Err()
}

// crashAndReopen crashes the node at a random point, restarts it and waits until it can trade.
func (r *run) crashAndReopen() error {
	err := r.crashAt(Points()[r.rng.IntN(13)], 0)
	if errors.Is(err, ErrNotReached) {
		r.node.trap = nil
		return nil
	}
	if err == nil {
		err = r.start()
	}
	if err == nil {
		r.checkAllReserved()
		r.untilOpen()
	}
	return err
}
