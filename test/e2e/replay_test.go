package e2e_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/strategy"
)

// failingStrategy fails at every change of feed state, which each restart receives again.
type failingStrategy struct{ Panic bool }

func (s *failingStrategy) OnFeedState(*strategy.Context, feeds.StateChange) error {
	if s.Panic {
		panic("model diverged")
	}
	return errors.New("model diverged")
}

func TestReplayReportsFailingStrategy(t *testing.T) {
	file := scenario.Recording(t, scenario.IEX, "0 book ACME 99 1 101 1; 900 end")
	for params, where := range map[string]string{"{panic: true}": "replay_test.go:", "{panic: false}": "handle feed state"} {
		var stdout, stderr bytes.Buffer
		args := []string{"replay", "--format", scenario.IEX, "--strategy", "bad", "--params", params, "--output", "json", file}
		code := failshut.Run(args, &stdout, &stderr, failshut.Strategy("bad", func() *failingStrategy { return &failingStrategy{} }))
		r := ran{code, stdout.String(), stderr.String()}
		if code != failshut.ExitTripped {
			t.Fatalf("want exit 70, got %s", r)
		}
		for _, want := range []string{"model diverged", where, "time=2026-03-03T15:00:00"} {
			if !strings.Contains(r.stderr, want) {
				t.Errorf("stderr lacks %q: %s", want, r)
			}
		}
		for _, want := range []string{"model diverged", `"count":12,"gave_up":true,"first_time":"2026-03-03T15:00:00`} {
			if !strings.Contains(r.stdout, want) {
				t.Errorf("stdout lacks %q: %s", want, r)
			}
		}
	}
}

func TestReplayWindowAcceptsPlainDates(t *testing.T) {
	file := scenario.Recording(t, scenario.IEX, "start 2024-08-07T23:59:58Z; 0 book ACME 99 1 101 1; 4 end")
	for flag, field := range map[string]string{"--from": "virtual_start", "--until": "virtual_end"} {
		args := []string{"replay", "--format", scenario.IEX, "--strategy", "cross", "--output", "json", file, flag}
		r := run(append(args, "2024-08-08")...)
		if object(t, r.stdout, "failshut.replay/1")[field] != "1723075200000000000" {
			t.Errorf("%s is not midnight UTC: %s", field, r)
		}
		if r := run(append(args, "2024-02-30")...); r.code != failshut.ExitUsage {
			t.Errorf("want exit 2 for an invalid date, got %s", r)
		}
	}
}

func TestReplayNamesMissingSymbols(t *testing.T) {
	nodeFile := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(nodeFile, scenario.NodeFile(t, "strategies[0].use=cross", "strategies[0].params="), 0o600); err != nil {
		t.Fatal(err)
	}
	for symbol, want := range map[string]ran{
		"ZINC": {code: failshut.ExitConfig, stderr: "they trade ACME, BOLT; the recording has ZINC"},
		"ACME": {code: failshut.ExitOK, stderr: "missing=BOLT recorded=ACME"},
	} {
		file := scenario.Recording(t, scenario.ITCH, "0 book "+symbol+" 99 1 101 1; 1 end")
		r := run("replay", "--format", scenario.ITCH, "--config", nodeFile, file)
		if r.code != want.code || !strings.Contains(r.stderr, want.stderr) || strings.Contains(r.stderr, "ever live") {
			t.Errorf("got %s\nwant %s", r, want)
		}
	}
}
