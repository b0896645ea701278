package wholenode

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/flatten"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// stopsRig has two strategies that are long ACME from 100.01: 100 shares in a bracket with a stop at 97,
// and 60 with a plain stop at 95.
type stopsRig struct{ *rig }

const bothStops = "160 [100@97 60@95]"

func newStopsRig(t *testing.T, s setup, text string) stopsRig {
	s.seed = 1
	text += fmt.Sprintf("strategies: [{name: %s, use: puppet, allocation: 0.5, params: {name: %[1]s}},"+
		" {name: %s, use: puppet, allocation: 0.5, params: {name: %[2]s}}]\n", bracketed, plain)
	r := stopsRig{newRig(t, s, text, strategy.Define("puppet", func() *puppet { return &puppet{} }))}
	r.puppets = map[string]*puppetState{bracketed: {}, plain: {}}
	r.prices["ACME"], r.prices["BOLT"] = dollars(100), dollars(100)
	r.await("the cluster is healthy", r.Recovered)
	return r
}

func (r stopsRig) enter() {
	r.t.Helper()
	r.place(bracketed, 100, strategy.StopLoss(dollars(97)))
	r.place(plain, 60)
	r.place(plain, -60, strategy.StopAt(dollars(95)))
	r.wantAfter(2*time.Second, bothStops)
}

// state returns the position and the open stops at the exchange. The position must never be short, nor
// smaller than its stops.
func (r stopsRig) state() string {
	var held, covered market.Qty
	var stops []string
	for _, o := range r.atVenue {
		held += o.Cum * market.Qty(o.Side.Sign())
		if o.Stop && o.Leaves > 0 {
			covered, stops = covered+o.Leaves, append(stops, fmt.Sprintf("%v@%v", o.Leaves, o.Price))
		}
	}
	if slices.Sort(stops); covered > held {
		r.t.Fatalf("the exchange has %v shares and the stops %v", held, stops)
	}
	return fmt.Sprint(held, " ", stops)
}

func (r stopsRig) wantAfter(d time.Duration, want string) {
	r.t.Helper()
	for range d / step {
		r.Pass(step)
		r.state()
	}
	if got := r.state(); got != want {
		r.t.Fatalf("the exchange has %s, want %s; A1 is %v with the kill switches %v", got, want, r.mode(), r.node().Risk.Latches())
	}
}

func (r stopsRig) moveMarket(price float64) {
	r.Trade("ACME", dollars(price))
	r.run(3 * step)
}

// wantStoppedOut lets the market fall through every stop.
func (r stopsRig) wantStoppedOut(want string) {
	r.t.Helper()
	r.moveMarket(94)
	r.wantAfter(time.Second/2, want)
}

// outdateCopies makes the owner send an order that no standby has.
func (r stopsRig) outdateCopies() {
	r.members[0].stalledUntil = r.now.Add(time.Hour)
	r.place(plain, 1, strategy.Limit(dollars(99)), strategy.TimeInForce(market.IOC))
	r.run(2 * time.Second)
}

// killOwner runs unseen after the owner's last step, but before the exchange ends its session.
func (r stopsRig) killOwner(unseen func(stopsRig)) {
	m := r.a1.owner()
	if unseen != nil {
		r.inject(pause.lasting(time.Hour), m)
		unseen(r)
	}
	m.crashFor(time.Hour)
	r.network = nil
}

func fallTo96(r stopsRig) { r.moveMarket(96) }

// slowFill fills 30 shares of the stop at 97, and lets the market recover.
func slowFill(r stopsRig) {
	r.request(dealer, sim.Request{Kind: sim.MassCancel, Symbol: "ACME"})
	q := sim.Request{Kind: sim.NewOrder, Symbol: "ACME", Side: market.Buy, Type: market.Limit, TIF: market.GTC, Qty: 31 * market.Unit, Price: dollars(97)}
	r.request(dealer, q)
	q.Side, q.Qty = market.Sell, market.Unit
	r.request(taker, q)
	r.moveMarket(99)
}

// gaps are what can happen between an owner's last step and its successor's logon.
var gaps = []struct {
	name          string
	unseen, later func(stopsRig) // before and after the exchange ends the session
	want          string
}{
	{"quiet", nil, func(stopsRig) {}, bothStops},
	{"stop fills", fallTo96, func(r stopsRig) { r.moveMarket(100) }, "60 [60@95]"},
	{"stop fills in part", slowFill, func(stopsRig) {}, "130 [60@95 70@97]"},
	{"market passes a stop", nil, fallTo96, "60 [60@95]"},
}

func TestStopsReturnAfterTakeoverWithoutCopy(t *testing.T) {
	tier.Long(t)
	for _, gap := range gaps {
		for _, c := range []struct{ cod, oldCopyHasStops bool }{{true, true}, {true, false}, {false, false}} {
			t.Run(fmt.Sprintf("%s/%+v", gap.name, c), func(t *testing.T) {
				r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: c.cod}, twoStocks)
				if c.oldCopyHasStops {
					r.enter()
					r.outdateCopies()
				} else {
					r.outdateCopies()
					r.enter()
				}
				r.killOwner(gap.unseen)
				gap.later(r)
				r.wantAfter(failoverWithin, gap.want)
				if r.a1.rebuilt.IsZero() {
					t.Fatal("the successor had a current copy")
				}
				r.wantStoppedOut("0 []")
			})
		}
	}
}

// The shares that are left would fit the stop that has filled.
func TestTakeoverWithoutCopyRepeatsNoFilledOrCancelledStop(t *testing.T) {
	r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, twoStocks)
	r.enter()
	r.outdateCopies()
	r.do(plain, func(_ *puppet, c *strategy.Context, _ market.Instrument) { c.CancelAll() })
	r.place(bracketed, 200)
	r.wantAfter(2*time.Second, "360 [100@97]")
	r.killOwner(fallTo96)
	r.wantAfter(failoverWithin, "260 []")
}

// The position is the same whether the bid and the stop at 97 have both filled, or neither has.
func TestTakeoverWithoutCopyFindsStopFillThatAnEntryHides(t *testing.T) {
	for _, c := range []struct {
		name   string
		unseen func(stopsRig)
		want   string
	}{
		{"neither fills", nil, bothStops},
		{"both fill", fallTo96, "160 [60@95]"},
		{"no status", func(r stopsRig) {
			fallTo96(r)
			must(r.t, r.venue.Arm(r.stamp(), []sim.Fault{{ID: "f", Kind: sim.StatusNoAnswer, On: sim.FaultOn{Msg: "H"}, When: sim.FaultWhen{Every: 1}}}))
		}, "160 [60@95]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, twoStocks)
			r.outdateCopies()
			r.place(plain, 100, strategy.Limit(dollars(98)))
			r.enter()
			r.killOwner(c.unseen)
			r.wantAfter(failoverWithin+5*time.Second, c.want)
		})
	}
}

// The owner has lost its quorum, so its successor could not know of the entry.
func TestEntryThatTheRaftLogLacksHidesNoStopFill(t *testing.T) {
	for name, text := range map[string]string{"journal": twoStocks, "horizon": inHorizonMode} {
		t.Run(name, func(t *testing.T) {
			r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, text)
			r.outdateCopies()
			r.enter()
			r.place(bracketed, 20)
			r.wantAfter(time.Second, "180 [100@97 60@95]")
			r.inject(isolation.lasting(time.Hour), r.a1.owner())
			r.place(bracketed, 100)
			r.killOwner(fallTo96)
			r.moveMarket(100)
			r.wantAfter(failoverWithin+5*time.Second, "80 [60@95]")
		})
	}
}

// The bid is in the Raft log, but the stop that would take the place of the cancelled one is not.
func TestStopThatTheRaftLogLacksFillsOnlyOnce(t *testing.T) {
	r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, twoStocks)
	r.outdateCopies()
	r.place(plain, 60)
	r.place(bracketed, 60, strategy.Limit(dollars(98)))
	r.place(plain, -60, strategy.StopAt(dollars(97)))
	r.wantAfter(2*time.Second, "60 [60@97]")
	r.inject(isolation.lasting(time.Hour), r.a1.owner())
	r.do(plain, func(_ *puppet, c *strategy.Context, i market.Instrument) {
		c.CancelAll()
		c.Sell(i, 60*market.Unit, strategy.StopAt(dollars(96.5)))
	})
	r.run(2 * step)
	r.killOwner(fallTo96)
	r.run(failoverWithin + 5*time.Second)
	r.wantStoppedOut("60 []")
}

// The open bid may or may not have filled together with a stop.
func TestStopWithoutAStatusThatAnEntryCouldHidePages(t *testing.T) {
	r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, twoStocks)
	r.outdateCopies()
	r.place(plain, 100, strategy.Limit(dollars(98)))
	r.enter()
	r.killOwner(func(r stopsRig) {
		must(t, r.venue.Arm(r.stamp(), []sim.Fault{{ID: "f", Kind: sim.StatusNoAnswer, On: sim.FaultOn{Msg: "H"}, When: sim.FaultWhen{Every: 1}}}))
	})
	r.wantAfter(failoverWithin+5*time.Second, "160 [60@95]")
	if lost := r.node().AccountOf("A1").Status().Unprotected; len(lost) != 1 || lost[0].Strategy != bracketed {
		t.Errorf("the unprotected positions are %+v, want that of %s", lost, bracketed)
	}
}

// The exit of the short position could hide the fill of the other strategy's stop, so it is not
// sent without a quorum. The stop sells once.
func TestExitThatTheRaftLogLacksHidesNoStopFill(t *testing.T) {
	r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, twoStocks)
	r.outdateCopies()
	r.place(bracketed, 100, strategy.StopLoss(dollars(97)))
	r.place(plain, -100)
	r.run(2 * time.Second)
	r.inject(isolation.lasting(time.Hour), r.a1.owner())
	r.place(plain, 100)
	r.killOwner(fallTo96)
	r.moveMarket(100)
	r.run(failoverWithin + 5*time.Second)
	r.moveMarket(94)
	r.run(time.Second)
	if got := r.volume(); got != 300*market.Unit || r.a1.rebuilt.IsZero() {
		t.Errorf("%v shares were traded, want 300 after a takeover without a copy: two entries and one stop", got)
	}
}

// The venue ignores or rejects the first request about one of two opposite stops.
func TestTakeoverWithoutCopyRepeatsTheStatusRequestForAStop(t *testing.T) {
	for n := range uint64(4) {
		nth, kind := n%2, []sim.FaultKind{sim.StatusNoAnswer, sim.BusinessFault}[n/2]
		r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, twoStocks)
		r.outdateCopies()
		r.place(bracketed, 100, strategy.StopLoss(dollars(97)))
		r.place(plain, -60)
		r.place(plain, 60, strategy.StopAt(dollars(103)))
		r.run(2 * time.Second)
		r.killOwner(func(r stopsRig) {
			failure := sim.Fault{ID: "f", Kind: kind, On: sim.FaultOn{Msg: "H"}, When: sim.FaultWhen{Nth: nth + 1}}
			must(t, r.venue.Arm(r.stamp(), []sim.Fault{failure}))
		})
		r.run(failoverWithin + 5*time.Second)
		var stops []string
		for _, o := range r.atVenue {
			if o.Stop && o.Leaves > 0 {
				stops = append(stops, fmt.Sprintf("%v %v@%v", o.Side, o.Leaves, o.Price))
			}
		}
		slices.Sort(stops)
		if want := []string{"buy 60@103", "sell 100@97"}; !slices.Equal(stops, want) || r.a1.rebuilt.IsZero() {
			t.Errorf("with %s at request %d the stops are %v, want %v after a takeover without a copy", kind, nth+1, stops, want)
		}
	}
}

// The owner dies just after the exchange has taken a change. The market then passes the previous level.
func TestTakeoverWithoutCopyKeepsLastChangeOfStop(t *testing.T) {
	var last strategy.Decision
	stopAt := func(price float64) puppetStep {
		return func(_ *puppet, c *strategy.Context, i market.Instrument) {
			last = c.Sell(i, 60*market.Unit, strategy.StopAt(dollars(price)))
		}
	}
	bracket := func(_ *puppet, c *strategy.Context, i market.Instrument) {
		last = c.Buy(i, 60*market.Unit, strategy.StopLoss(dollars(95)))
	}
	cancel := func(_ *puppet, c *strategy.Context, _ market.Instrument) { c.Cancel(last) }
	for _, c := range []struct {
		name   string
		change puppetStep
		want   string
		lives  time.Duration // a cancel does not wait for the Raft log
	}{
		{"replace", func(_ *puppet, c *strategy.Context, _ market.Instrument) {
			c.Replace(last, strategy.Terms{StopPrice: dollars(90)})
		}, "60 [60@90]", 0},
		{"bracket", func(_ *puppet, c *strategy.Context, _ market.Instrument) { c.SetExits(last, dollars(90), 0) }, "60 [60@90]", 0},
		{"cancel and place", func(p *puppet, c *strategy.Context, i market.Instrument) {
			cancel(p, c, i)
			stopAt(90)(p, c, i)
		}, "60 [60@90]", 2 * step},
		{"cancel", cancel, "60 []", 5 * step},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, twoStocks)
			r.outdateCopies()
			name, enter := bracketed, puppetStep(bracket)
			if c.name != "bracket" {
				name, enter = plain, stopAt(95)
				r.place(plain, 60)
				r.run(2 * time.Second)
			}
			r.do(name, enter)
			r.wantAfter(time.Second/5, "60 [60@95]")
			r.puppets[name].next = c.change
			r.await("the exchange has the change", func() bool { return r.state() == c.want })
			r.run(c.lives)
			r.killOwner(nil)
			r.moveMarket(94)
			r.wantAfter(failoverWithin, c.want)
		})
	}
}

func TestTakeoverWithoutCopyPlacesNoStopForUnverifiedPositions(t *testing.T) {
	r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, twoStocks+"orders: {position_check: 0s}\n")
	r.outdateCopies()
	r.enter()
	r.killOwner(fallTo96)
	r.wantAfter(failoverWithin, "60 []")
	if s := r.node().AccountOf("A1").Status(); !s.Unverified || len(s.Unprotected) != 2 {
		t.Errorf("unverified %t, unprotected %v; want both positions reported", s.Unverified, s.Unprotected)
	}
}

const inHorizonMode = twoStocks + "orders: {mode: horizon}\n"

func TestStopsReturnWithinFiveSecondsInHorizonMode(t *testing.T) {
	for _, gap := range gaps {
		t.Run(gap.name, func(t *testing.T) {
			r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, inHorizonMode)
			r.enter()
			r.killOwner(gap.unseen)
			gap.later(r)
			if r.wantAfter(5*time.Second, gap.want); r.mode() != risk.Open {
				t.Errorf("A1 is %v, want it open", r.mode())
			}
			r.wantStoppedOut("0 []")
		})
	}
}

func TestStopsReturnInHorizonModeWithoutCopy(t *testing.T) {
	r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, inHorizonMode)
	r.members[0].stalledUntil = r.now.Add(time.Hour)
	r.place(bracketed, 1, strategy.Limit(dollars(99)), strategy.TimeInForce(market.IOC), strategy.StopLoss(dollars(90))) // waits for the standbys
	r.run(2 * time.Second)
	r.enter()
	r.killOwner(fallTo96)
	r.wantAfter(failoverWithin+2*time.Second, "60 [60@95]")
}

// The owner dies as it sends an order, which fills.
func TestHorizonModeLosesNoOrderThatStopsDependOn(t *testing.T) {
	for want, c := range map[string]struct {
		strategy string
		order    puppetStep
	}{
		"100 [100@97]": {plain, func(_ *puppet, c *strategy.Context, i market.Instrument) {
			c.CancelAll()
			c.Sell(i, 60*market.Unit)
		}},
		"180 [100@97 20@96 60@95]": {bracketed, func(_ *puppet, c *strategy.Context, i market.Instrument) {
			c.Buy(i, 20*market.Unit, strategy.StopLoss(dollars(96)))
		}},
	} {
		t.Run(c.strategy, func(t *testing.T) {
			r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: true}, inHorizonMode)
			r.enter()
			r.members[0].stalledUntil = r.now.Add(300 * time.Millisecond)
			before := len(r.atVenue)
			r.puppets[c.strategy].next = c.order
			r.await("the order fills", func() bool { return len(r.atVenue) > before })
			r.killOwner(nil)
			r.wantAfter(5*time.Second, want)
			r.wantStoppedOut("0 []")
		})
	}
}

// The owner's last orders cancel out, and the exchange resends none of their reports.
func TestHorizonModeFindsUnrecordedFillsThatNetToZero(t *testing.T) {
	for _, c := range []struct {
		name    string
		refused int // before the orders
		status  sim.FaultKind
		reason  string
	}{
		{"found", 0, "", "the venue has an order"},
		{"found after refusals", 20, "", "the venue has an order"},
		{"no status", 0, sim.StatusNoAnswer, "order IDs reserved before a crash"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: c.status == ""}, inHorizonMode)
			r.enter()
			r.members[0].stalledUntil = r.now.Add(300 * time.Millisecond)
			before := len(r.atVenue)
			r.puppets[plain].next = func(_ *puppet, ctx *strategy.Context, _ market.Instrument) {
				bolt := r.contracts[1].Instrument
				for n := range market.Qty(c.refused) {
					ctx.Buy(bolt, (n+1)*market.Unit, strategy.Limit(dollars(900)))
				}
				for _, qty := range []market.Qty{1, 2, 3, 4, 5} {
					ctx.Buy(bolt, qty*market.Unit)
				}
			}
			r.await("the orders fill", func() bool { return len(r.atVenue) == before+5 })
			r.puppets[bracketed].next = func(_ *puppet, ctx *strategy.Context, _ market.Instrument) {
				ctx.Sell(r.contracts[1].Instrument, 15*market.Unit)
			}
			r.await("the sale fills", func() bool { return len(r.atVenue) == before+6 })
			faults := []sim.Fault{{ID: "g", Kind: sim.GapFillForReplay, On: sim.FaultOn{Msg: "A"}, When: sim.FaultWhen{Every: 1}}}
			within, fills := 5*time.Second, 6
			if c.status != "" {
				faults = append(faults, sim.Fault{ID: "s", Kind: c.status, On: sim.FaultOn{Msg: "H"}, When: sim.FaultWhen{Every: 1}})
				within, fills = failoverWithin, 0
			}
			must(t, r.venue.Arm(r.stamp(), faults))
			r.killOwner(nil)
			r.wantAfter(within, bothStops)
			for _, row := range r.node().AccountOf("A1").Blotter().Positions {
				if row.Instrument == r.contracts[1].Instrument {
					fills -= row.Executions
				}
			}
			if fills != 0 {
				t.Errorf("the node lacks %d fills", fills)
			}
			if latches := fmt.Sprint(r.node().Risk.Latches()); !strings.Contains(latches, c.reason) {
				t.Errorf("kill switches %s, want one for %q", latches, c.reason)
			}
			r.wantStoppedOut("0 []")
		})
	}
}

// flattenUntil runs the rounds of a flatten of the plain strategy, as the admin API does in real time.
func (r stopsRig) flattenUntil(state string) {
	n := r.node()
	a, scope := n.AccountOf("A1"), risk.Scope{Account: "A1", Strategy: plain, Instrument: risk.All}
	_, err := n.Risk.Trip(risk.TripRequest{Scope: scope, Mode: risk.Closed, By: "ann", Reason: node.StopPrefix + "flatten", Stops: risk.StopsKept}, n.Now())
	must(r.t, err)
	closer := flatten.New(flatten.Config{
		Scope: scope, Exemption: n.Risk.Exempt(), Now: n.Now, Contract: n.Catalogue().Contract, NextKey: n.NewFlattenKeys(func(flatten.Refusal) {}).Next,
		Quote: func(market.Instrument) (bid, ask market.Price) { return dollars(100), dollars(100.01) },
	})
	r.await("the exchange has "+state, func() bool {
		if r.state() != state {
			r.run(20 * step)
			closer.Round(&flatten.Account{
				ID: a.ID(), Blotter: a.Blotter(), Status: a.Status(), Tell: a.Tell,
				MinOrderValue: a.MinOrderValue, ChangedTerms: a.ChangedTerms, ExitObstacle: a.ExitObstacle,
			}, true)
			r.run(10 * step)
			closer.EndRound()
		}
		return r.state() == state
	})
}

func TestStopsReturnWhenTakeoverInterruptsFlatten(t *testing.T) {
	tier.Long(t)
	for _, c := range []struct {
		name, diesAt string
		unseen       func(stopsRig)
		want         string
	}{
		{"stop lifted", "160 [100@97]", nil, bothStops},
		{"slow fill", "135 [100@97]", nil, "135 [100@97 35@95]"},
		{"other stop fills", "160 [100@97]", fallTo96, "60 [60@95]"},
	} {
		for _, s := range []struct{ cod, current bool }{{true, true}, {true, false}, {false, false}} {
			t.Run(fmt.Sprintf("%s/%+v", c.name, s), func(t *testing.T) {
				r := newStopsRig(t, setup{standbys: 2, cancelOnDisconnect: s.cod}, twoStocks)
				if r.enter(); !s.current {
					r.outdateCopies()
				}
				r.size = 25 * market.Unit
				r.moveMarket(100)
				r.flattenUntil(c.diesAt)
				r.size = 0
				r.killOwner(c.unseen)
				r.wantAfter(failoverWithin, c.want)
				r.wantStoppedOut("0 []")
			})
		}
	}
}

// The stops lose 300 each. No node can reach the exchange while the market dips and recovers.
func TestLossLimitCrossedWhileDisconnected(t *testing.T) {
	for _, c := range []struct {
		name  string
		limit string
		cod   bool
		path  []float64
		want  string
		trips bool
	}{
		{"above the stops", "300", false, []float64{98}, bothStops, true},                      // 320
		{"within the limit", "350", false, []float64{98}, bothStops, false},                    // 320
		{"both stops fill", "700", false, []float64{97, 95, 90}, "0 []", false},                // 600, not 1,600
		{"one stop fills", "600", false, []float64{97, 95.5}, "60 [60@95]", false},             // 570, not 720
		{"one stop fills too late", "500", false, []float64{97, 95.5}, "60 [60@95]", true},     // 570
		{"stops are cancelled on disconnect", "700", true, []float64{97, 95}, bothStops, true}, // 800
	} {
		t.Run(c.name, func(t *testing.T) {
			text := strings.Replace(twoStocks, "max_daily_loss: 1000000", "max_daily_loss: "+c.limit, 1)
			r := newStopsRig(t, setup{cancelOnDisconnect: c.cod}, text)
			r.enter()
			r.inject(disconnect.lasting(3*time.Second), r.a1.owner())
			for _, price := range append(c.path, 100) {
				r.run(time.Second / 2)
				r.moveMarket(price)
			}
			r.await("A1 trades", func() bool { return r.mode() == risk.Open || r.mode() == risk.ReduceOnly })
			latches := fmt.Sprint(r.node().Risk.Latches())
			if strings.Contains(latches, "DAILY_LOSS") != c.trips || (r.mode() == risk.Open) == c.trips {
				t.Errorf("A1 is %v with the kill switches %s; want a trip: %t", r.mode(), latches, c.trips)
			}
			r.wantAfter(time.Second, c.want)
		})
	}
}
