package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/internal/testing/tier"
)

func readConfigText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func writeConfigText(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "x.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func wantConfigError(t *testing.T, file, want string) {
	t.Helper()
	if r := run("config", "check", file); r.code != failshut.ExitConfig || !strings.Contains(r.stderr, want) {
		t.Errorf("want exit 3 and %q, got %v", want, r)
	}
}

func TestConfigCheckAgreesWithRun(t *testing.T) {
	tier.Long(t)
	example := readConfigText(t, "examples/single/node.example.yaml")
	for name, c := range map[string]struct{ old, new, want string }{
		"second venue":  {`(?s)  - name: SIM\n(.*)\nstrategies:`, "  - &v\n    name: SIM\n$1\n  - {<<: *v, name: TWO, kind: other, accounts: []}\nstrategies:", `venues[1].kind is "other"`},
		"no feed":       {`(?s)\nfeeds:.*?(\ninstruments:.*)feeds: \[sim\]`, "\nfeeds: []${1}feeds: []", "feeds is empty"},
		"currency":      {"currency: USD", "currency: GBp", "upper-case"},
		"FIX heartbeat": {"      heartbeat: 1s", "      heartbeat: 1500ms", "whole seconds"},
		"raft timing":   {"  peers:", "  raft: {commit: 1us}\n  peers:", "CommitTimeout"},
		"password":      {"logon_timeout: 5s", "logon_timeout: 5s\n      password: file:absent", "password"},
		"segment":       {"segment: 16MiB", "segment: 1000001B", "a multiple of"},
		"uid":           {"uid: self", "uid: 99999999999", "admin.uids"},
		"socket":        {"path: admin.sock", "path: " + strings.Repeat("s", 120), "socket path"},
		"certificate":   {`tls: \{mode: none\}`, "tls: {mode: server, cert: a.pem, key: a.key}", "no such file"},
		"strategy name": {"cross1", "cross=1", "cross=1"},
		"backoff":       {"\nwatchdog:", "\nsupervision: {groups: {strategy: {intensity: 3, period: 1m, backoff: {base: 2m, cap: 1m, reset: 5m}}}}\nwatchdog:", "backoff"},
	} {
		t.Run(name, func(t *testing.T) {
			file := writeConfigText(t, regexp.MustCompile(c.old).ReplaceAllString(example, c.new))
			located := regexp.MustCompile(`x\.yaml:\d\d+:\d+: .*` + regexp.QuoteMeta(c.want))
			for _, r := range []ran{run("config", "check", file), run("run", "--config", file)} {
				if r.code != failshut.ExitConfig || !located.MatchString(r.stderr) {
					t.Errorf("want exit 3 and %q with its line, got %v", c.want, r)
				}
			}
		})
	}
}

func TestConfigCheckAgreesWithVenue(t *testing.T) {
	file := writeConfigText(t, strings.Replace(readConfigText(t, venueFile), "\nvenue:\n", "\nvenue:\n  clock: virtual\n", 1))
	wantConfigError(t, file, `venue.clock is "virtual"`)
}

func TestConfigCheckReadsALimitsFile(t *testing.T) {
	const example = "examples/single/node.example.yaml"
	hash := func(file string) any {
		return object(t, run("config", "check", file, "--output", "json").stdout, "failshut.config.check/1")["seed_hash"]
	}
	want := hash(example)
	limits := regexp.MustCompile(`  limits:.*\n(    .*\n)+`).FindString(readConfigText(t, example))
	unquoted := regexp.MustCompile(`"(\d+)"`).ReplaceAllString(limits, "$1")
	for _, text := range []string{limits, "risk:\n" + limits, unquoted} {
		if got := hash(writeConfigText(t, text)); got == nil || got != want {
			t.Errorf("hash = %v, want %v as in the node file, for\n%s", got, want, text)
		}
	}
	for _, row := range []string{`{scope: "*/*", max_gross: 1}`, `{scope: "*/*/*", max_gross: -1}`} {
		file := writeConfigText(t, "limits:\n- "+row)
		wantConfigError(t, file, "x.yaml:2:")
	}
}

func TestInactiveKeysAreWarnedAbout(t *testing.T) {
	tier.Long(t)
	file := single(t, "\nnode:\n", "\nnode:\n  spin: true\n")
	before, _, _ := strings.Cut(readConfigText(t, file), "spin: true")
	want := fmt.Sprintf("%s:%d:3: warning: node.spin is obsolete and has no effect", file, strings.Count(before, "\n")+1)
	for _, args := range [][]string{
		{"config", "check", file},
		{"run", "--config", file},
		{"replay", "--config", file, "--format", "itch50", file},
	} {
		if r := run(args...); !strings.Contains(r.stderr, want) || args[0] == "config" && r.code != 0 {
			t.Errorf("%s: want %q, got %v", args[0], want, r)
		}
	}
}

func TestNodeKeys(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	file := single(t, "./data/n1", "other", "n1", "n7", "level: warn, format: text", "level: INFO, format: JSON")
	if r := run("cluster", "init", "--config", file); r.code != 0 {
		t.Fatal(r)
	}
	p := start(t, "product", "run", "--config", file, "--venue", privateVenue(t), "--output", "json")
	p.until(t, `"level":"INFO"`)
	p.until(t, "gate: OPEN")
	if v := p.stopped(t, 0); v["node"] != "n7" {
		t.Errorf("node = %v, want n7", v["node"])
	}
	if _, err := os.Stat(filepath.Join(filepath.Dir(file), "other", "journal")); err != nil {
		t.Error(err)
	}
}

// 0.0.0.0 is not a loopback address, but a connection to it would stay on this host.
func TestCommandsRefuseAFIXAddressThatLeavesTLSOpen(t *testing.T) {
	file := writeConfigText(t, `node: {data: data}
venues:
  - {name: BROKER, kind: fix, live: false, accounts: [{account: A1, addr: "0.0.0.0:1", sender: US, target: THEM}]}
feeds: [{format: fix, options: {addr: "127.0.0.1:1", sender: US, target: THEM}}]
instruments: [{symbol: ACME, currency: USD, tick: 0.01, lot: 1, multiplier: 1}]
strategies: [{use: cross}]
risk: {preset: {name: standard, max_order_value: 2000, max_position_value: 5000, max_daily_loss: 100}}
`)
	for _, args := range [][]string{{"config", "check", file}, {"venue", "check", "--config", file}, {"run", "--config", file}} {
		if r := run(args...); r.code != failshut.ExitConfig || !strings.Contains(r.stderr, "add `tls: {mode: server}`") {
			t.Errorf("%v: want exit 3 and the line to add, got %v", args[:2], r)
		}
	}
}
