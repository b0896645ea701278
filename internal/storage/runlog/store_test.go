package runlog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
)

const limit = 1 << 20

// rig is a store on a disk in memory, with a clock that the test advances.
type rig struct {
	*Store
	t    testing.TB
	mem  *journal.MemFS
	disk *journal.FaultFS
	now  time.Time
}

func newRig(t testing.TB) *rig {
	r := &rig{t: t, mem: journal.NewMemFS(1), now: time.Date(2026, 1, 5, 14, 30, 0, 0, time.UTC)}
	r.disk = journal.NewFaultFS(r.mem)
	r.restart()
	return r
}

func (r *rig) restart() {
	r.Store = New(Options{
		Disk: r.disk, Dir: Dir, MaxSize: limit, Strategies: []string{"a", "b", "c"},
		KeepFree: func(int64) int64 { return 1 << 30 }, Code: func() string { return "code" },
	})
}

// begin starts a run after the given time, and returns the name of its file too.
func (r *rig) begin(strategy string, after time.Duration) (*Writer, string) {
	r.now = r.now.Add(after)
	return r.Begin(Header{Strategy: strategy, Use: "sma", Params: "{fast: 2}", Node: "n1", Epoch: 7, Start: r.now}), fileName(strategy, r.now)
}

// noise returns a frame that does not compress.
func noise(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

// fill appends and flushes frames of 1 KiB, and returns how many were accepted.
func (r *rig) fill(w *Writer, frames int) (n int) {
	for frame := noise(1 << 10); n < frames && w.Append(frame); n++ {
		r.Flush()
	}
	return n
}

// record records a whole run.
func (r *rig) record(strategy string, after time.Duration, frames int) string {
	w, name := r.begin(strategy, after)
	r.fill(w, frames)
	w.Close()
	r.Flush()
	return name
}

func (r *rig) names() []string {
	names, err := r.mem.List(Dir)
	if err != nil {
		r.t.Fatal(err)
	}
	return names
}

func (r *rig) size() (n int) {
	for _, name := range r.names() {
		n += len(r.mem.Bytes(Dir + "/" + name))
	}
	return n
}

func (r *rig) want(name string, frames int, end error) {
	r.t.Helper()
	if got, err := readAll(r.mem.Bytes(Dir + "/" + name)); len(got) != frames || !errors.Is(err, end) {
		r.t.Errorf("%s has %d frames and then %v, want %d and %v", name, len(got), err, frames, end)
	}
}

func readAll(file []byte) (frames []string, err error) {
	r, err := NewReader(bytes.NewReader(file))
	for err == nil {
		var frame []byte
		if frame, err = r.Next(); err == nil {
			frames = append(frames, string(frame))
		}
	}
	return frames, err
}

func TestRunReadsBackWithoutAnySync(t *testing.T) {
	r := newRig(t)
	w, name := r.begin("a", 0)
	want := []string{"first", "", strings.Repeat("long", blockSize), "last"}
	for _, frame := range want {
		w.Append([]byte(frame))
	}
	if n := r.disk.Calls(journal.CallAny); n != 0 {
		t.Errorf("Begin and Append made %d calls to the disk", n)
	}
	r.Flush()
	r.want(name, len(want), ErrUnfinished)
	if r.End("a"); w.Append(nil) {
		t.Error("a run that has ended accepted a frame")
	}
	r.Flush()
	if got, err := readAll(r.mem.Bytes(Dir + "/" + name)); !slices.Equal(got, want) || !errors.Is(err, io.EOF) || r.size() > 2<<10 {
		t.Errorf("got %.20q and %v from %d bytes, want the frames, compressed", got, err, r.size())
	}
	if n := r.disk.Calls(journal.CallSync) + r.disk.Calls(journal.CallSyncDir); n != 0 || r.buffered.Load() != 0 {
		t.Errorf("%d syncs and %d buffered bytes, want none", n, r.buffered.Load())
	}
}

func TestFilesArePrivateAndStayInTheDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), Dir)
	s := New(Options{Disk: journal.OS(), Dir: dir, MaxSize: limit, KeepFree: func(int64) int64 { return 0 }, Code: func() string { return "" }})
	s.Begin(Header{Strategy: "../a-b"}).Append(nil)
	s.End("../a-b")
	s.Flush()
	name := fileName("../a-b", time.Time{})
	for path, want := range map[string]fs.FileMode{dir: 0o700, filepath.Join(dir, name): 0o600} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: got %v, %v; want mode %v", path, info, err, want)
		}
	}
	if strategy, _, ok := ParseName(name); strategy != "../a-b" || !ok || strings.Contains(name, "/") {
		t.Errorf("%s names the strategy %q", name, strategy)
	}
}

func TestEachDiskFailureEndsInAMarkedGap(t *testing.T) {
	for at := 1; at <= 8; at++ { // list, create, header, and two calls for each block
		r := newRig(t)
		r.disk.Inject(journal.Fault{Call: journal.CallAny, At: at, Keep: 100})
		w, name := r.begin("a", 0)
		accepted := r.fill(w, 10)
		r.want(name, accepted-1, ErrGap)
		if gaps, current := r.Status("a"); gaps != 1 || current == nil || len(r.Gaps()) != 1 || len(r.Gaps()) != 0 {
			t.Errorf("call %d: %d gaps, currently %v; want one, reported once", at, gaps, current)
		}
		r.want(r.record("a", time.Second, 2), 2, io.EOF)
	}
}

func TestMemoryIsBoundedWhileNothingIsWritten(t *testing.T) {
	r := newRig(t)
	w, name := r.begin("a", 0)
	frame, n := make([]byte, blockSize), 0
	for w.Append(frame) {
		if n++; n*len(frame) > runBuffer+2*blockSize {
			t.Fatal("the buffer has no bound")
		}
	}
	for range 10 * maxWaiting {
		w, _ := r.begin("b", time.Second)
		w.Append(nil)
	}
	if gaps := r.Gaps(); len(gaps) != 2 || len(r.unwritten) != 1+maxWaiting {
		t.Errorf("got the gaps %v and %d waiting runs", gaps, len(r.unwritten))
	}
	r.Flush()
	r.want(name, n, ErrGap)
	if w, _ := r.begin("c", 0); w.Append(make([]byte, MaxFrame+1)) {
		t.Error("an oversized frame was accepted")
	}
}

func TestOldestFinishedRunsAreDeletedFirst(t *testing.T) {
	r := newRig(t)
	var names []string
	for i := range 12 {
		if i == 6 {
			r.restart()
		}
		if names = append(names, r.record("a", time.Hour, 100)); r.size() > limit {
			t.Fatalf("the recordings take %d bytes", r.size())
		}
	}
	// A sixth of the limit is reserved for each of b and c, which leaves room for six runs.
	if got := r.names(); !slices.Equal(got, names[6:]) {
		t.Errorf("got %q, want the last six", got)
	}
}

func TestBusyStrategiesKeepTheirBeginningAndStarveNoOther(t *testing.T) {
	r := newRig(t)
	kept := r.record("c", 0, 50)
	for strategy, i := "a", 0; i < 2; strategy, i = "b", i+1 {
		w, name := r.begin(strategy, time.Hour)
		n := r.fill(w, limit>>10)
		if r.want(name, n-1, ErrGap); n < 300 || n > 512 {
			t.Errorf("%s recorded %d KiB, want a third to a half of the limit", strategy, n)
		}
	}
	r.want(r.record("c", time.Hour, 100), 100, io.EOF)
	if r.want(kept, 50, io.EOF); r.size() > limit {
		t.Errorf("the recordings take %d bytes", r.size())
	}
	r.want(r.record("a", time.Hour, 400), 400, io.EOF) // a restart begins a new run
}

func TestCrashLoopDisplacesOnlyItself(t *testing.T) {
	for _, maxSize := range []int64{limit, 1 << 30} {
		r := newRig(t)
		r.o.MaxSize = maxSize
		keep := []string{r.record("b", 0, 200), r.record("a", time.Hour, 200), r.record("a", time.Hour, 1)}
		var last string
		for range maxRuns + 50 {
			last = r.record("a", 30*time.Second, 1)
		}
		got := r.names()
		for _, name := range append(keep, last) {
			if !slices.Contains(got, name) {
				t.Errorf("limit %d: %s was deleted", maxSize, name)
			}
		}
		if len(got) > 1+maxRuns || int64(r.size()) > maxSize {
			t.Errorf("limit %d: %d files take %d bytes", maxSize, len(got), r.size())
		}
	}
}

func TestLowSpaceDeletesOldRunsOnlyIfThatHelps(t *testing.T) {
	r := newRig(t)
	old, recent := r.record("a", 0, 20), r.record("b", time.Hour, 20)
	r.disk.AnswerFree(1 << 29)
	r.want(r.record("c", time.Hour, 5), 0, ErrGap)
	r.want(old, 20, io.EOF)

	r.disk.AnswerFree(1 << 30)
	r.want(r.record("c", time.Hour, 1), 1, io.EOF)
	if got := r.names(); slices.Contains(got, old) || !slices.Contains(got, recent) {
		t.Errorf("got %q, want only the oldest run deleted", got)
	}
}

func TestRunsStayInOrderWhenTheClockGoesBack(t *testing.T) {
	r := newRig(t)
	for i, after := range []time.Duration{0, 0, -time.Hour} {
		r.record("a", after, i+1)
		r.restart()
	}
	for i := range 3 {
		r.want(r.names()[i], i+1, io.EOF)
	}
}

func BenchmarkAppend(b *testing.B) {
	r := newRig(b)
	r.o.MaxSize = 1 << 40
	w, _ := r.begin("a", 0)
	frame, n := fmt.Appendf(nil, "%40d", 1), 0
	for b.Loop() {
		if n++; !w.Append(frame) {
			b.Fatal("gap")
		} else if n%5000 == 0 {
			r.Flush()
		}
	}
}

func TestHeldFramesAreCollectedBeforeAFlushAndTheEnd(t *testing.T) {
	w := New(Options{}).Begin(Header{Strategy: "a"})
	w.BeforeFlush(func() { w.Append([]byte("held")) })
	first, _, _ := w.take()
	w.Close()
	if last, _, _ := w.take(); len(first) != 1 || len(last) != 1 {
		t.Errorf("got the blocks %q and %q, want one from each", first, last)
	}
}
