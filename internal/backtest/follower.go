package backtest

import (
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// follower passes prices and fills to the Observer and the cash account.
type follower struct {
	observer Observer     // may be nil
	cash     *cashAccount // may be nil
	plan     *nodeplan.Plan
	now      func() market.Timestamp
	kindOf   func(exec string) fillKind
	index    map[market.Instrument]int // into plan.Contracts
	filled   int                       // that of the last fill
	barStart []market.Timestamp        // of each contract's latest bar; noTime without bars
	latest   []market.Timestamp        // of each contract's last mark or fill
}

const noTime market.Timestamp = math.MinInt64

func newFollower(s *Settings, plan *nodeplan.Plan, now func() market.Timestamp) (f *follower, err error) {
	f = &follower{observer: s.Observer, plan: plan, now: now, index: map[market.Instrument]int{}}
	for n, c := range plan.Contracts {
		f.index[c.Instrument], f.barStart = n, append(f.barStart, noTime)
	}
	f.latest = slices.Clone(f.barStart)
	if s.Cash.Sign() > 0 {
		f.cash, err = newCashAccount(s, plan)
	}
	return f, err
}

func (f *follower) needsPrices() bool { return f.observer != nil || f.cash != nil }

func (f *follower) start() {
	if f.observer != nil {
		f.observer.Start(f.plan.Contracts, f.plan.Risk.Controls.Currencies)
	}
}

func (f *follower) mark(at market.Timestamp, contract int, price market.Price) {
	if f.cash != nil {
		f.cash.mark(contract, price)
	}
	if f.observer != nil {
		f.latest[contract] = at
		f.observer.Mark(at, contract, price)
	}
}

func (f *follower) order(a market.Account, e *orders.Event) {
	if f.cash != nil && (f.cash.budgets != nil || f.cash.hasSales()) {
		f.cash.apply(e)
	}
	if f.observer == nil || e.Kind != orders.EventFill || e.IsFee() {
		return
	}
	if e.Instrument != f.plan.Contracts[f.filled].Instrument {
		f.filled = f.index[e.Instrument]
	}
	n, kind := f.filled, f.kindOf(e.Exec)
	at := f.barStart[n]
	if at == noTime {
		at = f.now()
	} else if kind.atClose {
		at = f.closeAfter(e.Instrument, at)
	}
	f.latest[n] = max(f.latest[n], at)
	f.observer.Fill(Fill{
		Time: f.latest[n], Contract: n, Instrument: e.Instrument, Strategy: e.Strategy, Account: a, Order: e.Order,
		Side: e.Side, Qty: e.LastQty - e.FeeQty, Price: e.LastPx, Fee: e.Fee, Maker: kind.maker, InCoins: e.FeeQty != 0,
	})
}

// closeAfter returns the time of the close in the bar of i that began at start and has just ended. A
// close at the start of the next trading day becomes the second before, so that it keeps its date.
func (f *follower) closeAfter(i market.Instrument, start market.Timestamp) market.Timestamp {
	end := f.now().Time()
	at, sessions := end, f.plan.Calendars[i]
	if sessions != nil {
		for _, s := range sessions.Sessions(start.Time(), end) {
			if !s.End().After(end) {
				at = s.End()
			}
		}
	}
	if _, trading := sessions.Trading(at); trading {
		at = at.Add(-time.Second)
	}
	return market.StampOf(at)
}

// marks is the feed sink through which a recording's prices reach a follower.
type marks struct {
	feeds.Discard
	follower *follower
}

// Quote marks the instrument at the middle of a live, two-sided quote.
func (m marks) Quote(q feeds.Quote) {
	if q.State == feeds.Live && q.Bid.Qty > 0 && q.Ask.Qty > 0 {
		m.mark(q.Instrument, middle(q.Bid.Price, q.Ask.Price))
	}
}

// Trade marks the instrument at the trade's price.
func (m marks) Trade(t feeds.Trade) { m.mark(t.Instrument, t.Price) }

func (m marks) mark(i market.Instrument, price market.Price) {
	if n, traded := m.follower.index[i]; traded {
		m.follower.mark(m.follower.now(), n, price)
	}
}

func middle(bid, ask market.Price) market.Price { return bid + (ask-bid)/2 }

// progressEvery is the number of rows or packets between reports of progress.
const progressEvery = 4096

// progress reports the share of the rows or packets that has been read.
type progress struct {
	report      func(done float64) // may be nil
	read, total int64
}

func (p *progress) step() {
	if p.read++; p.read%progressEvery == 0 && p.report != nil {
		p.report(min(1, float64(p.read)/float64(max(1, p.total))))
	}
}
