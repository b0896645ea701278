package node_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// diarist is a puppet whose state lists the main order events that it has handled.
type diarist struct {
	puppet
	diary string
	shown *string
}

func (d *diarist) Snapshot() ([]byte, error) { return []byte(d.diary), nil }

func (d *diarist) Restore(b []byte) error {
	d.diary, *d.shown = string(b), string(b)
	return nil
}

func (d *diarist) OnOrder(_ *strategy.Context, e strategy.OrderEvent) error {
	if slices.Contains([]string{"accepted", "fill", "cancelled", "closed", "refused", "unsent"}, e.Kind) {
		d.diary += fmt.Sprint(e.Kind, e.Qty, " ")
		*d.shown = d.diary
	}
	return nil
}

type diaryRig struct {
	stopRig
	user  *diarist
	diary string
}

func (r *diaryRig) boot() {
	r.diary = ""
	r.start(strategy.Define("script", func() *diarist {
		r.user = &diarist{puppet: puppet{of: func(string) *puppetState { return r.s1 }}, shown: &r.diary}
		return r.user
	}), "risk.controls.phases.continuous=[limit, market, stop]", "strategies[0].params.steps=[s1]", "orders.keep_stops=true")
	r.run(3)
}

func TestOrderEventsAreHandledOnceAcrossRestarts(t *testing.T) {
	for name, interrupt := range map[string]func(*diaryRig){
		"none":  func(*diaryRig) {},
		"panic": func(r *diaryRig) { r.crash(r.s1) },
		"kill":  (*diaryRig).boot,
		"order manager": func(r *diaryRig) {
			r.must(r.sys.StopActor(node.ActorPath(node.VenuesPath, "A1", "orders"), 0))
			r.run(5)
		},
	} {
		for _, delay := range []float64{0.001, 1.5} { // before and after the commit
			t.Run(fmt.Sprint(name, " ", delay), func(t *testing.T) {
				r := &diaryRig{stopRig: stopRig{venueRig: stoppedVenueRig(t), s1: &puppetState{}}}
				r.boot()
				r.do(r.s1, func(c *strategy.Context, i market.Instrument) {
					c.Buy(i, 5*market.Unit)
					sellStop(c, i, 5, 92)
				})
				interrupt(r) // the exit policy leaves both
				r.fill()
				r.run(delay)
				interrupt(r)
				r.venueCancels(plainStop)
				r.boot()
				r.wantWorking(plainStop)
				if want := "accepted5 accepted5 fill5 closed5 accepted5 "; r.diary != want || r.holds["ACME"] != 5*market.Unit {
					t.Errorf("the strategy has handled %q and holds %v, want %q", r.diary, r.holds, want)
				}
			})
		}
	}
}

func TestCommitAddsNoSyncToItsOrder(t *testing.T) {
	r := &diaryRig{stopRig: stopRig{venueRig: stoppedVenueRig(t), s1: &puppetState{}}}
	r.boot()
	var before uint64
	r.s1.next = func(c *strategy.Context, i market.Instrument) {
		before, r.user.diary = r.node.OpenedJournal().Batches(), strings.Repeat("x", 1<<10)
		c.Buy(i, market.Unit)
	}
	r.must(r.sys.Drive(t.Context(), func() bool { return len(r.working)+len(r.refused) > 0 }))
	if got := r.node.OpenedJournal().Batches() - before; got != 1 {
		t.Errorf("%d syncs before the order left, want 1", got)
	}
}

func TestShutdownLetsCommittedOrderFill(t *testing.T) {
	r := &diaryRig{stopRig: stopRig{venueRig: stoppedVenueRig(t), s1: &puppetState{}}}
	r.boot()
	r.s1.next = func(c *strategy.Context, i market.Instrument) {
		r.node.Shutdown()
		c.Buy(i, market.Unit)
		r.s1.next = func(*strategy.Context, market.Instrument) { t.Error("the strategy ran during the shutdown") }
	}
	r.run(0.3)
	r.fill()
	r.run(0.5)
	r.s1.next = nil
	if r.boot(); r.diary != "accepted1 fill1 closed1 " || r.holds["ACME"] != market.Unit {
		t.Errorf("the strategy has handled %q and holds %v, want one share", r.diary, r.holds)
	}
}

// pairBuyer buys n shares of each instrument at step n, without looking at the gate after the first.
type pairBuyer struct {
	steps, fills byte
	job          *pairJob
}

type pairJob struct{ limit, steps, fills atomic.Int64 }

func (s *pairBuyer) Snapshot() ([]byte, error) { return []byte{s.steps, s.fills}, nil }

func (s *pairBuyer) Restore(b []byte) error {
	s.steps, s.fills = b[0], b[1]
	return nil
}

func (s *pairBuyer) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("step", 100*time.Millisecond)
	return nil
}

func (s *pairBuyer) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	closed := func(i market.Instrument) bool { return c.Gate(i).Mode != risk.Open }
	if int64(s.steps) < s.job.limit.Load() && (s.steps > 0 || !slices.ContainsFunc(c.Instruments(), closed)) {
		s.steps++
		for _, i := range c.Instruments() {
			c.Buy(i, market.Qty(s.steps)*market.Unit)
		}
	}
	s.job.steps.Store(int64(s.steps))
	s.job.fills.Store(int64(s.fills))
	return nil
}

func (s *pairBuyer) OnFill(_ *strategy.Context, f strategy.Fill) error {
	s.fills += byte(f.Qty / market.Unit)
	return nil
}

func TestJobInTwoAccountsFinishesExactly(t *testing.T) {
	for name, interrupt := range map[string]func(*fleet){
		"move and back": func(w *fleet) {
			w.move("n1", "A1", "n2")
			<-time.After(150 * time.Millisecond)
			w.move("n2", "A1", "n1")
		},
		"restart": func(w *fleet) {
			w.stopAtOnce("n1")
			w.Start("n1")
		},
		"failover": func(w *fleet) { w.Kill("n1") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var job pairJob
				w := newFleet(t, func(w *fleet) {
					w.defs = []strategy.Def{strategy.Define("pair", func() *pairBuyer { return &pairBuyer{job: &job} })}
					w.set = append(w.set, "strategies[0].use=pair")
				})
				<-time.After(2 * time.Second)
				w.untilInSync("A1", "n2", "n3")
				w.untilInSync("A2", "n2", "n3")
				job.limit.Store(8)
				w.until("two steps", func() bool { return job.steps.Load() >= 2 })
				interrupt(w)
				w.until("all steps", func() bool { return job.steps.Load() == 8 })
				<-time.After(time.Second)
				var bought [2]market.Qty
				for i, a := range []market.Account{"A1", "A2"} {
					for _, qty := range w.exchanges[a].Positions(a) {
						bought[i] += qty / market.Unit
					}
				}
				if bought != [2]market.Qty{36, 36} || job.fills.Load() != 72 {
					t.Errorf("the venues sold %d and the strategy counted %d, want 36 each", bought, job.fills.Load())
				}
			})
		})
	}
}

func TestStateFollowsAChangeOfTheFirstAccount(t *testing.T) {
	for _, continuity := range []string{"true", "false"} {
		t.Run("continuity "+continuity, func(t *testing.T) {
			tradingAtHome(t, nil, func(t *testing.T, w *fleet) {
				w.set = append(w.set, "strategies[0].continuity="+continuity)
				w.restartAll("strategies[0].accounts=[A2, A1]")
				if got := w.nextStart("n1"); got.route != "n1 " || got.positions != 2 {
					t.Errorf("the strategy started with %+v, want the state and both positions of its first run", got)
				}
				w.Pass(3 * time.Second)
				if latches := w.node("n1").Risk.Latches(); len(latches) > 0 {
					t.Errorf("got the kill switches %+v, want none", latches)
				}
			})
		})
	}
}
