package sim

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/market"
)

// PaperLatency is the default time between a decision and its arrival at a paper venue.
const PaperLatency = time.Millisecond

// Paper is a venue that fills orders against recorded market data. It has the same sessions,
// sequence numbers and ledger as Engine, and sets Report.Paper. Its fill model is conservative:
//   - A request arrives one latency after Request.Sent.
//   - A marketable order trades at the displayed prices. Liquidity that it consumes is unavailable
//     until the level's next update.
//   - A resting order queues behind the displayed size. The queue ahead shrinks with trades at that
//     price and never exceeds the displayed size.
//   - A resting order is filled by volume beyond that queue or by trades through its price, never
//     by more than the traded volume.
//   - Nothing fills unless the book is live and in continuous trading: orders that may rest wait,
//     and others are cancelled. An order that arrives during a batch of updates waits for its end.
//
// Paper implements Port through its Venue. Orders and market data must come from one goroutine.
// Without an Exchange actor, the caller must call Tick whenever Next is due.
type Paper struct {
	*Venue
	core *paperCore
}

// paperCore is the state machine of a Paper.
type paperCore struct {
	exchangeState
	latency market.Timestamp
	books   []*recordedBook // by symbol
	bySym   map[market.Symbol]*recordedBook
	arrival map[SessionID]market.Timestamp // arrival time of each session's latest request
	halted  map[*recordedBook]bool         // books that are not in continuous trading
	trades  uint64
}

// NewPaper returns a paper venue. cfg must have no background flow or phases. Use List to add
// instruments later.
func NewPaper(cfg Config, latency time.Duration, out Outlets) (*Paper, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("paper venue: %w", err)
	}
	if cfg.Flow != (FlowConfig{}) || latency < 0 {
		return nil, fmt.Errorf("paper venue: flow = %+v, latency = %v, want no simulated order flow and a latency of 0 or more", cfg.Flow, latency)
	}
	c := &paperCore{latency: market.Timestamp(latency), bySym: map[market.Symbol]*recordedBook{}, arrival: map[SessionID]market.Timestamp{}}
	c.exchangeState = *newHouse(cfg, c)
	c.paper, c.halted = true, map[*recordedBook]bool{}
	if len(cfg.Phases) > 0 {
		return nil, fmt.Errorf("paper venue: %d phases of trading are scheduled, want none because the market data recording determines them", len(cfg.Phases))
	}
	if i := slices.IndexFunc(cfg.Faults, func(f Fault) bool { return f.Kind.needsEngine() }); i >= 0 {
		return nil, fmt.Errorf("paper venue: fault %q: kind = %q requires a matching engine", cfg.Faults[i].ID, cfg.Faults[i].Kind)
	}
	if slices.ContainsFunc(cfg.Faults, func(f Fault) bool { return f.Kind.needsCounterparty() }) {
		c.faultAccount = c.addAccount(flowPrefix + "0")
	}
	for i := range c.symbols {
		c.bind(i)
	}
	return &Paper{Venue: NewVenue(c, out), core: c}, nil
}

// List adds an instrument; call it before the first order for that instrument. It does nothing if
// the symbol is already listed.
func (p *Paper) List(c market.Contract) error {
	if err := c.Validate(); err != nil {
		return fmt.Errorf("paper venue: %w", err)
	}
	if _, ok := p.core.bySymbol[c.Instrument.Symbol()]; !ok {
		p.core.bind(p.core.list(c))
	}
	return nil
}

// bind associates symbol i with its recorded book.
func (c *paperCore) bind(i int) {
	c.books = append(c.books, c.bookOf(c.symbols[i].sym))
}

// bookOf returns the recorded book of a symbol, creating it if necessary.
func (c *paperCore) bookOf(sym market.Symbol) *recordedBook {
	d := c.bySym[sym]
	if d == nil {
		d = newRecordedBook()
		c.bySym[sym] = d
	}
	return d
}

// Step applies one input. Requests are delayed by the simulated latency.
func (c *paperCore) Step(now market.Timestamp, in Input) []Output {
	c.clear()
	c.arrive(now + 1)
	if r, ok := in.(Received); ok && c.open && !c.shut {
		c.scheduleArrival(now, r)
		return c.out
	}
	c.step(now, in)
	return c.out
}

// Next implements Core.
func (c *paperCore) Next() (market.Timestamp, bool) { return c.timers.next() }

func (c *paperCore) clear() {
	clear(c.out)
	c.out = c.out[:0]
}

// scheduleArrival delays a request by the latency, keeping each session's requests in order.
func (c *paperCore) scheduleArrival(now market.Timestamp, r Received) {
	s := c.bySession[r.Session]
	if s == nil || !s.up {
		c.receive(r) // rejects the request immediately
		return
	}
	sent := r.Request.Sent
	if sent == 0 || sent > now {
		sent = now
	}
	at := max(sent+c.latency, now, c.arrival[r.Session])
	c.arrival[r.Session] = at
	logon := s.logons
	c.timers.add(at, func() {
		if s.up && s.logons == logon { // otherwise the request was lost in a disconnect
			c.receive(r)
		}
	})
	if at <= now {
		c.arrive(now + 1)
	}
}

// arrive runs the timers due strictly before t, each at its own time. An order therefore sees
// market data with the same timestamp as its arrival.
func (c *paperCore) arrive(t market.Timestamp) {
	for len(c.timers.list) > 0 && c.timers.list[0].at < t {
		c.now = max(c.now, c.timers.list[0].at)
		run := c.timers.list[0].run
		c.timers.list = slices.Delete(c.timers.list, 0, 1)
		run()
	}
}

// enter matches, parks or cancels an acknowledged order, depending on the state of the book.
func (c *paperCore) enter(o *order) {
	if o.target != nil { // an injected fill bypasses the recorded book
		c.execute(o.target, o.qty, o.target.px, o.side)
		c.drop(o, "fault")
		return
	}
	d := c.books[o.sym]
	rests := o.typ == market.Limit && (o.tif == market.Day || o.tif == market.GTC)
	switch {
	case c.halted[d] && !rests:
		c.drop(o, "not trading")
	case c.matches(d):
		c.match(d, o)
	case d.synced || rests:
		d.parked = append(d.parked, o)
	default:
		c.drop(o, "book not live")
	}
}

// match fills o from the displayed levels, then queues or cancels the remainder.
func (c *paperCore) match(d *recordedBook, o *order) {
	other := d.of(o.side.Opposite())
	if o.tif != market.FOK || other.available(o) >= o.qty {
		c.takeFrom(other, o)
	}
	switch {
	case !o.status.Open():
	case o.typ == market.Market:
		c.drop(o, "market")
	case o.tif == market.IOC || o.tif == market.FOK:
		c.drop(o, o.tif.String())
	default:
		o.ahead = d.of(o.side).at(o.px)
		d.queue(o)
	}
}

// crosses reports whether o can trade at price px.
func (s *recordedSide) crosses(o *order, px market.Price) bool {
	return o.typ == market.Market || px == o.px || s.ahead(px, o.px)
}

// available returns how much of o could be filled.
func (s *recordedSide) available(o *order) market.Qty {
	var sum market.Qty
	for i := len(s.levels) - 1; i >= 0 && sum < o.qty && s.crosses(o, s.levels[i].px); i-- {
		sum += min(s.levels[i].qty-s.levels[i].taken, o.qty-sum)
	}
	return sum
}

func (c *paperCore) takeFrom(s *recordedSide, o *order) {
	for i := len(s.levels) - 1; i >= 0 && o.status.Open() && s.crosses(o, s.levels[i].px); i-- {
		l := &s.levels[i]
		if q := min(o.leaves(), l.qty-l.taken); q > 0 {
			l.taken += q
			c.execute(o, q, l.px, o.side)
		}
	}
}

// drop cancels and reports the remainder of an order.
func (c *paperCore) drop(o *order, why string) {
	c.finish(o, StatusCancelled, why)
	c.report(o, ExecCancelled, nil)
}

// remove deletes a finished order from its book.
func (c *paperCore) remove(o *order) { c.books[o.sym].drop(o) }

// cut does nothing, because paper orders are not part of the displayed quantity.
func (c *paperCore) cut(*order, market.Qty) {}

// move removes o from its book and calls change.
func (c *paperCore) move(o *order, change func()) {
	c.books[o.sym].drop(o)
	change()
}

// execute fills q of o at px and reports the fill.
func (c *paperCore) execute(o *order, q market.Qty, px market.Price, aggressor market.Side) {
	c.trades++
	c.tradeCount++
	c.fill(o, q, px)
	if !o.status.Open() {
		c.remove(o)
	}
	exec := c.execID()
	t := &TradeLine{ID: c.prefix + "T" + strconv.FormatUint(c.trades, 10), Sym: c.symbols[o.sym].sym, Qty: q, Px: px, Aggressor: aggressor}
	if o.side == market.Buy {
		t.Buy = party(o, exec)
	} else {
		t.Sell = party(o, exec)
	}
	c.line("trade", t)
	c.orderLine(o, "trade")
	c.exposure(o.account, o.sym)
	c.report(o, ExecTrade, func(r *Report) { r.ExecID, r.LastQty, r.LastPx = exec, q, px })
}

// changed updates queue positions after the displayed quantity at px changed to qty. complete marks
// the end of a batch, which releases parked orders.
func (c *paperCore) changed(d *recordedBook, side market.Side, px market.Price, qty market.Qty, complete, fresh bool) {
	for _, o := range *d.resting(side) {
		if o.px == px {
			o.ahead = min(o.ahead, qty)
		}
	}
	if !complete {
		return
	}
	if fresh { // the book was rebuilt, so every order goes to the back of its queue
		for _, list := range d.rest {
			for _, o := range list {
				o.ahead = d.of(o.side).at(o.px)
			}
		}
	}
	c.release(d)
}

// matches reports whether an order can execute against d now.
func (c *paperCore) matches(d *recordedBook) bool { return d.synced && !d.inBatch && !c.halted[d] }

// release matches the parked orders of d, if it can trade.
func (c *paperCore) release(d *recordedBook) {
	if !c.matches(d) {
		return
	}
	parked := d.parked
	d.parked = nil
	for _, o := range parked {
		c.match(d, o)
	}
}

// dropImmediate cancels the parked orders of d that may not rest.
func (c *paperCore) dropImmediate(d *recordedBook, why string) {
	for _, o := range slices.Clone(d.parked) {
		if o.typ == market.Market || o.tif == market.IOC || o.tif == market.FOK {
			c.drop(o, why)
		}
	}
}

// printed applies a recorded trade to the resting orders, filling at most qty per side. A trade
// through an order's price fills it directly. A trade at its price first consumes the queue ahead,
// and is ignored if the aggressor was on the order's own side.
func (c *paperCore) printed(d *recordedBook, px market.Price, qty market.Qty, aggressor market.Side) {
	for _, side := range [2]market.Side{market.Buy, market.Sell} {
		s, used := d.of(side), market.Qty(0)
		for _, o := range slices.Clone(*d.resting(side)) {
			through := s.ahead(o.px, px)
			if !through && (o.px != px || aggressor == side) {
				continue
			}
			avail := qty - used
			if !through {
				avail -= min(o.ahead, avail)
				o.ahead -= min(o.ahead, qty)
			}
			if q := min(o.leaves(), avail); q > 0 {
				used += q
				c.execute(o, q, o.px, side.Opposite())
			}
		}
	}
}
