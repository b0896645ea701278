package tradelog

import (
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
)

// WriteFills writes the files of a member that has booked n fills of one position.
func WriteFills(dir string, c Contract, n int, fill func(n int) Fill) error {
	first := fill(0)
	w := writer{dir: directory{journal.OS(), dir}, maxSize: 1 << 30, at: cursor{clock: int64(first.Time)}}
	w.create(startExt)
	w.add(&Books{Account: first.Account, At: first.Time})
	w.add(&listing{c, first.Instrument})
	for i := range n {
		f := fill(i)
		w.at.clock = int64(f.Time)
		w.add(&Execution{Fill: f, Point: Point{Executed: uint64(i + 1)}, At: f.Time}) //nolint:gosec // a count
		if every := market.Timestamp(markEvery); f.Time%every == 0 {
			w.add(&Mark{f.Time, f.Instrument, f.Bid, f.Ask})
		}
	}
	w.flush()
	return w.err
}

// FirmOf returns a firm of one member that has these records.
func FirmOf(now market.Timestamp, day func(int64) int64, records []Record) Firm {
	return Firm{Now: now, Day: day, Ask: func(q Request) []Part {
		var c coder
		var page []byte
		for _, r := range records {
			if _, a := r.header(); a == nil || q.Account == "" || *a == q.Account {
				page = c.appendRecord(page, r)
			}
		}
		return []Part{{Pages: [][]byte{page}}}
	}}
}
