package itch

import (
	"math"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// level is one price level in wire units. It takes eight bytes, so a cache line holds eight levels.
// Shares beyond 2^32-1 are kept in ladder.excess.
type level struct{ key, shares uint32 }

// side is 0 for bids and 1 for asks. A bid's key is its price, and an ask's key is the bitwise
// complement of its price. Better levels thus have higher keys on both sides, and one search serves
// both without an unpredictable branch.
type side uint8

// sideFrom decodes 'B' or 'S' from the lowest bit, and reports whether the letter is valid.
func sideFrom(letter byte) (side, bool) {
	return side(letter & 1), letter == buySide || letter == sellSide
}

// market converts s to a market.Side.
func (s side) market() market.Side { return market.Buy + market.Side(s) }

// key turns a price into a key of side s, and back.
func (s side) key(price uint32) uint32 { return price ^ -uint32(s) }

// ladder holds the price levels of one symbol in a sorted slice per side, best level last. It
// implements feeds.Ladder.
type ladder struct {
	lockedOrCrossed bool // the best bid is at or above the best ask

	lengths [2]uint8    // of the sides in inline
	spilled *[2][]level // replaces inline once a side has outgrown it

	excess map[levelID]uint64 // shares beyond 2^32-1; nil until a level has that many

	inline [2][near]level // at a fixed address, so that preload need not wait for a pointer
}

// levels returns the levels of side s.
func (l *ladder) levels(s side) []level {
	if l.spilled != nil {
		return l.spilled[s&1]
	}
	return l.inline[s&1][:l.lengths[s&1]]
}

// preload reads from the two cache lines that hold the first 16 levels of side s.
func (l *ladder) preload(s side) uint32 { return l.inline[s&1][0].key + l.inline[s&1][8].key }

// resize gives side s n levels, at most one more than it has, and returns them.
func (l *ladder) resize(s side, n int) []level {
	if l.spilled == nil && n <= near {
		l.lengths[s&1] = uint8(n)
		return l.inline[s&1][:n]
	}
	if l.spilled == nil {
		l.spilled = &[2][]level{l.levels(0), l.levels(1)}
	}
	levels := &l.spilled[s&1]
	if n > len(*levels) {
		*levels = append(*levels, level{})
	}
	*levels = (*levels)[:n]
	return *levels
}

type levelID struct {
	side side
	key  uint32
}

// total returns all shares of level v on side s.
func (l *ladder) total(s side, v level) uint64 {
	if v.shares < math.MaxUint32 {
		return uint64(v.shares)
	}
	return math.MaxUint32 + l.excess[levelID{s, v.key}]
}

// store sets the shares of level v on side s.
func (l *ladder) store(s side, v *level, shares uint64) {
	if shares > math.MaxUint32 {
		if l.excess == nil {
			l.excess = map[levelID]uint64{}
		}
		l.excess[levelID{s, v.key}] = shares - math.MaxUint32
	} else if v.shares == math.MaxUint32 {
		delete(l.excess, levelID{s, v.key})
	}
	v.shares = uint32(min(shares, math.MaxUint32))
}

// Len returns the number of levels on side.
func (l *ladder) Len(s market.Side) int { return len(l.levels(side(s - market.Buy))) }

// Level returns the i-th best level on side s, counting from 0.
func (l *ladder) Level(s market.Side, i int) feeds.Level {
	own := side(s-market.Buy) & 1
	levels := l.levels(own)
	v := levels[len(levels)-1-i]
	return feeds.Level{Price: priceOf(own.key(v.key)), Qty: qtyOf(l.total(own, v))}
}

// Range returns the zero PriceRange, because ITCH reports the full depth.
func (l *ladder) Range() feeds.PriceRange { return feeds.PriceRange{} }

// compareBest updates lockedOrCrossed. It is called only when a best price changes, so most
// messages do not read the other side.
func (l *ladder) compareBest() {
	bids, asks := l.levels(0), l.levels(1)
	l.lockedOrCrossed = len(bids) > 0 && len(asks) > 0 && bids[len(bids)-1].key >= ^asks[len(asks)-1].key
}

// clear removes all levels and keeps the memory.
func (l *ladder) clear() {
	l.lockedOrCrossed, l.lengths, l.excess = false, [2]uint8{}, nil
	if s := l.spilled; s != nil {
		s[0], s[1] = s[0][:0], s[1][:0]
	}
}

// add adds shares at price on side s and returns the level's new total. It returns false if a new
// level would exceed the limit. It allocates only when the side grows.
func (l *ladder) add(s side, price, shares uint32, most int) (now uint64, ok bool) {
	levels := l.levels(s)
	key := s.key(price)
	i := find(levels, key)
	if i < len(levels) && levels[i].key == key {
		now = l.total(s, levels[i]) + uint64(shares)
		l.store(s, &levels[i], now)
		return now, true
	}
	if len(levels) >= most {
		return 0, false
	}
	levels = l.resize(s, len(levels)+1)
	copy(levels[i+1:], levels[i:])
	levels[i] = level{key, shares}
	if i == len(levels)-1 {
		l.compareBest()
	}
	return uint64(shares), true
}

// take removes shares of a live order from its level and returns the level's new total.
func (l *ladder) take(s side, price, shares uint32) (now uint64) {
	levels := l.levels(s)
	i := find(levels, s.key(price))
	if i >= len(levels) {
		return 0 // unreachable: every live order has a level
	}
	now = l.total(s, levels[i]) - uint64(shares)
	if now > 0 {
		l.store(s, &levels[i], now)
		return now
	}
	copy(levels[i:], levels[i+1:])
	l.resize(s, len(levels)-1)
	if i == len(levels)-1 {
		l.compareBest()
	}
	return 0
}

// near is the number of best levels that find scans first, because most updates are there.
const near = 24

// find returns the index at which key is or would be inserted. Near the best level it counts the
// smaller keys, which is cheaper than the mispredicted branches of a binary search.
func find(levels []level, key uint32) int {
	n := len(levels)
	if n >= near && levels[n-near].key <= key {
		count := n - near
		for _, l := range (*[near]level)(levels[n-near:]) {
			count += below(l.key, key)
		}
		return count
	}
	if n < near {
		count := 0
		for _, l := range levels {
			count += below(l.key, key)
		}
		return count
	}
	lo, hi := 0, n
	for lo < hi {
		if mid := int(uint(lo+hi) >> 1); levels[mid].key < key {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// below returns 1 if a < b and 0 otherwise, without a branch.
func below(a, b uint32) int { return int((uint64(a) - uint64(b)) >> 63) }

func priceOf(wire uint32) market.Price { return market.Price(wire) * priceScale }

func qtyOf(shares uint64) market.Qty {
	if shares > maxShares {
		return feeds.SaturatedQty
	}
	return market.Qty(shares) * market.Unit
}
