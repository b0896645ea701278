package simtest

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/failshut/failshut/risk"
)

// riskSide is the risk engine and lease holder of one incarnation.
type riskSide struct {
	engine *risk.Engine
	holder *risk.Holder
	log    risk.Log
	queue  []risk.Message
}

// shifted offsets log indexes so that a new in-memory log continues after the previous one.
type shifted struct {
	to risk.Applier
	by uint64
}

func (s shifted) Apply(index, term uint64, cmd []byte) []byte {
	return s.to.Apply(index+s.by, term, cmd)
}

// newRisk restores the risk engine from its snapshot, with a new term and nonce.
func (w *world) newRisk() (*riskSide, error) {
	d, err := risk.NewEngine(w.rules, risk.Deps{Nonce: uint64(w.lives), Catalogue: w.catalogue, Prices: w.quotes, Trips: &w.trips})
	if err != nil {
		return nil, err
	}
	if w.replica != nil {
		if err := d.Machine().Restore(bytes.NewReader(w.replica)); err != nil {
			return nil, err
		}
	}
	r := &riskSide{engine: d, log: risk.NewMemoryLog(shifted{d.Machine(), w.index}, uint64(w.lives))}
	r.holder = risk.NewHolder(d, r.log, "simtest")
	d.Post(func(m risk.Message) error { r.queue = append(r.queue, m); return nil })
	return r, nil
}

// keepReplica saves a snapshot of the risk ledger for the next incarnation.
func (w *world) keepReplica(r *riskSide) error {
	var b bytes.Buffer
	if err := r.engine.Machine().Freeze()(&b); err != nil {
		return fmt.Errorf("snapshot risk ledger of incarnation %d: %w", w.lives, err)
	}
	w.replica = b.Bytes()
	w.index, _ = r.engine.Machine().Applied()
	return nil
}

// run delivers messages to the lease holder until the queue is empty.
func (r *riskSide) run(now risk.Reading) {
	for len(r.queue) > 0 {
		m := r.queue[0]
		r.queue = r.queue[1:]
		for _, p := range slices.Clone(r.holder.Step(now, m)) {
			r.queue = append(r.queue, p.Done(r.log.Propose(context.Background(), p.Command)))
		}
	}
}
