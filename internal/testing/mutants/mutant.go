package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// mutant is a defect, injected by replacing text in one file.
type mutant struct {
	id     string   // a letter followed by a number, or the name of a planted fault
	what   string   // one-sentence description of the defect
	file   string   // path relative to the module root
	old    string   // text to replace; must occur exactly once
	new    string   // replacement; must compile
	judges []string // tests to run in order, as package or package:regexp
	hangs  bool     // a test timeout counts as detection

	// These apply only to planted faults.
	pinned string  // the pinned scenario to try first
	mask   *mutant // turns off another check of the product, which would hide the fault
}

// in returns the source with the defect in it.
func (m *mutant) in(source string) (string, error) {
	if m.old == "" || m.old == m.new {
		return "", fmt.Errorf("%s changes nothing in %s; old must be nonempty and differ from new", m.id, m.file)
	}
	if n := strings.Count(source, m.old); n != 1 {
		return "", fmt.Errorf("%s: %s has this text %d times, want it once:\n%s", m.id, m.file, n, m.old)
	}
	return strings.Replace(source, m.old, m.new, 1), nil
}

// packages returns the distinct test selectors of the mutants.
func packages(list []mutant) []string {
	var out []string
	for _, m := range list {
		for _, pkg := range m.judges {
			if !slices.Contains(out, pkg) {
				out = append(out, pkg)
			}
		}
	}
	return out
}

// writeAll writes the mutated sources to dir and returns their overlay files. It reports every
// pattern that does not match.
func writeAll(dir string, list []mutant) (overlays []string, err error) {
	var errs []error
	for i := range list {
		overlay, err := write(dir, &list[i])
		overlays = append(overlays, overlay)
		errs = append(errs, err)
	}
	return overlays, errors.Join(errs...)
}

func write(dir string, m *mutant) (overlay string, err error) {
	source, err := os.ReadFile(m.file)
	if err != nil {
		return "", fmt.Errorf("%s: %w", m.id, err)
	}
	changed, err := m.in(string(source))
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, m.id+".go")
	if err := os.WriteFile(name, []byte(changed), 0o600); err != nil {
		return "", err
	}
	return writeOverlay(dir, m.id, map[string]string{m.file: name})
}

// writeOverlay writes a file for go test -overlay and returns its path.
func writeOverlay(dir, id string, replace map[string]string) (string, error) {
	b, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, id+".json")
	return name, os.WriteFile(name, b, 0o600)
}
