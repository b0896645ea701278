package crashlog

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"syscall"
	"testing"
	"time"
)

// Nothing reads the process's stderr, so its trace never ends. That stands for many deep stacks,
// which would need gigabytes.
func TestEndlessTraceIsCutShort(t *testing.T) {
	if dir := os.Getenv("CRASH_DIR"); dir != "" {
		debug.SetMaxStack(1 << 20)
		limit, err := Capture(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer runtime.KeepAlive(limit)
		for range 10_000 {
			go func() { select {} }()
		}
		runtime.GC() // the watcher must not block it
		pprof.Do(t.Context(), pprof.Labels("strategy", "b"), func(context.Context) { t.Log(depth(0)) })
	}
	unread, stderr, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = unread.Close(), stderr.Close() }()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	dir := t.TempDir()
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestEndlessTraceIsCutShort$")
	cmd.Env, cmd.Stderr = append(os.Environ(), "CRASH_DIR="+dir, "GOTRACEBACK="), stderr
	if err := cmd.Run(); cmd.ProcessState == nil || cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGABRT {
		t.Fatalf("ended with %v, want SIGABRT", err)
	}
	r, err := Read(filepath.Join(dir, Pending))
	if names, certain := r.Blame(Report{}, types); err != nil || !certain || !slices.Equal(names, []string{"b"}) {
		t.Errorf("got %q, %v, certain %v, error %v; want b to be blamed", r.Cause, names, certain, err)
	}
}
