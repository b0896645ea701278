package main

import (
	"context"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
)

// A build of the simulator costs more than ten runs, so one binary has all planted faults. The
// replacement text of each calls planted(), which exists only in the overlay.
const (
	switchCall     = "planted()"
	switchVariable = "PLANTED_FAULT" // the ID of the fault to turn on
	reachedPrefix  = "reached planted fault "
)

// switchSource is added to each package with a fault. It also reports the faults that are off.
const switchSource = `package %s

import (
	"os"
	"sync"
)

var (
	plantedFault   = os.Getenv(%q)
	plantedReached sync.Map
)

func planted(id string) bool {
	if _, again := plantedReached.LoadOrStore(id, true); !again {
		os.Stderr.WriteString(%q + id + "\n")
	}
	return id == plantedFault
}
`

// plant returns the changed and added sources of the module in root, by their paths. It reports
// every fault that does not match.
func plant(root string, faults []mutant) (map[string]string, error) {
	sources := map[string]string{}
	var errs []error
	for _, m := range faults {
		errs = append(errs, plantOne(root, m, sources))
		if m.mask != nil {
			mask := *m.mask
			mask.id = m.id
			errs = append(errs, plantOne(root, mask, sources))
		}
	}
	return sources, errors.Join(errs...)
}

func plantOne(root string, m mutant, sources map[string]string) error {
	if !strings.Contains(m.new, switchCall) {
		return fmt.Errorf("%s would always be on; make it depend on %s", m.id, switchCall)
	}
	if sources[m.file] == "" {
		source, err := os.ReadFile(filepath.Join(root, m.file))
		if err != nil {
			return fmt.Errorf("%s: %w", m.id, err)
		}
		sources[m.file] = string(source)
	}
	m.new = strings.ReplaceAll(m.new, switchCall, fmt.Sprintf("planted(%q)", m.id))
	changed, err := m.in(sources[m.file])
	if err != nil {
		return err
	}
	file, err := parser.ParseFile(token.NewFileSet(), m.file, changed, parser.SkipObjectResolution)
	if err != nil {
		return fmt.Errorf("%s: %w", m.id, err)
	}
	sources[m.file] = changed
	sources[path.Join(path.Dir(m.file), "planted.go")] = fmt.Sprintf(switchSource, file.Name, switchVariable, reachedPrefix)
	return nil
}

// buildSimulator writes the simulator's test binary, with the faults in it.
func buildSimulator(ctx context.Context, binary string, faults []mutant) error {
	sources, err := plant(".", faults)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "planted")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	replace := map[string]string{}
	for name, source := range sources {
		replace[name] = filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		if err := os.WriteFile(replace[name], []byte(source), 0o600); err != nil {
			return err
		}
	}
	overlay, err := writeOverlay(dir, "planted", replace)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s", "-overlay", overlay, "-o", binary, simulatorDir)
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build the simulator with planted faults: %w\n%s", err, said)
	}
	return nil
}
