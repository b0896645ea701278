package history

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/failshut/failshut/market"
)

// The values of Options.BadRows.
const (
	SkipBadRows   = "skip"
	RepairBadRows = "repair"
)

// flaw is an error that concerns only one row, so that reading can go on after it.
type flaw struct{ error }

func (f flaw) Unwrap() error { return f.error }

func isFlaw(err error) bool {
	_, ok := errors.AsType[flaw](err)
	return ok
}

func flawf(format string, args ...any) error { return flaw{fmt.Errorf(format, args...)} }

// flawedRow is a row that was skipped.
type flawedRow struct {
	file *file
	line int64
	err  error
	// The time of the row or, if that is unreadable, of the row before it.
	key    int64
	offset int32
	length int64
	timed  bool
	symbol market.Symbol
}

// start returns the time of the row or, for a bar, its start.
func (r *flawedRow) start() market.Timestamp {
	if !r.timed || r.length != 0 || r.file.interval == 0 {
		return market.Timestamp(r.key)
	}
	c := cursor{file: r.file, record: record{key: r.key, stamp: r.key, offset: r.offset}, pass: &pass{symbols: []symbolState{{name: r.symbol}}}}
	start, _, ok := c.sessionSpan()
	if !ok {
		start, _ = r.file.span(&c.record)
	}
	return market.Timestamp(start)
}

// maxFlawedRows limits the skipped rows that are remembered.
const maxFlawedRows = 10_000

// skip records the row r as flawed, and reports whether reading goes on after it.
func (p *pass) skip(r *record, err error) bool {
	if !isFlaw(err) || p.strict {
		return false
	}
	row := flawedRow{file: p.file, line: r.line, err: err, key: r.key, offset: r.offset, length: r.length, timed: r.key != 0}
	if row.timed {
		row.symbol = p.symbols[r.symbol].name
		if p.sample != nil {
			p.sample.add(r, &p.symbols[r.symbol])
		}
	} else {
		row.key, row.timed = p.lastKey, p.lastKey != 0
	}
	if n := p.notesFor(noteSkipped); len(n.flawed) < maxFlawedRows {
		n.flawed = append(n.flawed, row)
	}
	p.note(noteSkipped, r.line)
	return true
}

const badRowsAdvice = "set --bad-rows skip to leave such rows out, or --bad-rows repair to mend their prices where possible"

// withAdvice adds the way past a flawed row to its error.
func withAdvice(err error) error {
	if isFlaw(err) {
		return fmt.Errorf("%w; %s", err, badRowsAdvice)
	}
	return err
}

// CheckRows returns an error if a flawed row was skipped between from and until, which is exclusive
// and 0 for no limit. Both apply to the start of a bar. Earlier rows count as warm-up, and are an
// error only if more than a tenth of all rows were skipped. Use it with [SkipBadRows] to accept only
// the flawed rows that cannot be traded on. A step of the adjusted close that no action can explain
// is a flaw too.
func (s Summary) CheckRows(from, until market.Timestamp) error {
	return cmp.Or(s.checkSkipped(from, until), s.CheckSteps(from, until))
}

func (s *Summary) checkSkipped(from, until market.Timestamp) error {
	var first *flawedRow
	inside, earlier := s.skipped-int64(len(s.flawed)), int64(0)
	for i := range s.flawed {
		row := &s.flawed[i]
		switch start := row.start(); {
		case row.timed && until != 0 && start >= until:
		case row.timed && from != 0 && start < from:
			earlier++
		default:
			if inside++; first == nil {
				first = row
			}
		}
	}
	if earlier > 5 && 10*earlier > s.Rows || inside > 0 && first == nil {
		first = &s.flawed[0]
	}
	if first == nil {
		return nil
	}
	count := "this is the only flawed row"
	if s.skipped > 1 {
		count = fmt.Sprintf("%d rows are flawed", s.skipped)
	}
	return first.file.errorAt(first.line, fmt.Errorf("%w; %s: %s", first.err, count, badRowsAdvice))
}

// checkBar widens the range of a bar whose open or close lies a little outside it, as happens in
// vendors' files through rounding and settlement prices. A worse bar is flawed.
func (p *pass) checkBar(r *record) (err error) {
	high, low := max(r.Open, r.Close), min(r.Open, r.Close)
	switch slack := max(r.High, -r.Low) / 100; {
	case r.Open == 0 || r.High == 0 || r.Low == 0 || r.Close == 0:
		err = flawf("the bar's open, high, low or close is zero, or rounds to zero at nine decimal places")
	case high <= r.High && low >= r.Low:
		return nil
	case r.High < r.Low:
		p.misfits++
		err = flawf("high %s is below low %s", r.High, r.Low)
	case high-slack > r.High || low+slack < r.Low:
		p.misfits++
		err = flawf("open %s or close %s is more than 1%% outside the range from low %s to high %s", r.Open, r.Close, r.Low, r.High)
	default:
		r.High, r.Low = max(r.High, high), min(r.Low, low)
		p.note(noteWidened, r.line)
		return nil
	}
	if p.file.options.BadRows != RepairBadRows || !repair(r) {
		return err
	}
	p.note(noteRepaired, r.line)
	return nil
}

// repair mends the prices of a bar, and reports whether it could. A bar without an open opens at
// its close, and the range is widened to hold all prices. A price that is over a quarter outside the
// range is more likely to be wrong than the range is.
func repair(r *record) bool {
	if r.Close == 0 {
		return false
	}
	r.Open = cmp.Or(r.Open, r.Close)
	top, bottom := max(r.Open, r.Close), min(r.Open, r.Close)
	r.High = cmp.Or(r.High, top)
	r.Low = cmp.Or(r.Low, bottom)
	high, low := max(r.High, r.Low), min(r.High, r.Low)
	if slack := max(high, -low) / 4; top-slack > high || bottom+slack < low || r.High < r.Low && high-slack > low {
		return false
	}
	r.High, r.Low = max(high, top), min(low, bottom)
	return true
}

// checkMisfits returns an error if so many bars contradict themselves that the columns must be wrong.
func (p *pass) checkMisfits() error {
	if p.misfits < 5 || 2*p.misfits <= p.rows {
		return nil
	}
	return fmt.Errorf("in %d of %d bars the high and low do not enclose the open and close; "+
		"check that the columns are in the right order, and that all four prices are adjusted alike", p.misfits, p.rows)
}
