// Package replaying finds the recorded runs of a strategy, replays them and reports the result.
package replaying

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/storage/runlog"
)

// idLayout formats the start time of a run as its ID.
const idLayout = "20060102T150405.000000000Z"

// Run is the recording of one incarnation of a strategy.
type Run struct {
	ID    string    `json:"run"`
	Node  string    `json:"node"`
	Start time.Time `json:"start"`
	Bytes int64     `json:"bytes"` // when it was found; a replay reads no further
	File  string    `json:"file"`
}

// Find returns the runs of a strategy in time order. Each of dirs is a data directory, or its
// directory of recordings.
func Find(strategy string, dirs []string) (runs []Run, err error) {
	var seen []fs.FileInfo
	others := map[string]bool{}
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Join(dir, runlog.Dir)); err == nil || errors.Is(err, fs.ErrPermission) {
			dir = filepath.Join(dir, runlog.Dir)
		}
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, fmt.Errorf("read the data directory: %w", err)
		}
		info, err := os.Stat(dir)
		if err != nil || slices.ContainsFunc(seen, func(s fs.FileInfo) bool { return os.SameFile(s, info) }) {
			continue
		}
		seen = append(seen, info)
		for _, e := range entries {
			switch name, start, ok := runlog.ParseName(e.Name()); {
			case !ok:
			case name != strategy:
				others[name] = true
			default:
				if r, exists := describe(filepath.Join(dir, e.Name()), start); exists {
					runs = append(runs, r)
				}
			}
		}
	}
	switch where := strings.Join(dirs, ", "); {
	case len(runs) > 0:
		slices.SortStableFunc(runs, func(a, b Run) int { return a.Start.Compare(b.Start) })
		return runs, nil
	case len(others) > 0:
		return nil, fmt.Errorf("no recording of strategy %q in %s; there are recordings of %s", strategy, where, strings.Join(slices.Sorted(maps.Keys(others)), ", "))
	default:
		return nil, fmt.Errorf("no recordings in %s, want the data directory of a node that ran with recording.enabled", where)
	}
}

// describe reports false if the node has just deleted the file. Replay reports any other problem.
func describe(file string, start time.Time) (r Run, exists bool) {
	r = Run{ID: start.Format(idLayout), Start: start, File: file}
	info, err := os.Stat(file)
	if err != nil {
		return r, !errors.Is(err, fs.ErrNotExist)
	}
	r.Bytes = info.Size()
	_ = r.read(func(rd *runlog.Reader) { r.Node = rd.Header.Node })
	return r, true
}

// read opens the recording and passes it to use.
func (r *Run) read(use func(*runlog.Reader)) error {
	if r.Bytes == 0 { // also keeps a named pipe from blocking
		return fmt.Errorf("%w: the file is empty", runlog.ErrTruncated)
	}
	f, err := os.Open(r.File)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // read only
	rd, err := runlog.NewReader(io.LimitReader(f, r.Bytes))
	if err == nil {
		use(rd)
	}
	return err
}

// growing reports whether a node has written to the recording since it was found.
func (r *Run) growing() bool {
	info, err := os.Stat(r.File)
	return err == nil && info.Size() > r.Bytes
}

// Select returns the runs whose ID begins with one of ids, in which "last" stands for the latest
// run. Without ids, it returns all.
func Select(runs []Run, ids []string) ([]Run, error) {
	if len(ids) == 0 {
		return runs, nil
	}
	last := runs[len(runs)-1].ID
	matches := func(r Run, id string) bool {
		return id == "last" && r.ID == last || id != "" && strings.HasPrefix(r.ID, id)
	}
	for _, id := range ids {
		if !slices.ContainsFunc(runs, func(r Run) bool { return matches(r, id) }) {
			return nil, fmt.Errorf("--run is %q, want last or the beginning of an ID that --list shows, such as %s", id, last)
		}
	}
	return slices.DeleteFunc(slices.Clone(runs), func(r Run) bool {
		return !slices.ContainsFunc(ids, func(id string) bool { return matches(r, id) })
	}), nil
}
