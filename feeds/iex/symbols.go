package iex

import (
	"bytes"
	"encoding/binary"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// symbolTable maps the symbol in a message to its book.
type symbolTable struct {
	all           map[uint64]*symbolBook
	last          *symbolBook // of the previous message
	first, newest *symbolBook // ends of the list of all entries
	state         feeds.State // initial state of a new book
}

// symbolBook is the book and halt state of one symbol.
type symbolBook struct {
	symbol    uint64
	following *symbolBook      // the next entry that was created
	state     *feeds.BookState // nil if the symbol was rejected
	halts
	book feeds.Book

	unlisted error // why the symbol was rejected; reported at its first book message
}

func newSymbolTable(state feeds.State) symbolTable {
	return symbolTable{all: map[uint64]*symbolBook{}, state: state}
}

// lookup returns the entry for the symbol in msg, creating it if needed. Consecutive messages often
// share a symbol, and IEX sends the statuses of all symbols in the same order each time.
func (c *symbolTable) lookup(d *feeds.BookSet, msg []byte) *symbolBook {
	symbol := binary.LittleEndian.Uint64(msg[10:])
	p := c.last
	if p != nil && p.symbol != symbol {
		p = p.following
	}
	if p == nil || p.symbol != symbol {
		if p = c.all[symbol]; p == nil {
			p = c.list(d, msg[10:18])
		}
	}
	c.last = p
	return p
}

// list creates the entry for a symbol, and keeps it unless the table is full.
func (c *symbolTable) list(d *feeds.BookSet, symbol []byte) *symbolBook {
	limits := d.Limits()
	p := &symbolBook{symbol: binary.LittleEndian.Uint64(symbol), book: *feeds.NewBook(limits.Levels)}
	i, err := market.Listed(d.Venue(), market.Symbol(bytes.TrimRight(symbol, " ")))
	if err == nil {
		p.state, err = d.Seat(i, &p.book, c.state)
	}
	p.unlisted = err
	if len(c.all) < limits.Symbols {
		if c.newest == nil {
			c.first = p
		} else {
			c.newest.following = p
		}
		c.all[p.symbol], c.newest = p, p
	}
	return p
}

// listed reports whether p has a book, and counts the symbol as refused if it has none.
func (p *symbolBook) listed(d *feeds.BookSet) bool {
	if p.unlisted != nil {
		d.RefuseSymbol(p.unlisted)
		p.unlisted = nil
	}
	return p.state != nil
}

// clear empties every book.
func (c *symbolTable) clear() {
	for p := c.first; p != nil; p = p.following {
		p.halts = halts{}
		p.book.Clear()
	}
}

// publishTrade publishes the trade report in msg.
func (c *symbolTable) publishTrade(d *feeds.BookSet, msg []byte) {
	p := c.lookup(d, msg)
	price, ok := priceAt(msg, 22)
	if p.state == nil || !ok {
		return
	}
	d.Trade(p.state, price, qtyAt(msg, 18), 0)
}

// priceAt reads a 64-bit price in units of 1e-4. It returns false if market.Price cannot hold it.
func priceAt(msg []byte, at int) (market.Price, bool) {
	price := int64(binary.LittleEndian.Uint64(msg[at:]))
	if price > maxPrice || price < -maxPrice {
		return 0, false
	}
	return market.Price(price * priceScale), true
}

// qtyAt reads a size of 32 bits, which always fits.
func qtyAt(msg []byte, at int) market.Qty {
	return market.Qty(binary.LittleEndian.Uint32(msg[at:])) * qtyScale
}
