// Package counterparts locates third-party FIX test material: the acceptance definitions in the
// quickfixgo module and the QuickFIX C++ example programs. If one is missing the test is skipped,
// or fails if FAILSHUT_INTEROP_REQUIRED=1.
package counterparts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Environment variables.
const (
	// FolderVariable names the folder where `make interop` has unpacked the programs.
	FolderVariable   = "FAILSHUT_COUNTERPARTS"
	RequiredVariable = "FAILSHUT_INTEROP_REQUIRED"
)

// Required reports whether a missing counterpart fails the test. Tests shorten the acceptance
// definitions' timing only if it is false.
func Required() bool { return os.Getenv(RequiredVariable) == "1" }

// Definitions returns the directory of the quickfixgo module, which holds the acceptance
// definitions and data dictionaries.
func Definitions(t testing.TB) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "github.com/quickfixgo/quickfix").Output()
	dir := strings.TrimSpace(string(out))
	if err != nil || dir == "" {
		absent(t, "the quickfixgo module", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "_test", "definitions")); err != nil {
		absent(t, "the quickfixgo acceptance definitions", err)
	}
	return dir
}

// program returns the path of one of the C++ programs.
func program(t testing.TB, name string) string {
	t.Helper()
	path := filepath.Join(os.Getenv(FolderVariable), name)
	if os.Getenv(FolderVariable) == "" {
		absent(t, name, fmt.Errorf("%s is not set", FolderVariable))
	}
	if _, err := os.Stat(path); err != nil {
		absent(t, name, err)
	}
	return path
}

func absent(t testing.TB, what string, why error) {
	t.Helper()
	if Required() {
		t.Fatalf("%s=1, but cannot find %s: %v", RequiredVariable, what, why)
	}
	fmt.Fprintf(os.Stderr, "SKIPPED: %s needs %s (run make interop)\n", t.Name(), what)
	t.Skipf("SKIPPED: cannot find %s: %v", what, why)
}
