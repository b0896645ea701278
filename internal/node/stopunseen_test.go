package node_test

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

// wantLimit checks the mode, and the control whose kill switch is active, if any.
func (r *stopRig) wantLimit(mode risk.Mode, control risk.Code) {
	r.t.Helper()
	latches := r.node.Risk.Latches()
	tripped := len(latches) == 1 && strings.HasPrefix(latches[0].Reason, string(control)+":")
	if r.mode() != mode || control != "" && !tripped || control == "" && len(latches) > 0 {
		r.t.Fatalf("mode %s with the kill switches %v, want %s and %q", r.mode(), latches, mode, control)
	}
}

// The rig holds 8 shares from 100. If both stops fill at their prices, it loses 67.
func TestLossLimitsWhileConnectionIsSilentlyDead(t *testing.T) {
	atStop := func(o sim.Report) market.Price { return o.StopPx }
	afterGap := func(sim.Report) market.Price { return 70 * rigDollar }
	const daily, drawdown = `risk.limits[1].daily_loss_reduce="100"`, `risk.limits[1].drawdown_reduce="100"`
	for name, c := range map[string]struct {
		limit      string
		fill       func(sim.Report) market.Price // nil if the stops do not fill
		path       []market.Price
		meanwhile  risk.Mode
		afterwards risk.Code
	}{
		"no false loss":          {daily, atStop, []market.Price{90, 70}, risk.ReduceOnly, ""},
		"no false peak":          {drawdown, atStop, []market.Price{90, 130}, risk.Open, ""},
		"gap through the stop":   {daily, afterGap, []market.Price{70, 100}, risk.ReduceOnly, risk.CodeDailyLoss},
		"loss that has passed":   {daily, nil, []market.Price{70, 100}, risk.ReduceOnly, risk.CodeDailyLoss},
		"drawdown from new peak": {drawdown, nil, []market.Price{90, 130, 110}, risk.ReduceOnly, risk.CodeDrawdown},
	} {
		t.Run(name, func(t *testing.T) {
			r := newStopRig(t, c.limit)
			r.ignores = []sim.RequestKind{sim.NewOrder, sim.CancelOrder, sim.MassStatus, sim.StatusRequest, sim.Positions}
			var fills []sim.Report
			for _, stop := range []string{plainStop, bracketStop} {
				if r.first(stop); c.fill != nil {
					r.working[0].Price = c.fill(r.working[0])
					fills = append(fills, r.execute())
				}
			}
			for _, dollars := range c.path {
				r.mid = dollars * rigDollar
				r.run(0.5)
			}
			r.wantLimit(c.meanwhile, "")

			r.disconnect()
			r.run(3)
			r.ignores = nil
			for _, f := range fills {
				r.send("A1", f)
			}
			r.log.Reset()
			if r.run(15); c.afterwards == "" {
				r.wantLimit(risk.Open, "")
			} else if r.wantLimit(risk.ReduceOnly, c.afterwards); r.logged("to=OPEN") {
				t.Error("the account opened before the kill switch")
			}
		})
	}
}

func TestLossBeyondStopTripsOnceItIsCertain(t *testing.T) {
	t.Run("the venue reports the stop as open", func(t *testing.T) {
		r := newStopRig(t, `risk.limits[1].daily_loss_reduce="100"`)
		r.mid = 70 * rigDollar
		r.run(0.25)
		r.wantLimit(risk.ReduceOnly, risk.CodeDailyLoss)
		if r.run(1); r.received[sim.StatusRequest] != 1 {
			t.Errorf("%d status requests, want 1", r.received[sim.StatusRequest])
		}
	})
	t.Run("the limit is exceeded at the stop prices too", func(t *testing.T) {
		r := newStopRig(t, `risk.limits[1].daily_loss_reduce="60"`, `risk.limits[1].daily_loss_close="100"`)
		r.ignores = []sim.RequestKind{sim.CancelOrder, sim.MassCancel, sim.MassStatus, sim.StatusRequest, sim.Positions}
		r.mid = 70 * rigDollar
		r.run(0.5)
		r.wantLimit(risk.ReduceOnly, risk.CodeDailyLoss)
		if l := r.node.Risk.Latches()[0]; l.Mode != risk.ReduceOnly || r.received[sim.CancelOrder] == 0 {
			t.Errorf("kill switch %v and %d cancels, want REDUCE_ONLY and the cancel of the bid", l, r.received[sim.CancelOrder])
		}
	})
}
