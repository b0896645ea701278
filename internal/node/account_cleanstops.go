package node

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/failshut/failshut/internal/journal"
)

const (
	// cleanStopPrefix precedes the nonce of a process in the name of an empty file.
	cleanStopPrefix = "clean-stop."
	maxCleanStops   = 8
)

// cleanStops remembers the shutdowns that the Raft log could not record, so that a later process of
// the node can withdraw their deaths. It stores nothing if dir is empty.
type cleanStops struct {
	disk journal.FS
	dir  string
}

// nonces returns the stored processes, oldest first. If they cannot be read, their deaths stand.
func (s cleanStops) nonces() (all []uint64) {
	if s.dir == "" {
		return nil
	}
	names, _ := s.disk.List(s.dir)
	for _, name := range names {
		text, found := strings.CutPrefix(name, cleanStopPrefix)
		if nonce, err := strconv.ParseUint(text, 10, 64); found && err == nil {
			all = append(all, nonce)
		}
	}
	slices.Sort(all)
	return all
}

// add stores a process, and drops the oldest ones.
func (s cleanStops) add(nonce uint64) error {
	earlier := s.nonces()
	if s.dir == "" || slices.Contains(earlier, nonce) {
		return nil
	}
	for _, old := range earlier[:max(0, len(earlier)+1-maxCleanStops)] {
		_ = s.disk.Remove(s.file(old)) // an empty file that stays does no harm
	}
	if err := s.disk.MkdirAll(s.dir); err != nil {
		return err
	}
	f, err := s.disk.Create(s.file(nonce))
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), s.disk.SyncDir(s.dir))
}

func (s cleanStops) file(nonce uint64) string {
	return filepath.Join(s.dir, fmt.Sprint(cleanStopPrefix, nonce))
}
