package simserver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/datadir"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// ErrDay says that an exchange cannot go on with the day that its data directory holds.
var ErrDay = errors.New("the day of the exchange")

// A day of an exchange is its ledger and what it was told, one file for each life of its process. The ledger of a day that has ended is put aside
// under the time at which the day began, and what the exchange was told is of no more use.

const (
	inputsSuffix = ".inputs"
	dayStamp     = "20060102T150405.000000000Z"
)

// venueDay is the day that an exchange of this process has.
type venueDay struct {
	dir    string           // of the inputs
	ledger string           // file
	began  market.Timestamp // by which the day is known
	lives  []string         // files of inputs, the oldest first; the last is this life's
	inputs *os.File
	truth  *os.File
	size   int64 // of the ledger as it was found
}

// openDay goes on with the day that was cut off, or begins one.
func openDay(dir, ledger string, now time.Time) (*venueDay, error) {
	d := &venueDay{dir: dir, ledger: ledger, began: market.StampOf(now)}
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.MkdirAll(filepath.Dir(ledger), 0o700)); err != nil {
		return nil, err
	}
	if err := d.find(); err != nil {
		return nil, err
	}
	if err := d.open(); err != nil {
		return nil, errors.Join(err, d.close())
	}
	return d, nil
}

// find looks for a day that is to be gone on with, and puts one aside that is over.
func (d *venueDay) find() error {
	lives, err := filepath.Glob(filepath.Join(d.dir, "*"+inputsSuffix))
	if err != nil {
		return err
	}
	slices.Sort(lives)
	if len(lives) == 0 {
		if _, err := os.Stat(d.ledger); !errors.Is(err, fs.ErrNotExist) {
			return errors.Join(fmt.Errorf("%w: the ledger %s is there, and no day that goes with it; want a new file", datadir.ErrUsed, d.ledger), err)
		}
		return nil
	}
	began, over, err := whatDay(lives)
	if err != nil {
		return err
	}
	if !over {
		d.began, d.lives = began, lives
		return nil
	}
	ext := filepath.Ext(d.ledger)
	aside := strings.TrimSuffix(d.ledger, ext) + "-" + began.Time().UTC().Format(dayStamp) + ext
	if err := os.Rename(d.ledger, aside); err != nil && !errors.Is(err, fs.ErrNotExist) { // a stop came between the two steps
		return err
	}
	for _, l := range lives {
		err = errors.Join(err, os.Remove(l))
	}
	return err
}

// whatDay says when the day of these files began and whether it was ended.
func whatDay(lives []string) (began market.Timestamp, over bool, err error) {
	name, _, _ := strings.Cut(filepath.Base(lives[0]), "-")
	ns, err := strconv.ParseInt(name, 10, 64)
	if err != nil {
		return 0, false, fmt.Errorf("%w: %s is no file of an exchange's inputs", ErrDay, lives[0])
	}
	for t, err := range inputsOf(lives) {
		if err != nil {
			return 0, false, fmt.Errorf("%w: %w", ErrDay, err)
		}
		if _, shut := t.In.(sim.Shut); shut {
			over = true
		}
	}
	return market.Timestamp(ns), over, nil
}

// inputsOf is what the lives of an exchange were told, one after the other.
func inputsOf(lives []string) iter.Seq2[sim.Told, error] {
	return func(yield func(sim.Told, error) bool) {
		for _, name := range lives {
			f, err := os.Open(name)
			if err != nil {
				yield(sim.Told{}, err)
				return
			}
			for t, err := range sim.ReadInputs(f) {
				if err != nil {
					err = fmt.Errorf("%s: %w", name, err)
				}
				if !yield(t, err) || err != nil {
					_ = f.Close() // it was only read
					return
				}
			}
			_ = f.Close() // it was only read
		}
	}
}

// open opens the ledger and a file for what this life is told.
func (d *venueDay) open() (err error) {
	if d.truth, err = os.OpenFile(d.ledger, os.O_CREATE|os.O_RDWR, 0o600); err != nil {
		return err
	}
	info, err := d.truth.Stat()
	if err != nil {
		return err
	}
	d.size = info.Size()
	name := filepath.Join(d.dir, fmt.Sprintf("%020d-%06d%s", int64(d.began), len(d.lives)+1, inputsSuffix))
	d.inputs, err = os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	return err
}

// past is what the exchange was told before this life, nil on the first. It ends with ctx: a long day takes its time.
func (d *venueDay) past(ctx context.Context) iter.Seq2[sim.Told, error] {
	if len(d.lives) == 0 {
		return nil
	}
	return func(yield func(sim.Told, error) bool) {
		for t, err := range inputsOf(d.lives) {
			if err == nil && ctx.Err() != nil {
				err = context.Cause(ctx)
			}
			if !yield(t, err) || err != nil {
				return
			}
		}
	}
}

func (d *venueDay) close() error {
	var errs []error
	for _, f := range []*os.File{d.inputs, d.truth} {
		if f != nil {
			errs = append(errs, f.Close())
		}
	}
	return errors.Join(errs...)
}
