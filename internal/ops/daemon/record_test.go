package daemon_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/binance"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/feeds/judge"
	wal "github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/testing/binancefeed"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// recordDisk is the OS file system, with faults in one directory.
type recordDisk struct {
	wal.FS
	dir          string
	hang         sync.RWMutex // writes wait while it is locked
	full, broken atomic.Bool
}

type recordFile struct {
	wal.File
	disk *recordDisk
}

func (d *recordDisk) Create(name string) (wal.File, error) {
	f, err := d.FS.Create(name)
	if err != nil || filepath.Base(filepath.Dir(name)) != d.dir {
		return f, err
	}
	return recordFile{f, d}, nil
}

func (d *recordDisk) Free(dir string) (free, size int64, err error) {
	if d.full.Load() && filepath.Base(dir) == d.dir {
		return 100 << 20, 10 << 30, nil // only for the recordings, so the journal goes on
	}
	return 5 << 30, 10 << 30, nil
}

func (f recordFile) WriteAt(b []byte, at int64) (int, error) {
	f.disk.hang.RLock()
	defer f.disk.hang.RUnlock()
	if f.disk.broken.Load() {
		return 0, syscall.ENOSPC
	}
	return f.File.WriteAt(b, at)
}

// recordRig is a node that trades on paper and records its Binance feed.
type recordRig struct {
	*realDaemon
	faults *recordDisk
	server *feedtest.Server
	frames [][]byte // not sent yet
}

func newRecordRig(t *testing.T, record string) *recordRig {
	prices := binancefeed.Synthetic(2000)
	r := &recordRig{realDaemon: newRealDaemon(t), faults: &recordDisk{FS: wal.OS(), dir: "rec"}, server: feedtest.NewServer(t, prices.Venue()), frames: prices.Frames}
	r.disk, r.text = r.faults, fmt.Sprintf(`node: {data: data}
venues: [{name: EAST, kind: paper}]
feeds: [{format: binance-spot, options: %s, snapshots: {per_second: 100, burst: 10}, record: %s}]
instruments: [{symbol: BTCUSDT}]
strategies: [{use: remote}]
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 100000, max_position_value: 900000, max_daily_loss: 5000}
`, binancefeed.Options(r.server), record)
	t.Cleanup(r.stop) // before the server closes
	return r
}

func (r *recordRig) start() {
	r.t.Helper()
	r.must(r.open())
	r.playUntil("a live book and an open gate", func() bool { q, _ := r.node.Board.Read(east); return q.State == feeds.Live && r.node.Up() })
}

// playUntil sends one frame after another until holds returns true.
func (r *recordRig) playUntil(what string, holds func() bool) {
	r.t.Helper()
	polls := 0
	r.until(what, func() bool {
		if polls++; polls%4 != 0 {
			return false
		}
		if len(r.frames) > 0 {
			r.must(r.server.Send(r.t.Context(), r.frames[0]))
			r.frames = r.frames[1:]
		}
		return holds()
	})
}

// pad sends frames of the given total size that change no book.
func (r *recordRig) pad(mebibytes int) {
	frame := fmt.Appendf(nil, `{"stream":"btcusdt@pad","data":{"e":"pad","text":%q}}`, strings.Repeat("a", 256<<10))
	for range 4 * mebibytes {
		r.must(r.server.Inject(r.t.Context(), frame))
	}
	r.must(r.server.Sync(r.t.Context()))
}

func (r *recordRig) files() []string {
	names, err := filepath.Glob(filepath.Join(r.folder, "rec", "main-2*.log"))
	r.must(err)
	return names
}

// untilLastFileHas plays until the newest file has text, and alone replays to a live book. The
// first updates after a snapshot can be older than it.
func (r *recordRig) untilLastFileHas(text string) {
	r.t.Helper()
	r.playUntil("a file with "+text, func() bool {
		names := r.files()
		if len(names) == 0 {
			return false
		}
		last := names[len(names)-1]
		if content, _ := os.ReadFile(last); !bytes.Contains(content, []byte(text)) {
			return false
		}
		report, err := judge.Verify(r.t.Context(), recordedFormat, []string{last}, nil)
		return err == nil && report.States["live"] == 1
	})
}

var recordedFormat = judge.Format{Name: "binance-spot", Family: capture.Lines, Venue: "BINANCE", New: binance.SpotAdapter().Replay}

// replay fails unless the files give a live book from the given number of snapshots.
func (r *recordRig) replay(snapshots uint64, files ...string) {
	r.t.Helper()
	report, err := judge.Verify(r.t.Context(), recordedFormat, files, nil)
	if err != nil || report.Failed() || report.States["live"] != 1 || report.Snapshots != snapshots {
		r.t.Fatalf("replay of %q: %+v, %v; want a live book from %d snapshots", files, report, err, snapshots)
	}
}

func (r *recordRig) buy() {
	r.t.Helper()
	r.playUntil("a fresh price", func() bool { return true })
	r.do(func(c *strategy.Context) { c.Buy(east, market.Unit/100) })
	r.playUntil("a fill", func() bool { return r.take("fill BTCUSDT@EAST 0.01") })
}

// wantUndisturbed fails if the trading feed has reconnected or rebuilt its book.
func (r *recordRig) wantUndisturbed() {
	r.t.Helper()
	if n, linked := r.server.Connections(), r.logged(`why="snapshot linked"`); n != 1 || linked != 1 {
		r.t.Errorf("the feed made %d connections and built its book %d times, want once each", n, linked)
	}
}

func TestRecordingRollsWithinItsSizeAndSurvivesRestart(t *testing.T) {
	tier.Long(t)
	r := newRecordRig(t, "{dir: rec, roll_size: 1MiB, max_size: 3MiB}")
	other := filepath.Join(r.folder, "rec", "main-notes.log")
	r.must(os.MkdirAll(filepath.Dir(other), 0o700))
	r.must(os.WriteFile(other, nil, 0o600))
	r.start()
	r.untilLastFileHas(" up 0")
	first := r.files()[0]
	r.pad(4)
	r.must(r.server.Inject(t.Context(), []byte(`{"stream":"btcusdt@pad","data":{"e":"last"}}`)))
	r.untilLastFileHas(`"e":"last"`)
	r.wantUndisturbed()
	r.stop()

	files, total := r.files(), int64(0)
	for _, name := range files {
		info, err := os.Stat(name)
		r.must(err)
		if total += info.Size(); info.Size() > 1<<20 || total > 3<<20 || name == first {
			t.Errorf("%s has %d bytes, of %d so far; want at most 1 MiB of 3 MiB, and the first file deleted", name, info.Size(), total)
		}
	}
	if _, err := os.Stat(other); err != nil || len(files) < 3 {
		t.Fatalf("files = %q, want at least 3, and the user's own kept (%v)", files, err)
	}
	r.replay(1, files...)
	r.replay(1, files[len(files)-1])

	r.start()
	r.untilLastFileHas(" up 0")
	r.stop()
	r.replay(2, r.files()...)
	if n := r.logged("feed recording"); n > 0 {
		t.Errorf("%d warnings of the recording, want none", n)
	}
}

func TestNodeTradesAndStopsWhileRecordingDiskHangs(t *testing.T) {
	tier.Long(t)
	r := newRecordRig(t, "{dir: rec}")
	r.start()
	r.untilLastFileHas(" up 0")
	r.faults.hang.Lock()
	release := sync.OnceFunc(r.faults.hang.Unlock)
	defer release()
	for r.logged("the disk is too slow") == 0 && !t.Failed() {
		r.pad(1)
	}
	r.buy()
	release()
	r.untilLastFileHas(" inputs were not recorded")
	r.until("the end of the gap", func() bool { return r.logged("the feed recording resumed after a gap") == 1 })
	r.wantUndisturbed()
	page := httptest.NewRecorder()
	r.node.Metrics().Handler().ServeHTTP(page, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))
	if _, value, _ := strings.Cut(page.Body.String(), `failshut_feed_record_lost_total{feed="main"} `); value == "" || value[0] == '0' {
		t.Errorf("lost inputs = %.10q, want some", value)
	}

	r.faults.hang.Lock()
	defer r.faults.hang.Unlock()
	files := r.files()
	r.replay(1, files[len(files)-1])
	r.buy()
	r.stop()
	if r.logged("the disk does not respond") != 1 {
		t.Error("the shutdown did not report the missing end of the recording")
	}
}

func TestRecordingPausesWhileDiskIsFull(t *testing.T) {
	tier.Long(t)
	for cause, fault := range map[string]func(*recordDisk) *atomic.Bool{
		"so that the journal has room": func(d *recordDisk) *atomic.Bool { return &d.full },
		syscall.ENOSPC.Error():         func(d *recordDisk) *atomic.Bool { return &d.broken },
	} {
		t.Run(cause, func(t *testing.T) {
			r := newRecordRig(t, "{dir: rec}")
			r.start()
			r.untilLastFileHas(" up 0")
			fault(r.faults).Store(true)
			r.playUntil("a warning", func() bool { return r.logged(cause) > 0 })
			r.buy()
			fault(r.faults).Store(false)
			r.untilLastFileHas(" inputs were not recorded")
			r.wantUndisturbed()
			r.stop()
			r.replay(2, r.files()...)
			if began, ended := r.logged("recording has a gap"), r.logged("recording resumed"); began != 1 || ended != 1 {
				t.Errorf("the gap's start was logged %d times and its end %d times, want once each", began, ended)
			}
		})
	}
}

func TestFeedThatCannotBeRecordedWarnsAndRuns(t *testing.T) {
	r := newRealDaemon(t, "format: steady", "format: steady, record: {dir: rec}", "format: listing", "format: listing, record: {dir: $FAILSHUT_UNSET/rec}",
		"venues:\n", "venues:\n  - {name: SIM, kind: fix, accounts: []}\n",
		"instruments: [", `  - {venue: SIM, lines: [{name: a, group: "127.0.0.1:1", interface: lo}], request: "127.0.0.1:1", record: {dir: rec}}`+"\ninstruments: [")
	file, _ := r.load()
	for _, want := range []string{
		"feed main is not recorded: the adapter steady cannot replay", "feed WEST is not recorded: feeds[1].record.dir uses the environment variable FAILSHUT_UNSET",
		"feed SIM is not recorded: an ITCH feed",
	} {
		if got := file.Warnings.Text(""); !strings.Contains(got, want) {
			t.Errorf("no warning says %q:\n%s", want, got)
		}
	}
	r.start()
	if _, err := os.Stat(filepath.Join(r.folder, "rec")); err == nil {
		t.Error("the directory rec was created")
	}
}
