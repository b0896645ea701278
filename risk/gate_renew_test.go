package risk_test

import (
	"errors"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

func TestRenewedPermitReplacesTheFirstOnTheSameReservation(t *testing.T) {
	w := opened(t, limits(map[string]string{"A1/cross1/ACME max_long_qty": "5"}))
	g := w.engine.Gate("A1")
	first, err := g.Check(w.order(with(quantity("5"))), w.now)
	if err != nil {
		t.Fatal(err)
	}
	renewed, err := g.Renew(first.Intent(), w.now)
	if err != nil || !renewed.Renewed() || first.Renewed() || renewed.Charge() != first.Charge() {
		t.Fatalf("Renew at the limit returned %v, and the charge %s; want a renewed permit for %s", err, renewed.Charge(), first.Charge())
	}
	if err := first.Spend(w.now); !errors.Is(err, risk.ErrPermitUsed) {
		t.Errorf("the first permit returned %v, want ErrPermitUsed", err)
	}
	if err := renewed.Spend(w.now); err != nil {
		t.Error(err)
	}
	if err := renewed.Spend(w.now); !errors.Is(err, risk.ErrPermitUsed) {
		t.Errorf("a second use returned %v, want ErrPermitUsed", err)
	}
}

func TestRenewRefusesAnEntryThatMayNotBeSent(t *testing.T) {
	for name, change := range map[string]func(*world, *risk.Intent){
		"unknown ID":         func(_ *world, in *risk.Intent) { in.ID = "other" },
		"larger":             func(_ *world, in *risk.Intent) { in.Qty *= 2 },
		"other side":         func(_ *world, in *risk.Intent) { in.Side = market.Sell },
		"outside the collar": func(_ *world, in *risk.Intent) { in.Price *= 2 },
		"ended":              func(w *world, in *risk.Intent) { w.engine.Gate("A1").Veto(in.ID) },
		"REDUCE_ONLY":        func(w *world, _ *risk.Intent) { w.trip("A1/*/*", risk.ReduceOnly) },
		"CANCEL_ONLY":        func(w *world, _ *risk.Intent) { w.trip("A1/*/*", risk.CancelOnly) },
		"restored": func(w *world, in *risk.Intent) {
			w.engine.Gate("A1").Restore(nil, []risk.Held{{
				Order: in.ID, Strategy: in.Strategy, Instrument: in.Instrument, Side: in.Side, Qty: in.Qty, Price: in.Price,
			}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := opened(t, func(*risk.Config) {})
			first, err := w.engine.Gate("A1").Check(w.order(with(quantity("5"))), w.now)
			if err != nil {
				t.Fatal(err)
			}
			in := first.Intent()
			change(w, &in)
			if p, err := w.engine.Gate("A1").Renew(in, w.now); err == nil || !errors.Is(p.Test(w.now), risk.ErrNoPermit) {
				t.Errorf("Renew returned %v, want a refusal and no permit", err)
			}
		})
	}
}

func TestRenewAdmitsAnExitAtAnyPriceWhileReduceOnly(t *testing.T) {
	w := opened(t, func(*risk.Config) {})
	w.restartWith(exampleConfig(), risk.Position{Strategy: "cross1", Instrument: acme, Qty: qty("5"), Price: px("100"), Cash: money("-500")})
	w.trip("A1/*/*", risk.ReduceOnly)
	g, in := w.engine.Gate("A1"), w.order(with(sell, quantity("5")))
	in.Price = px("150")
	g.Hold(risk.Held{Order: in.ID, Strategy: in.Strategy, Instrument: acme, Side: market.Sell, Qty: in.Qty, Price: in.Price, Unknown: true})
	if p, err := g.Renew(in, w.now); err != nil || !p.Reduces() {
		t.Errorf("Renew returned %v, want a permit that reduces the position", err)
	}
}
