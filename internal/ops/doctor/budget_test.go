package doctor

import (
	"testing"

	"github.com/failshut/failshut/internal/config"
)

func TestDiskBudget(t *testing.T) {
	n := config.DefaultNode()
	n.Recording = config.Recording{Enabled: true, MaxSize: 1 << 60}
	if c := diskBudget(&n, t.TempDir()); !c.OK || len(advice(&n)) != 1 {
		t.Errorf("got %+v and %q, want only advice for a file without the settings", c, advice(&n))
	}
	n.Journal.MaxSize = 4096 * config.MiB
	if c := diskBudget(&n, t.TempDir()); c.OK || len(advice(&n)) != 0 {
		t.Errorf("got %+v and %q, want a failure", c, advice(&n))
	}
	n.Recording.MaxSize, n.Supervision.Journal.Size, n.Supervision.Journal.Files = 10240*config.MiB, 16*config.MiB, 4
	if got := (maxUse(&n) + neededSpace(&n, 20<<30)) >> 20; got != 4096+128+1024+10240+192+512+16+1024 {
		t.Errorf("the example of the sizing guide needs %d MiB", got)
	}
}
