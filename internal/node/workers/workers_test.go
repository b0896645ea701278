package workers

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/storage/runlog"
)

func TestOnlyLinuxIsSupported(t *testing.T) {
	if err := supportedOn("darwin"); supportedOn("linux") != nil || err == nil || !strings.Contains(err.Error(), "needs Linux, and this is darwin") {
		t.Errorf("darwin: %v; linux: %v", err, supportedOn("linux"))
	}
}

func TestWorkerClockHasTheNodesOrigin(t *testing.T) {
	if Supported() != nil {
		t.Skip(Supported())
	}
	const age = int64(1000 * time.Hour) // of the node
	_, system := readClocks(time.Now)
	sys, err := actors.New(actors.Config{Clock: nodeClock(system - age), Dispatch: actors.Shared(1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = sys.Stop(t.Context()) }()
	earliest := systemMonotonic() - system + age
	got := sys.Mono()
	latest := systemMonotonic() - system + age
	if slack := int64(time.Millisecond); got < earliest-slack || got > latest+slack {
		t.Errorf("the worker reads %d, and the node %d to %d", got, earliest, latest)
	}
}

func TestOverwrittenBuildIsRefused(t *testing.T) {
	if Supported() != nil {
		t.Skip(Supported())
	}
	path := filepath.Join(t.TempDir(), "program")
	write := func(text string, modified int64) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, time.Time{}, time.Unix(modified, 0)); err != nil {
			t.Fatal(err)
		}
	}
	write("old", 1)
	b, err := openBuild(path, runlog.HashFile)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = b.file.Close() }()
	write("old", 2)
	touched := b.checkUnchanged()
	write("new", 3)
	if overwritten := b.checkUnchanged(); touched != nil || overwritten == nil {
		t.Errorf("a touched file: %v; an overwritten one: %v", touched, overwritten)
	}
}

func TestOutputExplainsAnExit(t *testing.T) {
	const overflow = "runtime: goroutine stack exceeds 1000-byte limit\nfatal error: stack overflow\n\ngoroutine 1 [running]:\n"
	for text, want := range map[string]string{
		"":                                 "",
		"first\r\nlast":                    "last",
		"log\npanic: no\n\ngoroutine 1\n":  "panic: no",
		overflow:                           "fatal error: stack overflow",
		strings.Repeat("x", 1<<20) + "\n":  strings.Repeat("x", maxLine),
		strings.Repeat("y\n", 1e5) + "end": "end",
	} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			o := newOutput(slog.New(slog.NewTextHandler(&log, nil)))
			o.readFrom(strings.NewReader(text))
			if got, lines := o.lastWords(), strings.Count(log.String(), "\n"); got != want || lines > linesPerSecond+1 {
				t.Errorf("%.40q: got %.40q and %d log lines, want %.40q", text, got, lines, want)
			}
		})
	}
}

func TestOldOutputExplainsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		o := newOutput(slog.New(slog.NewTextHandler(&log, nil)))
		o.add("panic: one that the strategy has recovered")
		<-time.After(time.Minute)
		first := o.lastWords()
		o.add("later")
		<-time.After(time.Minute)
		if second := o.lastWords(); first+second != "" || !strings.Contains(log.String(), "recovered") {
			t.Errorf("got %q and %q, and the log %s", first, second, &log)
		}
	})
}

// On a busy machine, the runtime takes many seconds to walk a stack that has overflowed.
func TestSlowTraceExplainsAnExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutput(slog.New(slog.DiscardHandler))
		o.readFrom(strings.NewReader("runtime: goroutine stack exceeds 1000-byte limit\nfatal error: stack overflow\n"))
		<-time.After(time.Minute)
		o.readFrom(strings.NewReader("...9000 frames elided...\nmain.main()\n\t/src/main.go:92 +0xc5\n"))
		if got := o.lastWords(); got != "fatal error: stack overflow" {
			t.Errorf("got %q, want the fatal error", got)
		}
	})
}
