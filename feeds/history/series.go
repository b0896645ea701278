package history

import (
	"errors"
	"fmt"
	"slices"

	"github.com/failshut/failshut/market"
)

// series keeps the rows of one symbol and kind consistent across files, so that nothing is counted
// twice.
type series struct {
	number    int // Row.Series
	symbol    market.Symbol
	suppliers *suppliers // nil if unknown
	last      record     // the last row admitted, with the start that it had in its file
	file      *file      // of last; nil before the first row

	finished []*file    // files that another has taken over from
	burst    []identity // the rows delivered at last.Time
	compared *file      // the file whose rows were last matched against burst
	matched  int        // how much of burst they have passed
}

// identity is what makes two trades or quotes of one time the same.
type identity struct {
	id                   uint64
	price, bid, ask      market.Price
	size, bidQty, askQty market.Qty
	side                 market.Side
}

func (r *record) identity() identity {
	return identity{r.id, r.Price, r.Bid, r.Ask, r.Qty, r.BidQty, r.AskQty, r.Aggressor}
}

// where names the place of the last row, as seen from a row of f.
func (s *series) where(f *file) string {
	if f == s.file {
		return f.place(s.last.line)
	}
	return s.file.name + " " + s.file.place(s.last.line)
}

// admitBar reports whether the bar is new. It moves its start to the end of the previous bar if
// that is later.
func (s *series) admitBar(c *cursor) (bool, error) {
	last, start := &s.last, c.Start
	switch {
	case s.file == nil || start >= last.Time:
	case start == last.Start && c.Time == last.Time:
		if c.sameBar(last) {
			c.pass.note(noteDuplicate, c.line)
			return false, nil
		}
		err := fmt.Errorf("the bar of %s at %s differs from the one on %s", s.symbol, timeText(c.stamp, c.offset), s.where(c.file))
		if c.file == s.file && c.file.interval <= hour {
			err = c.file.clockHint(err, 0)
		}
		if c.file == s.file && !errors.Is(err, ErrAmbiguous) {
			err = c.skipFlawed(flaw{err})
		}
		return false, err
	case c.file == s.file && c.isLatestQuote(last):
		c.pass.note(noteLatestQuote, c.line)
		if c.actions.dividend != 0 || c.actions.split != 0 {
			c.pass.note(noteSkippedAction, c.line)
		}
		return false, nil
	case int64(last.Time-start) <= slack(c.file.interval) && start > last.Start && c.Time > last.Time:
	case c.file != s.file:
		return false, fmt.Errorf("the bar of %s at %s overlaps the one on %s; use files that have the same bar length and do not overlap in time",
			s.symbol, timeText(c.stamp, c.offset), s.where(c.file))
	default:
		return false, c.skipFlawed(flaw{ambiguousf("the bar at %s starts before the one on %s ends, at %s (if bars are shorter, set --interval)",
			timeText(c.stamp, c.offset), s.where(c.file), timeText(int64(last.Time), c.offset))})
	}
	earliest, begun := last.Time, s.file != nil
	s.file = c.file
	s.setLastBar(c)
	if begun {
		c.Start = max(start, earliest)
	}
	return true, nil
}

// skipFlawed leaves out the bar of c, or returns its flaw with advice.
func (c *cursor) skipFlawed(f flaw) error {
	switch {
	case c.actions.split != 0 || c.actions.dividend != 0:
		return fmt.Errorf("%w; the row states a split or dividend, so it cannot be skipped", f)
	case c.pass.skip(&c.record, f):
		return nil
	}
	return withAdvice(f)
}

// setLastBar copies what admitBar compares the next bar with.
func (s *series) setLastBar(c *cursor) {
	l := &s.last
	l.Start, l.Time, l.Open, l.High, l.Low, l.Close, l.volume, l.line = c.Start, c.Time, c.Open, c.High, c.Low, c.Close, c.volume, c.line
}

const (
	maxBurst     = 1 << 16 // rows of one time that are compared with another file
	recentTrades = 64      // trades of one time that are searched for a repeated ID
)

// admitTick reports whether the trade or quote is new. Files may overlap only in identical rows.
func (s *series) admitTick(c *cursor) (bool, error) {
	switch {
	case s.file == nil || c.Time != s.last.Time:
		s.burst, s.compared = s.burst[:0], nil
	case c.file != s.file:
		if s.compared != c.file {
			s.compared, s.matched = c.file, 0
		}
		if i := slices.Index(s.burst[s.matched:], c.identity()); i >= 0 {
			s.matched += i + 1
			c.pass.note(noteDuplicate, c.line)
			return false, nil
		}
		if len(s.burst) == maxBurst {
			return false, fmt.Errorf("%s has too many rows at %s to check them for duplicates in %s", s.symbol, timeText(c.stamp, c.offset), s.file.name)
		}
	case c.id != 0 && slices.Contains(s.burst[max(0, len(s.burst)-recentTrades):], c.identity()):
		c.pass.note(noteDuplicate, c.line)
		return false, nil
	case c.Kind == Trades && c.identity() == s.last.identity():
		c.pass.note(noteRepeated, c.line)
	}
	if c.file != s.file && s.file != nil {
		if slices.Contains(s.finished, c.file) {
			return false, fmt.Errorf("the %s of %s overlap in time with different ones on %s; files may overlap only where their rows are identical", c.Kind, s.symbol, s.where(c.file))
		}
		s.finished = append(s.finished, s.file)
	}
	if len(s.burst) < maxBurst {
		s.burst = append(s.burst, c.identity())
	}
	s.last, s.file = c.record, c.file
	return true, nil
}
