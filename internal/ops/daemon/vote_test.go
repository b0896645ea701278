package daemon_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// sized returns the edit that changes a parameter of s.
func sized(size int, keepState bool) []string {
	return []string{"use: once", fmt.Sprintf("use: once, params: {size: %d}, keep_state: %t", size, keepState)}
}

func withThreeVoters(t *testing.T, test func(*rollout)) {
	tier.Long(t)
	withRollout(t, false, threeMembers, test)
}

func (r *rollout) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// checkRisks returns the warnings of `config check` for a running member and an edited file.
func (r *rollout) checkRisks(id string, edits []string) string {
	r.t.Helper()
	sent, err := r.Process(id).Admin.Holdings(r.t.Context())
	r.must(err)
	body, err := json.Marshal(sent)
	r.must(err)
	held, err := daemon.DecodeHoldings(body)
	r.must(err)
	running := r.edits[id]
	r.edits[id] = edits
	file, defs := r.ReadFile(r.File(id), r.Defs(nil))
	r.edits[id] = running
	plan, err := daemon.PlanStart(file, defs, held)
	r.must(err)
	ofVote, err := daemon.PlanVote(file, defs, held)
	r.must(err)
	return strings.Join(append(plan.Risks(), ofVote...), "\n")
}

// drainRisks returns what makes `node drain --strict` refuse.
func (r *rollout) drainRisks(id string) string {
	all, err := r.Process(id).Admin.DrainPlan(r.t.Context())
	r.must(err)
	var lines []string
	for _, p := range all.Plans {
		if !p.Safe() {
			lines = append(lines, p.Node+": "+p.Unknown+strings.Join(p.Risks, "\n"))
		}
	}
	return strings.Join(lines, "\n")
}

// step drains a member, and restarts it with the edited file.
func (r *rollout) step(id string, edits []string) {
	r.t.Helper()
	if answer, done, err := r.Process(id).Admin.Drain(r.t.Context(), control.DrainRequest{}); err != nil || !done {
		r.t.Fatalf("drain %s: %+v, %v", id, answer, err)
	}
	r.Stop(id)
	r.edits[id] = edits
	r.Start(id)
	r.Pass(15 * time.Second)
}

// strictStep is a step that both strict checks must pass, and after which the account must be open.
func (r *rollout) strictStep(id string, edits []string) {
	r.t.Helper()
	if risks := r.checkRisks(id, edits) + r.drainRisks(id); risks != "" {
		r.t.Fatalf("the step of %s is refused: %s", id, risks)
	}
	r.step(id, edits)
	r.expectMode(risk.Open)
}

func (r *rollout) expectMode(want risk.Mode) {
	r.t.Helper()
	p := r.owner()
	if p == nil {
		r.t.Fatal("the account has no owner")
	}
	if mode, why := p.Risk.Mode("A1", p.Now()); mode != want || len(p.Risk.Latches()) > 0 {
		r.t.Fatalf("the account is %s on %s because of %v, with kill switches %v; want %s", mode, p.ID, why, p.Risk.Latches(), want)
	}
}

// summary returns what `failshut status` prints, on one line.
func (r *rollout) summary(id string) string {
	for _, p := range r.Running() {
		p.Admin.ServeForwarded(nil)
	}
	_, firm := r.request(r.Process(id), "GET", "firm", "")
	_, status := r.request(r.Process(id), "GET", "status", "")
	text, _ := command.StatusSummary([]byte(status), []byte(firm))
	return strings.Join(strings.Fields(string(text)), " ")
}

func (r *rollout) expectIn(got string, want ...string) {
	r.t.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) {
			r.t.Fatalf("got %q, want %q in it", got, text)
		}
	}
}

// takeProfit checks that the bracket is intact, and that it closes.
func (r *rollout) takeProfit() {
	r.t.Helper()
	r.expect(r.a, withBracket)
	r.move(r.a, 104*dollar)
	r.expect(r.a, "holds 0")
}

func (r *rollout) expectNoSecondEntry() {
	r.t.Helper()
	r.move(r.a, 100*dollar)
	r.Pass(10 * time.Second)
	r.expect(r.a, "holds 0")
}

func TestEditedParameterRepeatsNoFinishedTrade(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, oneNode, func(r *rollout) {
		r.takeProfit()
		r.deploy([]string{"use: once", "use: once, params: {size: 2}"}, n1)
		r.expectNoSecondEntry()
	})
}

func TestCorrectionHalfWayThroughARolloutStopsNoAccount(t *testing.T) {
	withThreeVoters(t, func(r *rollout) {
		r.strictStep("n1", sized(2, true))
		r.strictStep("n2", sized(3, true))
		r.expectIn(r.summary("n1"), "1 of 1 accounts trading", "node n2 may only reduce positions in account A1: its "+
			"configuration differs in strategies[account=A1] from the settings in force, which are those of n3")
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, 5*share, strategy.StopLoss(90*dollar)) })
		r.expect(r.b, "holds 5, gtc sell 5 stop 90")

		const pause = "account A1 would pause during this restart"
		r.expectIn(r.checkRisks("n3", sized(3, true)), pause)
		r.expectIn(r.drainRisks("n3"), pause)
		r.strictStep("n1", sized(3, true))
		r.strictStep("n3", sized(3, true))
		r.expectOrders(4)
		r.takeProfit()
		r.expectNoSecondEntry()
		r.expect(r.b, "holds 5, gtc sell 5 stop 90")
	})
}

func TestDifferingStandbyRunsTheExitsUntilTheLastMajorityReturns(t *testing.T) {
	withThreeVoters(t, func(r *rollout) {
		r.step("n1", sized(2, true))
		r.step("n2", sized(3, true))
		r.Kill("n3")
		r.Pass(time.Minute)
		r.expectMode(risk.ReduceOnly)
		r.Pass(time.Minute)
		r.expectIn(r.summary(r.owner().ID), "FailshutGateClosed", "CONFIG_DIFFERS")
		r.manual.Do(r.Cluster, func(c *strategy.Context) { c.Buy(r.b, 5*share) })
		r.takeProfit()
		r.expect(r.b, "holds 0")
		r.edits["n3"] = sized(0, true) // its earlier settings
		r.Start("n3")
		r.awaitOpen()
		r.expectNoSecondEntry()
	})
}

func TestDifferingLeaderDoesNotOpenOtherNodes(t *testing.T) {
	tier.Long(t)
	withOnCall(t, 1, threeMembers, func(c *onCall) {
		c.Raft.Prefer("n3")
		c.Start("n3")
		c.text = strings.Replace(c.text, "first_open: auto", "first_open: operator", 1)
		c.Start(n1)
		c.Start("n2")
		c.Pass(time.Minute)
		if leader := c.Raft.Leader(); leader != "n3" {
			c.t.Fatalf("the leader is %q, want n3", leader)
		}
		if _, why := c.node().Risk.Mode("A1", c.node().Now()); len(why) == 0 || why[0].Code != risk.CodeNeedsOperator {
			c.t.Errorf("the account waits for %v, want an operator", why)
		}
		if c.Log.Count("to=OPEN") > 0 {
			c.t.Error("a node has opened without an operator")
		}
	})
}

func TestConfigCheckNamesThePauseOfAVote(t *testing.T) {
	withThreeVoters(t, func(r *rollout) {
		terms := func(most int) []string {
			first := r.withoutA()[0]
			rest := regexp.MustCompile(`, max_qty: [^,}]*`).ReplaceAllString(first, "")
			return []string{first, strings.Replace(rest, "{", fmt.Sprintf("{max_qty: %d, ", most), 1)}
		}
		r.step("n1", terms(500))
		r.expectIn(r.checkRisks("n2", terms(600)), "account A1 would send no orders or exits after this restart")
		r.step("n2", terms(600))
		r.expectMode(risk.Closed)
		r.expectIn(r.summary("n1"), "node n3 cannot trade: its configuration differs in instruments from that of n1, n2")
		r.Pass(2 * time.Minute)
		r.expectIn(r.summary("n3"), "incident The risk gate of account A1 on n3 is not open: the node's config differs")
		r.Stop("n3")
		r.Start("n3")
		r.Pass(2 * time.Minute)
		if got := r.summary("n3"); strings.Contains(got, "Outage") {
			t.Errorf("the status blames the venue: %s", got)
		}
		r.step("n1", terms(600))
		r.awaitOpen()
		r.takeProfit()
	})
}

func TestConfigCheckVotesWithTheTermsThatTheNodeHasLoaded(t *testing.T) {
	withThreeVoters(t, func(r *rollout) {
		one := []string{r.Instruments(""), fmt.Sprintf("{symbol: %s}", r.a.Symbol())}
		both := []string{one[0], fmt.Sprintf("%s, {symbol: %s}", one[1], r.b.Symbol())}
		r.deploy(one, threeMembers...)
		r.deploy(one, threeMembers...) // unloads b
		for _, id := range threeMembers {
			r.strictStep(id, both)
		}
		r.takeProfit()
	})
}

func TestAccountDoesNotYieldToAFileThatLosesItsState(t *testing.T) {
	const loss = "strategy s would lose its state and be suspended, because its parameters change"
	for name, c := range map[string]struct{ from, to int }{"change": {0, 2}, "rollback": {2, 0}} {
		t.Run(name, func(t *testing.T) {
			withThreeVoters(t, func(r *rollout) {
				for _, id := range threeMembers {
					r.strictStep(id, sized(c.from, true))
				}
				r.step("n1", sized(c.to, false))
				r.expectIn(r.drainRisks("n2"), "n1: "+loss)
				r.expectIn(r.checkRisks("n2", sized(c.to, true)), "account A1 could move to node n1")

				r.step("n2", sized(c.to, false))
				r.expectMode(risk.ReduceOnly)
				r.expectIn(r.summary("n3"), "account A1 stays on node n3", "a move would lose the state")
				r.expectIn(r.drainRisks("n3"), loss)

				r.step("n2", sized(c.to, true))
				r.expectMode(risk.Open)
				r.expectOrders(2)
				r.takeProfit()
				r.expectNoSecondEntry()
			})
		})
	}
}

func TestStatusAdvisesRecoveringAStateBeforeTheReset(t *testing.T) {
	tier.Long(t)
	withRollout(t, false, []string{n1}, func(r *rollout) {
		r.deploy(sized(2, false), n1)
		r.expectIn(r.summary(n1), "its timed exits do not run", "the reset discards any state")
		r.deploy(sized(2, true), n1)
		r.expectIn(r.summary(n1), "has its saved state back")
		r.takeProfit()
	})
}

func TestNewMemberLearnsOfARenameFromTheRaftLog(t *testing.T) {
	withThreeVoters(t, func(r *rollout) {
		r.deploy(announced, threeMembers...)
		r.deploy(unannounced, "n1", "n3", "n2")
		r.Kill("n2")
		r.Pass(time.Minute)

		r.Members = []string{"n1", "n2", "n3", "n4"}
		r.edits["n4"] = slices.Concat(unannounced, []string{
			`{id: n2, addr: "127.0.0.1:2", role: voter}, `, "", "{id: n4, addr", "{id: n4, replaces: [n2], addr", "n2, n3, n4]", "n2, n3]",
		})
		members := []cluster.Peer{{ID: "n1", Role: cluster.Voter}, {ID: "n3", Role: cluster.Voter}}
		r.must(r.owner().Risk.SetSuccessor(r.t.Context(), "n2", "n4"))
		r.Raft.SetMembers(append(members, cluster.Peer{ID: "n4", Role: cluster.NonVoter})...)
		r.Start("n4")
		r.Pass(30 * time.Second)
		if why, _, decided := r.owner().WhyNoSuccessor("n4", "n2"); why != "" || !decided {
			r.t.Fatalf("n4 cannot replace n2: %q", why)
		}
		if got := r.Log.Count("restarting to use the stored names"); got != 1 {
			r.t.Errorf("n4 has restarted %d times, want once", got)
		}
		r.expectIn(r.summary("n1"), "3 of 3 nodes up", "2 of 2 voters up", "the cluster has no spare voter")

		r.Raft.SetMembers(append(members, cluster.Peer{ID: "n4", Role: cluster.Voter})...)
		_, _, err := r.owner().Admin.Move(r.t.Context(), control.MoveRequest{Account: "A1", To: "n4"})
		r.must(err)
		r.awaitOpen()
		if got := r.summary("n1"); r.owner().ID != "n4" || strings.Contains(got, "spare") {
			r.t.Fatalf("want the account on n4, and a spare voter: %s", got)
		}
		r.expectOrders(2)
		r.takeProfit()
		r.expectNoSecondEntry()
	})
}

func TestStatusNamesTheSlowDiskThatTheQuorumNeeds(t *testing.T) {
	withThreeVoters(t, func(r *rollout) {
		r.Link.ReportDiskAge("n2", 150*time.Millisecond)
		r.Pass(time.Second)
		if q := r.owner().Quorum(); len(q.SlowDisks) > 0 {
			r.t.Errorf("%+v, although two fast voters are a majority", q)
		}
		r.Kill("n3")
		r.Raft.Depose(5 * time.Second) // the model of Raft has no disks
		r.Pass(3 * time.Second)
		r.expectIn(r.summary("n1"), "0 of 1 accounts trading slow disk the disk of node n2 is slow", "2 of 3 voters up")
		r.awaitOpen()
		r.takeProfit()
	})
}

func TestConfigCheckOfAStoppedMemberDoesNotJudgeTheVote(t *testing.T) {
	withThreeVoters(t, func(r *rollout) {
		running, err := r.Process("n2").Admin.Holdings(r.t.Context())
		r.must(err)
		r.Stop("n2")
		for _, edits := range [][]string{sized(2, true), nil} {
			r.edits["n2"] = edits
			file, defs := r.ReadFile(r.File("n2"), r.Defs(nil))
			plan, err := daemon.PlanStart(file, defs, redeploy.Holdings{Accounts: running.Accounts, Settings: running.Settings})
			r.must(err)
			r.expectIn(strings.Join(plan.Notes(), "\n"), "cannot judge the cluster's vote")
			if report := plan.Report("n2"); report.Safe() != (edits == nil) {
				t.Errorf("the edits %q have the risks %q", edits, report.Risks)
			}
		}
		r.Start("n2")
		r.takeProfit()
	})
}
