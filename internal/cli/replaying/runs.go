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
	ID       string    `json:"run"`
	Strategy string    `json:"strategy"`
	Node     string    `json:"node"`
	Start    time.Time `json:"start"`
	Bytes    int64     `json:"bytes"` // when it was found; a replay reads no further
	File     string    `json:"file"`
	// Problem says why the file cannot be opened or, in a RunReport, why the replay stopped early.
	Problem *string `json:"problem"`
}

// Find returns the runs of a strategy, or of all if its name is empty, in time order. Each of dirs
// is a data directory, the parent of some, or a directory of recordings.
func Find(strategy string, dirs []string) (runs []Run, err error) {
	var seen []fs.FileInfo
	others := map[string]bool{}
	for _, dir := range dirs {
		files, err := recordingsIn(dir)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			name, start, _ := runlog.ParseName(filepath.Base(file))
			if name != strategy && strategy != "" {
				others[name] = true
				continue
			}
			info, err := os.Stat(file)
			if errors.Is(err, fs.ErrNotExist) { // the node has just deleted it
				continue
			} else if err != nil {
				return nil, err
			}
			if !slices.ContainsFunc(seen, func(s fs.FileInfo) bool { return os.SameFile(s, info) }) {
				seen = append(seen, info)
				runs = append(runs, describe(Run{ID: start.Format(idLayout), Strategy: name, Start: start, Bytes: info.Size(), File: file}))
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
		return nil, fmt.Errorf("no recordings in %s; a node records its strategies if its config file sets recording.enabled", where)
	}
}

// recordingsIn returns the recordings in or below dir. Only a node's directory may have none,
// because a standby may never have run a strategy.
func recordingsIn(dir string) (files []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("read the data directory: %w", err)
	}
	nodes := []string{dir}
	for _, e := range entries {
		if _, _, ok := runlog.ParseName(e.Name()); ok {
			files = append(files, filepath.Join(dir, e.Name()))
		} else if !isNode(dir) {
			nodes = append(nodes, filepath.Join(dir, e.Name()))
		}
	}
	if nodes = slices.DeleteFunc(nodes, func(dir string) bool { return !isNode(dir) }); len(nodes)+len(files) == 0 {
		return nil, fmt.Errorf("%s holds no recordings and no node's data, want node.data of the config file, or its parent", dir)
	}
	for _, node := range nodes {
		entries, err := os.ReadDir(filepath.Join(node, runlog.Dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("read the data directory: %w", err)
		}
		for _, e := range entries {
			if _, _, ok := runlog.ParseName(e.Name()); ok {
				files = append(files, filepath.Join(node, runlog.Dir, e.Name()))
			}
		}
	}
	return files, nil
}

// isNode reports whether dir is the data directory of a node or of paper trading.
func isNode(dir string) bool {
	return slices.ContainsFunc([]string{runlog.Dir, "identity"}, func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil || errors.Is(err, fs.ErrPermission) && filepath.Base(dir) != "lost+found"
	})
}

// describe adds what the header of r says.
func describe(r Run) Run {
	if err := r.read(func(rd *runlog.Reader) { r.Node = rd.Header.Node }); err != nil {
		r.Problem = optional(err.Error())
	}
	return r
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
