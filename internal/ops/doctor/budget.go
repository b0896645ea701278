package doctor

import (
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/journal/tradelog"
)

const sizingGuide = "docs/operations/disk.md#sizing"

// otherFiles is the allowance for the audit log (at most 256 MiB), the Raft log with its snapshots, and
// the small files.
const otherFiles = 512 * config.MiB

// maxUse returns the formula of the sizing guide, without the terms that neededSpace has.
func maxUse(n *config.Node) int64 {
	logs := n.Supervision.Journal
	sum := n.Journal.MaxSize + 2*logs.Size*config.Size(logs.Files+2) + tradelog.MaxSize + otherFiles
	if n.Recording.Enabled {
		sum += n.Recording.MaxSize
	}
	for _, f := range n.Feeds {
		if f.Recorded() {
			sum += f.Record.MaxSize
		}
	}
	return int64(sum)
}

// diskBudget checks that the data directory can grow to its bound. Without journal.max_size it has none.
func diskBudget(n *config.Node, dir string) Check {
	free, size, err := journal.OS().Free(nearestExisting(dir))
	room, need := free+sizeOf(dir), maxUse(n)+neededSpace(n, size)
	value := fmt.Sprintf("%d MiB available, %d MiB needed", room>>20, need>>20)
	if n.Journal.MaxSize == 0 {
		value += " besides the journal"
	}
	return Check{
		"disk budget", n.Journal.MaxSize == 0 || err == nil && room >= need, outcome(err, value), fmt.Sprint("at least ", need>>20, " MiB"),
		"the disk can fill up, which stops trading", "use a larger disk, or lower journal.max_size or recording.max_size; see " + sizingGuide,
	}
}

// sizeOf returns the size of the readable files under dir.
func sizeOf(dir string) (sum int64) {
	_ = filepath.Walk(dir+string(filepath.Separator), func(_ string, info fs.FileInfo, _ error) error {
		if info != nil && info.Mode().IsRegular() {
			sum += info.Size()
		}
		return nil
	})
	return sum
}
