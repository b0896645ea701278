package e2e_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"flag"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/internal/cli/replaying"
	"github.com/failshut/failshut/internal/testing/busy"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/cross"
	"github.com/failshut/failshut/strategy/quoter"
)

var replayDuration = flag.Duration("replay.duration", 0, "how long TestClusterTradingReplays trades, such as 10m; 0 skips it")

const gaveUp = "child helper exceeded the limit"

func busyDefs() []strategy.Def {
	return []strategy.Def{busy.Def(), failshut.Strategy("cross", cross.New), failshut.Strategy("quoter", quoter.New)}
}

// replayCommand runs `strategy replay` in a binary that has the busy strategy.
func replayCommand(args ...string) ran {
	var out, log bytes.Buffer
	if !slices.Contains(args, "--list") {
		args = append([]string{"--replays", "2"}, args...)
	}
	code := failshut.Run(append([]string{"strategy", "replay"}, args...), &out, &log, busyDefs()...)
	return ran{code, out.String(), log.String()}
}

// replayReport is replayCommand with JSON output. The report is empty if the command failed.
func replayReport(args ...string) (report replaying.Report, r ran) {
	r = replayCommand(append(args, "--output", "json")...)
	_ = json.Unmarshal([]byte(r.stdout), &report)
	return report, r
}

func TestStrategyReplayOfANodeFromInit(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "node.yaml")
	data := filepath.Join(filepath.Dir(file), "data")
	if p := start(t, "busy", "init", file, "--strategy", "busy"); p.end(t) != 0 {
		t.Fatal(p.seen.String())
	}
	text := strings.Replace(readConfigText(t, file), "crashafter: 0", "crashafter: 2", 1) + "journal: {segment: 1MiB, floor: 64MiB}\n" +
		"watchdog: {disk: {no_grants: 128MiB, no_grants_bps: 0}}\nsupervision: {groups: {strategy: {intensity: 100, period: 1m, backoff: {base: 10ms, cap: 1s, reset: 1m}}}}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := start(t, "busy", "run", "--config", file, "--output", "json")
	p.wait(t, busy.Crash, p.seen.has)
	awaitRun := func(when string, runs, decisions int) {
		t.Helper()
		for deadline := time.Now().Add(waitLimit); ; nextPoll() {
			live, r := replayReport("busy", "--data", data)
			if r.code == 0 && len(live.Runs) >= runs && live.Runs[len(live.Runs)-1].Decisions >= decisions {
				return
			} else if r.code == 8 || time.Now().After(deadline) {
				t.Fatalf("%s: %d runs, want %d: %v\n%s", when, len(live.Runs), runs, r, p.seen.String())
			}
		}
	}
	awaitRun("after the crash", 2, 5)
	admin := func(args ...string) {
		t.Helper()
		for deadline := time.Now().Add(waitLimit); ; nextPoll() {
			r := run(append(args, "--addr", "unix:"+filepath.Join(data, "n1", "admin.sock"))...)
			if r.code == 0 {
				return
			} else if r.code != 6 || time.Now().After(deadline) { // 6: it is restarting
				t.Fatalf("%v: %v", args, r)
			}
		}
	}
	admin("strategy", "send", "busy", "do", "calls")
	for deadline := time.Now().Add(waitLimit); !strings.Contains(p.seen.String(), gaveUp) && time.Now().Before(deadline); nextPoll() {
		run("strategy", "send", "busy", "do", "fail", "--addr", "unix:"+filepath.Join(data, "n1", "admin.sock"))
	}
	// A change of parameters during the backoff would share its run with the restart.
	awaitRun("after the failure of the child", 3, 1)
	admin("strategy", "set", "busy", "--params", "{every: 50ms}", "--reason", "test")
	awaitRun("after strategy set", 4, 21)
	p.stopped(t, 0)

	whole, r := replayReport("busy", "--data", data, "--data", filepath.Join(data, "n1", "recordings"))
	last := whole.Runs[len(whole.Runs)-1]
	if v := object(t, r.stdout, "failshut.strategy.replay/1"); r.code != 0 || v["differences"] != 0.0 || v["decisions"] != v["recorded_decisions"] ||
		whole.Runs[0].ID == whole.Runs[1].ID || last.Ended == nil || len(last.Notes) > 0 {
		t.Fatalf("want each run once, without a difference and to its end: %v", r)
	}
	recording, err := os.ReadFile(last.File)
	if err != nil {
		t.Fatal(err)
	}
	copyWith := func(content ...[]byte) string {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(last.File)), slices.Concat(content...), 0o600); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	newer := []byte("fshtruns\x63\x00\x00\x00")
	newer = binary.LittleEndian.AppendUint32(newer, crc32.Checksum(newer, crc32.MakeTable(crc32.Castagnoli)))
	nearEnd := len(recording) - 15 // in the last block of frames
	for _, c := range []struct {
		data, args string
		code       int
		want       string
	}{
		{data, "busy", 0, "busy.(*Strategy).OnFill"},
		{data, "busy --output json", 0, gaveUp},
		{data, "busy --list", 0, last.ID},
		{data, "busy --list --run last --output json", 0, `"runs":[{"run":"` + last.ID},
		{data, `busy --params {"qty":2} --run ` + last.ID, 0, "busy: identical"},
		{data, `busy --params {"qty":3} --run last`, 8, "with the same executable and other parameters"},
		{data, `busy --params {"size":3}`, 2, "invalid parameters: unknown key"},
		{data, "busy --params 3", 2, "want a YAML mapping"},
		{data, "busy --run 1999", 2, "want last or the beginning of an ID"},
		{data, "busy --list --panic", 2, "no effect with --list"},
		{data, "busy --replays -1", 2, "want at least 0"},
		{data, "busy --replays 0 --run last", 0, "busy: identical"},
		{data, "other", 1, "there are recordings of busy"},
		{data, "busy --data " + t.TempDir(), 1, "holds no recordings and no node's data"},
		{data, "--list", 0, last.ID},
		{copyWith(), "--list", 0, "the file is empty"},
		{copyWith(recording[:nearEnd]), "busy", 7, "the recording is truncated after byte"},
		{copyWith(recording[:nearEnd], []byte{^recording[nearEnd]}, recording[nearEnd+1:]), "busy", 7, "the recording is damaged at byte"},
		{copyWith(recording[:30]), "busy", 7, "only up to event 0"},
		{copyWith(), "busy", 7, "busy: nothing replayed"},
		{copyWith(newer, recording[len(newer):]), "busy", 1, "newer format: version 99"},
	} {
		if r := replayCommand(append(strings.Fields(c.args), "--data", c.data)...); r.code != c.code || !strings.Contains(r.stdout+r.stderr, c.want) {
			t.Errorf("%s: want exit %d and %q, got %v", c.args, c.code, c.want, r)
		}
	}
	if cut, r := replayReport("busy", "--data", copyWith(recording[:nearEnd])); cut.Complete || cut.Differences != 0 || cut.Events >= last.Events {
		t.Errorf("want a part of the %d events, without a difference: %v", last.Events, r)
	}
	if r := run("strategy", "replay", "busy", "--data", data); r.code != 1 || !strings.Contains(r.stderr, "this binary has only cross") {
		t.Errorf("in a binary without the strategy: %v", r)
	}
	if p := start(t, "busy", "strategy", "replay", "busy", "--data", data, "--panic"); p.end(t) != 2 || !strings.Contains(p.seen.String(), "panic: "+busy.Crash) {
		t.Errorf("--panic did not end the process with the panic:\n%s", p.seen.String())
	}
}

// TestClusterTradingReplays runs three nodes and an exchange as processes. The strategy of A1
// crashes early, and its node is killed halfway.
func TestClusterTradingReplays(t *testing.T) {
	if *replayDuration == 0 {
		t.Skip("needs -replay.duration; package wholenode runs the same in virtual time")
	}
	c := (&trio{t: t, kind: "busy"}).open(slices.Concat(noWatchdogs, []string{
		"\ntelemetry:\n", "\nrecording: {enabled: true}\ntelemetry:\n", "\nledger:\n", "\nledger:\n  max_size: 64GiB\n",
		`name: cross1, use: cross,`, `name: cross1, use: busy,`, `{fast: 5, slow: 20, qty: "1"}`, "{crash_after: 20, every: 250ms}",
	}))
	<-time.After(*replayDuration / 2)
	c.trades("A1")
	owner := c.awaitOwner("A1", "has a standby in sync", ownedAccount.replicated).Owner
	c.kill(owner)
	c.awaitOwner("A1", "has failed over", func(a ownedAccount) bool { return a.Owner != owner && a.Mode == risk.Open })
	<-time.After(*replayDuration / 2)
	c.trades("A1")
	c.finish(c.leader())

	data := []string{"--data", c.path("data")}
	for _, name := range []string{"cross1", "quoter2", "cross3"} {
		began := time.Now()
		got, r := replayReport(append(data, name)...)
		var size int64
		for _, run := range got.Runs {
			size += run.Bytes
		}
		t.Logf("%s: %d bytes, %.1f per event, replayed in %v\n%s", name, size, float64(size)/float64(got.Events), time.Since(began), got.Text())
		if r.code != 0 || got.Differences != 0 || got.Decisions == 0 || got.Decisions != got.Recorded {
			t.Fatalf("%s: %v", name, r)
		}
		if name == "cross1" {
			logInputs(t, got.Runs)
		}
		crashed := slices.ContainsFunc(got.Runs, func(r replaying.RunReport) bool { return r.Panic != nil && r.Panic.Recorded })
		if last := got.Runs[len(got.Runs)-1]; name == "cross1" && (!crashed || last.Node == owner || last.Decisions == 0) {
			t.Error("want a reproduced panic, and decisions on the standby")
		}
	}
}

// logInputs logs what the runs of the busy strategy received, and checks that no kind is missing.
func logInputs(t *testing.T, runs []replaying.RunReport) {
	for _, run := range runs {
		s := busy.New()
		o := replaying.Options{Defs: strategy.Defs{"busy": strategy.Define("busy", func() *busy.Strategy { s = busy.New(); return s })}, Replays: 1}
		if _, err := replaying.Replay(t.Context(), "cross1", []replaying.Run{run.Run}, o); err != nil {
			t.Fatal(err)
		}
		n := s.Seen()
		if t.Logf("run %s on %s: %+v", run.ID, run.Node, n); run.Decisions > 100 && min(n.Quotes, n.Books, n.Timers, n.Results, n.Replies, n.Notes, n.Fills) == 0 {
			t.Error("want inputs of each kind except signals")
		}
	}
}
