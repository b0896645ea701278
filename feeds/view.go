package feeds

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/failshut/failshut/market"
)

// ErrView means that a BookView was used after it expired.
var ErrView = errors.New("feeds: order book view used after its handler returned")

// BookView is a temporary, read-only view of a Live book after a complete batch of changes. In a
// strategy it expires when the handler that received it returns. An expired or zero BookView
// returns ErrView or no levels. Use it only on the goroutine that received it.
type BookView struct {
	Pos         // position of the batch
	Instrument  market.Instrument
	Known       PriceRange // levels outside this range are unknown; zero covers all prices
	Event, Recv market.Timestamp
	Mono        int64

	lender *Lender
	loan   uint64
}

// Err returns an error wrapping ErrView if the view has expired, and nil otherwise.
func (v BookView) Err() error {
	if v.lender == nil || v.lender.loan.Load() != v.loan {
		return fmt.Errorf("%w: %s", ErrView, v.Instrument)
	}
	return nil
}

// Len returns the number of levels on side, or 0 if the view has expired.
func (v BookView) Len(side market.Side) int {
	if v.Err() != nil {
		return 0
	}
	return v.lender.book.Len(side)
}

// Level returns the i-th best level on side, counting from 0, or the zero Level if there is none.
func (v BookView) Level(side market.Side, i int) (Level, error) {
	if err := v.Err(); err != nil || i < 0 || i >= v.lender.book.Len(side) {
		return Level{}, err
	}
	return v.lender.book.Level(side, i), nil
}

// Best returns the best level on side, or the zero Level if the side is empty.
func (v BookView) Best(side market.Side) (Level, error) { return v.Level(side, 0) }

// AppendTo appends up to n levels of side to dst, best first. The copies remain valid after the
// view expires.
func (v BookView) AppendTo(dst []Level, side market.Side, n int) ([]Level, error) {
	if err := v.Err(); err != nil {
		return dst, err
	}
	for i := range min(n, v.lender.book.Len(side)) {
		dst = append(dst, v.lender.book.Level(side, i))
	}
	return dst, nil
}

// Lender owns an order book and hands out temporary read-only views of it ([BookView]), one at a
// time. Create one with NewLender. It is not safe for concurrent use, but expired views fail safely
// on any goroutine.
type Lender struct {
	book *Book
	loan atomic.Uint64
}

// NewLender returns a Lender with an empty Book of at most the given number of levels per side.
func NewLender(levels int) *Lender { return &Lender{book: NewBook(levels)} }

// Book returns the underlying book. Modify it only while no view is valid.
func (l *Lender) Book() *Book { return l.book }

// Lend returns a copy of v that reads from the Lender's order book, and invalidates all views
// returned earlier.
func (l *Lender) Lend(v BookView) BookView {
	v.lender, v.loan = l, l.loan.Add(1)
	return v
}

// Return invalidates every order book view issued by [Lender.Lend]. In race detector builds it also
// overwrites the book, to expose use of an expired view, and returns true. The caller must then
// refill the book.
func (l *Lender) Return() (spoiled bool) {
	l.loan.Add(1)
	return poisonBook(l.book)
}

// Copy replaces the levels and range of b with those of o. The caller must ensure that they fit
// within the level limit of b.
func (b *Book) Copy(o *Book) {
	b.bids, b.asks, b.known = append(b.bids[:0], o.bids...), append(b.asks[:0], o.asks...), o.known
}
