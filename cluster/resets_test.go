package cluster_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/testing/tier"
)

// resetLeader forces a failover on slow disks. The leader's calls fail at once, so that it keeps
// uncommitted entries, and so do half of the calls to it.
func (w *world) resetLeader() {
	old := w.leader()
	w.slowDisks(20 * time.Millisecond)
	for _, other := range w.nodes {
		w.net.Set(old.id, other.id, cluster.Link{Reset: 1, Loss: 0.9})
		w.net.Set(other.id, old.id, cluster.Link{Reset: 0.5})
	}
	cluster.Pass(time.Second)
	w.net.Heal()
	w.slowDisks(0)
}

func (w *world) slowDisks(most time.Duration) {
	for _, m := range w.nodes {
		m.mu.Lock()
		m.slow = most
		m.mu.Unlock()
	}
}

// The other random tests lengthen the commit timeout to save CPU time. This one keeps the default, so
// that a new leader sends appends while it is still writing its first entry.
func TestSynctestFailoversWithResetsAndSlowDisks(t *testing.T) {
	tier.Long(t)
	const each = time.Minute
	var total run
	for i := uint64(0); time.Duration(i)*each < *virtual && !t.Failed(); i++ {
		synctest.Test(t, func(t *testing.T) {
			w := newWorldOf(t, *seed+i, 3, 0, func(cfg *cluster.Config) { cfg.Tuning.Commit = cluster.DefaultTuning().Commit })
			total.add(w.liveWith(each, func() {
				w.rest(time.Second)
				w.resetLeader()
			}))
		})
	}
	t.Logf("%+v", total)
	if want := int(virtual.Minutes() * 10); total.LeaderChanges < want || total.UnknownFates < want {
		t.Errorf("%d elections and %d unknown outcomes, want at least %d of each", total.LeaderChanges, total.UnknownFates, want)
	}
}
