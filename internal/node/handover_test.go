package node_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
)

func TestMoveRejectsTargetWithFullOrStalledDisk(t *testing.T) {
	var p nodeplan.Plan
	p.Journal.Floor, p.Journal.Segment, p.Disk.Slow = config.GiB, 64*config.MiB, 400*time.Millisecond
	mode := "OPEN"
	health := func(freeMiB uint64, ageMS int64) node.PeerHealth {
		free := freeMiB << 20
		return node.PeerHealth{Mode: &mode, FreeBytes: &free, DiskWriteAgeMS: &ageMS}
	}
	for want, h := range map[string]node.PeerHealth{
		"":                         health(1088, 399),
		"node n2 does not respond": {},
		"node n2 has 1087 MiB of free disk space, and needs 1088 MiB":                         health(1087, 0),
		"a disk write on node n2 has been pending for 400 ms":                                 health(5000, 400),
		"node n2 does not report its free disk space; check its journal with failshut status": {Mode: &mode},
	} {
		if got := node.HeartbeatObstacle("n2", h, &p); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
