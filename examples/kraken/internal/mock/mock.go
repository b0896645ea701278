// Package mock plays Kraken's side of the protocol for a feedtest.Server. It shares no code with the
// adapter.
package mock

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/market"
)

const instruments = `{"channel":"instrument","type":"snapshot","data":{"assets":[],"pairs":[{"symbol":"BTC/USD","base":"BTC",
"quote":"USD","status":"online","price_precision":1,"qty_precision":8,"price_increment":0.1,"qty_increment":1e-08,"qty_min":5e-05}]}}`

// Recording is a book snapshot of BTC/USD at depth 10, followed by updates and trades.
type Recording [][]byte

type level struct {
	Price json.Number `json:"price"`
	Qty   json.Number `json:"qty"`
}

type bookData struct {
	Symbol   string  `json:"symbol"`
	Bids     []level `json:"bids"`
	Asks     []level `json:"asks"`
	Checksum uint32  `json:"checksum"`
}

func (d bookData) frame(kind string) []byte {
	b, _ := json.Marshal(map[string]any{"channel": "book", "type": kind, "data": []bookData{d}}) // the numbers are valid
	return b
}

// IsBook reports whether a frame is of the book channel.
func IsBook(frame []byte) bool { return bytes.Contains(frame, []byte(`"channel":"book"`)) }

// apply merges a frame into the book, and keeps the venue's checksum.
func (d *bookData) apply(frame []byte) {
	var m struct{ Data []bookData }
	if IsBook(frame) && json.Unmarshal(frame, &m) == nil {
		in := m.Data[0]
		*d = bookData{in.Symbol, merge(d.Bids, in.Bids, true), merge(d.Asks, in.Asks, false), in.Checksum}
	}
}

func merge(old, changes []level, descending bool) (out []level) {
	all := map[market.Price]level{}
	for _, l := range slices.Concat(old, changes) {
		if all[l.parse().Price] = l; l.parse().Qty == 0 {
			delete(all, l.parse().Price)
		}
	}
	prices := slices.Sorted(maps.Keys(all))
	if descending {
		slices.Reverse(prices)
	}
	for _, p := range prices[:min(10, len(prices))] {
		out = append(out, all[p])
	}
	return out
}

func (l level) parse() feeds.Level {
	price, _ := market.ParsePrice(l.Price.String()) // the recordings hold plain decimals
	qty, _ := market.ParseQty(l.Qty.String())
	return feeds.Level{Price: price, Qty: qty}
}

// Top returns the best bid and ask at the end of the recording.
func (r Recording) Top() feedtest.Top {
	var book bookData
	for _, frame := range r {
		book.apply(frame)
	}
	return feedtest.Top{Bid: book.Bids[0].parse(), Ask: book.Asks[0].parse()}
}

// Venue returns a venue that has sent the snapshot. Play the frames that follow it.
func (r Recording) Venue() feedtest.Venue {
	var book bookData
	book.apply(r[0])
	return feedtest.Venue{
		Frame: book.apply,
		Connect: func(c *feedtest.Client) {
			c.Send([]byte(`{"channel":"status","type":"update","data":[{"system":"online"}]}`))
		},
		Message: func(c *feedtest.Client, request []byte) {
			var m struct{ Params struct{ Channel string } }
			_ = json.Unmarshal(request, &m) // an invalid request names no channel
			c.Send(fmt.Appendf(nil, `{"method":"subscribe","success":true,"result":{"channel":%q}}`, m.Params.Channel))
			switch m.Params.Channel {
			case "instrument":
				c.Send([]byte(instruments))
			case "book":
				c.Send(book.frame("snapshot"))
				c.Subscribe(nil)
			}
		},
	}
}

// Synthetic returns n updates, each followed by a trade. The price rises for five updates, then
// falls for five, and so on.
func Synthetic(n int) Recording {
	at := func(price int, qty string) []level {
		return []level{{json.Number(fmt.Sprintf("%d.0", price)), json.Number(qty)}}
	}
	book, bid := bookData{Symbol: "BTC/USD"}, 30_000
	for i := range 10 {
		book.Bids, book.Asks = append(book.Bids, at(bid-i, "2.00000000")...), append(book.Asks, at(bid+1+i, "2.00000000")...)
	}
	book.Checksum = checksum(book)
	r := Recording{book.frame("snapshot")}
	for i := range n {
		update, qty := bookData{Symbol: "BTC/USD"}, fmt.Sprintf("0.5%07d", i)
		if i/5%2 == 0 {
			bid++
			update.Bids, update.Asks = at(bid, qty), append(at(bid, "0"), at(bid+10, qty)...)
		} else {
			update.Bids, update.Asks = append(at(bid, "0"), at(bid-10, qty)...), at(bid, qty)
			bid--
		}
		book.apply(update.frame("update"))
		update.Checksum = checksum(book)
		r = append(r, update.frame("update"), fmt.Appendf(nil, `{"channel":"trade","type":"update","data":[{"symbol":"BTC/USD",`+
			`"side":"sell","price":%d.0,"qty":0.01,"ord_type":"market","trade_id":%d,"timestamp":"2026-01-05T14:30:00.5Z"}]}`, bid, i+1))
	}
	return r
}

// checksum follows Kraken's guide, for numbers that are written with all their decimals.
func checksum(d bookData) uint32 {
	var text strings.Builder
	for _, l := range slices.Concat(d.Asks, d.Bids) {
		for _, n := range []json.Number{l.Price, l.Qty} {
			text.WriteString(strings.TrimLeft(strings.Replace(n.String(), ".", "", 1), "0"))
		}
	}
	return crc32.ChecksumIEEE([]byte(text.String()))
}
