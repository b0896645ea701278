package history

// barRun is a sequence of one file's bars that are admitted ahead of their turn. Reading it changes only the
// state of that file and of its series.
type barRun struct {
	cursor *cursor
	tally  *tally // of the series; may be nil

	// The bars are in bars from first up to end, one in every stride.
	bars               []bar
	first, end, stride int
}

// mayGoOn reports whether the cursor's row can be admitted before its turn.
func (x *barRun) mayGoOn() bool {
	c := x.cursor
	s := c.series[0]
	return c.err == nil && c.pass.held == nil && c.symbol == 0 && c.Start >= s.last.Time && s.suppliers.soleUntil(c.Time)
}

// read admits bars from the cursor's row on. It leaves the cursor at the row or error that follows them.
func (x *barRun) read() {
	c := x.cursor
	s := c.series[0]
	c.pass.early = true
	for ; x.end < len(x.bars) && x.mayGoOn(); x.end += x.stride {
		if x.tally != nil {
			if _, fits := x.tally.Volume.Plus(c.volume); !fits {
				break
			}
			x.tally.add(c)
		}
		s.setLastBar(c)
		b := &x.bars[x.end] // filled in place, which saves a copy
		b.start, b.end, b.series = c.Start, c.Time, s.number
		b.open, b.high, b.low, b.close, b.volume = c.Open, c.High, c.Low, c.Close, c.Qty
		c.err = c.advance()
	}
	c.pass.early = false
}
