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

// mutant is one defect: a text of one file, and what stands there instead.
type mutant struct {
	id     string   // M and a number is that of the design, X one that was added to it
	what   string   // what is wrong then, in one sentence
	file   string   // from the root of the module
	old    string   // stands in the file once
	new    string   // compiles there
	judges []string // packages whose tests have to find it, asked in this order; after a colon: those of its tests with names like that
	hangs  bool     // a test that does not end has found it as well
}

// in returns the source with the defect in it.
func (m *mutant) in(source string) (string, error) {
	if m.old == "" || m.old == m.new {
		return "", fmt.Errorf("%s changes nothing in %s, want another text", m.id, m.file)
	}
	if n := strings.Count(source, m.old); n != 1 {
		return "", fmt.Errorf("%s: %s has this text %d times, want it once:\n%s", m.id, m.file, n, m.old)
	}
	return strings.Replace(source, m.old, m.new, 1), nil
}

// packages returns who judges, each once.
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

// writeAll writes each mutant into a folder, and returns the file that has the build take it. It reports every text that does not fit.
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

// writeOverlay writes what go test -overlay reads: the file that is built instead of each.
func writeOverlay(dir, id string, replace map[string]string) (string, error) {
	b, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, id+".json")
	return name, os.WriteFile(name, b, 0o600)
}
