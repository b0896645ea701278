package history

import (
	"errors"
	"io"

	"github.com/failshut/failshut/market"
)

// errUnsorted makes Inspect survey the file and start again. Anywhere else the file was surveyed.
var errUnsorted = errors.New("the rows are no longer in order of time; the file changed while it was read")

// cursor holds the next row of one open file, with its delivery time.
type cursor struct {
	record
	file   *file
	index  int // of the file
	pass   *pass
	sorted *sorted   // nil if the file is read directly
	series []*series // by record.symbol
	err    error     // from the last advance

	background *backgroundRun // may be nil; only the Reader's goroutine uses it

	lastKey  int64
	ahead    record // read early, to see a change of the clocks
	aheadErr error
	peeked   bool
	extended bool // the file has had a bar outside its calendar's sessions
}

func (c *cursor) read(r *record) error {
	if c.sorted != nil {
		err := c.sorted.next(r)
		if errors.Is(err, io.EOF) {
			return err
		}
		return c.file.errorAt(0, err)
	}
	if err := c.pass.next(r); err != nil {
		return err
	}
	if r.key < c.lastKey {
		return c.file.errorAt(r.line, errUnsorted)
	}
	c.lastKey = r.key
	return nil
}

// advance moves to the next row, or returns io.EOF.
func (c *cursor) advance() (err error) {
	previous, begun := c.Time, c.line != 0
	for {
		if c.peeked {
			c.record = c.ahead // in a tuple assignment it would be copied twice
			err, c.peeked = c.aheadErr, false
		} else {
			err = c.read(&c.record)
		}
		if err != nil {
			return err
		}
		c.Kind, c.Time, c.Qty = c.file.kind, market.Timestamp(c.key), saturate(c.volume)
		if c.file.interval != 0 {
			start, end := c.span()
			c.Start, c.Time = market.Timestamp(start), market.Timestamp(end)
		}
		if !c.file.options.RegularHours || c.keepRegular() {
			break
		}
	}
	if begun { // bars of different symbols can state different lengths
		c.Time = max(c.Time, previous)
	}
	return nil
}

func (c *cursor) span() (start, end int64) {
	if c.length > 0 {
		return c.stamp, c.stamp + c.length
	}
	if c.length < 0 {
		c.pass.note(noteBadEnd, c.line)
	}
	if c.file.options.Calendars != nil {
		if start, end, ok := c.sessionSpan(); ok {
			return start, end
		}
	}
	start, end = c.file.span(&c.record)
	if c.file.interval >= day && !c.file.endStamped {
		// Without a zone, only the next bar shows that the clocks went back and this one was longer.
		c.aheadErr, c.peeked = c.read(&c.ahead), true
		if c.aheadErr == nil && c.ahead.symbol == c.symbol && c.ahead.key == end+hour {
			end += hour
		}
	}
	return start, end
}

// release closes the file, unless it was read into the spool and closed then.
func (c *cursor) release() error {
	if c.background != nil && c.background.running {
		c.background.wait()
	}
	if c.sorted != nil {
		return nil
	}
	return c.pass.Close()
}
