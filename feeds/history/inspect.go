package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

const (
	mixed       = "mixed"
	longestGaps = 5
)

// Inspect reads the files completely and returns a summary of their rows.
func Inspect(ctx context.Context, files []string, o Options) (Summary, error) {
	return countingFlaws(o, func(o Options) (Summary, error) { return inspect(ctx, files, o) })
}

// countingFlaws calls read. If flawed rows are an error, it has them skipped first, so that the
// error can say how many there are.
func countingFlaws(o Options, read func(Options) (Summary, error)) (Summary, error) {
	if o.BadRows != "" {
		return read(o)
	}
	o.BadRows = SkipBadRows
	s, err := read(o)
	if err = cmp.Or(err, s.checkSkipped(0, 0)); err != nil {
		return Summary{}, err
	}
	for _, f := range s.files { // for Summary.Open
		f.options.BadRows = ""
	}
	return s, nil
}

func inspect(ctx context.Context, files []string, o Options) (Summary, error) {
	detected, err := detectFiles(ctx, files, nil, o)
	if err != nil {
		return Summary{}, err
	}
	// Most files are in order of time, so the pass that would prove it is made only on an error.
	s, err := summarize(ctx, detected, nil)
	if err != nil {
		switch unsorted, surveyErr := surveyAll(ctx, detected); {
		case surveyErr != nil && errors.Is(err, errUnsorted):
			return s, surveyErr
		case unsorted:
			return summarize(ctx, detected, nil)
		}
	}
	return s, err
}

// Scan is like [Inspect], and also calls visit for each row. The row is valid only during the call.
// Like [Open], it reads a file with a symbol column twice.
func Scan(ctx context.Context, files []string, o Options, visit func(*Row)) (Summary, error) {
	return ScanVenues(ctx, files, nil, o, visit)
}

// ScanVenues is like [Scan] for the files of several venues: files[n] holds prices of venues[n],
// which may be empty. A symbol has a separate [Series] for each venue. A nil venues is like Scan.
func ScanVenues(ctx context.Context, files []string, venues []market.Venue, o Options, visit func(*Row)) (Summary, error) {
	if venues != nil && len(venues) != len(files) {
		return Summary{}, fmt.Errorf("history: %d venues for %d files, want one for each", len(venues), len(files))
	}
	return countingFlaws(o, func(o Options) (Summary, error) {
		detected, err := detectFiles(ctx, files, venues, o)
		if err == nil {
			_, err = surveyAll(ctx, detected)
		}
		if err != nil {
			return Summary{}, err
		}
		return summarize(ctx, detected, visit)
	})
}

// Open returns a Reader for the rows that s describes, without detecting the files' formats again.
// It is safe to call concurrently.
func (s Summary) Open(ctx context.Context) (*Reader, error) {
	if len(s.files) == 0 {
		return nil, errors.New("history: Summary.Open requires a Summary returned by Inspect or Scan")
	}
	return newReader(ctx, s.files)
}

func summarize(ctx context.Context, files []*file, visit func(*Row)) (Summary, error) {
	r, err := newReader(ctx, files)
	if err != nil {
		return Summary{}, err
	}
	defer func() { _ = r.Close() }() // read-only
	r.tallying, r.rows = true, make([]int64, len(files))
	for {
		row, err := r.Next()
		if err != nil {
			if errors.Is(err, io.EOF) {
				break
			}
			return Summary{}, err
		}
		if visit != nil {
			visit(row)
		}
	}
	tallies := r.tallies
	s := Summary{Notices: r.Notices(), files: files, flawed: r.notes.flawed, skipped: r.notes.kinds[noteSkipped].count}
	for i, f := range files {
		s.Files = append(s.Files, File{Name: f.name, Format: f.format, Compression: f.compression, Kind: f.kind, Rows: r.rows[i], Columns: f.columns})
		if f.empty == nil {
			s.Format, s.Kind = combine(s.Format, f.format), combine(s.Kind, f.kind)
		}
	}
	for i := range tallies {
		if err := s.add(&tallies[i]); err != nil {
			return Summary{}, err
		}
	}
	s.setZones(tallies)
	err = s.setActions(tallies, files[0].options)
	s.setWrongPrices(tallies)
	return s, err
}

// tally counts the row of c, which is new.
func (r *Reader) tally(c *cursor) error {
	if r.tallies == nil {
		r.tallies = make([]tally, 0, max(len(r.suppliers), 1))
	}
	if c.Series == len(r.tallies) {
		r.tallies = append(r.tallies, newTally(c))
	}
	if !r.tallies[c.Series].add(c) {
		return errors.New("the sum of the volumes is out of range")
	}
	r.rows[c.index]++
	return nil
}

func combine[T ~string](sofar, next T) T {
	if sofar == "" || sofar == next {
		return next
	}
	return mixed
}

func (s *Summary) add(t *tally) (err error) {
	y, gaps := t.finish()
	if len(s.Symbols) == 0 {
		s.First, s.Last, s.Start, s.End = y.First, y.Last, y.Start, y.End
	}
	if y.First.Before(s.First) {
		s.First = y.First
	}
	if y.Last.After(s.Last) {
		s.Last = y.Last
	}
	t.volumes.endRun()
	t.volumes.none = y.Volume.IsZero() || t.file.countsTicks() || hasNoMarketVolume(y.Symbol)
	s.volumes = append(s.volumes, t.volumes)
	s.Start, s.End = min(s.Start, y.Start), max(s.End, y.End)
	s.Symbols, s.Rows, s.Gaps = append(s.Symbols, y), s.Rows+y.Rows, s.Gaps+y.Gaps
	s.LongestGaps = keepLongest(append(s.LongestGaps, gaps...))
	if s.Volume, err = s.Volume.Add(y.Volume); err != nil {
		return errors.New("history: the sum of the volumes is out of range")
	}
	return nil
}

func keepLongest(gaps []Gap) []Gap {
	slices.SortStableFunc(gaps, func(a, b Gap) int { return cmp.Compare(b.To.Sub(b.From), a.To.Sub(a.From)) })
	return gaps[:min(len(gaps), longestGaps)]
}

// tally accumulates the Series of one symbol.
type tally struct {
	Series
	first, last             int64 // stamps
	firstOffset, lastOffset int32
	gaps, weekends          gapList
	zone                    zoneTally
	prices                  priceCheck
	actions                 actionTally
	volumes                 volumeTally
	file                    *file // of the first row
	sized                   bool  // that file has bars with a volume column
	saturdays               bool  // the symbol trades at weekends
}

// cent is the largest tick that is inferred.
const cent = 1e7

func newTally(c *cursor) tally {
	start := c.Time
	if c.Kind == Bars {
		start = c.Start
	}
	named := &c.pass.symbols[c.symbol]
	return tally{
		Symbol: c.Symbol, Venue: c.file.venue, Kind: c.Kind, Start: start, End: start, Tick: cent, Lot: market.Unit,
		ZoneAssumed: c.file.needsZone(), Derivative: c.file.isDerivative(named), Multiplier: named.multiplier,
		first: c.stamp, last: c.stamp, firstOffset: c.offset, lastOffset: c.offset,
		sized: c.Kind == Bars && (c.file.columns == nil || c.file.columns["volume"] != ""),
		file:  c.file, actions: actionTally{pending: c.file.options.Actions.of(c)},
		zone: zoneTally{named: c.displayZone(), spans: []offsetSpan{{c.stamp, c.stamp, c.offset}}},
	}
}

// add reports whether the sum of the volumes still fits.
func (t *tally) add(c *cursor) (fits bool) {
	t.Rows++
	t.actions.add(c)
	if (c.Kind != Bars || t.Kind != Bars) && c.Kind != t.Kind { // comparing with a constant needs no call
		t.Kind = mixed
	}
	if c.stamp >= t.last {
		if c.offset != t.lastOffset {
			t.zone.change(t.last, &c.record)
		}
		t.last, t.lastOffset = c.stamp, c.offset
	} else if c.stamp < t.first {
		t.first, t.firstOffset = c.stamp, c.offset
	}
	from, tolerance := c.Time, hour
	if interval := c.file.interval; interval != 0 {
		if t.Interval == 0 || interval < int64(t.Interval) {
			t.Interval = time.Duration(interval)
		}
		from, tolerance, t.Start = c.Start, slack(interval), min(t.Start, c.Start)
		t.addPrice(c.High)
		t.addPrice(c.Low)
		t.fitTick(c.Open) // the range holds the open and close
		t.fitTick(c.Close)
	} else {
		t.addPrice(c.Price)
		t.addPrice(c.Bid)
		t.addPrice(c.Ask)
		t.addQty(c.BidQty)
		t.addQty(c.AskQty)
	}
	t.addQty(c.Qty)
	if (c.Qty == 0 || t.volumes.moving > 0) && t.sized {
		t.volumes.add(c)
	}
	t.prices.add(c, &t.Series)
	shift := int64(c.offset) * second
	if int64(from-t.End) > tolerance {
		t.addGap(int64(t.End), int64(from), c.offset)
	}
	if !t.saturdays {
		since := sinceFriday(int64(from) + shift)
		t.saturdays = since >= day && since < 2*day
	}
	t.End = c.Time
	t.Volume, fits = t.Volume.Plus(c.volume)
	return fits
}

func (t *tally) addPrice(p market.Price) {
	if p == 0 {
		return
	}
	t.fitTick(p)
	if p < t.Low || t.Low == 0 {
		t.Low = p
	}
	if p > t.High || t.High == 0 {
		t.High = p
	}
}

func (t *tally) fitTick(p market.Price) {
	for p%cent != 0 && p%t.Tick != 0 { // dividing by a constant is several times faster
		t.Tick /= 10
	}
}

func (t *tally) addQty(q market.Qty) {
	for q%market.Unit != 0 && q != feeds.SaturatedQty && q%t.Lot != 0 {
		t.Lot /= 10
	}
}

// sinceFriday returns the time since the last Friday began. 1970 began on a Thursday.
func sinceFriday(wall int64) int64 { return floorMod(wall-day, week) }

// floorMod returns the remainder of v that is not negative.
func floorMod(v, by int64) int64 {
	if v %= by; v < 0 {
		v += by
	}
	return v
}

// addGap sets apart the gaps from Friday afternoon to Monday morning, which count only for a symbol
// that also trades on Saturdays.
func (t *tally) addGap(from, to int64, offset int32) {
	list := &t.gaps
	if since := sinceFriday(from + int64(offset)*second); since >= day/2 && since+to-from <= 3*day+day/2 {
		list = &t.weekends
	}
	list.count++
	if len(list.longest) < longestGaps || time.Duration(to-from) > list.shortest {
		list.longest = keepLongest(append(list.longest, Gap{t.Symbol, timeAt(from, offset), timeAt(to, offset)}))
		last := list.longest[len(list.longest)-1]
		list.shortest = last.To.Sub(last.From)
	}
}

type gapList struct {
	count    int64
	longest  []Gap
	shortest time.Duration // of longest
}

func (t *tally) finish() (Series, []Gap) {
	t.First, t.Last, t.Gaps = timeAt(t.first, t.firstOffset), timeAt(t.last, t.lastOffset), t.gaps.count
	if !t.saturdays {
		return t.Series, t.gaps.longest
	}
	t.Gaps += t.weekends.count
	return t.Series, slices.Concat(t.gaps.longest, t.weekends.longest)
}
