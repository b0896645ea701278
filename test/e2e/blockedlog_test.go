package e2e_test

import (
	"os"
	"path/filepath"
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

func TestNodeStartsTripsAndStopsWhileNobodyReadsItsOutput(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	file := single(t)
	if r := run("cluster", "init", "--config", file); r.code != 0 {
		t.Fatal(r)
	}
	p := &process{Cmd: child(t, "product", "run", "--config", file, "--venue", privateVenue(t), "--verbose"), ended: make(chan struct{})}
	p.Stdout = fullPipe(t)
	p.Stderr = p.Stdout
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.Wait() // the test checks the status
		close(p.ended)
	}()
	addr := "--addr=unix:" + filepath.Join(filepath.Dir(file), "data", "n1", "admin.sock")
	for deadline := time.Now().Add(waitLimit); run("gate", addr).code != 0; nextPoll() {
		if time.Now().After(deadline) {
			t.Fatalf("the gate has not opened: %v", run("gate", addr))
		}
	}
	if r := run("trip", addr, "--reason", "test", "--wait", "1m"); r.code != 0 {
		t.Errorf("the kill switch is not confirmed: %v", r)
	}
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if status := p.end(t); status != 0 {
		t.Errorf("exit status %d", status)
	}
}
