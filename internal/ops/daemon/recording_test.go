package daemon_test

import (
	"crypto/rand"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/strategy"
)

// newRecordingRig starts a node that records its strategy, and waits for the file.
func newRecordingRig(t *testing.T, keys string) *recordRig {
	r := newRecordRig(t, "{}")
	r.text += "recording: " + keys + "\nwatchdog: {disk: {no_grants: 128MiB}}\n"
	r.faults.dir = runlog.Dir
	r.start()
	r.until("a recording", func() bool { return errors.Is(r.recordingEnd(), runlog.ErrUnfinished) })
	return r
}

// recordingEnd returns what follows the frames of the strategy's first recording.
func (r *recordRig) recordingEnd() error {
	names, _ := filepath.Glob(filepath.Join(r.folder, "data", runlog.Dir, "remote-*"))
	if len(names) == 0 {
		return nil
	}
	f, err := os.Open(names[0])
	r.must(err)
	defer func() { r.must(f.Close()) }()
	frames, err := runlog.NewReader(f)
	for err == nil {
		_, err = frames.Next()
	}
	return err
}

// publishUntilGap makes the strategy publish signals, which are recorded, until the node logs a
// gap.
func (r *recordRig) publishUntilGap(cause string, data func() string) {
	r.t.Helper()
	r.until("a gap", func() bool {
		if len(r.node.RecordingWarnings()) == 0 {
			r.do(func(c *strategy.Context) {
				for range 1000 {
					c.Publish("padding", data())
				}
			})
		}
		return r.logged(cause) > 0
	})
}

// wantTradingWithGap checks that a gap is reported in each way, and that the node still trades.
func (r *recordRig) wantTradingWithGap(cause string) {
	r.t.Helper()
	r.until("the log line", func() bool { return r.logged("the strategy's recording has a gap") == 1 })
	r.buy()
	page := httptest.NewRecorder()
	r.node.Metrics().Handler().ServeHTTP(page, httptest.NewRequestWithContext(r.t.Context(), http.MethodGet, "/metrics", nil))
	if !strings.Contains(page.Body.String(), `failshut_strategy_recording_gaps_total{strategy="remote"} 1`) {
		r.t.Error("the metrics lack the gap")
	}
	if warnings := strings.Join(r.node.Warnings(), "\n"); !strings.Contains(warnings, cause) || r.logged(cause) != 1 {
		r.t.Errorf("the warnings or the log lack %q:\n%s", cause, warnings)
	}
}

func (r *recordRig) untilGapIsMarked() {
	r.t.Helper()
	r.until("the mark of the gap", func() bool { return errors.Is(r.recordingEnd(), runlog.ErrGap) })
}

func TestStrategyRecordingStopsOnFullOrFailingDisk(t *testing.T) {
	tier.Long(t)
	t.Run("full", func(t *testing.T) {
		r := newRecordingRig(t, "{enabled: true}")
		r.faults.full.Store(true)
		r.do(func(*strategy.Context) {}) // an event to record
		r.wantTradingWithGap("free disk space is low, and")
		r.untilGapIsMarked()
	})
	t.Run("failing", func(t *testing.T) {
		r := newRecordingRig(t, "{enabled: true}")
		r.faults.broken.Store(true)
		r.do(func(*strategy.Context) {}) // an event to record
		r.wantTradingWithGap(syscall.ENOSPC.Error())
		r.faults.broken.Store(false)
		r.untilGapIsMarked()
	})
}

func TestStrategyRecordingStopsAtMaxSize(t *testing.T) {
	r := newRecordingRig(t, "{enabled: true, max_size: 1MiB}")
	r.publishUntilGap("recording.max_size", func() string { return randomText(200) })
	r.wantTradingWithGap("recording.max_size")
	r.untilGapIsMarked()
}

func TestNodeTradesAndStopsWhileStrategyRecordingHangs(t *testing.T) {
	tier.Long(t)
	r := newRecordingRig(t, "{enabled: true}")
	r.faults.hang.Lock()
	release := sync.OnceFunc(r.faults.hang.Unlock)
	defer release()
	padding := strings.Repeat("a", 1000)
	r.publishUntilGap("the disk is too slow", func() string { return padding })
	r.wantTradingWithGap("the disk is too slow")
	r.Shutdown()
	result := <-r.Ended()
	_, err := r.Close(t.Context(), result)
	if r.Daemon = nil; err != nil || result.Code != 0 {
		t.Errorf("the node stopped with %+v, %v; want an orderly stop", result, err)
	}
}

func randomText(n int) (text string) {
	for len(text) < n {
		text += rand.Text()
	}
	return text
}
