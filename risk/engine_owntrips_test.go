package risk_test

import (
	"errors"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// watchAt checks the loss limits at a price of ACME.
func watchAt(price string) func(*world) {
	return all(
		quote(func(p *risk.Price) { p.Bid, p.Ask, p.Last = px(price), px(price)+px("0.01"), px(price) }),
		func(w *world) { w.engine.Gate("A1").Watch(w.now) },
	)
}

// withFifty returns an open node on which cross1 has a position of 50 ACME from 100.
func withFifty(t *testing.T, side market.Side) *world {
	w := opened(t, nil)
	all(watchAt("100"), fill(side, acme, "50", "100"))(w)
	return w
}

// wantOnlyExits requires that cross1 can close that position at the last price, and do nothing else.
func (w *world) wantOnlyExits(entered market.Side) {
	w.t.Helper()
	w.pass(time.Second)
	exit := entered.Opposite()
	for _, c := range []struct {
		what string
		side market.Side
		size string
		want risk.Code
	}{
		{"an entry", entered, "1", risk.CodeReduceOnly},
		{"an exit", exit, "10", ""},
		{"a second exit", exit, "10", ""},
		{"a third exit", exit, "9", ""},
		{"a fourth exit", exit, "9", ""},
		{"a fifth exit", exit, "8", ""},
		{"a reversal of the rest", exit, "5", risk.CodeReduceOnly},
		{"the exit of the rest", exit, "4", ""},
	} {
		_, err := w.check(func(in *risk.Intent) { in.Side, in.Qty, in.Price = c.side, qty(c.size), w.quotes[acme].Last })
		if no, _ := errors.AsType[risk.Refusal](err); no.Code != c.want {
			w.t.Errorf("%s: got %v, want %q", c.what, err, c.want)
		}
	}
	for _, l := range w.engine.Latches() {
		if l.Mode != risk.ReduceOnly || !l.KeepsStops(false) {
			w.t.Errorf("kill switch %+v, want REDUCE_ONLY that keeps stops", l)
		}
	}
}

// against moves the price from 100 against a position.
func against(side market.Side, by string) func(*world) {
	return watchAt((px("100") - px(by)*market.Price(side.Sign())).String())
}

func TestOwnKillSwitchesAllowExactlyTheExits(t *testing.T) {
	for _, side := range []market.Side{market.Buy, market.Sell} {
		for name, c := range map[string]struct {
			cause          func(*world)
			cancelsEntries bool
		}{
			"lower loss level":    {against(side, "11"), false},
			"upper loss level":    {against(side, "30"), true},
			"both in turn":        {all(against(side, "11"), against(side, "30"), watchAt("100")), true},
			"upper drawdown":      {all(against(side, "-21"), watchAt("100")), true},
			"repeated executions": {deeds(101, risk.Executed, "cross1"), false},
			"repeated rejects":    {deeds(21, risk.Rejected, "cross1"), false},
			"manual order":        {func(w *world) { w.engine.TripOnManualOrder("A1", "test", w.now) }, false},
		} {
			t.Run(name+"/"+side.String(), func(t *testing.T) {
				w := withFifty(t, side)
				c.cause(w)
				w.wantOnlyExits(side)
				if w.engine.CancelsEntries("A1") != c.cancelsEntries || w.engine.CancelsEntries("A2") {
					t.Errorf("kill switches %+v, want entries cancelled in A1: %t", w.engine.Latches(), c.cancelsEntries)
				}
			})
		}
	}
}

func TestUpperLossLevelLastsUntilReset(t *testing.T) {
	w := withFifty(t, market.Buy)
	all(watchAt("70"), watchAt("70"), watchAt("100"))(w)
	w.pass(time.Second)
	if latches := w.engine.Latches(); len(latches) != 2 {
		t.Fatalf("kill switches %+v, want one for the loss and one for the drawdown", latches)
	}
	w.process(exampleConfig(), nil, 2)
	w.open(1)
	if !w.engine.CancelsEntries("A1") {
		t.Fatal("a restart has ended the upper level")
	}
	if r := w.reset("A1/*/*"); r.Err != nil || w.engine.CancelsEntries("A1") {
		t.Fatalf("reset: %+v; entries are cancelled: %t", r, w.engine.CancelsEntries("A1"))
	}
}

func TestStricterKillSwitchOfOlderReleaseAllowsExits(t *testing.T) {
	for _, old := range []risk.Latch{
		{Scope: risk.AccountScope("A1"), Mode: risk.Closed, Reason: "DAILY_LOSS: 2200, limit 2000"},
		{Scope: risk.AccountScope("A1"), Mode: risk.Closed, Reason: "DRAWDOWN: 4200, limit 4000"},
		{Scope: risk.AccountScope("A1"), Mode: risk.CancelOnly, Reason: "MANUAL_ORDER: order was not placed by this node"},
		{Scope: risk.Scope{Account: "A1", Strategy: "cross1", Instrument: risk.All}, Mode: risk.CancelOnly, Reason: "REPEAT_EXEC: 201"},
		{Scope: risk.Scope{Account: "A1", Strategy: "cross1", Instrument: risk.All}, Mode: risk.CancelOnly, Reason: "REPEAT_REJECT: 21"},
	} {
		old.ID, old.By, old.Origin = "t-n2-1", "risk", "n2"
		for source, arrive := range map[string]func(*world) error{
			"file": func(w *world) error {
				err := risk.SaveLatch(w.trips, old)
				w.process(exampleConfig(), nil, 2)
				w.open(1)
				fill(market.Buy, acme, "50", "100")(w)
				return err
			},
			"member": func(w *world) error {
				_, err := w.engine.Hear(old)
				return err
			},
			"log": func(w *world) error {
				_, err := w.log.Propose(w.t.Context(), risk.TripCommand(old))
				return err
			},
		} {
			t.Run(old.Reason+"/"+source, func(t *testing.T) {
				w := withFifty(t, market.Buy)
				w.pass(time.Second)
				if err := arrive(w); err != nil {
					t.Fatal(err)
				}
				w.wantOnlyExits(market.Buy)
			})
		}
	}
}
