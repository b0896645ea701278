package journal_test

import (
	"path"
	"testing"

	"github.com/failshut/failshut/internal/journal"
)

func TestSeedEpochAppliesOnlyToANewJournal(t *testing.T) {
	for random, want := range map[uint64]uint32{0: 1000, 48_999: 49_999, 49_000: 1000} {
		disk := journal.NewMemFS(1)
		open := func() uint32 {
			seeded, err := journal.SeedEpoch(disk, "journal", random)
			if err != nil {
				t.Fatal(err)
			}
			o := journal.Options{Node: "n1", Group: "10", Segment: journal.SegmentMin, Mark: true}
			log, _, _ := journal.Open(disk, "journal", o)
			defer func() { _ = log.Close() }()
			if isFirst := log.Epoch() == want; isFirst && seeded != want || !isFirst && seeded != 0 {
				t.Errorf("before epoch %d, SeedEpoch returned %d", log.Epoch(), seeded)
			}
			return log.Epoch()
		}
		if first, second := open(), open(); first != want || second != want+1 {
			t.Errorf("from %d, the epochs are %d and %d, want %d and the next", random, first, second, want)
		}
		names, _ := disk.List("journal")
		for _, name := range names {
			_ = disk.Remove(path.Join("journal", name))
		}
		random = 30_000
		if got := open(); got != want+2 {
			t.Errorf("a deleted journal has the epoch %d, want %d from its high-water mark", got, want+2)
		}
	}
}
