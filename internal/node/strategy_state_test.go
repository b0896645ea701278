package node_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config/overrides"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// obedient runs the test's commands, and has no state.
type obedient struct {
	Profit int
	rig    *stateRig
}

func (s *obedient) OnStart(c *strategy.Context, _ strategy.Start) error {
	if s.rig.broken.Load() {
		return errors.New("planted")
	}
	c.Every("poll", 100*time.Millisecond)
	return nil
}

func (s *obedient) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	if f := s.rig.command.Swap(nil); f != nil {
		(*f)(c, c.Instruments()[0])
	}
	return nil
}

// averager buys one share at a time until it has counted stateRig.slices.
type averager struct {
	obedient
	bought int64
}

func (s *averager) OnTimer(c *strategy.Context, t strategy.Timer) error {
	if i := c.Instruments()[0]; s.bought < s.rig.slices.Load() && !slices.ContainsFunc(c.Working(i), func(w strategy.Working) bool { return w.Side == market.Buy }) {
		c.Buy(i, market.Unit)
	}
	return s.obedient.OnTimer(c, t)
}

func (s *averager) OnFill(_ *strategy.Context, f strategy.Fill) error {
	if f.Side == market.Buy {
		s.bought++
	}
	return nil
}

func (s *averager) Snapshot() ([]byte, error) { return json.Marshal(s.bought) }

func (s *averager) Restore(b []byte) error {
	if s.rig.refuses.Load() {
		return errors.New("planted")
	}
	return json.Unmarshal(b, &s.bought)
}

// slicer counts a share when it orders it, and records the ends of its bars.
type slicer struct {
	obedient
	strategy.Saved[struct {
		Sent int64
		Bars []int64
	}]
}

func (s *slicer) OnTimer(c *strategy.Context, t strategy.Timer) error {
	if i := c.Instruments()[0]; s.State.Sent < s.rig.slices.Load() && len(c.Working(i)) == 0 {
		s.State.Sent++
		c.Buy(i, market.Unit)
	}
	return s.obedient.OnTimer(c, t)
}

func (s *slicer) OnBar(_ *strategy.Context, b feeds.Bar) error {
	s.State.Bars = append(s.State.Bars, b.End.Time().Unix())
	s.rig.bars.Store(new(slices.Clone(s.State.Bars)))
	return nil
}

// stateRig is a cluster in which s1 trades ACME in A1.
type stateRig struct {
	*fleet
	slices          atomic.Int64
	bars            atomic.Pointer[[]int64]
	refuses, broken atomic.Bool
	command         atomic.Pointer[func(*strategy.Context, market.Instrument)]
}

var scopeOfS1 = risk.Scope{Account: "A1", Strategy: "s1", Instrument: risk.All}

// holdingThree runs test once the strategy has bought three shares.
func holdingThree(t *testing.T, use string, test func(*stateRig)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &stateRig{}
		r.fleet = newFleet(t, func(w *fleet) {
			w.mayBeApart, w.defs = true, []strategy.Def{
				strategy.Define("obedient", func() *obedient { return &obedient{rig: r} }),
				strategy.Define("slicer", func() *slicer { return &slicer{obedient: obedient{rig: r}} }),
				strategy.Define("averager", func() *averager { return &averager{obedient: obedient{rig: r}} }),
			}
			w.set = append(w.set, "risk.controls.phases.continuous=[limit, market, stop]", "orders.keep_stops=true",
				"strategies[0]={name: s1, use: "+use+", account: A1, feeds: [sim], instruments: [ACME]}")
		})
		n1 := r.node("n1")
		r.until("an open gate", func() bool { return n1.Risk.Gatez(n1.Now(), "").Mode == risk.Open })
		r.untilInSync("A1", "n2", "n3")
		r.slices.Store(3)
		if use == "obedient" {
			r.aimAt(3)
		}
		r.want("holds 3")
		test(r)
	})
}

func (r *stateRig) owner() fleetNode { return r.ownerOf("A1") }

func (r *stateRig) do(f func(*strategy.Context, market.Instrument)) {
	r.command.Store(&f)
	r.until("the command", func() bool { return r.command.Load() == nil })
	<-time.After(200 * time.Millisecond)
}

func (r *stateRig) aimAt(shares market.Qty) {
	r.do(func(c *strategy.Context, i market.Instrument) { c.Target(i, shares*market.Unit) })
}

func (r *stateRig) protect() {
	r.do(func(c *strategy.Context, i market.Instrument) { c.Sell(i, 3*market.Unit, strategy.StopAt(97e9)) })
}

func (r *stateRig) crash() { r.do(func(*strategy.Context, market.Instrument) { panic("planted") }) }

func (r *stateRig) restart() {
	id := r.owner().ID
	r.stopAtOnce(id)
	r.Start(id)
}

func (r *stateRig) setProfit(profit int, keep bool, want string) {
	r.t.Helper()
	result, _, err := r.node("n4").SetParams(r.t.Context(),
		control.ParamsRequest{Target: "s1", Params: fmt.Sprint("profit: ", profit), KeepState: &keep})
	mustSucceed(r.t, err)
	wantContains(r.t, jsonOf(r.t, result), `"saved_state":"`+want+`"`, fmt.Sprintf(`"overrides":"{profit: %d}"`, profit))
}

func (r *stateRig) reset(k risk.Scope) {
	r.t.Helper()
	_, err := r.node("n4").Reset(r.t.Context(), control.ResetRequest{Scope: k.String(), Reason: "checked"})
	mustSucceed(r.t, err)
}

func (r *stateRig) tripAndReset(k risk.Scope) {
	n4 := r.node("n4")
	l, err := n4.Risk.Trip(risk.TripRequest{Scope: k, Reason: "test"}, n4.Now())
	mustSucceed(r.t, err)
	r.until("the kill switch", func() bool { return n4.Risk.Committed(l.ID) })
	r.reset(k)
}

// want lets the cluster settle, and compares the exchange's position and open orders.
func (r *stateRig) want(want string) {
	r.t.Helper()
	<-time.After(3 * time.Second)
	var held, open market.Qty
	leaves := map[string]market.Qty{}
	for _, line := range r.exchanges["A1"].Ledger() {
		if l, is := line.(*sim.ExposureLine); is && l.Account == "A1" {
			held = l.Pos
		}
		if l, is := line.(*sim.SendLine); is && l.Account == "A1" && l.Leaves != nil {
			leaves[l.OID] = *l.Leaves
		}
	}
	for _, qty := range leaves {
		open += qty
	}
	got := "holds " + held.String()
	if open != 0 {
		got += ", stop " + open.String()
	}
	if slices.ContainsFunc(r.node("n4").Risk.Latches(), risk.Latch.Suspends) {
		got += ", suspended"
	}
	for _, x := range r.owner().Targets.List("A1").Unreached {
		got += ", " + x.Kind + " ended " + x.Reason
	}
	if got != want {
		r.t.Fatalf("%s, want %s", got, want)
	}
}

// A node that applies two changes at once sees the same parameters, and only more states to keep.
func TestStateReturnsIfParametersAreUndoneAndRepeatedAtOnce(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		r.protect()
		r.setProfit(3, false, "discarded")
		r.want("holds 3, stop 3, suspended")
		n, params := r.owner(), "{profit: 3}"
		kept := []string{hosting.ParamsFingerprint(n.Plan().Strategies[0], ""), hosting.ParamsFingerprint(n.Plan().Strategies[0], params)}
		mustSucceed(r.t, n.Risk.Tell(risk.SetParams{
			Strategy: "s1", Text: overrides.Join(params, kept), Revision: n.Risk.Params("s1", nil).Revision, Done: func(error) {},
		}))
		r.want("holds 3, stop 3, suspended")
		r.reset(scopeOfS1)
		r.slices.Store(4)
		r.want("holds 4, stop 3")
	})
}

func TestOtherParametersSuspendUntilTheOldOnesReturn(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		r.protect()
		r.setProfit(3, false, "discarded")
		r.want("holds 3, stop 3, suspended")
		wantContains(r.t, strings.Join(r.owner().status().Warnings, "\n"), "STATE_LOST", "other parameters", "reset --scope 'A1/s1/*'")
		if len(r.Disk(r.owner().ID).Bytes("snapshots/s1.snapshot.aside-1")) == 0 {
			r.t.Error("the state was not kept for inspection")
		}
		r.setProfit(0, false, "unknown")
		r.setProfit(3, true, "unknown")
		r.want("holds 3, stop 3, suspended")
		r.reset(scopeOfS1)
		r.slices.Store(4)
		r.want("holds 4, stop 3")
	})
}

func (r *stateRig) wantListed(want ...string) {
	r.t.Helper()
	wantContains(r.t, jsonOf(r.t, r.owner().Strategies()), want...)
}

func TestRecoveredJobCompletesWithAllBars(t *testing.T) {
	holdingThree(t, "slicer, bars: 1s, bar_prices: mid", func(r *stateRig) {
		r.setProfit(3, false, "discarded")
		r.want("holds 3, suspended")
		r.wantListed(`"suspended":true`, "has NOT recovered")
		r.slices.Store(6)
		r.setProfit(0, false, "unknown")
		r.want("holds 3, suspended")
		r.wantListed("has its saved state back")
		if b := *r.bars.Load(); len(b) < 8 || b[len(b)-1]-b[0] != int64(len(b)-1) {
			r.t.Errorf("bars end at %v, want one each second", b)
		}
		r.restart()
		r.want("holds 3, suspended")
		r.reset(scopeOfS1)
		r.want("holds 6")
	})
}

func TestFailedRecoveryIsReported(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		r.setProfit(3, false, "discarded")
		r.want("holds 3, suspended")
		r.aimAt(2)
		for _, profit := range []int{0, 3} { // 3 restores the state that replaced the lost one
			r.setProfit(profit, false, "unknown")
			r.want("holds 2, suspended")
			r.wantListed("has NOT recovered")
		}
	})
}

func TestParameterMovesToTheFileWithItsState(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		s1 := control.Operation{Target: "s1"}
		result, _, err := r.owner().SetParams(r.t.Context(), control.ParamsRequest{
			Operation: s1, Params: "profit: 3", KeepState: new(false), DryRun: true,
		})
		mustSucceed(r.t, err)
		wantContains(r.t, jsonOf(r.t, result), `"saved_state":"discarded"`, `"changed":false`)
		r.want("holds 3")
		r.setProfit(3, true, "kept")
		r.restartAll("strategies[0].params={profit: 3}")
		r.want("holds 3")
		_, _, err = r.owner().SetParams(r.t.Context(), control.ParamsRequest{Operation: s1, Clear: true})
		mustSucceed(r.t, err)
		r.restart()
		r.want("holds 3")
	})
}

func TestOtherParametersInTheFileKeepTheState(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		r.protect()
		r.restartAll("strategies[0].params={profit: 3}")
		r.want("holds 3, stop 3")
		r.slices.Store(4)
		r.want("holds 4, stop 3")
	})
}

func TestStateThatRestoreRejectsWithOtherParametersSuspends(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		r.protect()
		r.refuses.Store(true)
		r.setProfit(3, true, "kept")
		r.slices.Store(4)
		r.want("holds 3, stop 3, suspended")
	})
}

func TestKeptChangeRecoversADiscardedState(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		r.setProfit(3, false, "discarded")
		r.want("holds 3, suspended")
		r.setProfit(4, true, "unknown")
		r.want("holds 3, suspended")
		r.wantListed("has its saved state back")
	})
}

func TestKeptStateSurvivesPanicsAndAFailover(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		r.crash()
		r.crash()
		r.want("holds 3")
		r.Kill("n1")
		r.setProfit(2, true, "kept")
		r.setProfit(3, true, "kept")
		r.slices.Store(4)
		r.want("holds 4")
	})
}

func TestResetAcceptsTheFreshState(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		r.refuses.Store(true)
		r.crash()
		r.want("holds 3, suspended")
		r.refuses.Store(false)
		r.slices.Store(1)
		r.reset(scopeOfS1)
		r.want("holds 4")
		r.restart()
		r.want("holds 4")
	})
}

func TestFlatStrategyStartsAfresh(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		r.aimAt(0)
		r.do(func(c *strategy.Context, i market.Instrument) { c.Buy(i, market.Unit, strategy.Limit(98e9)) })
		r.setProfit(3, false, "discarded")
		r.want("holds 3")
	})
}

func TestLostRecordsSuspend(t *testing.T) {
	for name, lose := range map[string]func(*stateRig){
		"takeover": func(r *stateRig) {
			r.Link.DropCopies("n2/A1", "n3/A1")
			r.unlistAllBut("A1")
			r.Kill("n1")
			<-time.After(2 * time.Second)
		},
		"repair": func(r *stateRig) {
			mustSucceed(r.t, risk.SaveLatch(r.Trips(r.owner().ID),
				risk.Latch{ID: node.RepairLatch + "1", Scope: risk.AccountScope("A1"), Mode: risk.CancelOnly, At: market.StampOf(time.Now())}))
			r.restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			holdingThree(t, "averager", func(r *stateRig) {
				lose(r)
				r.want("holds 3, suspended")
				r.reset(risk.AccountScope("A1"))
				r.want("holds 3, suspended")
				_, _, err := r.owner().Flatten(r.t.Context(), control.FlattenRequest{Scope: "A1/s1/*", WaitMS: 5000})
				mustSucceed(r.t, err)
				r.want("holds 0, suspended")
			})
		})
	}
}

func TestStateSurvivesSwitchingContinuity(t *testing.T) {
	tier.Long(t)
	holdingThree(t, "averager", func(r *stateRig) {
		for _, on := range []string{"false", "false", "true", "true"} {
			r.restartAll("strategies[0].continuity=" + on)
			r.want(fmt.Sprint("holds ", r.slices.Add(1)))
			names, _ := r.Disk(r.owner().ID).List("snapshots")
			// A member that stops after the quorum has gone records that in the same directory.
			names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "clean-stop.") })
			if (len(names) == 0) != (on == "true") {
				r.t.Errorf("continuity %s leaves the files %q", on, names)
			}
		}
	})
}

func TestStrategyThatGainsStateIsNotSuspended(t *testing.T) {
	holdingThree(t, "obedient", func(r *stateRig) {
		r.slices.Store(1)
		r.restartAll("strategies[0].use=averager")
		r.want("holds 4")
	})
}

func TestWaitingTargetResumesUnlessIntervened(t *testing.T) {
	tier.Long(t)
	whileDown := func(k risk.Scope) func(*stateRig) {
		return func(r *stateRig) {
			r.setMembers("n4", "n1 n2 n3") // the kill switch needs a quorum
			r.Kill("n2")
			r.Kill("n3")
			r.Kill("n1")
			r.tripAndReset(k)
			r.Start("n1")
		}
	}
	for name, c := range map[string]struct {
		target market.Qty
		then   func(*stateRig)
		want   string
	}{
		"restart":           {5, func(r *stateRig) { r.restart() }, "holds 5"},
		"panic":             {0, (*stateRig).crash, "holds 0"},
		"kill switch":       {0, whileDown(scopeOfS1), "holds 3, exit ended TRIPPED"},
		"other kill switch": {0, whileDown(risk.AccountScope("A2")), "holds 0"},
		"exit, parameters":  {0, func(r *stateRig) { r.setProfit(3, false, "none") }, "holds 0"},
		"entry, parameters": {5, func(r *stateRig) { r.setProfit(3, false, "none") }, "holds 3, entry ended strategy_changed"},
		"entry, kept state": {5, func(r *stateRig) { r.setProfit(3, true, "none") }, "holds 3, entry ended strategy_changed"},
		"drain": {5, func(r *stateRig) {
			_, _, err := r.owner().Drain(r.t.Context(), control.DrainRequest{})
			if l := r.node("n1").Targets.List("A1"); err != nil || len(l.Waiting)+len(l.Unreached) > 0 {
				r.t.Errorf("the drained node lists %+v; error %v", l, err)
			}
		}, "holds 5"},
		"failed starts on one node": {0, func(r *stateRig) {
			r.broken.Store(true)
			r.crash()
			r.until("the yield", func() bool { return len(r.node("n2").OwnedAccounts()) > 0 })
			r.broken.Store(false)
		}, "holds 0"},
		"crash loop": {0, func(r *stateRig) {
			r.setMembers("n4", "n1 n2 n3") // with a standby, the account would move
			r.Kill("n2")
			r.Kill("n3")
			r.broken.Store(true)
			r.crash()
			r.until("the stand-in", func() bool { return r.Log.Count("event=stand_in") > 0 })
		}, "holds 0"},
		"stop while down": {0, func(r *stateRig) {
			r.broken.Store(true)
			r.crash()
			_, _, err := r.owner().StopStrategy(r.t.Context(), control.StopRequest{Operation: control.Operation{Target: "s1"}})
			mustSucceed(r.t, err)
		}, "holds 3, exit ended strategy_stopped"},
	} {
		t.Run(name, func(t *testing.T) {
			holdingThree(t, "obedient", func(r *stateRig) {
				r.tripAndReset(scopeOfS1) // before the request, so it does not count
				r.exchanges["A1"].SetAuction(true)
				<-time.After(2 * nodetest.QuoteEvery)
				r.aimAt(c.target)
				c.then(r)
				r.want("holds 3" + c.want[len("holds 3"):])
				r.exchanges["A1"].SetAuction(false)
				r.want(c.want)
				if len(r.owner().Risk.Records().List("intervention/")) == 0 {
					r.t.Error("the kill switch would not survive a compaction of the Raft log")
				}
			})
		})
	}
}

func TestExitOfASuspendedStrategySurvivesARestart(t *testing.T) {
	holdingThree(t, "averager", func(r *stateRig) {
		r.slices.Store(0)
		r.exchanges["A1"].SetAuction(true)
		r.setProfit(3, false, "discarded")
		r.want("holds 3, suspended")
		r.aimAt(0)
		r.restart()
		r.exchanges["A1"].SetAuction(false)
		r.want("holds 0, suspended")
	})
}
