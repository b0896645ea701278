package risk

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"

	"github.com/failshut/failshut/internal/util/mark"
	"github.com/failshut/failshut/market"
)

// markAt returns the price at which a position is valued, or 0 if none is known. q.Last must be 0
// unless that trade is newer than the previous mark. saved is a mark from an earlier process, or 0.
//
// The previous mark stands while the book is not live and outside trading hours. Otherwise
// [mark.Price] applies.
func markAt(q Price, long bool, previous, saved market.Price) market.Price {
	switch {
	case q.State != PriceLive:
		return previous // saved would let a node without market data take new risk
	case outOfHours(q.Status):
		return cmp.Or(previous, saved)
	case !mark.Closes(q.Bid, q.Ask, long):
		return mark.Price(q.Bid, q.Ask, mark.Worst(previous, q.Last, long), long)
	}
	known := cmp.Or(q.Last, previous, saved)
	if known == 0 && mark.Wide(q.Bid, q.Ask, 0, long) {
		return 0
	}
	return mark.Price(q.Bid, q.Ask, known, long)
}

// updateMark values a leaf's position at the current quote.
func (g *Gate) updateMark(l *leaf) {
	q, _ := g.engine.prices.Price(l.instrument)
	if q.State == PriceLive {
		trade := q.Last
		switch {
		case trade == l.trade: // the previous mark is newer, or the trade was after hours
			q.Last = 0
		case l.filled: // the trade may be older than the fill
			q.Last = mark.Worst(trade, l.last, l.pos > 0)
		}
		l.trade, l.filled = trade, false
	}
	var saved market.Price
	if l.last == 0 {
		saved = g.savedMark(l.instrument)
	}
	l.last = markAt(q, l.pos > 0, l.last, saved)
	store(&l.out.mark, int64(l.last))
}

// savedMark returns the last mark of i that the account's previous process or owner recorded, or 0.
func (g *Gate) savedMark(i market.Instrument) market.Price {
	if r := &g.pnl; r.inherited != nil {
		for _, p := range r.inherited.held {
			if p.instrument == i.String() {
				return p.mark
			}
		}
	} else if !g.dayIsElsewhere() {
		return r.positions.Last[i.Symbol()].Mark
	}
	return 0
}

// Mark returns the price at which the loss limits last valued a strategy's position in i, or false
// if the position is flat or has no value. It is safe for concurrent use.
func (g *Gate) Mark(strategy string, i market.Instrument) (at market.Price, known bool) {
	g.flagged(func(f *leafFlags) uint64 { return f.exposed.Load() }, func(l *leaf) {
		if l.instrument == i && l.strategy == strategy && l.out.pos.Load() != 0 {
			at = market.Price(l.out.mark.Load())
		}
	})
	return at, at != 0
}

// revalue marks every position and returns the account's PnL since its journal began. If a position
// has no price or no contract, known is false and the account is REDUCE_ONLY until a later call.
func (g *Gate) revalue() (sum market.Notional, known bool, err error) {
	r := &g.pnl
	sum = r.cash
	var unvalued *leaf
	still := r.marked[:0]
	leaves := *g.leaves.Load()
	for _, n := range r.marked {
		l := leaves[n]
		if l.pos == 0 {
			l.marked, l.last = false, 0
			store(&l.out.mark, 0)
			continue
		}
		still = append(still, n)
		g.updateMark(l)
		if l.last == 0 || !l.listed {
			unvalued = l
		}
		value, errWorth := market.Worth(l.last, l.pos, l.multiplier, (l.pos < 0) != (l.last < 0))
		if errWorth == nil {
			sum, errWorth = sum.Add(value)
		}
		err = first(err, errWorth)
	}
	r.marked = still
	if r.unvalued.Load() != unvalued {
		r.unvalued.Store(unvalued)
		g.engine.wake()
	}
	return sum, unvalued == nil, err
}

// valuationMode returns ReduceOnly, with the cause and the position's scope, while a position cannot
// be valued. It is safe for concurrent use.
func (g *Gate) valuationMode() (Mode, Code, Scope) {
	switch l := g.pnl.unvalued.Load(); {
	case l == nil:
		return Open, "", Scope{}
	case !l.listed:
		return ReduceOnly, CodeUnknownInstrument, l.scope(leafScope)
	default:
		return ReduceOnly, CodeStalePrice, l.scope(leafScope)
	}
}

// requireValued refuses new risk while the account's exposure or loss is unknown.
func (g *Gate) requireValued() error {
	if g.unpriced > 0 && !g.priceRestored() {
		return Refusal{Code: CodeStalePrice, Scope: g.scope, Value: "a restored position has no price"}
	}
	if g.pnl.deferred {
		return Refusal{Code: CodeStalePrice, Scope: g.scope, Value: "the loss has not been checked since the restart"}
	}
	if l := g.pnl.unvalued.Load(); l != nil {
		what := "a position in " + l.instrument.String() + " that cannot be valued"
		return Refusal{Code: CodeStalePrice, Scope: g.scope, Value: what}
	}
	return nil
}

// valuedPosition is an account's position in one symbol, as included in a figure of the loss day.
type valuedPosition struct {
	Value market.Notional `json:"value"`
	Mark  market.Price    `json:"mark"`

	// The largest change of Mark between two peaks of the day, and the peak and mark before
	// it. If that change was a split, the earlier peak may be the true one.
	Jump      market.Price    `json:"jump,omitempty"`
	PriorPeak market.Notional `json:"prior_peak,omitzero"`
	PriorMark market.Price    `json:"prior_mark,omitempty"`
}

type valuedPositions map[market.Symbol]valuedPosition

func (p valuedPositions) lacksAnyOf(others valuedPositions) bool {
	for symbol := range others {
		if _, ok := p[symbol]; !ok {
			return true
		}
	}
	return false
}

// dayPositions holds the positions behind From, Peak and Last of a dayMark. With them a split can
// correct the figures that were taken with the old quantity at the new price.
type dayPositions struct {
	From valuedPositions `json:"from,omitempty"`
	Peak valuedPositions `json:"peak,omitempty"`
	Last valuedPositions `json:"last,omitempty"`
}

func (p dayPositions) clone() dayPositions {
	return dayPositions{maps.Clone(p.From), maps.Clone(p.Peak), maps.Clone(p.Last)}
}

func (p dayPositions) equal(q dayPositions) bool {
	return maps.Equal(p.Last, q.Last) && maps.Equal(p.Peak, q.Peak) && maps.Equal(p.From, q.From)
}

// valuePositions overwrites out, which may be nil, with the positions at their current marks.
func (g *Gate) valuePositions(out valuedPositions) valuedPositions {
	if out == nil {
		out = valuedPositions{}
	}
	clear(out)
	leaves := *g.leaves.Load()
	for _, n := range g.pnl.marked {
		l := leaves[n]
		value, _ := market.Worth(l.last, l.pos, l.multiplier, false) // revalue has reported any overflow
		symbol := l.instrument.Symbol()
		out[symbol] = valuedPosition{Value: plus(out[symbol].Value, value), Mark: l.last}
	}
	return out
}

// raisePeak makes worth the day's peak if it is at least the current one.
func (g *Gate) raisePeak(worth market.Notional) {
	r := &g.pnl
	if worth.Cmp(r.day.Peak) < 0 {
		return
	}
	next := g.valuePositions(r.spare)
	for symbol, p := range next {
		old := r.positions.Peak[symbol]
		p.Jump, p.PriorPeak, p.PriorMark = max(p.Mark-old.Mark, old.Mark-p.Mark), r.day.Peak, old.Mark
		if old.PriorMark != 0 && old.Jump > p.Jump {
			p.Jump, p.PriorPeak, p.PriorMark = old.Jump, old.PriorPeak, old.PriorMark
		}
		next[symbol] = p
	}
	r.day.Peak, r.positions.Peak, r.spare = worth, next, r.positions.Peak
}

// Split adjusts the account's daily PnL for a stock split of i in which oldShares shares become
// newShares shares. Call it once the market quotes post-split prices, and before passing the
// adjusted positions to [Gate.Restore].
//
// Split also discards the prices of i that were saved for valuation and for the price collar. A
// position in i therefore has no value until current market data arrives.
func (g *Gate) Split(i market.Instrument, newShares, oldShares int64) {
	at, r := g.lines[i], &g.pnl
	if at == nil {
		return
	}
	symbol := i.Symbol()
	now := r.positions.Last[symbol].Mark
	if q, _ := g.engine.prices.Price(i); q.State == PriceLive { // any quote shows the scale, also before the open
		now = cmp.Or(q.Bid, mark.Worst(mark.Worst(now, q.Ask, true), q.Last, true))
	}
	// A mark is of the new shares if it is nearer to the current price than to its old equivalent.
	midpoint := float64(now) * (1 + float64(newShares)/float64(oldShares)) / 2
	isNew := func(mark market.Price) bool { return mark > 0 && (float64(mark) < midpoint) == (newShares > oldShares) }
	correct := func(figure *market.Notional, in valuedPositions) {
		p := in[symbol]
		delete(in, symbol)
		if !isNew(p.Mark) {
			return
		}
		value, err := p.Value.Share(market.Qty(newShares), market.Qty(oldShares), false)
		r.lost = r.lost || err != nil
		*figure = plus(*figure, minusSigned(value, p.Value))
		if p.Jump != 0 && !isNew(p.PriorMark) {
			*figure = figure.Max(p.PriorPeak)
		}
		in[symbol] = valuedPosition{Value: value, Mark: p.Mark} // for the opposite split that undoes a mistake
	}
	correct(&r.day.From, r.positions.From)
	correct(&r.day.Peak, r.positions.Peak)
	correct(&r.day.Last, r.positions.Last)
	at.window, r.asked = collarWindow{}, 0
	r.unchecked = r.unchecked || newShares != oldShares // with 1:1, no value has changed
	for _, l := range at.leaves {
		l.last = 0
	}
}

// valuationOf returns a fingerprint of the multipliers of a converted catalogue, 0 if all are 1.
func valuationOf(catalogue *market.Catalogue) (sum uint64) {
	for _, k := range catalogue.All() {
		if k.Multiplier != market.One {
			h := fnv.New64a()
			_, _ = fmt.Fprint(h, k.Instrument, k.Multiplier) // a hash never fails
			sum += h.Sum64()
		}
	}
	return sum
}

// rebase adapts a stored day to changed rates or multipliers. Such a change revalues the whole
// journal, and an apparent gain from it must not offset the day's loss.
func (d *dayMark) rebase(worth market.Notional, valuation uint64) {
	if d.Valuation == valuation {
		return
	}
	gain := minusSigned(worth, d.Last).Max(market.Notional{})
	d.From, d.Peak, d.Last, d.Valuation = plus(d.From, gain), plus(d.Peak, gain), plus(d.Last, gain), valuation
}
