package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	simulatorDir = "./internal/testing/simulator"
	pinnedDir    = simulatorDir + "/testdata/pinned"
	// plantedDir keeps the binary, and the timeline of each run that fails.
	plantedDir    = "bin/simulate-mutants"
	plantedBinary = plantedDir + "/simulator.test"
)

// scenario is a pinned one, or else that of a seed.
type scenario struct {
	pinned string
	seed   int
}

func (s scenario) String() string {
	if s.pinned != "" {
		return s.pinned + ".json"
	}
	return fmt.Sprint("seed ", s.seed)
}

func (s scenario) flags() []string {
	if s.pinned != "" {
		return []string{"-scenario", filepath.Join(pinnedDir, s.String())}
	}
	return []string{"-seed", strconv.Itoa(s.seed), "-seeds", "1"}
}

// simulation is the result of one run of a scenario.
type simulation struct {
	passed  bool
	oracle  string          // the kind of the first violation; empty after a crash or a timeout
	reached map[string]bool // the faults that had an effect, or would have had one
	cost    time.Duration   // CPU time
}

// simulate requires that the simulator catches each selected fault.
func simulate(ctx context.Context, out io.Writer, only string, seeds int) error {
	if seeds < 0 {
		return fmt.Errorf("-seeds %d: want 0 or more", seeds)
	}
	faults, err := chosen(plantedFaults(), only)
	if err != nil {
		return err
	}
	files, err := os.ReadDir(pinnedDir)
	if err != nil {
		return err
	}
	var scenarios []scenario
	for n := range seeds {
		scenarios = append(scenarios, scenario{seed: n + 1})
	}
	for _, f := range files {
		scenarios = append(scenarios, scenario{pinned: strings.TrimSuffix(f.Name(), ".json")})
	}
	// All are planted, so that another selection can use the build cache.
	if err := buildSimulator(ctx, plantedBinary, plantedFaults()); err != nil {
		return err
	}
	s := search{out: out, play: play, left: faults, controls: map[scenario]simulation{}}
	return s.run(ctx, scenarios)
}

// play runs a scenario with one fault turned on, or with none if fault is empty.
func play(ctx context.Context, s scenario, fault string) (simulation, error) {
	args := append(s.flags(), "-test.run", "^TestSimulate$", "-test.timeout", packageEnds, "-shrink", "0",
		"-traces", filepath.Join(plantedDir, fault))
	cmd := exec.CommandContext(ctx, plantedBinary, args...)
	cmd.Env = append(os.Environ(), switchVariable+"="+fault, "GOMAXPROCS=1") // goroutines then vary less
	said, err := cmd.CombinedOutput()
	if _, failed := errors.AsType[*exec.ExitError](err); ctx.Err() != nil || err != nil && !failed {
		return simulation{}, fmt.Errorf("run %s: %w", s, errors.Join(ctx.Err(), err))
	}
	result := readSimulation(string(said))
	result.passed = err == nil
	result.cost = cmd.ProcessState.UserTime()
	return result, nil
}

var (
	violationLine = regexp.MustCompile(`seed \d+ fails:\n\s*(.+?), at -?\d+:`)
	reachedLine   = regexp.MustCompile(reachedPrefix + `(\S+)`)
)

// readSimulation parses the output of TestSimulate.
func readSimulation(said string) simulation {
	result := simulation{reached: map[string]bool{}}
	if match := violationLine.FindStringSubmatch(said); match != nil {
		result.oracle = match[1]
	}
	for _, match := range reachedLine.FindAllStringSubmatch(said, -1) {
		result.reached[match[1]] = true
	}
	return result
}
