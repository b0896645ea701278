package sim

import (
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/failshut/failshut/market"
)

// flowPrefix is the account name prefix of background participants.
const flowPrefix = "flow"

// flow generates background orders. Its participants quote around a drifting reference price and
// sometimes cross the spread. All randomness comes from one seeded source.
type flow struct {
	cfg          FlowConfig
	rng          *rand.Rand
	participants int
	walks        []walk // one for each symbol with a reference price
	due          market.Timestamp
	orders       uint64
}

// walk is the random walk of one symbol's reference price. It moves in single ticks with a trend,
// and stays within the drift limit of anchor, its value at the start of the minute.
type walk struct {
	sym         int
	ref, anchor market.Price
	until       market.Timestamp // when anchor is next updated
	up          bool
}

func newFlow(cfg Config, rng *rand.Rand) *flow {
	f := &flow{cfg: cfg.Flow, rng: rng}
	for i, l := range cfg.Listings {
		if l.Reference != 0 && cfg.Flow.Rate > 0 {
			f.walks = append(f.walks, walk{sym: i, ref: l.Reference, anchor: l.Reference})
		}
	}
	if len(f.walks) > 0 {
		f.participants = cfg.Flow.Participants
	}
	return f
}

// begin populates the books at the open and schedules the first background order.
func (f *flow) begin(e *Engine) {
	if len(f.walks) == 0 {
		return
	}
	for i := range f.walks {
		f.populate(e, &f.walks[i])
	}
	f.due = e.now
	f.schedule(e)
}

// populate places one order on every level of a symbol.
func (f *flow) populate(e *Engine, w *walk) {
	for k := range f.cfg.Levels {
		f.rest(e, w, market.Buy, k)
		f.rest(e, w, market.Sell, k)
	}
}

// schedule sets the timer for the next order, uniformly distributed around the mean interval. After
// a pause it catches up by at most one second.
func (f *flow) schedule(e *Engine) {
	mean := int64(time.Second) / int64(f.cfg.Rate)
	f.due = max(f.due, e.now-market.Timestamp(time.Second)) + market.Timestamp(1+f.rng.Int64N(2*mean))
	e.timers.add(f.due, func() { f.step(e) })
}

// step picks a symbol, cancels stale background orders and places one aggressive or passive order.
func (f *flow) step(e *Engine) {
	w := &f.walks[f.rng.IntN(len(f.walks))]
	if e.symbols[w.sym].phase != PhaseContinuous {
		f.schedule(e)
		return
	}
	f.wander(e, w)
	f.cancelStale(e, w, market.Buy)
	f.cancelStale(e, w, market.Sell)
	side := market.Buy
	if f.rng.IntN(2) == 1 {
		side = market.Sell
	}
	if f.rng.IntN(10_000) >= f.cfg.TradeShareBps || !f.cross(e, w, side) {
		f.fill(e, w, side)
	}
	f.schedule(e)
}

// split divides a symbol's reference price by the split ratio and repopulates its book.
func (f *flow) split(e *Engine, sym int, by market.Qty) {
	for i := range f.walks {
		w := &f.walks[i]
		if w.sym != sym {
			continue
		}
		w.ref = e.splitPrice(sym, w.ref, by, 0)
		w.anchor, w.until = w.ref, 0
		if e.symbols[sym].phase == PhaseContinuous {
			f.populate(e, w)
		}
	}
}

func (f *flow) wander(e *Engine, w *walk) {
	if e.now >= w.until {
		w.anchor, w.until = w.ref, e.now+market.Timestamp(time.Minute)
	}
	if f.rng.IntN(20) == 0 {
		w.up = !w.up
	}
	if f.rng.IntN(8) != 0 {
		return
	}
	step := e.symbols[w.sym].c.Tick
	if !w.up {
		step = -step
	}
	bound, err := w.anchor.Bps(int64(f.cfg.DriftBpsPerMinute), false)
	if to := w.ref + step; err == nil && to <= w.anchor+bound && to >= w.anchor-bound {
		w.ref = to
		return
	}
	w.up = !w.up
}

// levelPrice returns the price that the flow quotes at level k, where 0 is the best.
func (f *flow) levelPrice(e *Engine, w *walk, side market.Side, k int) market.Price {
	tick := e.symbols[w.sym].c.Tick
	half := market.Price(f.cfg.SpreadTicks / 2)
	if side == market.Buy {
		return w.ref - (half+market.Price(k))*tick
	}
	return w.ref + (market.Price(f.cfg.SpreadTicks)-half+market.Price(k))*tick
}

// cross trades against the best opposite level, unless that could empty the side.
func (f *flow) cross(e *Engine, w *walk, side market.Side) bool {
	l := e.books[w.sym].of(side.Opposite())
	if len(l.levels) < 2 {
		return false
	}
	best := l.best()
	f.place(e, w, best.head.account, &order{side: side, typ: market.Limit, tif: market.IOC, px: best.px, qty: f.size(e, w)})
	return true
}

// rest adds an order at level k.
func (f *flow) rest(e *Engine, w *walk, side market.Side, k int) {
	f.place(e, w, nil, &order{side: side, typ: market.Limit, tif: market.Day, px: f.levelPrice(e, w, side, k), qty: f.size(e, w)})
}

// cancelStale cancels one background order that is outside the quoted price range, provided that
// the side has another level.
func (f *flow) cancelStale(e *Engine, w *walk, side market.Side) {
	l := e.books[w.sym].of(side)
	if len(l.levels) < 2 {
		return
	}
	worst, best := l.levels[0].head, l.best().head
	if l.better(f.levelPrice(e, w, side, f.cfg.Levels-1), worst.px) && worst.account.session == nil {
		e.finish(worst, StatusCancelled, "flow")
		return
	}
	if l.better(best.px, f.levelPrice(e, w, side, 0)) && best.account.session == nil {
		e.finish(best, StatusCancelled, "flow")
	}
}

// fill places an order on the side with fewer levels, or on the given side in a tie. It picks the
// first empty level, or else a random one. A level that exceeds four times the maximum order size
// loses its oldest order.
func (f *flow) fill(e *Engine, w *walk, side market.Side) {
	if o := side.Opposite(); len(e.books[w.sym].of(o).levels) < len(e.books[w.sym].of(side).levels) {
		side = o
	}
	l := e.books[w.sym].of(side)
	for k := range f.cfg.Levels {
		if _, ok := l.search(f.levelPrice(e, w, side, k)); !ok {
			f.rest(e, w, side, k)
			return
		}
	}
	k := f.rng.IntN(f.cfg.Levels)
	i, _ := l.search(f.levelPrice(e, w, side, k))
	if lv := l.levels[i]; lv.qty/4 > f.cfg.MaxQty && lv.head.account.session == nil {
		e.finish(lv.head, StatusCancelled, "flow")
	}
	f.rest(e, w, side, k)
}

func (f *flow) size(e *Engine, w *walk) market.Qty {
	c := e.symbols[w.sym].c
	low, high := max(f.cfg.MinQty, c.MinQty), min(f.cfg.MaxQty, c.MaxQty)
	if high <= low {
		return low
	}
	return low + market.Qty(f.rng.Int64N(int64((high-low)/c.Lot)+1))*c.Lot
}

// place submits o for a random participant, avoiding the excluded account if possible.
func (f *flow) place(e *Engine, w *walk, excluded *account, o *order) {
	first := len(e.accounts) - f.participants
	i := f.rng.IntN(f.participants)
	if e.accounts[first+i] == excluded {
		i = (i + 1) % f.participants
	}
	a := e.accounts[first+i]
	f.orders++
	o.cl0 = market.ClOrdID(flowPrefix + strconv.FormatUint(f.orders, 10))
	if _, why := e.validateOrder(a, o, e.symbols[w.sym].sym); why == "" {
		e.accept(a, o)
	}
}
