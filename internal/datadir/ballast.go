package datadir

import (
	"errors"
	"io/fs"
	"log/slog"
	"syscall"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/risk"
)

// ballast is a store of trips beside a file that holds nothing but room. A full disk is a reason to trip, and a trip that is not written
// down ends with its process.
type ballast struct {
	risk.TripStore
	disk journal.FS
	name string
}

// WithBallast sets so many bytes aside for trips. Where they cannot be had the node starts all the same: it may have orders to cancel.
func WithBallast(trips risk.TripStore, disk journal.FS, name string, size int64, log *slog.Logger) risk.TripStore {
	if size == 0 {
		return trips
	}
	f, err := disk.Open(name) // room that an earlier life has set aside might not be had again
	if errors.Is(err, fs.ErrNotExist) {
		f, err = disk.Create(name)
	}
	if err == nil {
		err = errors.Join(f.Allocate(size), f.Close())
	}
	if err != nil {
		log.Warn("no room is set aside for a trip on a full disk", "event", "disk", "code", "ballast", "err", err)
	}
	return ballast{trips, disk, name}
}

// Write gives the ballast up where a trip finds no room. The next start lays it again.
func (b ballast) Write(name string, body []byte) error {
	err := b.TripStore.Write(name, body)
	if full := errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT); !full || !risk.IsTripFile(name) {
		return err
	}
	_ = b.disk.Remove(b.name) // another trip may have been first; whether there is room, the write tells
	return b.TripStore.Write(name, body)
}
