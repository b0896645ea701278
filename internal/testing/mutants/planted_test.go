package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const moduleRoot = "../../.."

func TestPlantedFaultsMatchSources(t *testing.T) {
	if _, err := plant(moduleRoot, plantedFaults()); err != nil {
		t.Error(err)
	}
	seen := map[string]bool{"": true}
	for _, m := range plantedFaults() {
		if seen[m.id] || m.what == "" {
			t.Errorf("%q: want an ID of its own, and a description", m.id)
		}
		seen[m.id] = true
		if _, err := os.Stat(filepath.Join(moduleRoot, pinnedDir, m.pinned+".json")); m.pinned != "" && err != nil {
			t.Errorf("%s: %v", m.id, err)
		}
	}
}

func TestPlantedFaultNeedsItsSwitch(t *testing.T) {
	m := plantedFaults()[0]
	m.new = strings.ReplaceAll(m.new, switchCall, "true")
	if _, err := plant(moduleRoot, []mutant{m}); err == nil || !strings.Contains(err.Error(), "always be on") {
		t.Errorf("got %v, want an error for the missing switch", err)
	}
}

func TestSimulationCreditsFirstOracle(t *testing.T) {
	got := readSimulation(`reached planted fault dump
--- FAIL: TestSimulate (0.52s)
    simulate_test.go:202: seed 4 fails:
          exit lost, at 05:29.00: Target(0) was called, at 05:00.00
          alert stays, at 09:00.00: FailshutExitUnreached
`)
	if got.oracle != "exit lost" || len(got.reached) != 1 || !got.reached["dump"] {
		t.Errorf("got %+v, want the oracle \"exit lost\" and the fault dump", got)
	}
}

func TestSearchCountsOnlyWhatTheFaultCauses(t *testing.T) {
	reached := map[string]bool{"f": true}
	passes := simulation{passed: true, reached: reached}
	fails := simulation{oracle: "exit lost", reached: reached}
	for name, tt := range map[string]struct {
		control, mutated simulation
		caught           bool
	}{
		"caught":                      {passes, fails, true},
		"unnoticed":                   {passes, passes, false},
		"control fails":               {fails, fails, false},
		"control does not reach it":   {simulation{passed: true}, fails, false},
		"failure without reaching it": {passes, simulation{oracle: "exit lost"}, false},
		"crash":                       {passes, simulation{reached: reached}, false},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			s := search{out: &out, left: []mutant{{id: "f"}}, controls: map[scenario]simulation{}}
			s.play = func(_ context.Context, _ scenario, fault string) (simulation, error) {
				return map[string]simulation{"": tt.control, "f": tt.mutated}[fault], nil
			}
			err := s.run(t.Context(), []scenario{{seed: 7}})
			printed := strings.Contains(out.String(), `f: caught by seed 7, as "exit lost"`)
			if printed != tt.caught || (err == nil) != tt.caught {
				t.Errorf("got error %v, want a catch: %t\n%s", err, tt.caught, &out)
			}
		})
	}
}

func TestSearchTriesPinnedThenCheapestScenario(t *testing.T) {
	own, dear, cheap := scenario{pinned: "own"}, scenario{seed: 1}, scenario{seed: 2}
	reached := map[string]bool{"f": true}
	s := search{out: t.Output(), left: []mutant{{id: "f", pinned: "own"}}, controls: map[scenario]simulation{
		own:   {passed: true, reached: reached, cost: 3},
		dear:  {passed: true, reached: reached, cost: 2},
		cheap: {passed: true, reached: reached, cost: 1},
	}}
	var played []scenario
	s.play = func(_ context.Context, one scenario, _ string) (simulation, error) {
		played = append(played, one)
		if one == own {
			return s.controls[own], nil
		}
		return simulation{oracle: "exit lost", reached: reached}, nil
	}
	err := s.run(t.Context(), []scenario{dear, cheap})
	if want := []scenario{own, cheap}; err != nil || !slices.Equal(played, want) {
		t.Errorf("played %v with error %v, want %v", played, err, want)
	}
}
