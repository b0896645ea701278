package redeploy

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// Read returns what the accounts of a journal hold, including those of which it is a standby's
// copy. records is the result of journal.Log.Replay or journal.ReplayDir. A journal that does not
// exist holds nothing.
func Read(records iter.Seq2[journal.Record, error], options Options) ([]Held, error) {
	return ReadUpTo(records, options, math.MaxUint64)
}

// Options is the argument of orders.NewCheckpoint. It may be nil.
type Options func(market.Account) orders.Options

// ReadUpTo is Read for an open journal, whose records after last may be partly written.
func ReadUpTo(records iter.Seq2[journal.Record, error], options Options, last journal.LSN) ([]Held, error) {
	state := orders.NewCheckpoint(options)
	for r, err := range records {
		if errors.Is(err, fs.ErrNotExist) && !errors.Is(err, journal.ErrCorrupt) {
			return nil, nil
		}
		if err == nil {
			err = state.Fold(r)
		}
		if err != nil {
			return nil, fmt.Errorf("read the journal: %w", err)
		}
		if state.At() >= last {
			break
		}
	}
	var held []Held
	for _, a := range holdings.Of(state) {
		held = append(held, HeldIn(a))
	}
	return held, nil
}

// ReadManifests returns the manifests in a journal that is not open. It is faster than Read,
// because it skips the records of orders.
func ReadManifests(disk journal.FS, dir string) (map[market.Account]Manifest, error) {
	held, err := Read(func(yield func(journal.Record, error) bool) {
		for r, err := range journal.ReplayDir(disk, dir) {
			if r.Kind == orders.KindIntent || r.Kind == orders.KindArmed || r.Kind == orders.KindEvidence {
				r = journal.Record{LSN: r.LSN}
			}
			if !yield(r, err) {
				return
			}
		}
	}, nil)
	return ManifestsOf(held), err
}

// ManifestsOf returns the manifests of the accounts that have one.
func ManifestsOf(held []Held) map[market.Account]Manifest {
	all := map[market.Account]Manifest{}
	for _, h := range held {
		if h.Manifest != nil {
			all[h.Account] = *h.Manifest
		}
	}
	return all
}
