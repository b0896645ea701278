package bars

import (
	"log/slog"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/run"
)

// putLog keeps what is put, and counts the bytes of the values.
type putLog struct {
	commit.Log
	entries map[string][]byte
	written int
}

func (*putLog) Suspend(string, bool) {}

func (l *putLog) Put(changes []commit.Entry) {
	for _, e := range changes {
		l.entries[e.Key], l.written = e.Value, l.written+len(e.Value)
		if len(e.Value) == 0 {
			delete(l.entries, e.Key)
		}
	}
}

func TestStoredBarsAreBoundedAndWrittenAtMostTwice(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct{ instruments, steps, least, most int }{
		"by count": {1, 30_000, storedDepth, storedDepth + maxSmallCount},
		"by size":  {500, 5000, 1_500_000, 2_400_000},
	} {
		log := &putLog{entries: map[string][]byte{}}
		minutes := &barBuilder{log: barLog{prefix: logPrefix(time.Minute)}}
		days := &barBuilder{log: barLog{prefix: logPrefix(24 * time.Hour)}}
		rs := &run.State{
			Config: run.Config{Commits: log}, Instruments: make([]market.Instrument, c.instruments),
			Log: slog.New(slog.DiscardHandler),
		}
		bs := Set{run: rs, primary: minutes, builders: []*barBuilder{minutes, days}, store: &barStore{}}
		bs.instruments = rs.Configured()
		days.log.add(loggedBar{})
		at := func(n int) loggedBar {
			start := market.Timestamp(n/c.instruments) * 60e9
			return loggedBar{compactBar{start, start + 60e9, 100.25e9, 101e9, 99.5e9, 100e9, 1234e9, n%7 == 0}, n % c.instruments, n%5 == 0}
		}
		total := c.steps * c.instruments
		for n := range total {
			if minutes.log.add(at(n)); (n+1)%c.instruments == 0 {
				bs.put(nil)
			}
		}
		var stored commit.Entries
		for _, key := range slices.Sorted(maps.Keys(log.entries)) {
			stored = append(stored, commit.Entry{Key: key, Value: log.entries[key]})
		}
		read, kept := barLog{prefix: minutes.log.prefix}, 0
		read.load(stored, c.instruments, func(n int64, b *loggedBar) {
			if kept++; *b != at(int(n)) {
				t.Fatalf("%s: bar %d is %v, want %v", name, n, *b, at(int(n)))
			}
		})
		if kept < c.least || kept > c.most || read.count != int64(total) ||
			read.size > maxStoredBytes || len(days.log.chunks) != 1 ||
			log.written > 2*total*(read.size/kept+1) {
			t.Errorf("%s: kept %d of %d bars in %d bytes, after writing %d", name, kept, read.count, read.size, log.written)
		}
	}
}

func FuzzStoredBars(f *testing.F) {
	var l barLog
	b := compactBar{1, 2, 3e9, 4e9, -5, 6, 7, true}
	l.add(loggedBar{b, 1, true})
	f.Add(l.chunks[0].data)
	f.Add(coding.EncodeEntry("", &openBars{lengths: []time.Duration{1}, bars: []openBar{{compactBar: b}}}, codeOpenBars).Value)
	f.Add(coding.EncodeEntry("", &barIndex{actions: []storedAction{{}}, skipped: []barID{{}}}, codeBarIndex).Value)
	f.Fuzz(func(t *testing.T, data []byte) {
		e := commit.Entry{Value: data}
		coding.DecodeEntry(&putLog{}, e, codeOpenBars)
		coding.DecodeEntry(&putLog{}, e, codeBarIndex)
		coding.DecodeEntry(&putLog{}, e, codeBarCursor)
		all, _ := decodeChunk(nil, data, 9)
		var l barLog
		for _, b := range all {
			l.add(b)
		}
		var again []loggedBar
		for _, c := range l.chunks {
			again, _ = decodeChunk(again, c.data, 9)
		}
		if !slices.Equal(all, again) {
			t.Errorf("decoded %v, and after encoding %v", all, again)
		}
	})
}
