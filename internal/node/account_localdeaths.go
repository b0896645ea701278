package node

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/util/deaths"
)

const (
	// localDeathsFile is at the top of the data directory, where backups omit it. It names the
	// running process, which a restored node would count as dead.
	localDeathsFile    = "deaths.json"
	maxLocalDeathsSize = 1 << 16 // bytes
	localDeathsVersion = 1
)

// storedDeaths is the content of localDeathsFile.
type storedDeaths struct {
	Version int `json:"version"`
	deaths.Record
}

// localDeaths is the deaths.Record of a node without peers. All accounts of such a node share every
// death, so it has one record. That is in a file, which the node can read before it starts anything.
//
// The file is not synced, because it only has to outlast the process. A damaged one counts as empty.
type localDeaths struct {
	disk   journal.FS
	file   string
	self   deaths.Process
	record deaths.Record
}

// loadLocalDeaths reads the record in dir. A process that it still names counts as dead from now.
func loadLocalDeaths(disk journal.FS, dir string, self deaths.Process, now int64) *localDeaths {
	d := &localDeaths{disk: disk, file: filepath.Join(dir, localDeathsFile), self: self}
	f, err := disk.OpenRead(d.file)
	if err != nil {
		return d
	}
	defer func() { _ = f.Close() }()
	text, _ := io.ReadAll(io.NewSectionReader(f, 0, maxLocalDeathsSize))
	var stored storedDeaths
	if json.Unmarshal(text, &stored) != nil || stored.Version != localDeathsVersion {
		return d
	}
	d.record.Deaths = stored.Deaths
	if stored.Runner != (deaths.Process{}) {
		d.record.Deaths = append(d.record.Deaths, deaths.Death{Process: stored.Runner, At: now})
	}
	return d
}

// judge returns the verdict on the node's strategies, and the number of deaths that count. Those
// found up to explainedAt no longer do.
func (d *localDeaths) judge(now, explainedAt int64) (deaths.Verdict, int) {
	c := deaths.Cluster{Self: d.self, Now: now, StateOf: func(deaths.Process) deaths.State { return deaths.Replaced }}
	d.record, _ = d.record.Next(c, false, explainedAt)
	verdict, counted, _ := deaths.Judge(c, d.record, nil)
	return verdict, len(counted)
}

// reset begins the count again.
func (d *localDeaths) reset() { d.record = deaths.Record{} }

// enter stores the record so that the end of this process counts as a death, until leave is called.
func (d *localDeaths) enter() error {
	return d.store(deaths.Record{Runner: d.self, Deaths: d.record.Deaths})
}

// leave stores the record without this process.
func (d *localDeaths) leave() error {
	if len(d.record.Deaths) > 0 {
		return d.store(d.record)
	}
	if err := d.disk.Remove(d.file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (d *localDeaths) store(r deaths.Record) error {
	if err := d.disk.MkdirAll(filepath.Dir(d.file)); err != nil {
		return err
	}
	f, err := d.disk.Create(d.file)
	if err != nil {
		return err
	}
	text, _ := json.Marshal(storedDeaths{localDeathsVersion, r}) // the type always encodes
	_, err = f.WriteAt(text, 0)
	return errors.Join(err, f.Close())
}
