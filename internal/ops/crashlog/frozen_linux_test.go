package crashlog

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
)

// fullPipe returns the write end of a pipe that has no room.
func fullPipe(t *testing.T) *os.File {
	unread, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = unread.Close(), w.Close() })
	_ = w.SetWriteDeadline(time.Now().Add(time.Second))
	if n, _ := w.Write(make([]byte, 4<<20)); n == 0 {
		t.Fatal("the pipe took nothing")
	}
	return w
}

func TestBlockedStderrEndsOnlyAProcessThatCrashes(t *testing.T) {
	tier.Long(t)
	if dir := os.Getenv("CRASH_DIR"); dir != "" {
		limit, err := Capture(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer runtime.KeepAlive(limit)
		<-time.After(frozenTime + time.Second)
		if err := os.Mkdir(filepath.Join(dir, "survived"), 0o700); err != nil {
			t.Fatal(err)
		}
		go panic("fatal")
		select {}
	}
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	dir := t.TempDir()
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "CRASH_DIR="+dir, "GOTRACEBACK=")
	cmd.Stderr = fullPipe(t)
	if err := cmd.Run(); cmd.ProcessState == nil || cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGABRT {
		t.Fatalf("ended with %v, want SIGABRT", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "survived")); err != nil {
		t.Errorf("the process was aborted before its crash: %v", err)
	}
	if r, err := Read(filepath.Join(dir, Pending)); r.Cause != "fatal runtime error" || err != nil {
		t.Errorf("got the cause %q and error %v, want a crash", r.Cause, err)
	}
}
