package node_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
)

// tradingAtHome runs test on a cluster whose strategy holds both positions on n1.
func tradingAtHome(t *testing.T, change func(*fleet), test func(t *testing.T, w *fleet)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, change)
		w.nextStart("n1")
		w.untilTrading("n1")
		if len(w.Raft.Members()) == len(w.Running()) {
			w.untilInSync("A1", "n2", "n3")
			w.untilInSync("A2", "n2", "n3")
		}
		test(t, w)
	})
}

func jsonOf(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	mustSucceed(t, err)
	return string(text)
}

func wantContains(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, part := range want {
		if !strings.Contains(got, part) {
			t.Errorf("got %s, want it to contain %s", got, part)
		}
	}
}

func (w *fleet) move(from string, account market.Account, to string) {
	w.t.Helper()
	result, done, err := w.node(from).Move(w.t.Context(), control.MoveRequest{Account: string(account), To: to})
	if err != nil || !done {
		w.t.Fatalf("move to %s: %s, %v", to, jsonOf(w.t, result), err)
	}
}

// setParams sends `strategy set` to a node, or `strategy set --clear` if params is empty.
func (w *fleet) setParams(id, params string) (string, error) {
	result, _, err := w.node(id).SetParams(w.t.Context(), control.ParamsRequest{Operation: control.Operation{Target: "s1"}, Params: params, Clear: params == ""})
	return jsonOf(w.t, result), err
}

// wantRoute checks the state with which the strategy starts next.
func (w *fleet) wantRoute(on, route string) {
	w.t.Helper()
	if got := w.nextStart(on); got.route != route || got.averaged != (route != "") {
		w.t.Errorf("the strategy started with %+v, want the route %q", got, route)
	}
}

func TestAccountsAndStateMoveTogether(t *testing.T) {
	tradingAtHome(t, nil, func(t *testing.T, w *fleet) {
		w.move("n1", "A2", "n2")
		if got, want := w.nextStart("n2"), (roamerStart{node: "n2", route: "n1 ", qty: market.Unit, positions: 2, averaged: true}); got != want {
			t.Errorf("the strategy started with %+v, want %+v", got, want)
		}
		w.move("n2", "A1", "n1")
		w.wantRoute("n1", "n1 n2 ")
		w.untilInSync("A2", "n2", "n3")

		// A drain passes over a standby that lacks one of the accounts, and a move to it changes nothing.
		w.Link.DropCopies("n2/A2")
		w.unlistAllBut("A2", "n3")
		w.untilInSync("A1", "n2", "n3")
		if _, _, err := w.node("n1").Move(t.Context(), control.MoveRequest{Account: "A1", To: "n2"}); err == nil || !strings.Contains(err.Error(), "A2") {
			t.Errorf("error %v, want one that names A2", err)
		}
		w.untilTrading("n1")
		result, drained, err := w.node("n1").Drain(t.Context(), control.DrainRequest{})
		if err != nil || !drained {
			t.Fatalf("drain: %s, %v", jsonOf(t, result), err)
		}
		wantContains(t, jsonOf(t, result), `"account":"A1","from":"n1","to":"n3","state":"trading"`, `"account":"A2","from":"n1","to":"n3","state":"trading"`)
		w.wantRoute("n3", "n1 n2 n1 ")
	})
}

func TestFailoverPrefersStandbyInSyncForAllAccounts(t *testing.T) {
	tradingAtHome(t, nil, func(t *testing.T, w *fleet) {
		w.Link.DropCopies("n2/A2")
		w.unlistAllBut("A2", "n3")
		w.node("n1").Reload("s1")
		w.wantRoute("n1", "n1 ")
		<-time.After(100 * time.Millisecond)
		n3 := w.node("n3")
		go func() { // these nodes have no admin actors to take samples
			for t.Context().Err() == nil {
				<-time.After(100 * time.Millisecond)
				n3.Monitor.Sample()
			}
		}()
		w.Kill("n1")
		if got := w.nextStart("n3"); got.route != "n1 n1 " || got.positions != 2 {
			t.Errorf("the strategy started with %+v, want its state and both positions", got)
		}
		w.untilTrading("n3")

		// The time counts from n1's last lease: 750 ms until its eviction and 500 ms until the takeover.
		<-time.After(time.Second)
		metrics, err := n3.Node.Metrics().Snapshot()
		mustSucceed(t, err)
		met, count := metrics.Within("failshut_term_open_seconds", 2) // the threshold of the objective failover
		if mean := metrics.Sum("failshut_term_open_seconds_sum") / count; count != 2 || met != 2 || mean < 1.1 || mean > 1.5 {
			t.Errorf("term_open_seconds has %v observations, %v within 2s, with a mean of %v, want about 1.25s for each account", count, met, mean)
		}
	})
}

func TestOperatorFenceTakesOverAllAccounts(t *testing.T) {
	fenced := func(w *fleet) { w.set = append(w.set, "venues[1].session.fence=operator") }
	tradingAtHome(t, fenced, func(t *testing.T, w *fleet) {
		w.Kill("n1")
		<-time.After(4 * time.Second)
		n2 := w.node("n2")
		if owner, _ := n2.Risk.Owner("A1"); owner != "n1" {
			t.Fatalf("A1 went to %s, although A2 needs a fence", owner)
		}
		wantContains(t, strings.Join(n2.status().Warnings, "\n"), "also takes over [A2]")
		result, err := n2.Fence(t.Context(), control.FenceRequest{Account: "A1", Node: "n1", Person: "ann"})
		mustSucceed(t, err)
		wantContains(t, jsonOf(t, result), `"owner":"n1"`, `"with":["A2"]`)
		_, err = n2.Fence(t.Context(), control.FenceRequest{Account: "A2", Node: "n1", Person: "bob"})
		mustSucceed(t, err)
		if got := w.nextStart("n2"); got.positions != 2 {
			t.Errorf("the strategy started with %+v, want both positions", got)
		}
		w.untilTrading("n2")
	})
}

func TestAccountsThatAreApartCanBeJoined(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, func(w *fleet) {
			w.mayBeApart, w.set = true, append(w.set, "strategies[0].accounts=[A1]", "strategies[0].instruments=[ACME]", "strategies[0].feeds=[sim]")
		})
		w.nextStart("n1")
		w.untilInSync("A1", "n2", "n3")
		w.move("n1", "A1", "n2")
		w.nextStart("n2")
		w.set = w.set[:len(w.set)-3]
		for _, id := range []string{"n1", "n2", "n3"} {
			w.stopAtOnce(id)
			p := w.Start(id)
			w.until("the registration", func() bool { return p.Risk.Params("s1", nil).Registered })
		}
		wantContains(t, strings.Join(w.node("n1").status().Warnings, "\n"), "account A1 is on node n2 and account A2 on node n1")
		w.untilInSync("A2", "n2", "n3")
		w.move("n1", "A2", "n2")
		w.nextStart("n2")
		w.untilTrading("n2")
	})
}

func TestSupersededSnapshotIsNotRestored(t *testing.T) {
	tradingAtHome(t, nil, func(t *testing.T, w *fleet) {
		n1 := w.node("n1")
		w.Link.DropCopies("n1/A1", "n1/A2", "n3/A1", "n3/A2")
		w.Isolate("n1", true)
		w.wantRoute("n2", "n1 ")
		w.Isolate("n1", false)
		w.until("the end of its run", func() bool {
			return !n1.AccountOf("A1").Running() && n1.Risk.Standbys("A1", nil).Owner == "n2"
		})
		w.unlistAllBut("A1")
		before := w.Disk("n1").Clone(1)
		w.Kill("n2")
		w.wantRoute("n1", "") // although its memory and its disk hold one

		// The same, if the process dies before it has written anything.
		w.Kill("n1")
		w.SetDisk("n1", before)
		w.startAndAwait("n1", "code=superseded")
		w.wantRoute("n1", "")

		// What it saves from here on is restored, once both accounts have its first commit.
		<-time.After(time.Second)
		w.stopAtOnce("n1")
		w.Start("n1")
		w.wantRoute("n1", "n1 ")
	})
}

func TestSnapshotIsRestoredOnlyWithItsStateVersion(t *testing.T) {
	tradingAtHome(t, func(w *fleet) { w.version = 1 }, func(_ *testing.T, w *fleet) {
		for _, c := range []struct {
			version int
			route   string
		}{{1, "n1 "}, {2, ""}, {0, ""}, {1, "n1 n1 "}} {
			<-time.After(2 * time.Second) // a forced stop does not wait for a commit in both accounts
			w.stopAtOnce("n1")
			w.version = c.version
			w.Start("n1")
			w.wantRoute("n1", c.route)
		}
	})
}

func TestStateIsNotRestoredFromABackup(t *testing.T) {
	tradingAtHome(t, nil, func(_ *testing.T, w *fleet) {
		w.stopAtOnce("n1")
		w.restored = map[market.Account]uint64{"A1": 1000, "A2": 1000}
		w.startAndAwait("n1", "STATE_LOST: the account was restored")
		w.wantRoute("n1", "")
	})
}

func TestStrategySetAppliesToTheCluster(t *testing.T) {
	// n1 has overrides from an older release.
	local := func(w *fleet) {
		mustSucceed(w.t, os.WriteFile(filepath.Join(w.Dir("n1"), "params.json"), []byte(`{"version":1,"params":{"s1":"{note: old}"}}`), 0o600))
	}
	tradingAtHome(t, local, func(t *testing.T, w *fleet) {
		set := func(id, params string, want ...string) {
			t.Helper()
			result, err := w.setParams(id, params)
			mustSucceed(t, err)
			wantContains(t, result, want...)
		}
		wantParams := func(on string, qty market.Qty, note string) {
			t.Helper()
			if got := w.nextStart(on); got.qty != qty*market.Unit || got.note != note {
				t.Errorf("the strategy started with %+v, want qty %d and note %q", got, qty, note)
			}
		}
		wantContains(t, strings.Join(w.node("n1").status().Warnings, "\n"), "other nodes do not inherit")
		set("n1", "{qty: 2}", `"changed":true`, `"saved_state":"kept"`)
		wantParams("n1", 2, "old")
		for _, bad := range []string{"{qty: 0}", "{qyt: 1}", "{note: " + strings.Repeat("x", 40<<10) + "}"} {
			if _, err := w.setParams("n4", bad); err == nil || !strings.Contains(err.Error(), "nothing was changed") {
				t.Errorf("%.20s: error %v, want a refusal", bad, err)
			}
		}
		set("n3", "{qty: 2}", `"changed":false`) // restarts nothing

		w.Kill("n2")
		set("n4", "{qty: 3}", `"changed":true`) // n4 cannot run the strategy
		wantParams("n1", 3, "old")
		w.Start("n2")
		w.untilInSync("A1", "n2", "n3")
		w.untilInSync("A2", "n2", "n3")
		w.untilTrading("n1")
		w.Kill("n1")
		wantParams("n2", 3, "old")

		// A node that was down learns of a clear, although its file has the old values.
		set("n3", "", `"overrides":null`)
		wantParams("n2", 1, "")
		n1 := w.Start("n1")
		w.until("the cleared overrides", func() bool {
			file, _ := os.ReadFile(filepath.Join(w.Dir("n1"), "params.json"))
			return n1.Overrides().Of("s1") == "" && !strings.Contains(string(file), "qty")
		})
	})
}

// n5 is a member that has never registered, so it may run an older release.
func TestOlderMemberSeesNoNewCommand(t *testing.T) {
	tradingAtHome(t, func(w *fleet) { w.setMembers("n1 n2 n3", "n4 n5") }, func(t *testing.T, w *fleet) {
		result, err := w.setParams("n1", "{qty: 2}")
		mustSucceed(t, err)
		wantContains(t, result, "this changed only node n1")
		if got := w.nextStart("n1"); got.qty != 2*market.Unit || w.node("n2").Overrides().Of("s1") != "" {
			t.Errorf("the strategy started with %+v, want qty 2 on n1 alone", got)
		}
		if _, err := w.setParams("n4", "{qty: 3}"); err == nil {
			t.Error("a node that cannot run the strategy accepted its parameters")
		}
		w.Kill("n1")
		<-time.After(4 * time.Second)
		wantContains(t, strings.Join(w.node("n2").status().Warnings, "\n"), "cannot fail over until every member")
		if slices.ContainsFunc(w.Raft.Commands(), func(cmd []byte) bool { return cmd[0] > 5 }) {
			t.Error("the log has a command above version 5")
		}
	})
}
