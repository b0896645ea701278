package kraken

import (
	"errors"
	"hash/crc32"
	"strconv"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// checkedLevels is the number of levels on each side that a checksum covers.
const checkedLevels = 10

// book is the order book of one pair.
type book struct {
	*feeds.Book
	state              *feeds.BookState
	pos                feeds.Pos // the epoch counts snapshots, and the sequence counts updates
	priceUnit, qtyUnit int64     // value of the pair's last decimal place
}

// change is the new quantity of a level.
type change struct {
	side market.Side
	feeds.Level
}

func (l wireLevel) parse() (feeds.Level, error) {
	price, errPrice := fixed[market.Price](l.Price)
	qty, errQty := fixed[market.Qty](l.Qty)
	return feeds.Level{Price: price, Qty: qty}, errors.Join(errPrice, errQty)
}

// apply sets the levels of m, and removes those beyond depth, which Kraken does not delete. It
// returns all changes.
func (b *book) apply(m wireBook, depth int) (changes []change, err error) {
	for side, levels := range [...][]wireLevel{market.Buy: m.Bids, market.Sell: m.Asks} {
		side := market.Side(side)
		for _, text := range levels {
			l, err := text.parse()
			if err != nil {
				return nil, err
			}
			b.Set(side, l.Price, l.Qty)
			changes = append(changes, change{side, l})
		}
		for len(levels) > 0 && b.Len(side) > depth {
			worst := b.Level(side, b.Len(side)-1).Price
			b.Set(side, worst, 0)
			changes = append(changes, change{side, feeds.Level{Price: worst}})
		}
	}
	return changes, nil
}

// checksum returns the CRC-32 of the best asks and then the best bids. Each price and quantity is
// written with the pair's number of decimals, and without the point and leading zeros.
func (b *book) checksum() uint32 {
	var text []byte
	for _, side := range []market.Side{market.Sell, market.Buy} {
		for n := range min(b.Len(side), checkedLevels) {
			l := b.Level(side, n)
			text = strconv.AppendInt(text, int64(l.Price)/b.priceUnit, 10)
			text = strconv.AppendInt(text, int64(l.Qty)/b.qtyUnit, 10)
		}
	}
	return crc32.ChecksumIEEE(text)
}

// unitOf returns the fixed-point value of the last of the given number of decimal places.
func unitOf(precision int) int64 {
	unit := int64(1)
	for range decimals - precision {
		unit *= 10
	}
	return unit
}
