package journal

import (
	"errors"
	"fmt"
	"io/fs"
)

// The range of a first epoch. It lies above those of most journals that began at 1, and leaves
// 50,000 restarts before the five decimal digits of a numeric FIX order ID run out.
const (
	minFirstEpoch = 1000
	maxFirstEpoch = 50_000
)

// SeedEpoch makes a journal that does not exist yet start at an epoch that depends on random. Order
// IDs contain the epoch, so a new data directory then rarely repeats those of an earlier one.
//
// It returns that epoch, or does nothing and returns 0 if any trace of a journal remains. One that
// was deleted must not get a higher epoch by chance, because a cluster would take it for the
// journal that registered.
func SeedEpoch(fsys FS, dir string, random uint64) (first uint32, _ error) {
	if names, err := fsys.List(dir); len(names) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	mark, err := fsys.OpenRead(highWaterName(dir))
	if err == nil {
		return 0, mark.Close()
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = fsys.MkdirAll(dir)
	}
	first = uint32(minFirstEpoch + random%(maxFirstEpoch-minFirstEpoch))
	if err == nil {
		err = nameEpoch(fsys, dir, first-1)
	}
	if err != nil {
		return 0, fmt.Errorf("create the journal %s: %w", dir, err)
	}
	return first, nil
}
