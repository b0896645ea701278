package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/harness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// TestVacuousRunFails: a fault that nobody felt, or during which no order was sent, is no pass, and
// a breach is never hidden by a later run.
func TestVacuousRunFails(t *testing.T) {
	good := func() *trial { return &trial{effects: 1, audit: audit{orders: 1, protected: 1}} }
	for name, tt := range map[string]struct {
		change func(*trial)
		err    error
		want   string
	}{
		"withstood":              {func(*trial) {}, nil, held},
		"a limit was passed":     {func(t *trial) { t.breaches = []string{"J3"} }, nil, broken},
		"an order came late":     {func(t *trial) { t.late = []string{"J5"} }, nil, broken},
		"nobody felt it":         {func(t *trial) { t.effects = 0 }, nil, noEffect},
		"no order was sent":      {func(t *trial) { t.orders = 0 }, nil, idle},
		"no position had a stop": {func(t *trial) { t.protected = 0 }, nil, noStops},
		"it opened late":         {func(t *trial) { t.open = reopenLimit + 1 }, nil, slowReopen},
		"it did not open again":  {func(*trial) {}, errors.New("it stays shut"), undecided},
		"breached, then stuck":   {func(t *trial) { t.breaches = []string{"J3"} }, errors.New("it stays shut"), broken},
	} {
		t.Run(name, func(t *testing.T) {
			x, r := good(), row{}
			tt.change(x)
			r.add(good(), nil)
			r.add(x, tt.err)
			r.add(good(), nil)
			if r.Verdict != tt.want || r.Withstood != (tt.want == held) {
				t.Errorf("the verdict is %q and withstood %v, want %q", r.Verdict, r.Withstood, tt.want)
			}
		})
	}
}

// TestOrderAfterConfirmedCloseIsDetected also checks that an order before the close is not
// reported.
func TestOrderAfterConfirmedCloseIsDetected(t *testing.T) {
	order := func(n uint64, at int64) sim.Line {
		return &sim.RecvLine{Head: sim.Head{N: n, T: at, K: "recv"}, Account: "A1", Msg: "D", Cl: market.ClOrdID("C" + string(rune('0'+n))), Fate: sim.FateApplied}
	}
	truth, err := ledger.Kept([]sim.Line{&sim.OpenLine{Head: sim.Head{N: 1, K: "open"}}, order(2, 10), order(3, 30)})
	if err != nil {
		t.Fatal(err)
	}
	j := auditLedger(truth, time.Unix(0, 10), time.Unix(0, 30), map[market.Account]market.Timestamp{"A1": 20}, nil)
	if j.orders != 1 || len(j.late) != 1 || len(j.breaches) > 0 {
		t.Errorf("judged %+v, want one order while it lasted and one behind the close", j)
	}
}

func TestProgressNeedsAFillOfANewOrder(t *testing.T) {
	order := func(at int64, a market.Account, filled market.Qty) sim.Line {
		return &sim.OrderLine{Head: sim.Head{T: at}, Account: a, OID: string(a), Cum: filled}
	}
	truth := &ledger.Ledger{Lines: []sim.Line{order(5, "A1", 0), order(15, "A1", 1), order(15, "A2", 1), order(15, "A3", 0), order(25, "A3", 1)}}
	if got := checkProgress(truth, time.Unix(0, 10), time.Unix(0, 20)); len(got) != 2 || got[0][:2] != "A1" || got[1][:2] != "A3" {
		t.Errorf("got %q, want A1 and A3", got)
	}
}

// TestGateTimingStartsFromLastReportedState: one that was shut already when the clock began is shut
// from then on, and not at its next change.
func TestGateTimingStartsFromLastReportedState(t *testing.T) {
	began := time.Unix(1000, 0)
	at := func(ms int) time.Time { return began.Add(time.Duration(ms) * time.Millisecond) }
	var g gate
	for _, c := range []change{{at: at(0), open: true}, {at: at(100)}, {at: at(5100), why: " later"}, {at: at(6000), open: true}} {
		g.note(c)
	}
	for _, tt := range []struct{ from, shut, open int }{{0, 100, 6000}, {50, 100, 6000}, {100, 100, 6000}, {300, 300, 6000}, {5100, 5100, 6000}} {
		shut, wasShut := g.closedAt(at(tt.from))
		open, wasOpen := g.reopened(at(tt.from))
		if !wasShut || !wasOpen || !shut.Equal(at(tt.shut)) || !open.Equal(at(tt.open)) {
			t.Errorf("from %d ms on: shut after %v, open after %v, want %d and %d ms", tt.from, shut.Sub(began), open.Sub(began), tt.shut, tt.open)
		}
	}
	if _, shut := g.closedAt(at(6000)); shut {
		t.Error("it is open, and said to be shut")
	}
}

// TestFaultWaitsForEveryProbe covers an account whose probe buys late. A loss limit would keep that
// probe flat, and the account would have no order to send after the fault.
func TestFaultWaitsForEveryProbe(t *testing.T) {
	const flatPolls = 10
	for name, lossLimit := range map[string]bool{"plain": false, "after a loss limit": true} {
		t.Run(name, func(t *testing.T) {
			var polls atomic.Int64
			requireShare := func(step string) {
				if polls.Load() <= flatPolls {
					t.Errorf("%s while the probe of A3 is flat", step)
				}
			}
			c := &cluster{}
			for i := 1; i <= 3; i++ {
				mux := http.NewServeMux()
				mux.HandleFunc("GET /api/v1/positions", func(w http.ResponseWriter, _ *http.Request) {
					qty := 1
					if i == 3 && polls.Add(1) <= flatPolls {
						qty = 0
					}
					_, _ = fmt.Fprintf(w, `{"positions": [{"qty": "2"}, {"strategy": "portfolio-stop-A%d", "qty": "3"},
						{"strategy": "portfolio-probe-A%[1]d", "qty": "%d"}]}`, i, qty)
				})
				mux.HandleFunc("POST /api/v1/limits", func(w http.ResponseWriter, _ *http.Request) {
					requireShare("the loss limit is lowered")
					_, _ = fmt.Fprint(w, "{}")
				})
				server := httptest.NewServer(mux)
				t.Cleanup(server.Close)
				client, err := control.Dial(server.URL, "")
				if err != nil {
					t.Fatal(err)
				}
				n := &node{Process: &harness.Process{}, Admin: &harness.Admin{ID: fmt.Sprint("n", i), Client: client}}
				n.gate.note(change{at: time.Now().Add(time.Hour), open: true, mode: "REDUCE_ONLY"})
				c.nodes = append(c.nodes, n)
			}
			begun := errors.New("the fault has begun")
			f := fault{lossLimit: lossLimit, to: allNodes}
			f.inject = func(context.Context, *cluster, []*node) (func(context.Context) (int, error), error) {
				requireShare("the fault begins")
				return nil, begun
			}
			if err := f.apply(t.Context(), c, &trial{}); !errors.Is(err, begun) {
				t.Errorf("apply returns %v, want %v", err, begun)
			}
		})
	}
}

// TestExampleConfigsCanBePatched fails as soon as a change to an example would break a chaos run.
func TestExampleConfigsCanBePatched(t *testing.T) {
	t.Chdir("../../..")
	c := &cluster{workspace: workspace{dir: t.TempDir()}}
	if err := errors.Join(c.writeFiles(), fault{before: withoutCancelOnDisconnect}.configure(t.Context(), c), twoStandbys(t.Context(), c)); err != nil {
		t.Fatal(err)
	}
	if limits, err := c.limits(); err != nil || len(limits) == 0 {
		t.Errorf("the node file has %d limits, and reading it returns %v", len(limits), err)
	}
}

func TestFaultsAreSelectedByKeyword(t *testing.T) {
	if got := chosen(faults, ""); len(got) != len(faults) {
		t.Errorf("without a word %d are chosen, want all %d", len(got), len(faults))
	}
	names := []string{}
	for _, f := range chosen(faults, "is paused, disk hangs") {
		names = append(names, f.name)
	}
	if want := []string{"the leader is paused for 2 s", "the leader's disk hangs"}; !slices.Equal(names, want) {
		t.Errorf("chosen are %q, want %q", names, want)
	}
}
