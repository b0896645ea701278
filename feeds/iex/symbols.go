package iex

import (
	"bytes"
	"encoding/binary"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// symbolTable maps the symbol in a message to its book.
type symbolTable struct {
	all    map[uint64]*symbolBook
	last   *symbolBook // cached, because consecutive messages often share a symbol
	symbol uint64
	state  feeds.State // initial state of a new book
}

// symbolBook is the book and halt state of one symbol.
type symbolBook struct {
	state *feeds.BookState // nil if the symbol was rejected
	book  *feeds.Book
	halts

	unlisted error // why the symbol was rejected; reported at its first book message
}

func newSymbolTable(state feeds.State) symbolTable {
	return symbolTable{all: map[uint64]*symbolBook{}, state: state}
}

// lookup returns the entry for the symbol in msg, creating it if needed.
func (c *symbolTable) lookup(d *feeds.BookSet, msg []byte) *symbolBook {
	symbol := binary.LittleEndian.Uint64(msg[10:])
	if c.last != nil && c.symbol == symbol {
		return c.last
	}
	p := c.all[symbol]
	if p == nil {
		p = c.list(d, msg[10:18])
		if len(c.all) < d.Limits().Symbols {
			c.all[symbol] = p
		}
	}
	c.last, c.symbol = p, symbol
	return p
}

func (c *symbolTable) list(d *feeds.BookSet, symbol []byte) *symbolBook {
	name := string(bytes.TrimRight(symbol, " "))
	i, err := market.Listed(d.Venue(), market.Symbol(name))
	if err != nil {
		return &symbolBook{unlisted: err}
	}
	book := feeds.NewBook(d.Limits().Levels)
	seat, err := d.Seat(i, book, c.state)
	if err != nil {
		return &symbolBook{unlisted: err}
	}
	return &symbolBook{state: seat, book: book}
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
	for _, p := range c.all {
		p.halts = halts{}
		if p.book != nil {
			p.book.Clear()
		}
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
