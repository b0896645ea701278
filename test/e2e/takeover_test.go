package e2e_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/ops/harness/portfolio"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

var takeovers = flag.Int("takeovers", 0, "takeovers of TestTakeoversLoseNothing with default timings, on an idle machine; 0 runs five of different kinds")

// takeover is a way in which A1 changes its owner.
type takeover struct {
	name string
	// do removes A1 from its owner, and returns once another node trades it.
	do func(r *takeoverRun, owner string)
}

var (
	takeoverKinds = []takeover{
		{"kill -9", (*takeoverRun).killOwner},
		{"move", (*takeoverRun).moveAway},
		{"move back", (*takeoverRun).moveBack},
		{"pause", (*takeoverRun).pauseOwner},
		{"wiped journal", (*takeoverRun).wipeJournal},
	}
	// The cluster refuses a member that has lost all its data, so this one comes last.
	lastTakeover = takeover{"wiped disk", (*takeoverRun).wipeDisk}
)

// takeoverRun is a cluster in which every node can trade every account, and each account runs the portfolio.
type takeoverRun struct {
	*trio
	processes []*process // of all nodes, living or not
	previous  string     // the owner of A1 before the last takeover
	done      []takenOver
}

// takenOver is a finished takeover. Its fault ends once the new owner knows the state of every order.
type takenOver struct {
	portfolio.Fault
	kind, from string
}

// Each takeover begins while the standbys are in sync and the positions have stops. By default the test
// shares the machine, so it lifts the watchdogs and judges no durations. If the machine stalls just before
// a fault, the owner drops its standbys, so such a run is repeated. With -takeovers, nothing is repeated.
func TestTakeoversLoseNothing(t *testing.T) {
	tier.Long(t)
	attempts, skipped := 1, true
	if *takeovers == 0 {
		t.Parallel()
		attempts = 3
	}
	for attempt := 1; attempt <= attempts && skipped; attempt++ {
		t.Run(fmt.Sprint(attempt), func(t *testing.T) {
			defer func() { skipped = t.Skipped() }()
			runTakeovers(t)
		})
	}
	if skipped {
		t.Errorf("each of %d runs had a takeover without a copy", attempts)
	}
}

func runTakeovers(t *testing.T) {
	run := &portfolio.Run{Accounts: map[market.Account]portfolio.Account{}, Reopen: 10 * time.Second, Grace: 2 * time.Second}
	count, change := *takeovers, takeoverConfig()
	if count == 0 {
		count, change = len(takeoverKinds), slices.Concat(change, noWatchdogs, []string{"cancel_after: 5s", "cancel_after: 1m"})
		run.Reopen, run.Grace = time.Hour, time.Hour
	}
	r := &takeoverRun{trio: (&trio{t: t, kind: "portfolio"}).open(change)}
	r.processes, run.Start = slices.Collect(maps.Values(r.nodes)), time.Now()
	defer r.saveLogs()
	for i := range count - 1 {
		r.take(takeoverKinds[i%len(takeoverKinds)])
	}
	r.take(lastTakeover)
	var faults []portfolio.Fault
	for _, x := range r.done {
		faults = append(faults, x.Fault)
	}
	for _, account := range trioAccounts {
		r.awaitOwner(account, "has its stops", protected)
		r.awaitViews(r.processes, account, faults[len(faults)-1].To)
		run.Accounts[account] = portfolio.Account{Faults: faults}
	}
	result := r.check(run, r.processes)
	if result.Protected == 0 || result.Resting == 0 {
		t.Errorf("%d stops and %d other orders were at the exchange when a takeover began, want some of each", result.Protected, result.Resting)
	}
	for _, x := range r.done {
		// The checks excuse a fault however long it lasts. One Reopen is for the takeover, one for reconciliation.
		if took := x.To.Sub(x.From); took > 2*run.Reopen {
			t.Errorf("%s at %s: the accounts were open after %v, want at most %v", x.kind, x.From.Format("15:04:05.000"), took, 2*run.Reopen)
		}
	}
	if run.Ledger != nil {
		r.expectLogouts(run.Ledger)
		r.logTimes(run.Ledger)
	}
}

// awaitViews waits until each strategy of an account has printed a new view, one of them with a bracket. The
// checks would pass without any.
func (c *trio) awaitViews(processes []*process, account market.Account, since time.Time) {
	c.await("the strategies of "+string(account)+" show their positions and a bracket", func() (bool, any) {
		seen, brackets := map[string]bool{}, 0
		for _, v := range viewsOf(processes, account) {
			if v.At.After(since) {
				seen[v.Strategy], brackets = true, brackets+len(v.Brackets)
			}
		}
		return len(seen) == len(portfolio.Names(account)) && brackets > 0, seen
	})
}

// killsOwners changes the example cluster for a test that keeps killing owners.
var killsOwners = []string{"# stop_after_deaths: true", "stop_after_deaths: false"}

// takeoverConfig returns the changes to the example cluster.
func takeoverConfig() []string {
	node, exchange := portfolio.ExampleChanges(trioAccounts...)
	change := slices.Concat(node, exchange, killsOwners, []string{
		"standby: [n1]", "standby: [n1, n2]", "standby: [n2]", "standby: [n2, n3]", "standby: [n3]", "standby: [n3, n1]",
		"level: warn, format: text}        #", "level: info, format: text} #",
		"cancel_on_disconnect: both", "cancel_on_disconnect: off", "cancel_on_disconnect: true", "cancel_on_disconnect: false",
	})
	for i, text := range restingTrio {
		if strings.HasPrefix(text, "use: holder") {
			change = append(change, restingTrio[i-1], strings.NewReplacer("holder", "eager", `, params: {qty: "1"}`, "").Replace(text))
		}
	}
	return change
}

// protected reports whether an account trades with a stop and another resting order.
func protected(a ownedAccount) bool {
	return a.Mode == risk.Open && a.Unknown == 0 && a.Stops > 0 && a.Live > a.Stops
}

// awaitOwner also ends the run if an account was taken over without a copy.
func (r *takeoverRun) awaitOwner(account market.Account, what string, ok func(ownedAccount) bool) ownedAccount {
	r.t.Helper()
	return r.trio.awaitOwner(account, what, func(a ownedAccount) bool {
		if a.Mode == risk.ReduceOnly && r.awaitsConfirmation(a.Owner) {
			r.t.Skipf("%s took an account over without a copy", a.Owner)
		}
		return ok(a)
	})
}

func (r *takeoverRun) take(kind takeover) {
	r.awaitOwner("A1", "has its stops", protected)
	var owner string
	for _, account := range slices.Backward(trioAccounts) {
		owner = r.awaitOwner(account, "is replicated", ownedAccount.replicated).Owner
	}
	x := takenOver{portfolio.Fault{From: time.Now(), KeepsOrders: true}, kind.name, owner}
	r.done = append(r.done, x)
	kind.do(r, owner)
	r.previous = owner
	r.t.Logf("%d at %s: %s, from %s, took %v", len(r.done), x.From.Format("15:04:05.000"), kind.name, owner, time.Since(x.From).Round(time.Millisecond))
}

// awaitSuccessor waits until all accounts are open on nodes other than a failed one.
func (r *takeoverRun) awaitSuccessor(failed string) {
	for _, account := range trioAccounts {
		r.awaitOwner(account, "has left "+failed, func(a ownedAccount) bool { return a.Owner != failed && a.Mode == risk.Open && a.Unknown == 0 })
	}
	r.resumed()
}

func (r *takeoverRun) resumed() { r.done[len(r.done)-1].To = time.Now() }

func (r *takeoverRun) restart(id string) {
	r.processes = append(r.processes, r.run(id))
	r.nodes[id].until(r.t, "admin: ")
}

func (r *takeoverRun) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// excuse logs an effect of a shared machine. With -takeovers, it is an error.
func (r *takeoverRun) excuse(format string, args ...any) {
	r.t.Helper()
	if r.t.Logf(format, args...); *takeovers > 0 {
		r.t.Fail()
	}
}

func (r *takeoverRun) killOwner(owner string) {
	r.kill(owner)
	r.awaitSuccessor(owner)
	r.restart(owner)
}

func (r *takeoverRun) pauseOwner(owner string) {
	p := r.nodes[owner]
	r.must(p.Process.Signal(syscall.SIGSTOP))
	delete(r.nodes, owner)
	r.awaitSuccessor(owner)
	r.must(p.Process.Signal(syscall.SIGCONT))
	r.nodes[owner] = p
	r.await(owner+" knows that it was deposed", func() (bool, any) { return !r.owns(owner, "A1"), nil })
}

func (r *takeoverRun) wipeDisk(owner string) {
	r.kill(owner)
	r.must(os.RemoveAll(r.path("data/" + owner)))
	r.awaitSuccessor(owner)
}

// wipeJournal brings the owner back with an empty journal. The repair must not stop A1, which has moved on.
// Another account stays on the node if it had no standby in sync, and then needs a reset.
func (r *takeoverRun) wipeJournal(owner string) {
	r.kill(owner)
	r.must(os.RemoveAll(r.path("data/" + owner + "/journal")))
	r.awaitSuccessor(owner)
	if p := r.start("journal", "repair", "--config", r.path(owner+".yaml"), "--reason", "a test"); p.end(r.t) != 0 {
		r.t.Fatal(p.seen.String())
	}
	r.restart(owner)
	r.await("the repair's kill switches are reset", func() (bool, any) {
		var got ran
		for _, account := range trioAccounts[1:] {
			got = r.command(owner, "reset", "--scope", string(account)+"/*/*", "--reason", "the standby has the records")
		}
		return len(r.ask(owner, "failshut.gate/1", "gate")["latches"].([]any)) == 0, got
	})
	r.awaitSuccessor(owner)
}

func (r *takeoverRun) moveAway(owner string) {
	r.moveTo(owner, fmt.Sprint("n", (owner[1]-'0')%3+1))
}

func (r *takeoverRun) moveBack(owner string) {
	if r.previous == owner { // the machine was so slow that A1 failed over meanwhile
		r.excuse("A1 is back on %s without a move", owner)
		r.moveAway(owner)
		return
	}
	r.moveTo(owner, r.previous)
}

func (r *takeoverRun) moveTo(owner, to string) {
	if got := r.command(owner, "account", "move", "--account", "A1", "--to", to, "--reason", "a test"); got.code != 0 {
		r.excuse("the move to %s needs another attempt: %v", to, got)
		r.move("A1", to)
	}
	r.resumed()
}

// expectLogouts expects a move to end the session with a logout. After a disconnect, a venue might cancel
// the orders.
func (r *takeoverRun) expectLogouts(truth *ledger.Ledger) {
	moved := slices.ContainsFunc(r.done, func(x takenOver) bool { return x.kind == "move" })
	if moved && !slices.ContainsFunc(ledger.Of[*sim.LinkLine](truth), func(l *sim.LinkLine) bool { return l.Event == "logout" }) {
		r.t.Error("no owner logged out before a move")
	}
}

// logTimes logs how long it took from each fault or command to the first order of A1's next owner.
func (r *takeoverRun) logTimes(truth *ledger.Ledger) {
	received, took := ledger.Of[*sim.RecvLine](truth), map[string][]time.Duration{}
	for _, x := range r.done {
		i := slices.IndexFunc(received, func(l *sim.RecvLine) bool { // a node's order IDs start with its number
			return l.T > x.From.UnixNano() && l.Account == "A1" && l.Msg == "D" && l.Cl[0] != x.from[1]
		})
		if i >= 0 {
			took[x.kind] = append(took[x.kind], time.Unix(0, received[i].T).Sub(x.From).Round(time.Millisecond))
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(took)) {
		all := slices.Sorted(slices.Values(took[kind]))
		r.t.Logf("%s to the next owner's first order: median %v, maximum %v, %d takeovers", kind, all[len(all)/2], all[len(all)-1], len(all))
	}
}

// saveLogs writes the nodes' logs and the ledger to the directory that go test -artifacts keeps.
func (r *takeoverRun) saveLogs() {
	dir := r.t.ArtifactDir()
	r.saveNodeLogs(dir)
	r.must(os.CopyFS(dir, os.DirFS(r.path("data/venue"))))
}

func (r *takeoverRun) saveNodeLogs(dir string) {
	for i, p := range r.processes {
		name := fmt.Sprintf("%s.%03d.log", filepath.Base(p.Args[slices.Index(p.Args, "--config")+1]), i)
		r.must(os.WriteFile(filepath.Join(dir, name), []byte(p.seen.String()), 0o600))
	}
}
