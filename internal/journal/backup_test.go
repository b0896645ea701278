package journal_test

import (
	"errors"
	"io"
	"path"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
)

var restoreTime = time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)

// backupRig is a journal in the directory "live", and its copies.
type backupRig struct {
	*testing.T
	fs  *journal.MemFS
	log *journal.Log
}

func newBackupRig(t *testing.T) *backupRig {
	r := &backupRig{T: t, fs: journal.NewMemFS(1)}
	r.log = r.open("live")
	return r
}

func (r *backupRig) check(err error) {
	if err != nil {
		r.Helper()
		r.Fatal(err)
	}
}

func (r *backupRig) open(dir string) *journal.Log {
	log, rec, err := journal.Open(r.fs, dir, journal.Options{Node: "n1", Group: "10", Segment: journal.SegmentMin, Wall: func() int64 { return 1 }})
	r.check(errors.Join(err, rec.Err))
	return log
}

// grow writes a checkpoint, fills more than a segment, and deletes what it may.
func (r *backupRig) grow() (retired int) {
	w, err := r.log.BeginCheckpoint(r.log.Watermark())
	r.check(err)
	_, err = w.Part([]byte("state"))
	r.check(err)
	_, err = w.Close()
	r.check(err)
	for range 5 {
		_, err := r.log.Append(journal.KindFirst, 1, make([]byte, journal.MaxBody))
		r.check(err)
		_, err = r.log.Commit()
		r.check(err)
	}
	retired, err = r.log.Retire(2, 0)
	r.check(err)
	return retired
}

// restore copies the journal to dir, calling during before each segment, and opens the copy.
func (r *backupRig) restore(dir string, now time.Time, during func()) (*journal.Log, journal.LSN) {
	r.check(r.fs.MkdirAll(dir))
	last, err := r.log.Backup(func(name string, _ int64, content io.Reader) error {
		during()
		f, err := r.fs.Create(path.Join(dir, name))
		r.check(err)
		_, err = io.Copy(io.NewOffsetWriter(f, 0), content)
		return errors.Join(err, f.Close())
	})
	r.check(err)
	r.check(journal.Restore(r.fs, dir, journal.Restored{Node: "n1", Group: "10", Last: last, Epoch: r.log.Epoch(), Numbers: 77, Now: now}))
	log := r.open(dir)
	r.check(log.SkipRestoredIDs(now))
	return log, last
}

func TestBackupIsDurablePrefixWhileLogIsWritten(t *testing.T) {
	r := newBackupRig(t)
	r.grow()
	r.grow()
	want := r.log.Watermark()
	restored, last := r.restore("copy", restoreTime, func() {
		if n := r.grow(); n > 0 { // this also shows that commits do not wait for the backup
			t.Errorf("%d segments were deleted during the backup", n)
		}
	})
	if last != want || restored.Watermark() != want+1 || restored.Numbers() != 77 {
		t.Errorf("backup ends at %d and the copy at %d with numbers %d, want %d, %d and 77", last, restored.Watermark(), restored.Numbers(), want, want+1)
	}
	for _, err := range restored.Replay() {
		r.check(err)
	}
	if r.grow() == 0 {
		t.Error("the backup still protects its segments")
	}
}

func TestBackupRefusesDamagedRecord(t *testing.T) {
	r := newBackupRig(t)
	f, err := r.fs.Open("live/00000000000000000001.seg")
	r.check(err)
	_, err = f.WriteAt([]byte{0xff}, 270)
	r.check(err)
	if _, err := r.log.Backup(func(string, int64, io.Reader) error { return nil }); !errors.Is(err, journal.ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}

func TestRestoredJournalsShareNoRequestIDs(t *testing.T) {
	r := newBackupRig(t)
	if r.check(r.log.SkipRestoredIDs(restoreTime)); r.log.Next() != 1 {
		t.Error("the request numbers of a journal that was never restored changed")
	}
	first, _ := r.restore("first", restoreTime, func() {})
	second, _ := r.restore("second", restoreTime.Add(time.Second), func() {})
	last, _ := r.restore("last", time.Date(2080, 12, 31, 0, 0, 0, 0, time.UTC), func() {})
	if first.Epoch() < 3_000_000 {
		t.Errorf("epoch %d is within reach of the original's restarts", first.Epoch())
	}
	if a, b := first.Next(), second.Next(); first.Epoch() != second.Epoch() || b-a < 15_000 {
		t.Errorf("restores a second apart start at %d/%d and %d/%d", first.Epoch(), a, second.Epoch(), b)
	}
	if n := last.Next(); last.Epoch() >= 1<<25 || n >= 1<<45 {
		t.Errorf("epoch %d and number %d do not fit in an order ID", last.Epoch(), n)
	}
	if err := journal.Restore(r.fs, "first", journal.Restored{Now: time.Unix(0, 0)}); err == nil || errors.Is(err, journal.ErrForeign) {
		t.Errorf("restore with an unset clock: %v", err)
	}
}

func TestRestoredJournalRefusesImplausibleClock(t *testing.T) {
	r := newBackupRig(t)
	restored, _ := r.restore("copy", restoreTime, func() {})
	for _, year := range []int{1970, 2019, 2023, 2100} {
		now := time.Date(year, 6, 1, 0, 0, 0, 0, time.UTC)
		if restored.SkipRestoredIDs(now) == nil {
			t.Errorf("a restored journal accepted the year %d", year)
		}
		r.check(r.log.SkipRestoredIDs(now)) // other journals do not depend on the clock
	}
}
