package backtest

import (
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/risk"
)

// memDisk is an in-memory file system that never fills up.
type memDisk struct{ *journal.MemFS }

// Free reports a terabyte of free space.
func (memDisk) Free(string) (free, size int64, err error) { return 1 << 40, 1 << 40, nil }

// unreadTrips is the risk.TripStore of a node that is never restarted.
type unreadTrips struct{ risk.MemTrips }

// NeverRead makes the risk engine skip encoding the daily PnL.
func (*unreadTrips) NeverRead() {}
