package backtest

import (
	"context"
	"errors"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/market"
)

// Books is the Kind of a recording.
const Books history.Kind = "books"

// Data is what a first pass has learned about a Source. It is immutable, and any number of runs can
// use it at once.
type Data struct {
	Format     string
	Kind       history.Kind  // Books for a recording
	Interval   time.Duration // of the shortest bars; 0 without bars
	Rows       int64         // rows or packets in the files
	Start, End market.Timestamp
	Contracts  []market.Contract // of the selected symbols, sorted
	Notices    []string          // what was rounded, skipped or assumed
	Report     *judge.Report     // the verification of a recording; nil for history files
}

// Survey reads the data once, to check it and to find its symbols, ticks and lots. It calls
// progress, which may be nil, every few thousand rows with the number read so far.
func Survey(ctx context.Context, src Source, progress func(rows int64)) (*Data, error) {
	return nil, errors.ErrUnsupported
}

// Run runs one backtest.
func (d *Data) Run(ctx context.Context, s Settings) (Result, error) {
	return Result{}, errors.ErrUnsupported
}
