// Package recordings locates the market data recordings that tests use and verifies their SHA-256
// sums. Recordings are kept outside the repository, in the directory named by FAILSHUT_DATA. A
// missing recording skips the test, or fails it if FAILSHUT_DATA_REQUIRED=1.
package recordings

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// Environment variables.
const (
	FolderVariable   = "FAILSHUT_DATA"
	RequiredVariable = "FAILSHUT_DATA_REQUIRED"
	// ListVariable names a file to which skipped tests are appended.
	ListVariable = "FAILSHUT_SKIPPED_LIST"
)

var (
	mu      sync.Mutex
	checked = map[string]error{} // verification result by path
	skipped int
)

// Open returns the path of a recording. It skips t if the file is missing and not required, and
// fails t if the checksum is wrong. It is safe for concurrent use.
func Open(t testing.TB, name string) string {
	t.Helper()
	return locate(t, ".", name, sums)
}

func locate(t testing.TB, folder, name string, sums map[string]string) string {
	t.Helper()
	want, known := sums[name]
	if !known {
		t.Fatalf("recording %q is not in the table of package recordings", name)
	}
	path := filepath.Join(os.Getenv(FolderVariable), folder, name)
	if os.Getenv(FolderVariable) == "" || missing(path) {
		absent(t, name)
	}
	if err := verified(path, want); err != nil {
		t.Fatalf("recording %s: %v", name, err)
	}
	return path
}

// Main runs a package's tests and prints how many were skipped because of missing recordings. Use
// it as os.Exit(recordings.Main(m)).
func Main(m *testing.M) int {
	code := m.Run()
	mu.Lock()
	defer mu.Unlock()
	if skipped > 0 {
		fmt.Fprintf(os.Stderr, "SKIPPED: %d TESTS WITH MISSING RECORDINGS\n", skipped)
	}
	return code
}

func missing(path string) bool {
	_, err := os.Stat(path)
	return err != nil
}

func absent(t testing.TB, name string) {
	t.Helper()
	if os.Getenv(RequiredVariable) == "1" {
		t.Fatalf("RECORDING %s NOT FOUND, and %s=1", name, RequiredVariable)
	}
	mu.Lock()
	skipped++
	mu.Unlock()
	fmt.Fprintf(os.Stderr, "SKIPPED: RECORDING %s NOT FOUND\n", name)
	note(t, name)
	t.Skipf("SKIPPED: RECORDING %s NOT FOUND", name)
}

// note appends to the list of skipped tests, because go test hides the output of passing packages.
func note(t testing.TB, name string) {
	list := os.Getenv(ListVariable)
	if list == "" {
		return
	}
	f, err := os.OpenFile(list, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatalf("record skipped test: %v", err)
	}
	if _, err := fmt.Fprintf(f, "SKIPPED: RECORDING %s NOT FOUND (%s)\n", name, t.Name()); err != nil {
		t.Fatalf("record skipped test: %v", err)
	}
	if err := f.Close(); err != nil {
		t.Fatalf("record skipped test: %v", err)
	}
}

func verified(path, want string) error {
	mu.Lock()
	defer mu.Unlock()
	if err, done := checked[path]; done {
		return err
	}
	err := verify(path, want)
	checked[path] = err
	return err
}

func verify(path, want string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // read-only file
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return err
	}
	if got := hex.EncodeToString(h.Sum(nil)); got != want {
		return fmt.Errorf("sha256 is %s, want %s", got, want)
	}
	return nil
}
