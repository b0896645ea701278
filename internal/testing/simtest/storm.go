package simtest

// Storm is the result of FillsOnce. Findings is empty if every execution counted once.
type Storm struct {
	Fills, Resent, Lives int
	Findings             []string
}

// FillsOnce trades through duplicated, delayed and replayed reports, disconnects and crashes. It
// then checks that the node counted each execution in the ledger exactly once.
func FillsOnce(seed uint64, d Defect) (Storm, error) {
	w, err := newWorld(Config{Seed: seed, Defect: d, Horizon: horizonFor(seed), scenario: storms})
	if err != nil {
		return Storm{}, err
	}
	r := &run{world: w}
	err = r.storm()
	return Storm{Fills: r.fills, Resent: r.resent, Lives: r.lives, Findings: r.Findings}, err
}

func (r *run) storm() error {
	if err := r.start(); err != nil {
		return err
	}
	if !r.untilOpen() {
		return nil
	}
	for range 2 {
		for range 150 {
			if r.rng.IntN(40) == 0 && r.node.manager.Machine().Session() != "down" {
				r.node.wire.disconnect(r.rng.IntN(4), r.rng.IntN(4))
			}
			r.action(true)
		}
		if err := r.crashAndReopen(); err != nil {
			return err
		}
	}
	r.finish()
	return r.venue.Err()
}
