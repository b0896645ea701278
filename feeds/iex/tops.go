package iex

import (
	"encoding/binary"
	"math"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

var topsSizes = sizes{
	systemEvent: 10, securityDirectory: 31, tradingStatus: 22, operationalHalt: 18, shortSale: 19, quoteUpdate: 42,
	tradeReport: 38, officialPrice: 26, tradeBreak: 38, auctionInfo: 80,
}

// Tops is the [feeds.Codec] for the IEX TOPS 1.6 top-of-book feed. Each quote replaces the symbol's
// whole book, so the book is back in sync after one quote, even following a gap. Use one Tops per
// [feeds.Channel].
type Tops struct{ symbols symbolTable }

// NewTops returns a decoder for the IEX TOPS feed, with no order books yet.
func NewTops() *Tops { return &Tops{newSymbolTable(feeds.Syncing)} }

// Check validates the type and length of msg.
func (*Tops) Check(msg []byte) feeds.Judgement { return topsSizes.check(msg) }

// Apply applies one message. Types other than quotes, trades and status have no effect.
func (c *Tops) Apply(d *feeds.BookSet, msg []byte) {
	d.Time(market.Timestamp(binary.LittleEndian.Uint64(msg[2:])))
	switch msg[0] {
	case quoteUpdate:
		c.quote(d, msg)
	case tradeReport:
		c.symbols.publishTrade(d, msg)
	case tradingStatus, operationalHalt:
		c.symbols.status(d, msg)
	case systemEvent:
		applySystemEvent(d, msg[1])
	}
}

func (c *Tops) quote(d *feeds.BookSet, msg []byte) {
	p := c.symbols.lookup(d, msg)
	if !p.listed(d) || !d.Renews(p.state) {
		return
	}
	bid, fits := priceAt(msg, 22)
	ask, too := priceAt(msg, 30)
	if !fits || !too {
		d.Refuse(p.state, "price beyond range")
		return
	}
	p.availability(d, msg[1])
	p.replace(d, feeds.Level{Price: bid, Qty: qtyAt(msg, 18)}, feeds.Level{Price: ask, Qty: qtyAt(msg, 38)})
	d.Turn(p.state, feeds.Live, "quoted")
	d.Applied(p.state)
	d.Judge(p.state)
	d.Publish(p.state)
}

// replace sets the book to bid and ask, and publishes the levels that changed.
func (p *symbolBook) replace(d *feeds.BookSet, bid, ask feeds.Level) {
	type change struct {
		side market.Side
		feeds.Level
	}
	var changes [4]change
	n := 0
	for _, now := range [2]change{{market.Buy, bid}, {market.Sell, ask}} {
		old := p.book.Best(now.side)
		if old.Qty > 0 && (now.Qty == 0 || now.Price != old.Price) {
			changes[n] = change{now.side, feeds.Level{Price: old.Price}}
			n++
		}
		if now.Qty > 0 && now.Level != old {
			changes[n] = now
			n++
		}
	}
	for i, c := range changes[:n] {
		p.book.Set(c.side, c.Price, c.Qty)
		d.Level(p.state, c.side, c.Price, c.Qty, i == n-1)
	}
	p.book.SetRange(quotedRange(bid, ask))
}

// quotedRange returns the price range that a quote covers. TOPS does not report deeper levels.
func quotedRange(bid, ask feeds.Level) feeds.PriceRange {
	r := feeds.PriceRange{Low: math.MinInt64, High: math.MaxInt64}
	if bid.Qty > 0 {
		r.Low = bid.Price
	}
	if ask.Qty > 0 {
		r.High = ask.Price
	}
	return r
}

// Flush has nothing to do: each quote is a batch of its own.
func (*Tops) Flush(*feeds.BookSet) {}

// Reset empties every book.
func (c *Tops) Reset(*feeds.BookSet) { c.symbols.clear() }
