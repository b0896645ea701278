package wholenode

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/risk"
)

// requireNoKillSwitch also checks the files, which would take effect at the next start.
func (d *desk) requireNoKillSwitch() {
	d.t.Helper()
	for _, m := range d.members {
		files, err := m.trips.Names()
		must(d.t, err)
		if latches := m.node.Risk.Latches(); len(latches) > 0 || slices.ContainsFunc(files, risk.IsTripFile) {
			d.t.Fatalf("%s has kill switches %v and files %v", m.plan.Node, latches, files)
		}
	}
}

func TestDiskFailureNeedsNoOperator(t *testing.T) {
	tier.Long(t)
	onOwner := func(k kind, lasts time.Duration) func(*desk) {
		return func(d *desk) { d.inject(k.lasting(lasts), d.members[0]) }
	}
	onAll := func(lasts time.Duration) func(*desk) {
		return func(d *desk) {
			for _, m := range d.members {
				d.inject(diskStall.lasting(lasts), m)
			}
			d.run(lasts)
		}
	}
	failWrite := func(d *desk) { d.node().Stopper.StopForDisk(syscall.EIO) }
	for name, c := range map[string]struct {
		standbys int
		fault    func(*desk)
	}{
		"owner stalls":                  {2, onOwner(diskStall, 4*time.Second)},
		"journal hangs":                 {2, onOwner(journalStall, forever)},
		"journal is slow":               {2, onOwner(slowDisk, forever)},
		"disk is full":                  {2, onOwner(fullDisk, forever)},
		"all stall":                     {2, onAll(4 * time.Second)},
		"all stall until they exit":     {2, onAll(32 * time.Second)},
		"write fails":                   {2, failWrite},
		"write fails without a standby": {0, failWrite},
		"owner gives up":                {2, func(d *desk) { d.node().Tree().Shutdown() }},
		"idle node gives up":            {0, func(d *desk) { d.members[2].node.Tree().Shutdown() }},
		"drained home gives up": {2, func(d *desk) {
			d.inject(isolation.lasting(3*time.Second), d.members[0])
			d.run(4 * time.Second)
			d.members[0].node.Tree().Shutdown()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t, setup{seed: 1, standbys: c.standbys})
			c.fault(d)
			d.setTarget(80)
			d.runUntil(8*time.Second, func() bool { return d.holding("ACME").stops != 100 })
			if !d.settled() {
				t.Fatal(d)
			}
			d.slide(105)
			if !d.exited() || d.pnl() != 399 || d.holding("BOLT").traded != 80 {
				t.Errorf("PnL %d, want 399; %v", d.pnl(), d)
			}
			d.requireNoKillSwitch()
		})
	}
}

func TestAutomaticTripNeedsOwnership(t *testing.T) {
	tripAll := func(m *member) {
		engine, now := m.node.Risk, m.node.Now()
		engine.TripAccount("A1", risk.Closed, "test", now)
		engine.Suspend("A1", "target-A1", "test", m.w.stamp())
		_, err := engine.Withhold(risk.Evidence{ID: 1, Account: "A1"}, now)
		must(m.w.t, err)
	}
	for name, c := range map[string]struct{ deposed, restarts bool }{
		"deposed": {true, false}, "deposed and restarted": {true, true}, "owner": {}, "owner and restarted": {false, true},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t, setup{seed: 1, standbys: 2})
			n1 := d.members[0]
			d.inject(isolation.lasting(5*time.Second), n1)
			if !c.deposed {
				d.inject(isolation.lasting(6*time.Second), d.members[1])
			}
			d.run(4 * time.Second)
			tripAll(n1)
			d.run(time.Second / 2)
			if c.restarts {
				n1.crashFor(step)
			}
			d.run(4 * time.Second)
			if !c.deposed {
				if got := d.members[2].node.Risk.Latches(); len(got) != 3 {
					t.Fatalf("n3 has the kill switches %v, want all three; %v", got, d)
				}
				return
			}
			d.requireNoKillSwitch()
			if ended := d.node().Risk.Records().List("intervention"); len(ended) > 0 {
				t.Errorf("the successor's targets were ended: %v", ended)
			}
			d.setTarget(80)
			d.await("the successor trades", d.settled)
		})
	}
}

func TestStoppingNodeAdoptsNothing(t *testing.T) {
	d := newDesk(t, setup{seed: 1, standbys: 2})
	d.members[1].node.Risk.BeginShutdown() // as while its strategies pause
	d.members[0].crashFor(forever)
	d.run(3 * time.Second)
	d.members[1].crashFor(forever)
	d.members[0].heal()
	d.setTarget(80)
	d.await("another node trades", d.settled)
	if strings.Contains(d.owners(), "n2") {
		t.Fatal(d)
	}
}

// No standby could continue the account, so its state is in doubt. The other nodes' accounts are not.
func TestOwnerWithoutAStandbyTripsOnlyItsAccount(t *testing.T) {
	d := newDesk(t, setup{seed: 1})
	d.node().Tree().Shutdown()
	d.run(8 * time.Second)
	got := d.members[2].node.Risk.Latches()
	if len(got) != 1 || got[0].Scope != risk.AccountScope("A1") || d.holding("ACME").stops != 100 {
		t.Fatalf("n3 has the kill switches %v, want one for A1, and its stop; %v", got, d)
	}
}

// The order of the take-profit could not be sent during the stall, so the stop stays until then.
func TestExitFollowsSoonAfterAStallOfTheJournal(t *testing.T) {
	const stall = 6 * time.Second
	d := newDesk(t, setup{seed: 1, standbys: 1})
	d.inject(disconnect.lasting(forever), d.members[1]) // so that the account stays
	d.run(5 * time.Second)
	d.inject(journalStall.lasting(stall), d.members[0])
	d.run(200 * time.Millisecond)
	d.Trade("ACME", dollars(104))
	if d.run(stall - time.Second); d.holding("ACME") != (holding{held: 100, traded: 100, stops: 100}) {
		t.Fatalf("%v; want the position with its stop during the stall", d)
	}
	if d.run(4 * time.Second); !d.exited() {
		t.Errorf("%v; want no position three seconds after the stall", d)
	}
}
