package nodetest

import (
	"strings"
	"time"

	"github.com/failshut/failshut/internal/journal"
)

// journalDir is the directory of the journals on a member's disk.
const journalDir = "journal"

// StallDisk makes the syncs of the process's journals wait until d has passed, or until it is killed.
func (p *Process) StallDisk(d time.Duration) { p.diskResumes.Store(time.Now().Add(d).UnixNano()) }

// processDisk is a member's disk as one process sees it.
type processDisk struct {
	journal.FS
	p *Process
}

func (d processDisk) Create(name string) (journal.File, error) { return d.open(name, d.FS.Create) }

func (d processDisk) Open(name string) (journal.File, error) { return d.open(name, d.FS.Open) }

func (d processDisk) open(name string, open func(string) (journal.File, error)) (journal.File, error) {
	f, err := open(name)
	if err != nil || !strings.HasPrefix(name, journalDir) {
		return f, err
	}
	return journalFile{f, d.p}, nil
}

type journalFile struct {
	journal.File
	p *Process
}

func (f journalFile) Sync() error {
	for time.Now().UnixNano() < f.p.diskResumes.Load() && !f.p.Killed() {
		<-time.After(50 * time.Millisecond)
	}
	return f.File.Sync()
}
