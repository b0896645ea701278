// Package counterparts finds what others have written against which our FIX is held: the acceptance definitions in the module of
// quickfixgo, and the example programs of QuickFIX in C++ that Debian ships. Neither is ever part of the repository. A test that does
// not find its counterpart is skipped loudly, or fails where FAILSHUT_INTEROP_REQUIRED=1 says that nothing may be skipped.
package counterparts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The environment variables that rule where counterparts are looked for.
const (
	// FolderVariable names the folder where `make interop` has unpacked the programs.
	FolderVariable   = "FAILSHUT_COUNTERPARTS"
	RequiredVariable = "FAILSHUT_INTEROP_REQUIRED"
)

// Required reports whether a missing counterpart fails its test. What is quicker than a definition has it is done only where it is not.
func Required() bool { return os.Getenv(RequiredVariable) == "1" }

// Definitions returns the folder of the module of quickfixgo with all that only its source has: definitions and dictionaries.
func Definitions(t testing.TB) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "github.com/quickfixgo/quickfix").Output()
	dir := strings.TrimSpace(string(out))
	if err != nil || dir == "" {
		absent(t, "the module of quickfixgo", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "_test", "definitions")); err != nil {
		absent(t, "the definitions in the module of quickfixgo", err)
	}
	return dir
}

// program returns the path of one of the C++ programs.
func program(t testing.TB, name string) string {
	t.Helper()
	path := filepath.Join(os.Getenv(FolderVariable), name)
	if os.Getenv(FolderVariable) == "" {
		absent(t, name, fmt.Errorf("%s names no folder", FolderVariable))
	}
	if _, err := os.Stat(path); err != nil {
		absent(t, name, err)
	}
	return path
}

func absent(t testing.TB, what string, why error) {
	t.Helper()
	if Required() {
		t.Fatalf("NO COUNTERPART, and %s=1: %s: %v", RequiredVariable, what, why)
	}
	fmt.Fprintf(os.Stderr, "SKIPPED: %s HAS NO COUNTERPART: %s (make interop)\n", t.Name(), what)
	t.Skipf("SKIPPED: NO COUNTERPART: %s: %v", what, why)
}
