package node_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	views "github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// modelled is a pulse that needs a file to start. With Bid, it only keeps one bid at the venue.
type modelled struct {
	Bid bool

	pulse  pulse
	exists func() bool
}

func (s *modelled) OnStart(c *strategy.Context, start strategy.Start) error {
	if !s.exists() {
		return errors.New("open model.bin: no such file")
	}
	return s.pulse.OnStart(c, start)
}

func (s *modelled) OnTimer(c *strategy.Context, t strategy.Timer) error {
	if !s.Bid {
		return s.pulse.OnTimer(c, t)
	}
	if i := c.Instruments()[0]; len(c.Working(i)) == 0 {
		c.Buy(i, 7*market.Unit, strategy.Limit(98.15e9))
	}
	return nil
}

// watchedFleet is a fleet with a pager, whose strategy s1 holds both positions with their stops.
type watchedFleet struct {
	*fleet
	hook    *webhook
	lacking sync.Map // the nodes that lack the model
}

// watching runs test on a watchedFleet, after change has adjusted it. change may be nil.
func watching(t *testing.T, change func(*fleet), test func(t *testing.T, w *watchedFleet)) {
	t.Parallel()
	w := &watchedFleet{hook: newWebhook(t)}
	synctest.Test(t, func(t *testing.T) {
		w.fleet = newFleet(t, func(f *fleet) {
			w.hook.attach(f)
			f.keepsOrders = true
			f.Defs = w.defsOf
			f.set = append(f.set, "strategies[0].use=modelled", "risk.controls.phases.continuous=[limit, market, stop]",
				"venues[0].session.cancel_on_disconnect=false", "venues[1].session.cancel_on_disconnect=false")
			if change != nil {
				change(f)
			}
		})
		w.untilStops("ACME 1", "BOLT 1")
		for _, a := range []market.Account{"A1", "A2"} {
			w.untilInSync(a, w.node("n1").FailoverOrder(a)[1:]...)
		}
		test(t, w)
		w.untilStops("ACME 1", "BOLT 1")
		if got := w.exchanges["A1"].Positions("A1"); len(got) != 1 || got["ACME"] != market.Unit {
			t.Errorf("A1 holds %v, want 1 ACME", got)
		}
	})
}

func setting(keys ...string) func(*fleet) {
	return func(f *fleet) { f.set = append(f.set, keys...) }
}

func (w *watchedFleet) defsOf(p *nodetest.Process) []strategy.Def {
	exists := func() bool {
		_, lacks := w.lacking.Load(p.ID)
		return !lacks
	}
	return []strategy.Def{
		strategy.Define("modelled", func() *modelled { return &modelled{pulse: pulse{Qty: market.Unit}, exists: exists} }),
		strategy.Define("pulse", func() *pulse { return &pulse{Qty: market.Unit} }),
	}
}

// wantOwners checks which nodes have owned A1 so far.
func (w *watchedFleet) wantOwners(want string) {
	w.t.Helper()
	var owners []string
	for line := range strings.Lines(w.Log.String()) {
		if _, rest, _ := strings.Cut(line, `now owns the account" member=`); strings.Contains(rest, "account=A1") {
			owners = append(owners, rest[:len("n1")])
		}
	}
	if got := strings.Join(owners, " "); got != want {
		w.t.Errorf("A1 was owned by %s, want %s", got, want)
	}
}

// wantPages checks that each page so far contains its text.
func (w *watchedFleet) wantPages(want ...string) {
	w.t.Helper()
	got := slices.DeleteFunc(w.hook.received("page"), func(page string) bool {
		return strings.Contains(page, "n4 lacks the metrics") // it has no account
	})
	if !slices.EqualFunc(got, want, strings.Contains) {
		w.t.Errorf("the pages are %q, want %q", got, want)
	}
}

func (w *watchedFleet) wantOrdersFlow() {
	w.t.Helper()
	if gap := w.longestGap(func() {}); gap > 4*pulseEvery {
		w.t.Errorf("no order reached the exchange for %v", gap)
	}
}

// summary returns what `failshut status` prints on a node.
func (w *watchedFleet) summary(id string) string {
	for _, p := range w.Running() {
		p.Admin.ServeForwarded(nil) // for the queries of the firm view
	}
	p := w.node(id)
	firm := jsonOf(w.t, p.Firm(w.t.Context())) // first, because it also fetches the alerts
	text, _ := views.StatusSummary([]byte(jsonOf(w.t, p.status())), []byte(firm))
	return string(text)
}

func (w *watchedFleet) drain(id string, r control.DrainRequest) (result string, drained bool) {
	w.t.Helper()
	answer, drained, err := w.node(id).Drain(w.t.Context(), r)
	mustSucceed(w.t, err)
	return jsonOf(w.t, answer), drained
}

// After two restarts, both accounts are on the only node with the old file.
func TestRollingChangeNeedsNoOperator(t *testing.T) {
	tier.Long(t)
	bidder := []string{
		"strategies[1]={name: s2, use: modelled, account: A1, feeds: [sim], instruments: [ACME], params: {bid: true}}",
		"risk.controls.entitlements[0].strategies[1]=s2", "strategies[0].use=pulse",
	}
	for name, change := range map[string]string{
		"setting":   "venues[0].rate.cancels=40",
		"parameter": `strategies[0].params={qty: "2"}`,
	} {
		t.Run(name, func(t *testing.T) {
			watching(t, setting(bidder...), func(t *testing.T, w *watchedFleet) {
				w.set = append(w.set, change)
				gap := w.longestGap(func() {
					w.restart("n1")
					w.restart("n2")
					w.Pass(5 * time.Second)
					w.wantOrdersFlow()
					wantContains(t, w.summary("n4"), "2 of 2 accounts trading", "n3 had a configuration that differs")
					w.restart("n3")
				})
				if gap > time.Second {
					t.Errorf("the account paused for %v", gap)
				}
				for _, o := range w.orders() {
					if o.Qty == 7*market.Unit && o.Leaves == 0 {
						t.Errorf("the resting bid has ended: %+v", o)
					}
				}
				w.Pass(20 * time.Second)
				w.wantPages()
			})
		})
	}
}

func TestDrainMeetsAYield(t *testing.T) {
	watching(t, nil, func(t *testing.T, w *watchedFleet) {
		w.set = append(w.set, "venues[0].rate.cancels=40")
		w.restart("n1")
		w.drain("n2", control.DrainRequest{})
		w.Kill("n2")
		w.Start("n2")
		w.Poll = time.Millisecond
		w.until("n3 differs", func() bool { return w.node("n3").ConfigCheck().Differs("n3", "A1") })
		if result, drained := w.drain("n3", control.DrainRequest{KeepStandby: true}); !drained {
			t.Errorf("the drain failed: %s", result)
		}
		w.wantOrdersFlow()
	})
}

func TestAccountLeavesANodeWhereItsStrategyCannotStart(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		fault  func(*watchedFleet)
		owners string
	}{
		"drain": {func(w *watchedFleet) {
			result, drained := w.drain("n1", control.DrainRequest{})
			if drained || !strings.Contains(result, "a failed start of strategy s1") {
				w.t.Errorf("the drain answered %s, want it to fail because of s1", result)
			}
		}, "n1 n2 n1"},
		"failover": {func(w *watchedFleet) { w.Kill("n1") }, "n1 n2 n3"},
	} {
		t.Run(name, func(t *testing.T) {
			watching(t, nil, func(t *testing.T, w *watchedFleet) {
				w.lacking.Store("n2", true)
				c.fault(w)
				w.Pass(10 * time.Second)
				w.wantOrdersFlow()
				w.Pass(20 * time.Second)
				w.wantOwners(c.owners)
				wantContains(t, w.summary("n4"), "n2 had a failed start of strategy s1")
				if len(w.hook.received("page")) == 0 {
					t.Error("nothing has paged")
				}
			})
		})
	}
}

func TestStrategyThatStartsNowherePagesOnce(t *testing.T) {
	tier.Long(t)
	watching(t, nil, func(t *testing.T, w *watchedFleet) {
		for _, id := range w.Members {
			w.lacking.Store(id, true)
		}
		w.node("n1").Reload("s1")
		w.Pass(80 * time.Second) // longer than a bar
		w.wantOwners("n1 n2 n3")
		w.wantPages("firing: Strategy s1 for account A1 on ")
		const down = "Strategy s1 for account A1 on n3 is down: its start failed: "
		wantContains(t, w.summary("n4"), down, "no such file", "FailshutStrategyDown")

		w.lacking.Clear()
		w.Pass(90 * time.Second) // the next start may be a minute away, and its notification follows
		w.wantOrdersFlow()
		w.wantOwners("n1 n2 n3")
		w.wantPages("firing", "resolved")
		if got := w.summary("n4"); strings.Contains(got, "is down") || strings.Contains(got, "standby node") {
			t.Errorf("the status still warns:\n%s", got)
		}
	})
}

const defaultRedial = "venues[0].session.connect={base: 250ms, cap: 30s, spread: 1s}"

func TestRefusedLogonsCauseOneRoundAndOnePage(t *testing.T) {
	tier.Long(t)
	t.Run("default", func(t *testing.T) { testRefusedLogons(t, defaultRedial) })
	t.Run("single logon", func(t *testing.T) {
		testRefusedLogons(t, defaultRedial, "venues[0].session.single_logon=true")
	})
}

func testRefusedLogons(t *testing.T, keys ...string) {
	const lasts = 150 * time.Second
	watching(t, setting(keys...), func(t *testing.T, w *watchedFleet) {
		x := w.exchanges["A1"]
		x.RefuseLogons("system closed")
		w.Pass(lasts)
		w.wantOwners("n1 n2 n3")
		w.wantPages("firing: Outage at venue SIM")
		// A single node makes about 18, at random times.
		const (
			first  = 7 + 3             // the steps below the cap, and one a second until it yields
			second = 1 + 10/5          // at once, then every 5 s for 10 s
			last   = 1 + (150-3-10)/15 // at once, then every 15 s
		)
		if got := x.RefusedLogons(); got > first+second+last {
			t.Errorf("there were %d logons, want at most %d", got, first+second+last)
		}
		t.Logf("%d logons", x.RefusedLogons())
		if got := w.summary("n4"); strings.Contains(got, "no connection") || strings.Contains(got, "FailshutTakeover") {
			t.Errorf("the status misleads:\n%s", got)
		}

		x.RefuseLogons("")
		w.Until("the logon", 31*time.Second, func() bool { return w.node("n3").AccountOf("A1").Status().Session == "open" })
		w.Pass(time.Minute)
		w.wantOrdersFlow()
		w.wantOwners("n1 n2 n3")
		w.wantPages("firing", "resolved")
		if got := w.summary("n4"); strings.Contains(got, "FailshutSessionDown") || strings.Contains(got, "FailshutTakeover") ||
			strings.Contains(got, "standby node") {
			t.Errorf("the status still warns:\n%s", got)
		}
	})
}

func TestShortRefusalEndsOnTheSecondOwner(t *testing.T) {
	watching(t, setting(defaultRedial), func(t *testing.T, w *watchedFleet) {
		x := w.exchanges["A1"]
		x.RefuseLogons("system closed")
		w.until("the yield", func() bool { return !w.node("n1").ownsA1() })
		before := x.RefusedLogons()
		w.Pass(time.Second)
		if got := x.RefusedLogons() - before; got != 1 {
			t.Errorf("the new owner tried %d logons in its first second, want 1", got)
		}
		x.RefuseLogons("")
		w.Pass(6 * time.Second)
		w.wantOrdersFlow()
		w.wantOwners("n1 n2")
	})
}

// The session is outside its hours during minute 1.
func TestDrainOutsideSessionHours(t *testing.T) {
	tier.Long(t)
	withHours := func(f *fleet) {
		f.Configure = func(_ *nodetest.Process, plan *nodeplan.Plan, _ *node.Env) {
			for _, v := range plan.Venues {
				v.FIX.InHours = func(wall int64) bool { return time.Unix(0, wall).Minute() != 1 }
			}
		}
	}
	watching(t, withHours, func(t *testing.T, w *watchedFleet) {
		atMinute := func(minute int, closed bool) {
			w.Pass(time.Until(time.Now().Truncate(time.Hour).Add(time.Duration(minute) * time.Minute)))
			for _, x := range w.exchanges {
				x.SetDown(closed) // a session in the same process does not log out by itself
			}
		}
		atMinute(1, true)
		w.Pass(10 * time.Second)
		for _, id := range []string{"n1", "n2"} {
			result, drained := w.drain(id, control.DrainRequest{KeepStandby: true})
			if !drained || !strings.Contains(result, "moved; opens with the session") {
				t.Errorf("the drain of %s answered %s", id, result)
			}
			w.Pass(time.Second)
		}
		w.Pass(35 * time.Second)
		got := w.summary("n1")
		if !strings.Contains(got, "OUTSIDE_HOURS") || strings.Contains(got, "ORPHANED") || strings.Contains(got, "left orders") {
			t.Errorf("the status misleads:\n%s", got)
		}
		atMinute(2, false)
		w.Pass(5 * time.Second)
		w.wantOrdersFlow()
		w.wantOwners("n1 n2 n1")
		w.wantPages()
	})
}

func TestDrainOutlastsTemporaryCauses(t *testing.T) {
	wantDrain := func(w *watchedFleet) {
		if result, drained := w.drain("n1", control.DrainRequest{}); !drained {
			w.t.Fatalf("the drain failed: %s", result)
		}
		w.wantOrdersFlow()
	}
	t.Run("an election", func(t *testing.T) {
		watching(t, nil, func(_ *testing.T, w *watchedFleet) {
			w.Raft.Depose(1500 * time.Millisecond)
			w.Pass(time.Second)
			wantDrain(w)
		})
	})
	t.Run("silent standbys", func(t *testing.T) {
		watching(t, nil, func(_ *testing.T, w *watchedFleet) {
			isolate := func(isolated bool) {
				w.Isolate("n2", isolated)
				w.Isolate("n3", isolated)
			}
			isolate(true)
			w.Pass(1500 * time.Millisecond)
			time.AfterFunc(time.Second, func() { isolate(false) })
			wantDrain(w)
		})
	})
}

func TestDrainWaitsAsLongAsRequested(t *testing.T) {
	tier.Long(t)
	watching(t, nil, func(t *testing.T, w *watchedFleet) {
		w.Link.DropCopies("n2/A1", "n3/A1")
		w.until("no standby is in sync", func() bool { return len(w.node("n1").AccountOf("A1").InSync()) == 0 })
		time.AfterFunc(12*time.Second, func() { w.Link.DropCopies("n3/A1") })
		result, drained := w.drain("n1", control.DrainRequest{Wait: 25 * time.Second, KeepStandby: true})
		wantContains(t, result, `"to":"n2","state":"trading"`, "account A1 would have no standby in sync")
		if drained {
			t.Error("the drain succeeded, although only the drained node has a copy")
		}
		w.Link.DropCopies()
		if result, drained := w.drain("n1", control.DrainRequest{KeepStandby: true}); !drained {
			t.Errorf("the second drain failed: %s", result)
		}
	})
}

func TestSuccessorThatKeepsTheStateComesFirst(t *testing.T) {
	tradingAtHome(t, func(w *fleet) { w.version = 1 }, func(t *testing.T, w *fleet) {
		w.Stop("n2")
		w.version = 2
		w.Start("n2")
		w.untilInSync("A1", "n2", "n3")
		w.untilInSync("A2", "n2", "n3")
		w.Pass(5 * time.Second)
		w.Kill("n1")
		w.wantRoute("n3", "n1 ")
		w.untilTrading("n3")
	})
}

func TestDifferenceRestrictsOnlyTheAccountsConcerned(t *testing.T) {
	tier.Long(t)
	watching(t, nil, func(t *testing.T, w *watchedFleet) {
		w.set = append(w.set, "venues[1].rate.cancels=40")
		w.restart("n1")
		w.set = append(w.set, "venues[1].rate.cancels=30")
		w.restart("n2")
		wantContains(t, w.summary("n4"), "2 of 2 accounts trading", "node n1 may only reduce positions in account A2:")
		w.Kill("n3")
		w.Pass(15 * time.Second) // s1 also trades A2, and its start waits for that gate at first
		w.wantOrdersFlow()
		wantContains(t, w.summary("n4"), "1 of 2 accounts trading", "A2 on n1: the node's config differs")
	})
}
