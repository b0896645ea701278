package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
)

// succeed runs a command in a child process and returns its output. It must print no warning.
func succeed(t *testing.T, args ...string) string {
	t.Helper()
	p := start(t, "trader", args...)
	if code := p.end(t); code != 0 || strings.Contains(p.seen.String(), "warning") {
		t.Fatalf("%v: exit %d\n%s", args, code, p.seen.String())
	}
	return p.out.String()
}

func TestInitCreatesANodeThatTrades(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "node.yaml")
	v := object(t, succeed(t, "init", file, "--output", "json"), "failshut.init/1")
	text := readConfigText(t, file)
	if lines := strings.Count(text, "\n"); lines > 30 || v["strategy"] != "sma" {
		t.Errorf("got %d lines for %v, want at most 30 for sma", lines, v["strategy"])
	}
	if !strings.Contains(text, " bars: 1d") {
		t.Errorf("the file states no bar length:\n%s", text)
	}
	succeed(t, "config", "check", file)
	backtest := succeed(t, "backtest", "examples/backtest/ACME.csv", "--config", file, "--output", "json")
	free := succeed(t, "backtest", "examples/backtest/ACME.csv", "--strategy", "sma", "--output", "json")
	if got, want := object(t, backtest, "failshut.backtest/1")["fills"], object(t, free, "failshut.backtest/1")["fills"]; got != want || got == 0.0 {
		t.Errorf("the backtest has %v fills, want %v as without limits:\n%s", got, want, backtest)
	}

	// Shorter averages trade sooner, and small files suit a small disk.
	text = strings.Replace(text, "fast: 10, slow: 30", "fast: 1, slow: 2", 1) + "journal: {segment: 1MiB, floor: 64MiB}\n"
	text += "watchdog: {disk: {no_grants: 128MiB, no_grants_bps: 0}}\n"
	data := v["data"].(string)
	for i, text := range []string{text, strings.Replace(text, "max_daily_loss: 1000", "max_daily_loss: 500", 1)} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		p := start(t, "trader", "run", "--config", file, "--output", "json")
		p.until(t, "gate: OPEN")
		for deadline := time.Now().Add(waitLimit); ; nextPoll() {
			r := start(t, "trader", "orders", "--addr", "unix:"+filepath.Join(data, "admin.sock"))
			if r.end(t); strings.Contains(strings.ToLower(r.out.String()), "filled") {
				break
			} else if time.Now().After(deadline) {
				t.Fatalf("no order was filled:\n%s%s", r.out.String(), p.seen.String())
			}
		}
		limits := start(t, "trader", "limits", "get", "--addr", "unix:"+filepath.Join(data, "admin.sock"), "--output", "json")
		limits.end(t)
		want := fmt.Sprintf("daily_loss_reduce %d \n", []int{1000, 500}[i])
		if got := selectFields(t, []byte(limits.out.String()), "limits", []string{"measure", "value"}); !strings.Contains(got, want) {
			t.Errorf("run %d: want %q among the limits:\n%s", i, want, got)
		}
		p.stopped(t, 0)
		if port := readText(t, filepath.Join(data, "admin.port")); !strings.Contains(p.seen.String(), ":"+port+"/console/") {
			t.Errorf("run %d: saved port %q, want the console's:\n%s", i, port, p.seen.String())
		}
	}

	// Neither command recreates a lost data directory.
	if err := os.RemoveAll(data); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"run", "--config", file}, {"init", file}} {
		code := start(t, "trader", args...).end(t)
		if _, err := os.Stat(data); code != 6 || err == nil {
			t.Errorf("%v: exit %d and %v, want exit 6 and no directory", args, code, err)
		}
	}
}

func TestInitOverwritesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	if r := run("init", "--symbols", "ACME,NO,BRK.B,7203"); r.code != 0 || !strings.Contains(r.stdout, " run --config node.yaml") {
		t.Fatal(r)
	}
	before := readConfigText(t, "node.yaml")
	for _, e := range []ends{
		{"existing file", []string{"init", "--data", "other"}, 6, "node.yaml already exists"},
		{"existing data", []string{"init", "x.yaml"}, 6, "choose another data directory with --data"},
		{"unknown strategy", []string{"init", "x.yaml", "--strategy", "none"}, 2, "want one of cross"},
		{"no symbol", []string{"init", "x.yaml", "--symbols", ""}, 2, "--symbols is empty"},
		{"repeated symbol", []string{"init", "x.yaml", "--symbols", "A,A"}, 2, "duplicate"},
		{"YAML in a symbol", []string{"init", "x.yaml", "--symbols", "A: {b"}, 2, "not a valid symbol"},
		{"long symbol", []string{"init", "x.yaml", "--symbols", "TOOLONGNAME"}, 2, "TOOLONGNAME"},
		{"missing directory", []string{"init", "no/x.yaml"}, 1, "no such file"},
	} {
		t.Run(e.name, e.check)
	}
	if left, _ := filepath.Glob("*"); len(left) != 2 || readConfigText(t, "node.yaml") != before {
		t.Errorf("found %v, want only data and the unchanged node.yaml", left)
	}
}

func TestConfigShowPrintsAnEquivalentFile(t *testing.T) {
	t.Chdir(t.TempDir())
	if r := run("init"); r.code != 0 {
		t.Fatal(r)
	}
	shown := run("config", "show", "node.yaml").stdout
	for _, want := range []string{"max_daily_loss: 1000\n", "daily_loss_close: 2000  # preset\n", "id: n1  # default\n"} {
		if !strings.Contains(shown, want) {
			t.Errorf("the output lacks %q:\n%s", want, shown)
		}
	}
	check := func(file string) map[string]any {
		r := run("config", "check", file, "--output", "json")
		if r.code != 0 || r.stderr != "" {
			t.Fatal(r)
		}
		return object(t, r.stdout, "failshut.config.check/1")
	}
	short, full := check("node.yaml"), check(writeConfigText(t, shown))
	if short["seed_hash"] != full["seed_hash"] || short["controls_hash"] != full["controls_hash"] {
		t.Errorf("hashes differ: %v and %v", short, full)
	}
	json := run("config", "show", "node.yaml", "--output", "json").stdout
	object(t, json, "failshut.config.show/1")
	if want := `{"key":"node.id","value":"n1","source":"default"}`; !strings.Contains(json, want) {
		t.Errorf("the output lacks %s: %.200s", want, json)
	}
	ends{"invalid file", []string{"config", "show", writeConfigText(t, "node: {}")}, 3, `key "data" is missing`}.check(t)
}

func TestBuiltinExchangeRejectsFractionalLots(t *testing.T) {
	tier.Long(t)
	file := single(t, `lot: "1"`, `lot: "0.5"`)
	const want = "the built-in exchange cannot simulate"
	if r := run("config", "check", file); r.code != 0 || !strings.Contains(r.stderr, want) {
		t.Errorf("want a warning, got %v", r)
	}
	ends{"run", []string{"run", "--config", file}, 3, want}.check(t)
}
