package risk

import (
	"context"
	"fmt"
	"slices"

	"github.com/failshut/failshut/internal/util/records"
)

// Records returns the node's replica of the small records that the ledger replicates, without
// interpreting them, for other parts of the node. It is runtime plumbing.
func (e *Engine) Records() records.Store { return recordStore{e} }

// recordStore reads without the machine's lock. The admin API reads the tokens for each request, and
// must accept a kill switch while the holder hangs.
type recordStore struct{ e *Engine }

func (s recordStore) Get(key string) records.Record { return s.e.machine.published().table.Get(key) }

func (s recordStore) List(prefix string) []records.Record {
	return s.e.machine.published().table.List(prefix)
}

func (s recordStore) Version() uint64 { return s.e.machine.published().version }

func (s recordStore) Current() bool { return s.e.machine.published().current }

func (s recordStore) Set(ctx context.Context, key, value string, revision uint64) (records.Record, error) {
	var index uint64
	result := make(chan error, 1)
	err := s.e.Tell(writeRecord{setRecord{key, value, revision}, func(at uint64, err error) {
		index = at
		result <- err
	}})
	if err != nil {
		return records.Record{}, fmt.Errorf("%w: %w", records.ErrUnavailable, err)
	}
	select {
	case err = <-result:
	case <-ctx.Done():
		return records.Record{}, fmt.Errorf("%w: %w", records.ErrUncertain, ctx.Err())
	}
	if err != nil || value == "" {
		return records.Record{Key: key}, err
	}
	return records.Record{Key: key, Value: value, Revision: index}, nil
}

// ProposeRecord is like Set of [Engine.Records], but does not wait. done gets the result, if there is one. It
// may be nil and must not block. ProposeRecord is runtime plumbing.
func (e *Engine) ProposeRecord(r records.Record, done func(error)) {
	_ = e.post(writeRecord{setRecord{r.Key, r.Value, r.Revision}, func(_ uint64, err error) {
		if done != nil {
			done(err)
		}
	}})
}

// Upgraded reports whether each of the other nodes last registered with a release that keeps the state of
// strategies in the order journal. It is runtime plumbing.
func (e *Engine) Upgraded(nodes []string) bool { return e.othersRead(nodes, commitsVersion) }

// ReadFillTimes reports whether each of the other nodes last registered with a release that reads order
// records with the time of an execution. It is runtime plumbing.
func (e *Engine) ReadFillTimes(nodes []string) bool { return e.othersRead(nodes, fillTimesVersion) }

// ReadProtections is like ReadFillTimes for order records with the protection of a position. It is runtime
// plumbing.
func (e *Engine) ReadProtections(nodes []string) bool { return e.othersRead(nodes, protectionsVersion) }

// ReadFallbacks is like ReadFillTimes for the record of a stop's fallback. It is runtime plumbing.
func (e *Engine) ReadFallbacks(nodes []string) bool { return e.othersRead(nodes, announcedVersion) }

func (e *Engine) othersRead(nodes []string, version uint64) bool {
	e.machine.mu.RLock()
	defer e.machine.mu.RUnlock()
	return !slices.ContainsFunc(nodes, func(id string) bool {
		n := e.machine.ledger.nodes[id]
		return id != e.cfg.Node && (n == nil || n.reads < version)
	})
}

// Params is what the local replica records about the parameters of a strategy. It is runtime plumbing.
type Params struct {
	Text       string // empty if they were cleared
	Revision   uint64 // log index of the latest change; 0 if there was none
	Registered bool   // this process has registered, so the replica has all that earlier ones saw
	Supported  bool   // every member reads the commands for parameters and for [Duty.With]
}

// Params returns the replicated parameters of a strategy. members must list every member of the cluster.
func (e *Engine) Params(strategy string, members []string) Params {
	e.machine.mu.RLock()
	defer e.machine.mu.RUnlock()
	l := e.machine.ledger
	p := l.params[strategy]
	return Params{p.text, p.revision, e.registered(l), l.mayExtend(members)}
}
