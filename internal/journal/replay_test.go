package journal_test

import (
	"iter"
	"slices"
	"testing"

	"github.com/failshut/failshut/internal/journal"
)

func TestReplayDirYieldsWhatReplayDoes(t *testing.T) {
	fs := journal.NewFaultFS(journal.NewMemFS(*seed))
	te, err := tell(fs, 1)
	if err != nil {
		t.Fatal(err)
	}
	numbers := func(records iter.Seq2[journal.Record, error]) (all []journal.LSN) {
		for r, err := range records {
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, r.LSN)
		}
		return all
	}
	for n := range 60 {
		if err := te.write(1); err != nil {
			t.Fatal(err)
		}
		if got, want := numbers(journal.ReplayDir(fs, dir)), numbers(te.l.Replay()); !slices.Equal(got, want) {
			t.Fatalf("after %d records: got %v, want %v", n+1, got, want)
		}
	}
	if te.made < 2 || te.gone == 0 {
		t.Fatalf("%d checkpoints and %d removed segments, want several and some", te.made, te.gone)
	}
}
