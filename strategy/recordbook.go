package strategy

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// bookRead is what one read took from a sharedBook.
type bookRead struct {
	state   feeds.State // the rest is set only if it is Live
	view    feeds.BookView
	version uint64
	whole   bool // changes apply to an empty book
	changes []change
}

func (c *coder) bookRead(b *bookRead) {
	if number(c, &b.state); b.state != feeds.Live {
		return
	}
	c.bookView(&b.view)
	number(c, &b.version)
	c.Bool(&b.whole)
	var last market.Price
	for n := range c.Len(len(b.changes)) {
		if c.Reading {
			b.changes = append(b.changes, change{})
		}
		x := &b.changes[n]
		number(c, &x.side)
		relative(c, &x.price, last)
		number(c, &x.qty)
		last = x.price
	}
}

// readBook is r.read for the book of i, through the tape if there is one.
func (s *shell) readBook(i market.Instrument, r *bookReader) (feeds.BookView, error) {
	shared := s.cfg.Books.shared(i)
	if s.tape == nil {
		return r.read(shared)
	}
	key := answerKey{of: answerBook, instrument: i}
	if s.replaying {
		if c := s.tape.answer(key); c != nil {
			shared.restore(c)
			s.tape.end()
		}
		return r.read(shared)
	}
	v, err := r.read(shared)
	if c := s.tape.answer(key); c != nil {
		b := bookRead{state: r.state, view: r.view, version: r.version, whole: r.whole || r.copied, changes: r.applied}
		if r.copied && err == nil {
			b.changes = levelsOf(r.lender.Book())
		}
		c.bookRead(&b)
		s.tape.end()
	}
	return v, err
}

// levelsOf returns the changes that build b, worst level first.
func levelsOf(b *feeds.Book) (all []change) {
	for _, side := range [...]market.Side{market.Buy, market.Sell} {
		for n := b.Len(side) - 1; n >= 0; n-- {
			l := b.Level(side, n)
			all = append(all, change{side, l.Price, l.Qty})
		}
	}
	return all
}

// restore applies a recorded read to s, in place of the feed.
func (s *sharedBook) restore(c *coder) {
	var b bookRead
	if c.bookRead(&b); c.Err != nil {
		return
	}
	if s.state = b.state; b.state != feeds.Live {
		return
	}
	s.view, s.version = b.view, b.version
	if b.whole {
		s.book.Clear()
	}
	for _, x := range b.changes {
		s.book.Set(x.side, x.price, x.qty)
	}
	if b.whole || s.reader == nil || len(s.changes)+len(b.changes) > maxChanges {
		s.changes, s.reader = s.changes[:0], nil // forces a full copy on the next read
	} else {
		s.changes = append(s.changes, b.changes...)
	}
}
