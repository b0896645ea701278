package sim

import (
	"cmp"
	"math"
	"slices"

	"github.com/failshut/failshut/market"
)

// candidate is a possible auction price and its outcome.
type candidate struct {
	px       market.Price
	qty      market.Qty   // matched volume
	passed   market.Qty   // unfilled quantity of orders with a better price
	left     market.Qty   // imbalance between the two sides
	distance market.Price // distance from the reference price
}

// clear returns the auction price and volume, or zeros if the book is not crossed. It prefers, in
// order: the greatest volume, the least unfilled quantity at better prices, the smallest imbalance,
// the price nearest the reference, and the lowest price. Only prices in the book are considered.
func (b *book) clear(reference market.Price) (market.Price, market.Qty) {
	bid, ask := b.bids.best(), b.asks.best()
	if bid == nil || ask == nil || bid.px < ask.px {
		return 0, 0
	}
	var best candidate
	for _, l := range [2]*ladder{&b.bids, &b.asks} {
		for _, lv := range l.levels {
			if lv.px < ask.px || lv.px > bid.px {
				continue
			}
			if c := b.candidate(lv.px, reference); best.px == 0 || c.beats(best) {
				best = c
			}
		}
	}
	return best.px, best.qty
}

func (b *book) candidate(px, reference market.Price) candidate {
	demand, supply := b.bids.upTo(px), b.asks.upTo(px)
	qty := min(demand, supply)
	c := candidate{px: px, qty: qty, left: max(demand, supply) - qty, distance: abs(px - reference)}
	for _, l := range [2]*ladder{&b.bids, &b.asks} {
		better := l.upTo(px)
		if i, ok := l.search(px); ok {
			better -= l.levels[i].qty
		}
		c.passed += max(0, better-qty)
	}
	return c
}

func (c candidate) beats(o candidate) bool {
	return cmp.Or(
		cmp.Compare(c.qty, o.qty), cmp.Compare(o.passed, c.passed), cmp.Compare(o.left, c.left), cmp.Compare(o.distance, c.distance),
		cmp.Compare(o.px, c.px),
	) > 0
}

func abs(p market.Price) market.Price { return max(p, -p) }

// upTo returns the quantity resting at px or better, saturating on overflow.
func (l *ladder) upTo(px market.Price) (sum market.Qty) {
	for i := len(l.levels) - 1; i >= 0 && !l.better(px, l.levels[i].px); i-- {
		if l.levels[i].qty > math.MaxInt64-sum {
			return math.MaxInt64
		}
		sum += l.levels[i].qty
	}
	return sum
}

// uncross runs an auction: it matches crossed orders at one price, in price-time priority. If
// self-trade prevention leaves the book crossed, it repeats with a new price.
func (e *Engine) uncross(i int) {
	b := &e.books[i]
	for {
		reference := cmp.Or(e.symbols[i].last, e.cfg.Listings[i].Reference)
		px, qty := b.clear(reference)
		if qty == 0 {
			return
		}
		for bid, ask := b.bids.best(), b.asks.best(); bid != nil && ask != nil && bid.px >= px && ask.px <= px; bid, ask = b.bids.best(), b.asks.best() {
			e.uncrossPair(bid.head, ask.head, px)
		}
	}
}

func (e *Engine) uncrossPair(buy, sell *order, px market.Price) {
	if buy.account == sell.account && e.cfg.SelfTrade != SelfTradeOff {
		newer, older := buy, sell
		if older.priority > newer.priority {
			newer, older = sell, buy
		}
		e.preventSelfTrade(newer, older)
		return
	}
	e.execute(buy, sell, min(buy.leaves(), sell.leaves()), px, 0)
}

// publishHidden publishes the orders that arrived outside continuous trading, oldest first.
func (e *Engine) publishHidden(i int) {
	var hidden []*order
	for _, l := range [2]*ladder{&e.books[i].bids, &e.books[i].asks} {
		for _, lv := range l.levels {
			for o := lv.head; o != nil; o = o.next {
				if o.hidden {
					hidden = append(hidden, o)
				}
			}
		}
	}
	slices.SortFunc(hidden, func(a, b *order) int { return cmp.Compare(a.priority, b.priority) })
	for _, o := range hidden {
		o.hidden = false
		e.emit(e.event(Added, o, o.leaves()))
	}
}
