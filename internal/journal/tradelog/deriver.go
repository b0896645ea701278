package tradelog

import (
	"context"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
)

const (
	markEvery  = int64(15 * time.Minute)
	booksEvery = int64(24 * time.Hour)
)

// Source replays the accounts of a journal. Package orders implements it.
type Source interface {
	// Fold applies the next record of a journal.Tail. If emit is not nil, it receives what the
	// record changed.
	Fold(r journal.Record, emit func(Record)) error
	// List emits all that the accounts retain.
	List(at market.Timestamp, emit func(Record))
	// Books emits the Books of each account whose positions are known.
	Books(at market.Timestamp, emit func(Record))
	// Points yields the Point of each account.
	Points() iter.Seq2[market.Account, Point]
	// Freeze returns the parts of a journal checkpoint of the records so far. They may be read on
	// another goroutine.
	Freeze() iter.Seq2[[]byte, error]
}

// deriver writes the history of one opening of a journal. After an error it must be discarded.
type deriver struct {
	*Config
	log    *journal.Log
	tail   *journal.Tail
	source Source
	emit   func(Record) // add, bound once
	w      writer
	resume cursor      // the history had the records up to it
	read   journal.LSN // the last record that source has, not counting a checkpoint's own
	base   journal.LSN // where source was last loaded or frozen
	day    int64       // of the last file with Books, in units of booksEvery; 0 before the first

	held    map[market.Instrument]bool // in a position or fill since the last Books
	marks   map[market.Instrument]Mark // the latest samples
	saved   market.Timestamp           // the files have the samples up to this time
	sampled int64
}

// newDeriver continues the history in the directory. If skip is set, it starts at the latest
// checkpoint.
func newDeriver(c *Config, log *journal.Log, skip bool) (*deriver, error) {
	dir := directory{c.FS, c.Dir}
	if err := dir.probe(); err != nil { // spares a replay for as long as the disk fails
		return nil, err
	}
	names, err := dir.list()
	if err != nil {
		return nil, err
	}
	d := &deriver{
		Config: c, log: log, source: c.Source(), w: writer{dir: dir, maxSize: c.MaxSize},
		held: map[market.Instrument]bool{}, marks: map[market.Instrument]Mark{},
	}
	d.emit = d.add
	for end := len(names); end > 0 && d.resume == (cursor{}); {
		start := startOf(names[:end], math.MaxInt64)
		d.recover(names[start:end])
		end = start
	}
	if len(names) > 0 {
		last := names[len(names)-1]
		d.w.begun, _ = timeOf(last)
		_ = dir.with(dir.fs.Open, last, journal.File.Sync) // as writer.create does; a damaged file is no reason to stop
	}
	d.w.at, d.w.stored = d.resume, d.resume
	upTo := d.resume.lsn
	if skip {
		upTo = math.MaxUint64
	}
	d.tail = log.Tail(upTo)
	return d, nil
}

// recover takes the cursor and the latest marks from the files. It skips what it cannot read.
func (d *deriver) recover(names []string) {
	var c coder
	for _, name := range names {
		content, _ := d.w.dir.read(name)
		readFrames(content, func(at cursor, records []byte) {
			d.resume = at
			for e, err := range eachEncoded(records) {
				if err != nil || e.kind != kindMark {
					continue
				}
				if r, err := c.decode(e); err == nil {
					d.marks[r.(*Mark).Instrument] = *r.(*Mark)
				}
			}
		})
	}
}

// follow derives the records that have become durable. It calls progress once at the start, and
// after each record. It does not return the writer's error.
func (d *deriver) follow(ctx context.Context, progress func()) error {
	progress()
	for r, err := range d.tail.Records() {
		if err != nil {
			return err
		}
		if d.day == 0 && (r.Kind == journal.KindCheckpoint && d.read == 0 || d.resume.includes(r)) {
			err = d.catchUp(r)
		} else {
			err = d.derive(r)
		}
		if err != nil || d.w.err != nil {
			return err
		}
		progress()
		if r.LSN%1024 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}

// catchUp folds a record of the first checkpoint, or one that the history includes.
func (d *deriver) catchUp(r journal.Record) error {
	if d.read != 0 || r.Kind != journal.KindCheckpoint {
		d.read = r.LSN
	} else if p, err := journal.PartOf(r); err == nil && p.Last {
		d.read = p.Covers
		d.base = p.Covers
	}
	return d.source.Fold(r, nil)
}

func (d *deriver) derive(r journal.Record) error {
	d.advance(r.Wall, false)
	if err := d.source.Fold(r, d.emit); err != nil {
		return err
	}
	d.read = r.LSN
	d.w.at.lsn, d.w.at.wall = r.LSN, r.Wall
	return nil
}

// advance moves the history's clock. At the first call, and then once a day, it starts a file at
// which a query can begin. live says that no durable record is unread.
func (d *deriver) advance(now int64, live bool) {
	d.w.at.clock = now
	day := max(1, now/booksEvery)
	if day == d.day {
		return
	}
	at := market.Timestamp(now)
	if d.day != 0 {
		d.w.flush()
	}
	d.w.create(startExt)
	clear(d.held)
	d.source.Books(at, func(r Record) {
		b := r.(*Books)
		b.owned = live && d.Owns(b.Account)
		d.add(b)
	})
	if d.day == 0 && d.resume.lsn != 0 && d.read > d.resume.lsn { // the journal has dropped the records between them
		d.source.List(at, d.add)
	}
	d.day = day
	maps.DeleteFunc(d.marks, func(i market.Instrument, m Mark) bool { return !d.held[i] && m.Time <= d.saved })
	d.saved = 0
	d.saveMarks()
}

// add stores a record, after the contracts that it needs.
func (d *deriver) add(r Record) {
	switch v := r.(type) {
	case *Execution:
		d.hold(v.Instrument)
	case *Books:
		for _, p := range v.Positions {
			d.hold(p.Instrument)
		}
	}
	d.w.add(r)
}

func (d *deriver) hold(i market.Instrument) {
	if d.held[i] {
		return
	}
	d.held[i] = true
	if c, listed := d.Contract(i); listed {
		d.w.add(&listing{Contract{c.Currency, c.Multiplier, c.Lot}, i})
	}
}

// finish ends a step: it samples the prices and writes what is new. last also saves the samples.
func (d *deriver) finish(now int64, last bool) {
	if last || now/markEvery != d.sampled/markEvery || d.Day(now) != d.Day(d.sampled) {
		d.saveMarks()
	}
	d.advance(now, true)
	d.sampled = now
	for i := range d.held {
		if long, short := d.Prices(i); long != 0 && short != 0 {
			d.marks[i] = Mark{market.Timestamp(now), i, long, short}
		}
	}
	// A cursor behind the checkpoint would make the next start search for an older one.
	if len(d.w.records) > 0 || d.w.stored.lsn < min(d.w.at.lsn, d.log.Checkpoint().Covers) {
		d.w.flush()
	}
}

func (d *deriver) saveMarks() {
	if d.day == 0 {
		return // advance saves them, once there is a file
	}
	for _, i := range slices.SortedFunc(maps.Keys(d.marks), market.Instrument.Compare) {
		if m := d.marks[i]; m.Time > d.saved {
			d.w.add(&m)
		}
	}
	d.saved = market.Timestamp(d.sampled)
}
