package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/testdata/bd57678/keeper"
)

// These directories hold files written by the released versions; see their generate scripts.
const (
	firstRelease   = "testdata/f967196/"
	secondRelease  = "testdata/bd57678/"
	thirdRelease   = "testdata/1ef51a0c/"
	fourthRelease  = "testdata/027794f9/"
	fifthRelease   = "testdata/26824195/"
	sixthRelease   = "testdata/7cbb47a4/"
	seventhRelease = "testdata/92f1dfac/"
)

var releases = []string{firstRelease, secondRelease, thirdRelease, fourthRelease, fifthRelease, sixthRelease, seventhRelease}

// since returns a release and the later ones.
func since(release string) []string { return releases[slices.Index(releases, release):] }

// loudKeeper reports the snapshot that it starts from.
type loudKeeper struct{ keeper.Keeper }

// Restore prints the snapshot.
func (k *loudKeeper) Restore(snapshot []byte) error { return restoreLoudly(&k.Keeper, snapshot) }

// versionedKeeper restores the snapshots of another executable.
type versionedKeeper struct{ keeper.Keeper }

func (*versionedKeeper) StateVersion() int { return 1 }

func (k *versionedKeeper) Restore(snapshot []byte) error { return restoreLoudly(&k.Keeper, snapshot) }

func restoreLoudly(k *keeper.Keeper, snapshot []byte) error {
	fmt.Fprintf(os.Stderr, "keeper restored %s\n", snapshot)
	return k.Restore(snapshot)
}

func TestReleasedConfigFilesLoad(t *testing.T) {
	t.Parallel()
	args := []string{"config", "check"}
	for _, release := range releases {
		args = append(args, release+"node.yaml", release+"cluster.yaml", release+"venue.yaml")
	}
	if p := start(t, "keeper", args...); p.end(t) != 0 {
		t.Fatal(p.seen.String())
	}
}

// unpackRelease extracts an archive of a release, and adds the release's config files on free ports.
// Config files in the archive take precedence. The changes are pairs of old and new text in them.
func unpackRelease(t *testing.T, release, archive string, change ...string) restoreRun {
	t.Parallel()
	d := &duel{t: t, dir: t.TempDir()}
	unpack := exec.CommandContext(t.Context(), "tar", "-xzf", release+archive, "-C", d.dir)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("unpack fixtures: %v\n%s", err, out)
	}
	files := map[string]string{"node.yaml": release + "node.yaml", "venue.yaml": release + "venue.yaml"}
	archived, err := filepath.Glob(d.path("*.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range archived {
		files[filepath.Base(file)] = file
	}
	// The stored orders must outlast the age of the fixtures.
	change = slices.Concat(change, free(t), []string{"168h", "500000h"})
	for name, file := range files {
		d.write(name, file, change)
	}
	return restoreRun{duel: d}
}

// runKeeper starts the node with the strategies of the fixtures, and waits until it prints words.
func (r restoreRun) runKeeper(words string) {
	r.node = start(r.t, "keeper", "run", "--config", r.path("node.yaml"), "--output", "json")
	r.node.until(r.t, words)
}

// expectAsReleased compares fields of a command's list with what the released node reported.
func (r restoreRun) expectAsReleased(command, list string, fields ...string) {
	r.t.Helper()
	args := strings.Fields(command)
	got := selectFields(r.t, []byte(r.admin(args...).stdout), list, fields)
	if want := selectFields(r.t, []byte(readText(r.t, r.path(args[0]+".json"))), list, fields); got != want {
		r.t.Errorf("%s:\n%.3000s\nthe released node reported:\n%.3000s", list, got, want)
	}
}

// resume starts a released node and its exchange, and checks the state that every release has.
func (r restoreRun) resume() {
	r.t.Helper()
	for command, dir := range map[string]string{"gate": "decisions", "tree": "supervision"} {
		r.expect(run(command, "replay", filepath.Join(r.dir, "data/n1", dir)), 0, "")
	}
	r.openVenue()
	r.runKeeper("gate: OPEN")
	r.expectAsReleased("positions", "positions", "account", "strategy", "symbol", "qty", "realised")
	r.expectAsReleased("orders --limit 10000", "orders", "id", "symbol", "side", "qty", "cum", "closed")
	r.expectAsReleased("limits get", "limits", "scope", "measure", "value")
	r.expectAsReleased("gate --scope A1/cross1/*", "latches", "trip_id", "scope", "mode", "by", "reason")
}

// tradeOn resets the fixtures' kill switch, and waits for a new order.
func (r restoreRun) tradeOn() {
	r.t.Helper()
	newest := func() string {
		return selectFields(r.t, []byte(r.admin("orders", "--strategy", "cross1", "--limit", "1").stdout), "orders", []string{"id"})
	}
	before := newest()
	r.ask("failshut.reset/1", "reset", "--scope", "A1/cross1/*", "--reason", "upgraded")
	r.await("a new order is sent", func() bool { return newest() != before })
}

// expectOperatorState compares the audit log, strategies and tokens with those of the released node.
func (r restoreRun) expectOperatorState(release string) {
	r.t.Helper()
	r.expectAsReleased("audit", "records", "id", "at", "action", "outcome", "who", "reason")
	r.expectAsReleased("strategy list", "strategies", "name", "params", "overrides", "stop_reason")
	if release != secondRelease {
		r.expectAsReleased("token list", "tokens", "name", "roles", "state")
	}
}

// expectKeepers checks that keeper2 remembers how many orders it has sent, and keeper1 has its bracket.
func (r restoreRun) expectKeepers(sent int) {
	r.t.Helper()
	r.expect(r.admin("strategy", "start", "keeper2", "--reason", "upgraded"), 0, "")
	restored := fmt.Sprintln("keeper restored", sent)
	r.await("the snapshot is restored", func() bool { return strings.Contains(r.node.seen.String(), restored) })

	// Only the restored bracket would place the stop again, and its entry must not be repeated.
	openStop := func() string {
		list := r.ask("failshut.orders/1", "orders", "--strategy", "keeper1", "--status", "NEW")["orders"].([]any)
		if len(list) != 1 {
			return ""
		}
		return list[0].(map[string]any)["id"].(string)
	}
	released := openStop()
	r.expect(r.admin("orders", "cancel", released, "--reason", "upgraded", "--wait", "1m"), 0, "")
	r.await("the bracket has a new stop", func() bool { id := openStop(); return id != "" && id != released })
	if held := r.positions()["BOLT"]; held.String() != "3" {
		r.t.Errorf("the bracket holds %s, want 3", held)
	}
}

func TestNodeStartsOnReleasedData(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	t.Run("f967196", func(t *testing.T) {
		r := unpackRelease(t, firstRelease, "state.tar.gz")
		r.resume()
		r.tradeOn()
		r.duel.judge()
	})
	for _, release := range []string{secondRelease, thirdRelease} {
		t.Run(filepath.Base(release), func(t *testing.T) {
			r := unpackRelease(t, release, "state.tar.gz")
			r.resume()
			r.expectOperatorState(release)
			r.expectKeepers(1500)
			r.tradeOn()
			r.judge()
		})
	}
	for _, release := range since(secondRelease) {
		t.Run(filepath.Base(release)+" after account moves", func(t *testing.T) {
			r := unpackRelease(t, release, "moved.tar.gz")
			r.resume()
			r.tradeOn()
			r.judge()
		})
	}
	t.Run("bd57678 after init", func(t *testing.T) {
		if !soak.Enabled() {
			t.Skip("the node allocates 200 MiB; run `make soak`")
		}
		r := unpackRelease(t, secondRelease, "init.tar.gz")
		listen := fmt.Sprintf("cluster: {listen: \"127.0.0.1:%d\"}\nadmin: {listen: \"127.0.0.1:0\"}\nvenues:", ports.Reserve(t))
		r.write("node.yaml", r.path("node.yaml"), []string{"venues:", listen})
		r.runKeeper("socket: ")
		r.awaitReconciled()
		r.expectAsReleased("positions", "positions", "account", "strategy", "symbol", "qty", "realised")
		r.ask("failshut.reset/1", "reset", "--scope", "A1/*/*", "--reason", "upgraded")
		r.node.until(t, "gate: OPEN")
	})
}

// The backup is older than the exchange's state, whose positions the node must take.
func TestReleasedBackupRestores(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, release := range since(secondRelease) {
		testReleasedBackup(t, release)
	}
}

func testReleasedBackup(t *testing.T, release string) {
	for name, restore := range map[string]func(restoreRun){
		"by this build": func(r restoreRun) {
			r.expect(run("backup", "--verify", r.path("backup.tar.gz")), 0, "")
			p := start(r.t, "keeper", "restore", r.path("backup.tar.gz"), "--config", r.path("node.yaml"), "--reason", "disk lost")
			r.expect(ran{p.end(r.t), p.out.String(), p.seen.String()}, 0, "")
		},
		"by the release": func(r restoreRun) {
			if err := os.Rename(r.path("data/restored"), r.path("data/n1")); err != nil {
				r.t.Fatal(err)
			}
		},
	} {
		t.Run(filepath.Base(release)+" "+name, func(t *testing.T) {
			r := unpackRelease(t, release, "state.tar.gz")
			if err := os.RemoveAll(r.path("data/n1")); err != nil {
				t.Fatal(err)
			}
			restore(r)
			r.openVenue()
			r.runKeeper("socket: ")
			r.await("the changed limit is back", func() bool {
				return strings.Contains(r.admin("limits", "get", "--scope", "A1/*/*").stdout, `"25000"`)
			})
			r.expect(r.admin("audit", "--action", "restore"), 0, "disk lost")
			r.await("the journal is read", func() bool { return strings.Contains(r.admin("positions").stdout, `"keeper1"`) })
			if slices.Contains(since(fifthRelease), release) {
				r.expectBackupHistory()
			}
			if soak.Enabled() { // catching up with the exchange's 1,500 later orders is slow
				r.awaitReconciled()
				r.judge()
			}
		})
	}
}

func TestReleasedRecordingReplays(t *testing.T) {
	t.Parallel()
	got := run("feed", "book", secondRelease+"alpaca.log.gz", "--format", "alpaca", "--symbol", "ACME")
	if got.code != 0 || !strings.Contains(got.stdout, "99.9") || !strings.Contains(got.stdout, "100.1") {
		t.Errorf("got %v, want a bid of 99.9 and an ask of 100.1", got)
	}
}

func TestReleasedStrategyRunsReplay(t *testing.T) {
	t.Parallel()
	for release, names := range map[string][]string{
		thirdRelease:  {"drifter1", "cross1"},
		fourthRelease: {"drifter1", "cross1", "saver1"},
		fifthRelease:  {"drifter1", "cross1", "saver1"},
	} {
		t.Run(filepath.Base(release), func(t *testing.T) {
			r := unpackRelease(t, release, "recorded.tar.gz")
			for _, name := range names {
				p := start(t, "keeper", "strategy", "replay", name, "--data", r.path("data/n1"))
				r.expect(ran{p.end(t), p.out.String(), p.seen.String()}, 0, name)
			}
		})
	}
}

// selectFields prints the given fields of each row of a list in a JSON response.
func selectFields(t *testing.T, response []byte, list string, fields []string) string {
	t.Helper()
	var v map[string]any
	if err := json.Unmarshal(response, &v); err != nil {
		t.Fatal(err)
	}
	rows, _ := v[list].([]any)
	if len(rows) == 0 {
		t.Fatalf("no %s in %s", list, response)
	}
	var out []byte
	for _, row := range rows {
		for _, field := range fields {
			value, ok := row.(map[string]any)[field]
			if !ok {
				t.Fatalf("no field %s in %v", field, row)
			}
			out = fmt.Appendf(out, "%v ", value)
		}
		out = append(out, '\n')
	}
	return string(out)
}
