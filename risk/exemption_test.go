package risk_test

import (
	"cmp"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

func (w *world) tripFirm() {
	w.t.Helper()
	if _, err := w.engine.Trip(risk.TripRequest{Scope: risk.Firm, By: "ann", Reason: "test"}, w.now); err != nil {
		w.t.Fatal(err)
	}
	w.pass(100 * time.Millisecond)
}

// trippedWithPosition returns a tripped node on which a strategy holds 5 ACME.
func trippedWithPosition(t *testing.T, strategy string) *world {
	w := opened(t, nil)
	w.engine.Gate("A1").Restore([]risk.Position{{Strategy: strategy, Instrument: acme, Qty: qty("5"), Price: px("100")}}, nil)
	w.pass(time.Second)
	w.tripFirm()
	return w
}

func (w *world) closing(strategy, size string) risk.Intent {
	return w.order(func(in *risk.Intent) {
		in.Strategy, in.Side, in.Qty, in.ReduceOnly, in.Exemption = strategy, market.Sell, qty(size), true, w.engine.Exempt()
	})
}

func TestExemptOrdersOnlyReduce(t *testing.T) {
	for _, strategy := range []string{"cross1", "removed", ""} {
		w := trippedWithPosition(t, strategy)
		rules := judged(t, w.engine)
		for _, c := range []struct {
			size string
			fits bool
		}{{"6", false}, {"3", true}, {"3", false}, {"2", true}, {"1", false}} {
			_, err := rules.check(w.engine.Gate("A1"), w.closing(strategy, c.size), w.now)
			if no, _ := errors.AsType[risk.Refusal](err); (err == nil) != c.fits || err != nil && no.Code != risk.CodeReduceOnly {
				t.Errorf("strategy %q, sell %s: %v", strategy, c.size, err)
			}
		}
	}
}

func TestExemptionLiftsOnlyEarlierTrips(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*world, *risk.Intent)
		want   risk.Code
	}{
		{"no exemption", func(_ *world, in *risk.Intent) { in.Exemption = nil }, risk.CodeTripped},
		{"zero exemption", func(_ *world, in *risk.Intent) { in.Exemption = &risk.Exemption{} }, risk.CodeTripped},
		{"not reduce-only", func(_ *world, in *risk.Intent) { in.ReduceOnly = false }, risk.CodeTripped},
		{"replace", func(_ *world, in *risk.Intent) { in.Amends.Order = "other" }, risk.CodeTripped},
		{"buy", func(_ *world, in *risk.Intent) { in.Side = market.Buy }, risk.CodeReduceOnly},
		{"later trip", func(w *world, _ *risk.Intent) { w.tripFirm() }, risk.CodeTripped},
		{"restored node", func(w *world, in *risk.Intent) {
			_, _ = w.engine.Trip(risk.TripRequest{Scope: risk.Firm, By: "restore"}, w.now)
			in.Exemption = w.engine.Exempt()
		}, risk.CodeTripped},
		{"unexpected order", func(w *world, in *risk.Intent) {
			w.engine.TripAccount("A1", risk.Closed, "test", w.now)
			in.Exemption = w.engine.Exempt()
		}, risk.CodeTripped},
		{"no lease", func(w *world, _ *risk.Intent) { w.advance(time.Minute) }, risk.CodeNoPermission},
		{"stale price", func(w *world, _ *risk.Intent) { delete(w.quotes, acme) }, risk.CodeStalePrice},
		{"dead journal", func(w *world, _ *risk.Intent) { w.tell(risk.Journal{State: risk.JournalDead}) }, risk.CodeJournalDead},
		{"session down", func(w *world, _ *risk.Intent) { w.tell(risk.Session{Account: "A1"}) }, risk.CodeSessionDown},
		{"unknown orders", func(w *world, _ *risk.Intent) {
			w.tell(risk.Session{Account: "A1"}, risk.Session{Account: "A1", Up: true}, risk.Reconciled{Account: "A1", Epoch: 1, Unknown: 1})
		}, risk.CodeUnknownOrders},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := trippedWithPosition(t, "cross1")
			in := w.closing("cross1", "5")
			c.change(w, &in)
			_, err := judged(t, w.engine).check(w.engine.Gate("A1"), in, w.now)
			if no, _ := errors.AsType[risk.Refusal](err); no.Code != c.want && no.Why != c.want {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

func TestLaterTripInvalidatesExemptPermit(t *testing.T) {
	w := trippedWithPosition(t, "cross1")
	p, err := w.engine.Gate("A1").Check(w.closing("cross1", "5"), w.now)
	if err := errors.Join(err, p.Test(w.now)); err != nil {
		t.Fatal(err)
	}
	w.tripFirm()
	if err := p.Test(w.now); !errors.Is(err, risk.ErrShut) {
		t.Errorf("got %v, want ErrShut", err)
	}
}

// wantClose checks the gate's answer to an exempt order. An empty code means that it passes.
func (w *world) wantClose(want risk.Code) {
	w.t.Helper()
	w.engine.Gate("A1").Restore([]risk.Position{{Strategy: "cross1", Instrument: acme, Qty: qty("5"), Price: px("100")}}, nil)
	w.pass(time.Second)
	_, err := judged(w.t.(*testing.T), w.engine).check(w.engine.Gate("A1"), w.closing("cross1", "5"), w.now)
	if no, _ := errors.AsType[risk.Refusal](err); cmp.Or(no.Why, no.Code) != want {
		w.t.Errorf("got %v, want %q", err, want)
	}
}

func TestTripDoesNotReplaceConsentToFirstOpen(t *testing.T) {
	for _, scope := range []string{"*/*/*", "A1/*/*"} {
		w := newWorld(t, func(c *risk.Config) { c.FirstOpen = risk.PolicyOperator })
		w.open(1)
		w.trip(scope, risk.Closed)
		w.wantClose(risk.CodeNeedsOperator)
	}
}

func TestTripDoesNotReplaceConsentToReopen(t *testing.T) {
	for steps, want := range map[string]risk.Code{
		"trip": "", "election trip": risk.CodeNeedsOperator, "trip election": risk.CodeNeedsOperator,
	} {
		t.Run(steps, func(t *testing.T) {
			w := newWorld(t, func(c *risk.Config) { c.Reopen = risk.PolicyOperator })
			log := &struct{ risk.Log }{w.log} // so that the holder outlasts the term
			w.log, w.holder = log, risk.NewHolder(w.engine, log, "test")
			w.open(1)
			w.resetBy("ann")
			w.resetBy("ben")
			w.pass(time.Second)
			if body := w.engine.Gatez(w.now, ""); !body.Open {
				t.Fatalf("the gate did not open: %+v", body.Why)
			}
			for step := range strings.FieldsSeq(steps) {
				if step == "trip" {
					w.tripFirm()
					continue
				}
				log.Log = risk.NewMemoryLog(shifted{w.engine.Machine(), 2_000_000}, 2)
				w.tell(risk.Leading{Term: 2, Yes: true})
				w.pass(time.Second)
				w.tell(risk.Reconciled{Account: "A1", Epoch: 1}, risk.Reconciled{Account: "A2", Epoch: 1})
			}
			w.wantClose(want)
		})
	}
}

func TestExemptionDoesNotLiftUnreadableFiles(t *testing.T) {
	for _, name := range []string{"t-n1-1.json", "day"} {
		w := newWorld(t, nil)
		if err := w.trips.Write(name, []byte("{")); err != nil {
			t.Fatal(err)
		}
		w.process(exampleConfig(), nil, 2)
		w.open(1)
		w.wantClose(risk.CodeTripped)
	}
}

func TestExemptionLiftsOnlyKnownAutomaticTrips(t *testing.T) {
	for cause, want := range map[risk.Code]risk.Code{
		risk.CodeDailyLoss: "", risk.CodeDrawdown: "", risk.CodeRepeatExecution: "", risk.CodeRepeatReject: "",
		"FROM_A_LATER_RELEASE": risk.CodeTripped,
	} {
		w := opened(t, nil)
		if _, err := w.engine.Hear(risk.Latch{ID: "t-n2-1", Scope: risk.Firm, By: "risk", Reason: string(cause) + ": 5"}); err != nil {
			t.Fatal(err)
		}
		w.wantClose(want)
	}
}
