package backup

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/risk"
)

func TestTradeHistoryIsRestored(t *testing.T) {
	const name = "history/1772445600000000000.start"
	dir := t.TempDir()
	check(os.Mkdir(filepath.Join(dir, "history"), 0o700))
	check(os.WriteFile(filepath.Join(dir, name), []byte("fills"), 0o600))
	log, _, err := journal.Open(journal.NewMemFS(1), "j",
		journal.Options{Node: "n1", Group: "10", Segment: journal.SegmentMin})
	check(err)
	for _, c := range []struct {
		members    []string
		risk       func(io.Writer) error
		restorable bool
	}{
		{[]string{"n1"}, risk.NewRecovery().Freeze(), true},
		{[]string{"n1", "n2"}, risk.NewRecovery().Freeze(), true},
		{[]string{"n1", "n2"}, nil, false},
	} {
		var m Manifest
		s := must(Save(t.Context(), filepath.Join(t.TempDir(), "b"), func(w io.Writer) (err error) {
			m, err = Write(t.Context(), w, Source{
				Dir: dir, Cluster: "c", Node: "n1", Members: c.members, Journal: log, Now: takenAt,
				Risk: c.risk, RaftIndex: 40,
				RaftTerm: 3,
			})
			return err
		}))
		if m.Version != historyVersion || s.Restorable != c.restorable {
			t.Errorf("members %v: version %d and restorable %v, want %d and %v",
				c.members, m.Version, s.Restorable, historyVersion, c.restorable)
		}
		if m.single() {
			to := target(t)
			must(Restore(t.Context(), []string{s.File}, to))
			if got := contents(to.Raft.Dir)[name]; got != "fills" {
				t.Errorf("the restored history is %q", got)
			}
		}
	}
}
