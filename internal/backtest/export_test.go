package backtest

// Steps returns the number of messages and timers that the node handled while the data played.
func (r Result) Steps() int { return r.steps }

// DropCache makes the runs of d read the files again, as they do when the files are large.
func (d *Data) DropCache() { d.cache = rowCache{overflowed: true} }

// DisableBarRuns makes the runs of d send every bar through the strategy's mailbox.
func (d *Data) DisableBarRuns() { d.unbatched = true }
