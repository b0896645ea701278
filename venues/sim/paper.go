package sim

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/slab"
	"github.com/failshut/failshut/market"
)

// PaperLatency is the default time between a strategy's decision to send an order and the order's
// arrival at the paper trading venue.
const PaperLatency = time.Millisecond

// earliest stands for "never" where 0 cannot, because a history may begin before 1970.
const earliest = market.Timestamp(math.MinInt64)

// Paper is a paper trading venue. It fills orders against recorded market data: order books,
// quotes, trades or bars. It has the same sessions, sequence numbers and audit log as [Engine], and
// sets Report.Paper. A request arrives at Request.Sent plus the configured latency. Paper remembers
// only the last Config.Store finished orders, and with [Paper.HistoryFeed] only those of the last
// hour. See docs/reference/fill-model.md for when and at what price orders fill.
//
// Paper implements Port through its Venue. Orders and market data must come from one goroutine.
// Without an Exchange actor, the caller must call Tick at the time that Next returns.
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
	trades  uint64
	history bool // market data comes from HistoryFeed

	decided  market.Timestamp   // when the request being processed was sent, or 0
	expiries []market.Timestamp // times of the pending timers for day orders
	finished []finishedOrder    // oldest first
	inBar    barMatch           // reused for each bar
}

// NewPaper returns a paper trading venue, which fills orders against recorded market data. cfg must
// not configure background order flow or trading phases. Use [Paper.List] to add instruments later.
func NewPaper(cfg Config, latency time.Duration, out Outlets) (*Paper, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("paper venue: %w", err)
	}
	if cfg.Flow != (FlowConfig{}) || latency < 0 {
		return nil, fmt.Errorf("paper venue: flow = %+v, latency = %v, want no simulated order flow and a latency of 0 or more", cfg.Flow, latency)
	}
	c := &paperCore{latency: market.Timestamp(latency), bySym: map[market.Symbol]*recordedBook{}}
	c.exchangeState = *newExchangeState(cfg, c)
	c.now, c.down = earliest, earliest
	for _, s := range c.sessions {
		s.arrival = earliest
	}
	c.paper, c.noLedger = true, out.Ledger == nil && out.Line == nil
	c.reportPointers = out.ReportPointers && !cfg.Broker.rewritesReports()
	if c.cfg.Calendar.Zone == nil {
		c.cfg.Calendar.Zone = time.UTC
	}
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
	d := c.bookOf(c.symbols[i].sym)
	d.sessions = c.cfg.Calendars[c.symbols[i].c.Instrument]
	c.books = append(c.books, d)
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
	var a *arrival
	switch in := in.(type) {
	case *arrival:
		a = in
	case Received:
		a = &arrival{Received: in}
	}
	switch {
	case a == nil:
		c.step(now, in)
	case c.open && !c.shut:
		c.scheduleArrival(now, a)
	default:
		c.step(now, a.Received)
	}
	return c.out
}

// Next implements Core.
func (c *paperCore) Next() (market.Timestamp, bool) { return c.timers.next() }

func (c *paperCore) clear() {
	c.out = c.out[:0]
}

// arrival is a request on its way to the venue.
type arrival struct {
	Received
	core    *paperCore
	session *session
	logon   uint64
	sent    market.Timestamp
}

var arrivals slab.Shared[arrival]

// takesArrivals reports whether Handle accepts an *arrival in place of its Received.
func (v *Venue) takesArrivals() bool {
	_, paper := v.core.(*paperCore)
	return paper && v.out.Inputs == nil
}

func (a *arrival) run() {
	if a.session.up && a.session.logons == a.logon { // otherwise the request was lost in a disconnect
		a.core.decided = a.sent
		a.core.receive(&a.Received)
		a.core.decided = 0
	}
	a.core, a.session = nil, nil // its slab may outlive the venue
}

// scheduleArrival delays a request by the latency, keeping each session's requests in order.
func (c *paperCore) scheduleArrival(now market.Timestamp, a *arrival) {
	r := &a.Received
	s := c.bySession.Get(r.Session)
	if s == nil || !s.up {
		c.receive(r) // rejects the request immediately
		return
	}
	sent := r.Request.Sent
	if sent == 0 || sent > now {
		sent = now
	}
	if c.exitsEntryBar(s, &r.Request) {
		c.receiveAtOnce(s, r, now)
		return
	}
	at := max(sent+c.latency, now, s.arrival)
	s.arrival, a.core, a.session, a.logon, a.sent = at, c, s, s.logons, sent
	c.timers.insert(timer{at, a})
	if at <= now {
		c.arrive(now + 1)
	}
}

// arrive runs the timers due strictly before t, each at its own time. An order therefore sees
// market data with the same timestamp as its arrival.
func (c *paperCore) arrive(t market.Timestamp) {
	for len(c.timers.list) > 0 && c.timers.list[0].at < t {
		due := c.timers.pop()
		c.now = max(c.now, due.at)
		due.run()
	}
}
