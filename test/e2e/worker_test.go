package e2e_test

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// workerFault is a way in which the strategy long ends its worker.
type workerFault struct {
	how   string
	log   []string // in this order
	cause string   // in the tree
}

// survive causes each fault in turn, and requires that only the worker of long restarts.
func (r *workerRun) survive(faults []workerFault) {
	t := r.t
	bystander := r.report("short")
	before := r.report("long")
	for _, c := range faults {
		t.Log(c.how)
		r.put("how", c.how)
		r.await("the fault fires", func() bool { _, err := os.Stat(r.path("how")); return err != nil })
		r.expectUnharmed()
		for _, words := range c.log {
			r.node.until(t, words)
		}
		var after hazardReport
		r.await("a new worker", func() bool { after = r.report("long"); return after.PID != before.PID })
		if state := processState(before.PID); state != "" {
			t.Errorf("%s: the previous worker is in state %s beside its successor", c.how, state)
		}
		if after.State.Starts != before.State.Starts+1 {
			t.Errorf("%s: the state counts %d starts after %d", c.how, after.State.Starts, before.State.Starts)
		}
		if tree := r.command("tree").stdout; !strings.Contains(tree, c.cause) {
			t.Errorf("%s: the tree lacks %q:\n%s", c.how, c.cause, tree)
		}
		r.expectUnharmed()
		before = after
	}
	requireMetric(t, r.path("data/n1"), fmt.Sprintf(`failshut_user_hazard_starts_total{strategy="long"} %d`, before.State.Starts))
	if now := r.report("short"); now != bystander {
		t.Errorf("the other worker is %+v, want %+v", now, bystander)
	}
}

func TestWorkerFailuresHarmNoOtherStrategy(t *testing.T) {
	r := newWorkerRun(t)
	if limit := r.worker("long").MaxMemoryBytes; limit != 160<<20 {
		t.Errorf("the limit is %d, want 160 MiB", limit)
	}
	r.survive([]workerFault{
		{"log.Fatal", nil, "the model has diverged"},
		{"exit 0", nil, "the worker process exited with status 0"},
		{"leak", nil, "MiB of memory, and max_memory is 160 MiB"},
		{"overflow", []string{"e2e_test.endless"}, "fatal error: stack overflow"},
		{"goroutine", []string{"created by"}, "exited with status 2: panic: in a goroutine"},
		{"handler", []string{"actor failed", ").fail("}, "panic: in a handler"},
		{"bad frame", nil, "invalid frame"},
	})

	bystander := r.report("short")
	r.put("how", "child")
	r.node.until(t, `actor=strategies/long/children/helper`)
	r.put("how", "spin")
	r.node.until(t, "spinning")
	r.expectUnharmed()
	if now := r.report("short"); now != bystander {
		t.Errorf("the other worker is %+v, want %+v", now, bystander)
	}
	r.expectProfitsTaken()
}

// Only this test has a short watchdog, which on a busy machine would come before a slow crash.
func TestHungWorkerHarmsNoOtherStrategy(t *testing.T) {
	r := newWorkerRun(t, "strategy: 1m}\n  groups", "strategy: 4s}\n  groups")
	r.survive([]workerFault{
		{"loop", []string{"did not respond in time", "SIGQUIT", ").fail("}, "hung"},
		{"SIGSTOP", []string{"did not respond in time"}, "hung"},
		{"flood", []string{"dropped lines of a worker's output"}, "hung"},
	})
	if lines := strings.Count(r.node.seen.String(), "the same line again"); lines > 10_000 {
		t.Errorf("the log has %d lines of the flood", lines)
	}
	r.expectProfitsTaken()
}

func TestWorkerYieldsToItsNode(t *testing.T) {
	r := newWorkerRun(t)
	w := r.worker("short")
	if w.PID == nil || *w.PID != r.report("short").PID || w.MemoryBytes < 1<<20 || w.MaxMemoryBytes != 512<<20 || len(w.Build) != 12 {
		t.Fatalf("strategy list shows %+v", w)
	}
	if r.report("healthy").PID != r.node.Process.Pid {
		t.Error("a strategy without the key runs outside the node")
	}
	const group, nice = 2, 16 // in statOf
	number := func(text string) int {
		n, err := strconv.Atoi(strings.TrimSpace(text))
		r.check(err)
		return n
	}
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", *w.PID))
	r.check(err)
	for _, thread := range threads {
		stat := statOf(number(thread.Name()))
		if want := min(number(statOf(r.node.Process.Pid)[nice])+5, 19); number(stat[nice]) != want || number(stat[group]) != *w.PID {
			t.Errorf("a thread has the nice value %s in group %s, want %d in %d", stat[nice], stat[group], want, *w.PID)
		}
	}
	score := func(pid int) int { return number(readText(t, fmt.Sprintf("/proc/%d/oom_score_adj", pid))) }
	if own, nodes := score(*w.PID), score(r.node.Process.Pid); own <= nodes && nodes < 1000 {
		t.Errorf("the worker's OOM score is %d, want more than the node's %d", own, nodes)
	}
}

// A terminal or a service manager can signal every process of the service.
func TestSignalToEveryProcessStopsWorkersInOrder(t *testing.T) {
	r := newWorkerRun(t)
	before := r.report("long")
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		r.check(syscall.Kill(before.PID, s))
	}
	if now := r.report("long"); now != before {
		t.Errorf("the worker is %+v after the signals, want %+v", now, before)
	}
	r.check(r.node.Process.Signal(syscall.SIGINT))
	if code := r.node.end(t); code != 0 || strings.Contains(r.node.seen.String(), "worker process ended") {
		t.Errorf("exit status %d, want 0 and no failed worker\n%s", code, r.node.seen.String())
	}
	if _, err := os.Stat(r.path("how.stopped")); err != nil || processState(before.PID) != "" {
		t.Errorf("OnStop: %v; the worker is in state %q", err, processState(before.PID))
	}
	r.runNode()
	if starts := r.report("long").State.Starts; starts != before.State.Starts+1 {
		t.Errorf("the state counts %d starts after %d", starts, before.State.Starts)
	}
	r.expectProfitsTaken()
}

func TestNoWorkerOutlivesItsNodeOrIsBlamedForItsDeaths(t *testing.T) {
	r := newWorkerRun(t)
	for range 3 {
		frozen, running := r.report("long").PID, r.report("short").PID
		r.check(syscall.Kill(frozen, syscall.SIGSTOP))
		r.kill(r.node)
		r.await("the workers have gone", func() bool { return processState(frozen)+processState(running) == "" })
		r.runNode()
	}
	r.await("the strategy in the node is stopped", func() bool { return strings.Contains(r.command("strategy", "list").stdout, "crash recovery") })
	if latches := r.ask("failshut.gate/1", "gate")["latches"].([]any); len(latches) != 1 {
		t.Errorf("the latches are %v, want only that of the strategy in the node", latches)
	}
	if stops := r.openOrders(market.Stop); !slices.Equal(stops, r.stops) {
		t.Errorf("the stops are orders %v, want %v", stops, r.stops)
	}
	r.report("long")
	r.expectProfitsTaken()
}

func TestWorkerThatKeepsDyingPagesAndKeepsItsExits(t *testing.T) {
	r := newWorkerRun(t, "intensity: 100", "intensity: 0", "base: 10ms, cap: 10ms", "base: 1h, cap: 1h")
	r.put("how", "log.Fatal")
	r.await("the status has the cause", func() bool { return strings.Contains(r.command("status").stdout, "the model has diverged") })
	r.await("a page has the cause", func() bool {
		if len(r.pages) == 0 {
			return false
		}
		page := fmt.Sprint(<-r.pages)
		return strings.Contains(page, "Strategy long") && strings.Contains(page, "the model has diverged")
	})
	r.expectProfitsTaken()
}

func TestWorkerRecordingReplaysUpToItsFatalEvent(t *testing.T) {
	r := newWorkerRun(t)
	r.put("how", "exit 0")
	r.node.until(t, "worker process ended")
	r.expectProfitsTaken()
	r.check(r.node.Process.Signal(syscall.SIGTERM))
	r.node.end(t)
	for name, want := range map[string][]string{"short": {"identical"}, "long": {"identical", `(timer "poll") never returned`}} {
		p := r.startProgram("strategy", "replay", name, "--data", r.path("data"), "--replays", "1")
		code, out := p.end(t), p.out.String()
		if code != 0 || strings.Contains(out, "decisions 0,") || slices.ContainsFunc(want, func(s string) bool { return !strings.Contains(out, s) }) {
			t.Errorf("the replay of %s ended with %d, want 0 and %q:\n%s%s", name, code, want, out, p.seen.String())
		}
	}
}

func TestProcessKeyIsRefusedWhereNoWorkerCanStart(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"process: true":                    "`process: true` needs",
		"process: true, continuity: false": "remove `continuity`",
		"max_memory: 1GiB":                 "add `process: true`",
		"process: true, max_memory: 1MiB":  "at least 64MiB",
	} {
		d := newDuel(t)
		d.save("node.yaml", "node: {data: ./data}\nvenues: [{name: SIM, kind: sim}]\n"+
			"instruments: [{symbol: ACME, currency: USD, tick: 0.01, lot: 1, multiplier: 1}]\nstrategies: [{use: cross, "+keys+"}]\n"+
			"risk: {preset: {name: standard, max_order_value: 1, max_position_value: 1, max_daily_loss: 1}}\n")
		ends{keys, []string{"run", "--config", d.path("node.yaml")}, 3, want}.check(t)
	}
}

func TestStrategyInAWorkerFailsOver(t *testing.T) {
	tier.Long(t)
	if runtime.GOOS != "linux" {
		t.Skip("workers need Linux")
	}
	t.Parallel()
	c := (&trio{t: t, kind: "isolated"}).open(slices.Concat(noWatchdogs, []string{
		"use: cross", "use: hazard, process: true", `{fast: 5, slow: 20, qty: "1"}`, "{}", `{fast: 8, slow: 30, qty: "1"}`, "{passive: true}",
	}))
	report := func(id string) (report hazardReport) {
		c.await("the strategy answers", func() (bool, any) {
			got := run("strategy", "send", "cross1", "report", "--addr", "unix:"+c.path("data/"+id+"/admin.sock"))
			return got.code == 0 && decodes(got.stdout, &report), got
		})
		return report
	}
	expectExchange := func(want market.Qty) {
		c.await(fmt.Sprintf("the exchange has %s of ACME, and stops for as much", want), func() (bool, any) {
			latest := map[string]*sim.OrderLine{}
			for _, line := range c.ledgerLines() {
				if o, ok := line.(*sim.OrderLine); ok && o.Account == "A1" && o.Sym == "ACME" {
					latest[o.OID] = o
				}
			}
			var held, stops market.Qty
			for _, o := range latest {
				held += o.Cum * market.Qty(o.Side.Sign())
				if o.Type == market.Stop {
					stops += o.Leaves
				}
			}
			return held == want && stops == want, []market.Qty{held, stops}
		})
	}
	owner := c.awaitOwner("A1", "has its stop and a copy", func(a ownedAccount) bool { return a.replicated() && a.Stops == 1 }).Owner
	before := report(owner)
	if got := c.command(owner, "strategy", "reload", "cross1", "--reason", "test"); got.code != 6 || !strings.Contains(got.stdout, "node drain") {
		t.Errorf("a reload in a cluster: %v, want a refusal that names the drain", got)
	}
	c.kill(owner)
	c.await("the worker has gone", func() (bool, any) { return processState(before.PID) == "", nil })
	next := c.awaitOwner("A1", "has a new owner", func(a ownedAccount) bool { return a.Stops == 1 && a.Owner != owner }).Owner
	if after := report(next); after.State.Starts <= before.State.Starts || after.PID == c.nodes[next].Process.Pid {
		t.Errorf("the strategy is %+v after %+v, want its state in a worker", after, before)
	}
	expectExchange(market.Unit)
	c.await("the strategy takes a target", func() (bool, any) {
		got := c.command(next, "strategy", "send", "cross1", "target", `"0"`)
		return got.code == 0, got
	})
	expectExchange(0)
}
