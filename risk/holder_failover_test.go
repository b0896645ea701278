package risk_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/risk"
)

// withStandby is the example's cluster of two: n1 is the home of A1, and n2 of A2 and stands by for A1.
func withStandby(node string) risk.Config {
	c := exampleConfig()
	c.Node = node
	if c.Duties = []risk.Duty{{Account: "A1"}}; node == "n2" {
		c.Duties[0].Before = []string{"n1"}
	} else {
		c.Controls.Entitlements = c.Controls.Entitlements[:1]
		c.Controls.Locates = c.Controls.Locates[:2]
	}
	return c
}

// another has a process of another node go on with what the ledger says, its journal open and the sessions of some accounts up.
func (w *world) another(node string, nonce uint64, accounts ...string) {
	w.t.Helper()
	w.trips = &risk.MemTrips{}
	w.again(node, nonce, accounts...)
}

// again is another on the disk of the process before.
func (w *world) again(node string, nonce uint64, accounts ...string) {
	w.t.Helper()
	w.restartAs(withStandby(node), nonce, accounts...)
}

// restartAs is like again, with the given configuration.
func (w *world) restartAs(c risk.Config, nonce uint64, accounts ...string) {
	w.t.Helper()
	var ledger bytes.Buffer
	if err := w.engine.Machine().Freeze()(&ledger); err != nil {
		w.t.Fatal(err)
	}
	w.process(c, func(d *risk.Engine) {
		if err := d.Machine().Restore(&ledger); err != nil {
			w.t.Fatal(err)
		}
	}, nonce)
	for index, _ := w.engine.Machine().Applied(); index > 0; index-- { // the log goes on behind what the snapshot holds
		if _, err := w.log.Propose(context.Background(), nil); err != nil {
			w.t.Fatal(err)
		}
	}
	w.tell(risk.Leading{Term: 1, Yes: true}, risk.Journal{State: risk.JournalOK, Group: map[string]string{"n1": "10", "n2": "20"}[c.Node], Epoch: uint32(nonce)})
	w.logon(accounts...)
}

// logon has the sessions of accounts come up and agree with the venue.
func (w *world) logon(accounts ...string) {
	for _, a := range w.engine.Accounts() {
		for _, name := range accounts {
			if name == string(a) {
				w.engine.Gate(a).Restore(nil, nil)
				w.engine.Gate(a).TakeOver()
				w.engine.Gate(a).Watch(w.now)
				w.tell(risk.Session{Account: a, Up: true}, risk.Reconciled{Account: a, Epoch: 1})
			}
		}
	}
	w.pass(100 * time.Millisecond)
}

func TestStandbyTakesOverAccountOfDeadNode(t *testing.T) {
	w := newWorld(t, func(c *risk.Config) { *c = withStandby("n1") })
	w.open(1)
	if taken, here := w.engine.Granted("A1"); taken != 0 || !here {
		t.Fatalf("at home A1 is on duty %v by takeover %d, want by none", here, taken)
	}

	w.another("n2", 2, "A2")
	own := w.engine.Gatez(w.now, "")
	if _, here := w.engine.Granted("A1"); here || !own.Open || len(own.Scopes) != 2 {
		t.Fatalf("while n1 may live n2 trades A1: %v, and answers for %+v", here, own)
	}
	if got := w.engine.Gatez(w.now, "A1/*/*"); got.Open || got.Why[0].Code != risk.CodeNoAccount {
		t.Errorf("n2 says of A1 %+v, want NO_ACCOUNT", got)
	}
	w.pass(7 * time.Second) // orphan_after and nearly adopt_after
	if _, here := w.engine.Granted("A1"); here {
		t.Fatal("A1 was taken over before its time")
	}
	w.pass(2 * time.Second)
	taken, here := w.engine.Granted("A1")
	if !here || taken == 0 {
		t.Fatalf("9 s after n1 fell silent A1 is on duty at n2: %v, by takeover %d", here, taken)
	}
	if mode, why := w.engine.Mode("A1", w.now); mode == risk.Open {
		t.Errorf("A1 is OPEN before its session was taken: %v", why)
	}
	w.logon("A1")
	if mode, why := w.engine.Mode("A1", w.now); mode != risk.Open {
		t.Errorf("A1 is %s once it is reconciled: %v", mode, why)
	}

	w.another("n2", 3, "A1", "A2") // a new process keeps what was taken over, by the same takeover
	if again, here := w.engine.Granted("A1"); !here || again != taken {
		t.Errorf("after a restart of n2 A1 is on duty %v by takeover %d, want %d", here, again, taken)
	}
	w.another("n1", 4, "A1") // and its home finds it taken, whatever it believes
	if _, here := w.engine.Granted("A1"); here {
		t.Error("n1 trades A1 while n2 has it")
	}
	w.pass(9 * time.Second) // n2 says nothing: its home takes it back
	if back, here := w.engine.Granted("A1"); !here || back <= taken {
		t.Errorf("when n2 was given up A1 is on duty at n1: %v, by takeover %d after %d", here, back, taken)
	}
}

// TestReturnedAccountWaitsForNewSession: n1 sleeps, and A1 is traded elsewhere. What n1 was told of
// its session before says nothing of what the venue holds now.
func TestReturnedAccountWaitsForNewSession(t *testing.T) {
	w := newWorld(t, func(c *risk.Config) { *c = withStandby("n1") })
	w.open(1)
	if mode, _ := w.engine.Mode("A1", w.now); mode == risk.Open {
		t.Error("A1 is OPEN, and the log has not heard what its day has lost")
	}
	w.logon("A1")
	if mode, why := w.engine.Mode("A1", w.now); mode != risk.Open {
		t.Fatalf("A1 is %s: %v", mode, why)
	}
	propose := func(cmds ...[]byte) {
		t.Helper()
		for _, cmd := range cmds {
			if _, err := w.log.Propose(context.Background(), cmd); err != nil {
				t.Fatal(err)
			}
		}
	}
	propose(risk.HelloOf("n2"))
	propose(risk.Taken(w.engine, "A1", "n2")...)
	w.tell(risk.Wake{})
	if _, here := w.engine.Granted("A1"); here {
		t.Fatal("n1 trades A1, which n2 has taken over")
	}
	w.pass(9 * time.Second)
	if taken, here := w.engine.Granted("A1"); !here || taken == 0 {
		t.Fatalf("when n2 was given up A1 is on duty at n1: %v, by takeover %d", here, taken)
	}
	if mode, _ := w.engine.Mode("A1", w.now); mode == risk.Open || !risk.Orphaned(w.engine, "A1") {
		t.Errorf("before its session was taken A1 is %s, what n2 held is charged: %v", mode, risk.Orphaned(w.engine, "A1"))
	}
	w.logon("A1")
	if mode, why := w.engine.Mode("A1", w.now); mode != risk.Open {
		t.Errorf("A1 is %s once it is reconciled: %v", mode, why)
	}
}

// TestStandbyRegistersAccountsItMayOwn: the replica of a node that begins may not show yet what the
// node had done in its life before.
func TestStandbyRegistersAccountsItMayOwn(t *testing.T) {
	w := newWorld(t, func(c *risk.Config) { *c = withStandby("n1") })
	w.open(1)
	var ledger bytes.Buffer
	if err := w.engine.Machine().Freeze()(&ledger); err != nil {
		t.Fatal(err)
	}
	w.process(withStandby("n2"), func(d *risk.Engine) {
		if err := d.Machine().Restore(&ledger); err != nil {
			t.Fatal(err)
		}
	}, 2)
	_ = w.engine.Tell(risk.Journal{State: risk.JournalOK, Group: "20", Epoch: 2})
	var greeted []string
	for _, p := range w.holder.Step(w.now, risk.Wake{}) {
		greeted = append(greeted, risk.Greeted(p.Command)...)
	}
	if !slices.Equal(greeted, []string{"A1", "A2"}) {
		t.Errorf("n2 greets %v, want A1 too, which it may have taken over since", greeted)
	}
}

// TestDailyLossSumsAcrossOwners: n1 loses 400 of the 500 after which the account may only reduce,
// and n2 goes on from there.
func TestDailyLossSumsAcrossOwners(t *testing.T) {
	w := newWorld(t, func(c *risk.Config) { *c = withStandby("n1") })
	w.open(1)
	// hold has the gate of A1 go on with a hundred of ACME, bought at a price, and look at what they are worth at another.
	hold := func(bought, worth string, taken bool) {
		w.quotes[acme] = risk.Price{Bid: px(worth), Ask: px(worth), Last: px(worth), State: risk.PriceLive, Mono: w.now.Mono}
		g := w.engine.Gate("A1")
		cost := money(bought)
		for range 99 {
			cost, _ = cost.Add(money(bought))
		}
		none, _ := money("0").Sub(cost)
		g.Restore([]risk.Position{{Strategy: "cross1", Instrument: acme, Qty: qty("100"), Price: px(bought), Cash: none}}, nil)
		if taken {
			g.TakeOver()
		}
	}
	hold("100", "100", false)
	w.engine.Gate("A1").Watch(w.now)
	w.quotes[acme] = risk.Price{Bid: px("96"), Ask: px("96"), Last: px("96"), State: risk.PriceLive, Mono: w.now.Mono}
	w.engine.Gate("A1").Watch(w.now)
	w.pass(2 * time.Second)
	if l := w.engine.Latches(); len(l) != 0 {
		t.Fatalf("a loss of 400 has latched %+v", l)
	}
	w.another("n2", 2, "A2")
	w.pass(9 * time.Second)
	w.engine.Gate("A1").Restore(nil, nil)
	w.engine.Gate("A1").Watch(w.now) // nobody knows yet what it holds
	w.tell(risk.Session{Account: "A1", Up: true})
	hold("96", "96", true)
	w.tell(risk.Reconciled{Account: "A1", Epoch: 1})
	w.pass(200 * time.Millisecond)
	w.again("n2", 3, "A2") // and ends before it has kept anything of the day
	hold("96", "96", true)
	w.engine.Gate("A1").Watch(w.now)
	if l := w.engine.Latches(); len(l) != 0 {
		t.Fatalf("the takeover has latched %+v", l)
	}
	w.quotes[acme] = risk.Price{Bid: px("94.99"), Ask: px("94.99"), Last: px("94.99"), State: risk.PriceLive, Mono: w.now.Mono}
	w.engine.Gate("A1").Watch(w.now)
	if l := w.engine.Latches(); len(l) == 0 || l[0].Mode != risk.ReduceOnly || l[0].Scope.Account != "A1" {
		t.Errorf("after 501 in all A1 is latched %+v, want REDUCE_ONLY", l)
	}
}

// TestLossDuringFailoverCounts: n1 dies with a position that is worth 100 a piece, and the market
// goes on until n2 has the account. It may lose 500.
func TestLossDuringFailoverCounts(t *testing.T) {
	for name, tt := range map[string]struct {
		then, now string   // what is held
		prices    []string // from the takeover on
		latched   bool
	}{
		"up to the limit":                 {"100", "100", []string{"95"}, false},
		"beyond it":                       {"100", "100", []string{"94.99"}, true},
		"of a short position":             {"-100", "-100", []string{"105.01"}, true},
		"sold, and nobody knows for what": {"100", "0", []string{"94.99"}, true},
		"a gain is nothing to lose again": {"100", "100", []string{"110", "104.99"}, true},
		"sold, and it has no price":       {"100", "0", []string{"0"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, func(c *risk.Config) { *c = withStandby("n1") })
			w.open(1)
			hold := func(held string, prices ...string) {
				g := w.engine.Gate("A1")
				g.Restore([]risk.Position{{Strategy: "cross1", Instrument: acme, Qty: qty(held), Price: px("100")}}, nil)
				g.TakeOver()
				for _, at := range prices {
					w.quotes[acme] = risk.Price{Bid: px(at), Ask: px(at), Last: px(at), State: risk.PriceLive, Mono: w.now.Mono}
					g.Watch(w.now)
				}
			}
			hold(tt.then, "100")
			w.pass(2 * time.Second)
			w.another("n2", 2, "A2")
			w.pass(9 * time.Second)
			hold(tt.now, tt.prices...)
			if l := w.engine.Latches(); len(l) > 0 != tt.latched {
				t.Errorf("latches = %+v, want one: %v", l, tt.latched)
			}
		})
	}
}

// TestNewCommandsWaitUntilAllNodesUpgrade: while the nodes of a cluster are replaced one after the
// other, none of them is stopped by a command of a newer one.
func TestNewCommandsWaitUntilAllNodesUpgrade(t *testing.T) {
	w := newWorld(t, func(c *risk.Config) { *c = withStandby("n1") })
	w.open(1)
	propose := func(cmd []byte) {
		t.Helper()
		if _, err := w.log.Propose(context.Background(), cmd); err != nil {
			t.Fatal(err)
		}
	}
	propose(risk.HelloOfBuild("n9", 1, risk.CommandVersion-1))
	for range 2 {
		w.engine.Gate("A1").Watch(w.now)
		w.pass(200 * time.Millisecond)
	}
	if risk.DayLost(w.engine, "A1") {
		t.Error("a command is in the log that n9 does not read")
	}
	propose(risk.HelloOfBuild("n9", 2, risk.CommandVersion))
	w.pass(200 * time.Millisecond)
	if !risk.DayLost(w.engine, "A1") {
		t.Error("all nodes read the command, and it is not in the log")
	}
}

// TestNodeThatNeverHadLeaseStopsLoggingOn: the log hears its hello and nothing more, so that
// another one takes over.
func TestNodeThatNeverHadLeaseStopsLoggingOn(t *testing.T) {
	w := newWorld(t, func(c *risk.Config) { *c = withStandby("n1") })
	w.fail = func() error {
		if risk.Lives(w.engine, "n1") {
			return risk.ErrNotAppended
		}
		return nil
	}
	w.open(1)
	if !w.engine.MayLogOn("A1", w.now) {
		t.Error("n1 may not log on right after its hello")
	}
	w.pass(5 * time.Second)
	if w.engine.MayLogOn("A1", w.now) {
		t.Error("n1 may log on, and another node may have the session by now")
	}
}

// n2 owns A1, and restarts with a replica in which A1 has no owner yet. A takeover would discard its journal.
func TestAccountMissingFromHelloIsClaimedAtOnce(t *testing.T) {
	w := newWorld(t, func(c *risk.Config) { *c = withStandby("n1") })
	w.open(1)
	w.another("n2", 2, "A2")
	w.pass(9 * time.Second)
	if _, err := w.log.Propose(context.Background(), risk.HelloFor("n2", "20", 3, "A2")); err != nil {
		t.Fatal(err)
	}
	before := w.engine.OwnerChange("A1")
	w.again("n2", 3, "A2")
	w.pass(200 * time.Millisecond)
	for _, a := range w.engine.Accounts() {
		if _, granted := w.engine.Granted(a); !granted {
			t.Errorf("nobody trades %s", a)
		}
	}
	if after := w.engine.OwnerChange("A1"); after != nil && after.Index != before.Index {
		t.Errorf("A1 was taken over again: %+v", after)
	}
}

// TestHomeNodeRequestsPositionsAfterRecovery: n1 was cut off before the others were lost, so
// nothing in its log says whether its standby has traded A1.
func TestHomeNodeRequestsPositionsAfterRecovery(t *testing.T) {
	w := newWorld(t, func(c *risk.Config) { *c = withStandby("n1") })
	w.open(1)
	var left, recovered bytes.Buffer
	r := risk.NewRecovery()
	if err := errors.Join(w.engine.Machine().Freeze()(&left), r.Restore(&left)); err != nil {
		t.Fatal(err)
	}
	_, err := r.Distrust(nil)
	if err = errors.Join(err, r.Freeze()(&recovered), w.engine.Machine().Restore(&recovered)); err != nil {
		t.Fatal(err)
	}
	w.again("n1", 2)
	if taken, granted := w.engine.Granted("A1"); !granted || taken == 0 {
		t.Errorf("A1 is granted: %v, by takeover %d, want one that its journal does not know", granted, taken)
	}
}
