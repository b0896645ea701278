package tracing

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

func TestFailoverSpans(t *testing.T) {
	f, raft := newFixture(t, Config{}), Raft{Term: 2, Applied: 1, Leader: "n2"}
	e := f.InstrumentRisk(risk.Events{}, func() Raft { return raft }, func(market.Account) uint64 { return 1 })
	gate := func(after time.Duration, from, to risk.Mode) {
		f.after(after)
		e.Mode(risk.AccountScope("A1"), from, to, "")
	}
	expect := func(want string) {
		t.Helper()
		var got []string
		trace, _ := f.Lookup("failover")
		for _, s := range trace.Spans {
			got = append(got, fmt.Sprint(s.Name, "=", s.Duration))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("spans are %v, want %s", got, want)
		}
	}
	f.after(time.Second)
	e.Term(1)
	e.Term(2)
	expect("") // the node only joined

	e.Looked(risk.Reading{Mono: f.after(time.Second)})
	gate(time.Second, risk.Open, risk.Closed)
	e.Looked(risk.Reading{Mono: f.after(time.Second)})
	raft = Raft{Term: 3, Applied: 1, Leader: "n1"}
	e.Term(3)
	gate(3*time.Second, risk.Closed, risk.Open)
	gate(time.Hour, risk.Open, risk.Closed) // unrelated
	gate(time.Second, risk.Closed, risk.Open)
	expect("failover=5s failover.node=5s raft.election=2s gate.closed=4s")

	e.Duty("A1", true) // from a follower, so there is no election
	f.after(time.Second)
	f.deps.Events.LinkState(orders.LinkLogon, "")
	f.after(2 * time.Second)
	f.deps.Events.ReconcileDone(0, 2*time.Second)
	gate(time.Second, risk.Closed, risk.Open)
	expect("failover=4s account.takeover=0s venue.logon=1s gate.closed=4s venue.reconcile=2s")
}
