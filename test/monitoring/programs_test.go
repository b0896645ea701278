// Package monitoring tests the files in deploy with Prometheus and Alertmanager. Tests that need
// those programs run only under `make monitoring-test`.
package monitoring

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/ports"
)

const failshut = "../../bin/failshut"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// program returns the path of a program that the fetch script has unpacked.
func program(t *testing.T, name string) string {
	dir := os.Getenv("FAILSHUT_MONITORING")
	if dir == "" {
		t.Skip("run make monitoring-test")
	}
	return filepath.Join(dir, "usr/bin", name)
}

func shipped(t *testing.T, name string) string {
	path, err := filepath.Abs("../../deploy/" + name)
	check(t, err)
	return path
}

// edited copies a shipped file, replacing each old text with the new text that follows it.
func edited(t *testing.T, name string, oldNew ...string) string {
	b, err := os.ReadFile(shipped(t, name))
	check(t, err)
	for pair := range slices.Chunk(oldNew, 2) {
		if !bytes.Contains(b, []byte(pair[0])) {
			t.Fatalf("%s does not contain %q", name, pair[0])
		}
	}
	return tempFile(t, strings.NewReplacer(oldNew...).Replace(string(b)))
}

func tempFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file.yml")
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// run returns the output of a command that must succeed.
func run(t *testing.T, stdin, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// process is a program that runs until it exits or the test ends.
type process struct {
	done chan struct{}
	err  error // set when done is closed
}

func start(t *testing.T, name string, args ...string) *process {
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &out, 20*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	check(t, cmd.Start())
	p := &process{done: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.done)
	}()
	t.Cleanup(func() {
		if <-p.done; t.Failed() {
			t.Logf("%s:\n%s", cmd, &out)
		}
	})
	return p
}

// until polls ok while p runs.
func (p *process) until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for deadline := time.After(4 * time.Minute); !ok(); {
		select {
		case <-time.After(500 * time.Millisecond):
		case <-p.done:
			t.Fatalf("waiting for %s: the process exited: %v", what, p.err)
		case <-deadline:
			t.Fatalf("waiting for %s: timeout", what)
		}
	}
}

// serve starts Prometheus or Alertmanager on loopback, and returns its address once it is ready.
func serve(t *testing.T, name string, args ...string) string {
	addr := fmt.Sprintf("127.0.0.1:%d", ports.Reserve(t))
	p := start(t, program(t, name), append(args, "--web.listen-address="+addr)...)
	p.until(t, name, func() bool {
		_, err := get(addr + "/-/ready")
		return err == nil
	})
	return addr
}

func get(url string) ([]byte, error) {
	resp, err := (&http.Client{Timeout: time.Minute}).Get("http://" + url)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s: %s", url, resp.Status, body)
	}
	return body, err
}
