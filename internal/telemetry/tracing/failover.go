package tracing

import (
	"cmp"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// failoverWindow is how long after an election a gate closure, takeover or logon counts as part of
// the failover. The export waits as long.
const failoverWindow = 30 * time.Second

// Raft is a node's view of its cluster. The zero value means that there are no other nodes.
type Raft struct {
	Term, Applied uint64
	Leader        string
}

// failoverState is what the Tracer knows of the current term.
type failoverState struct {
	term, applied uint64
	progressAt    int64   // when an entry of term was last seen applied; 0 before the first
	latest        *record // nil before the first failover
	closed        map[market.Account]step
	grantedAt     map[market.Account]int64 // accounts that have yet to log on after a takeover
}

// InstrumentRisk returns e with hooks added that trace failovers, or unchanged if t is nil.
// takeover returns the number of the failover that moved an account to this node, or 0. Neither
// function may block.
func (t *Tracer) InstrumentRisk(e risk.Events, raft func() Raft, takeover func(market.Account) uint64) risk.Events {
	if t == nil {
		return e
	}
	t.failover.closed, t.failover.grantedAt = map[market.Account]step{}, map[market.Account]int64{}
	e.Looked = chain(func(now risk.Reading) { t.progress(raft(), now.Mono) }, e.Looked)
	e.Term = chain(func(term uint64) {
		if r := raft(); r.Term == term { // not an old entry being replayed
			t.newTerm(r)
		}
	}, e.Term)
	e.Duty = chain2(func(a market.Account, granted bool) {
		if n := takeover(a); granted && n > 0 {
			t.tookOver(a, n)
		}
	}, e.Duty)
	next := e.Mode
	e.Mode = func(k risk.Scope, from, to risk.Mode, why risk.Code) {
		if k != risk.Firm && from != to {
			t.gateChanged(market.Account(k.Account), from, to, why)
		}
		if next != nil {
			next(k, from, to, why)
		}
	}
	return e
}

// progress notes when the log last advanced. Lease renewals keep it moving, so that is about when
// a leader was lost.
func (t *Tracer) progress(r Raft, now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := &t.failover; r.Term == f.term && r.Applied > f.applied {
		f.applied, f.progressAt = r.Applied, now
	}
}

// newTerm begins this node's part of a failover trace. The new leader also emits the root span.
func (t *Tracer) newTerm(raft Raft) {
	now, leads := t.Mono(), raft.Leader == t.cfg.Node
	t.mu.Lock()
	defer t.mu.Unlock()
	f := &t.failover
	lost := f.progressAt
	f.term, f.progressAt = raft.Term, now
	if lost == 0 && !leads {
		return // joining a running cluster is not a failover
	}
	r := t.beginFailover(termID(t.cfg.Cluster, raft.Term), "failover.node", now)
	r.parent = trace.SpanID(r.id[:8])
	if leads {
		r.root = "failover"
	}
	r.attrs = append(r.attrs, attribute.String("failshut.leader", raft.Leader))
	t.addToFailover(step{name: "raft.election", start: cmp.Or(lost, now), end: now})
}

func (t *Tracer) beginFailover(id trace.TraceID, name string, now int64) *record {
	r := newRecord(id, name, now)
	r.kept, r.exportAt = "failover", now+int64(failoverWindow)
	r.attrs = []attribute.KeyValue{attribute.Int64("failshut.term", int64(t.failover.term))}
	t.store.insert(&t.store.failovers, r)
	t.failover.latest = r
	return r
}

// addToFailover adds s to the latest failover if it began within failoverWindow.
func (t *Tracer) addToFailover(s step) {
	if r := t.failover.latest; r != nil && s.start <= r.exportAt {
		r.add(s)
		t.changed(r)
	}
}

// tookOver records that an account moved to this node. If its previous owner was a follower, there
// was no election, and the takeover is a trace of its own.
func (t *Tracer) tookOver(a market.Account, number uint64) {
	now := t.Mono()
	t.mu.Lock()
	defer t.mu.Unlock()
	f := &t.failover
	if f.latest == nil || now > f.latest.exportAt {
		t.beginFailover(localID(fmt.Sprint("takeover ", a, " ", number)), "failover", now)
	}
	t.addToFailover(step{name: "account.takeover", start: now, end: now, account: a})
	f.grantedAt[a], f.closed[a] = now, step{name: "gate.closed", start: now, account: a, reason: "takeover"}
}

func (t *Tracer) gateChanged(a market.Account, from, to risk.Mode, why risk.Code) {
	now := t.Mono()
	t.mu.Lock()
	defer t.mu.Unlock()
	switch s, closed := t.failover.closed[a]; {
	case from == risk.Open:
		t.failover.closed[a] = step{name: "gate.closed", start: now, account: a, reason: string(why)}
	case to == risk.Open && closed:
		delete(t.failover.closed, a)
		s.end = now
		t.addToFailover(s)
	}
}

func (a *accountTracer) linked(e orders.LinkEvent, _ string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if since, ok := a.failover.grantedAt[a.account]; ok && e == orders.LinkLogon {
		delete(a.failover.grantedAt, a.account)
		a.addToFailover(step{name: "venue.logon", start: since, end: a.Mono(), account: a.account})
	}
}

func (a *accountTracer) reconciled(_ int, took time.Duration) {
	now := a.Mono()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.addToFailover(step{name: "venue.reconcile", start: now - int64(took), end: now, account: a.account})
}
