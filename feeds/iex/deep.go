package iex

import (
	"encoding/binary"
	"math"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// The message types of DEEP 1.0 and TOPS 1.6. Most are in both.
const (
	systemEvent       = 'S'
	securityDirectory = 'D'
	tradingStatus     = 'H'
	operationalHalt   = 'O'
	shortSale         = 'P'
	securityEvent     = 'E' // DEEP
	buyLevel          = '8' // DEEP
	sellLevel         = '5' // DEEP
	quoteUpdate       = 'Q' // TOPS
	tradeReport       = 'T'
	officialPrice     = 'X'
	tradeBreak        = 'B'
	auctionInfo       = 'A'
)

// sizes holds the minimum length of each message type, or 0 for an unknown type. Later versions of
// the specification may append fields.
type sizes [256]uint8

var deepSizes = sizes{
	systemEvent: 10, securityDirectory: 31, tradingStatus: 22, operationalHalt: 18, shortSale: 19, securityEvent: 18,
	buyLevel: 30, sellLevel: 30, tradeReport: 38, officialPrice: 26, tradeBreak: 38, auctionInfo: 80,
}

func (s *sizes) check(msg []byte) feeds.Judgement {
	switch size := s[msg[0]]; {
	case size == 0:
		return feeds.UnknownType
	case len(msg) < int(size):
		return feeds.BadLength
	}
	return feeds.KnownType
}

const (
	eventComplete = 1       // flag on the last price level update of an atomic change
	priceScale    = 100_000 // from 1e-4 to 1e-9
	qtyScale      = market.Unit
	maxPrice      = math.MaxInt64 / priceScale
)

// Deep is the feeds.Codec for DEEP 1.0, which builds price-level books. Use one per Channel.
type Deep struct{ symbols symbolTable }

// NewDeep returns a decoder for the IEX DEEP feed, with no order books yet.
func NewDeep() *Deep { return &Deep{newSymbolTable(feeds.Live)} }

// Check validates the type and length of msg.
func (*Deep) Check(msg []byte) feeds.Judgement { return deepSizes.check(msg) }

// Apply applies one message. Types other than price levels, trades and status have no effect.
func (c *Deep) Apply(d *feeds.BookSet, msg []byte) {
	d.Time(market.Timestamp(binary.LittleEndian.Uint64(msg[2:])))
	switch msg[0] {
	case buyLevel:
		c.level(d, msg, market.Buy)
	case sellLevel:
		c.level(d, msg, market.Sell)
	case tradeReport:
		c.symbols.publishTrade(d, msg)
	case tradingStatus, operationalHalt:
		c.symbols.status(d, msg)
	case systemEvent:
		applySystemEvent(d, msg[1])
	}
}

func (c *Deep) level(d *feeds.BookSet, msg []byte, side market.Side) {
	p := c.symbols.lookup(d, msg)
	if !p.listed(d) || !d.Applies(p.state) {
		return
	}
	price, ok := priceAt(msg, 22)
	if !ok {
		d.Refuse(p.state, "price beyond range")
		return
	}
	qty := qtyAt(msg, 18)
	if known := p.book.Set(side, price, qty); !known && qty == 0 {
		d.UnknownLevel()
	}
	complete := msg[1]&eventComplete != 0
	d.Level(p.state, side, price, qty, complete)
	d.Applied(p.state)
	if complete {
		d.Judge(p.state)
		d.Publish(p.state)
	}
}

// Flush does nothing. DEEP marks the end of a batch with a flag, independently of datagrams.
func (*Deep) Flush(*feeds.BookSet) {}

// Reset empties every book.
func (c *Deep) Reset(*feeds.BookSet) { c.symbols.clear() }
