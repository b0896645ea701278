package node

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/risk"
)

// OrderEvent is an order event together with its account.
type OrderEvent struct {
	Account market.Account
	Event   *orders.Event // must not be modified
}

// onOrderEvent forwards an order event to the strategy that placed the order. The order manager
// calls it.
func (a *Account) onOrderEvent(e *orders.Event) {
	n := a.n
	n.Monitor.OrderEvent(a.plan.Account, e)
	a.countRefusal(e)
	a.informBoard(e) // before the strategy can react
	if f := n.hooks.Order; f != nil {
		f(OrderEvent{a.plan.Account, e})
	}
	requested := e.Status == orders.StatusCanceled && e.Reason == orders.ReasonNone // to move it, or to make way
	if e.Retained && e.Kind == orders.EventClosed && !requested {
		n.log.Warn("a protective stop has ended; it is placed again if its position stays open", "event", "stop", "account", a.plan.Account, "order", e.Order, "code", string(e.Reason))
	}
	if Flattens(e.Cause) {
		a.flattenEvent(e)
	} else {
		n.strategies.OrderEvent(a.plan.Account, e)
	}
	n.notifyChange()
}

// informBoard tells the quote board what e shows about the market; see feeds.Quote.LaterTrade.
func (a *Account) informBoard(e *orders.Event) {
	n := a.n
	switch {
	case e.Replay || e.Takeover:
	case e.Kind == orders.EventFill && !e.IsFee() && !n.env.Backtest:
		now := n.Now()
		n.Board.NoteFill(e.Instrument, e.LastPx, cmp.Or(e.Time, market.Timestamp(now.Wall)), now.Mono)
	case e.StopPrice != 0 && (e.Status == orders.StatusRejected || e.Kind == orders.EventReplaceRejected):
		n.Board.DropLaterTrade(e.Instrument) // the stop may have been passed after all, so the quote decides
	}
}

func (a *Account) events() orders.Events {
	return orders.Events{
		Sent: func(n orders.New, _ risk.Reading) {
			if f := a.n.hooks.Sent; f != nil {
				f(a.plan.Account, n)
			}
		},
		CloseStep: func(id market.ClOrdID, _ string) {
			if f := a.n.hooks.Cancelling; f != nil {
				f(a.plan.Account, id)
			}
		},
		ReconcileDone: func(differences int, _ time.Duration) {
			a.n.log.Info("account reconciled with the venue", "event", "reconcile", "account", a.plan.Account, "differences", differences)
			a.n.notifyChange()
		},
		Flag: func(f orders.Flag, e orders.Event) {
			a.n.log.Warn("unexpected execution report", "event", "flag", "account", a.plan.Account, "order", e.Order, "code", f.String())
		},
		Throttled:  a.n.hooks.Throttled,
		Unrecorded: a.unrecorded,
		Unknown: func(e orders.Event) {
			a.n.log.Warn("order state is unknown", "event", "unknown", "account", a.plan.Account, "order", e.Order)
		},
		FeeIgnored: func(r orders.Report) {
			a.n.log.Warn("cannot use the fee that the venue reported; estimating it from venues[].fees", "event", "fee",
				"account", a.plan.Account, "order", r.ID, "fee", r.Fee.String(), "currency", r.FeeCurrency)
		},
		Survived: func(e orders.Event) {
			a.n.log.Warn("order was not cancelled on disconnect", "event", "survived", "account", a.plan.Account, "order", e.Order)
		},
		Breaker: func(from, to resilience.State) {
			a.n.log.Warn("circuit breaker for venue status requests changed state", "event", "breaker", "account", a.plan.Account, "from", from.String(), "code", to.String())
		},
		Break: func(m risk.Mode, differ int) {
			a.n.log.Warn("drop copy reconciliation status changed", "event", "break", "account", a.plan.Account, "code", m.String(), "orders", differ)
		},
		LinkState: a.linkChanged,
	}
}

// opened starts the account's replication. After a restart of the order manager it also reloads the
// strategies, because its previous incarnation may have journaled events that it never delivered.
func (a *Account) opened(epoch uint64) {
	a.reported.Store(nil) // it was derived from the executions of the previous order manager
	a.n.verifyAccounts()  // the Raft log may have arrived while the order manager could receive nothing
	if a.replica != nil {
		a.replica.start()
	}
	if epoch > 1 {
		a.n.strategies.InvalidateAll(a.ID(), a.restartCause())
	}
	a.n.failures.forget(a.supervisorPath())
}

func (a *Account) supervisorPath() string { return string(ActorPath(VenuesPath, string(a.ID()))) }

// restartCause returns why the order manager has restarted, as the cause of its strategies' restarts.
func (a *Account) restartCause() string {
	if path := a.n.failures.below(a.supervisorPath()); path != "" {
		return afterFailureOf(path)
	}
	return "after a restart of " + a.supervisorPath()
}

func afterFailureOf(actor string) string { return "after a failure of " + actor }

// positionsChecked logs a change in the result of the position check.
func (a *Account) positionsChecked(c orders.PositionCheck) {
	log := a.n.log.With("event", "positions", "account", a.plan.Account, "code", string(c.State))
	for _, p := range c.Mismatches {
		log.Error("this node's position differs from the venue's", "instrument", p.Instrument.String(), "own", p.Own.String(), "venue", p.Venue.String())
	}
	if len(c.Mismatches) == 0 {
		log.Info("result of comparing positions with the venue", "why", c.Why)
	}
	a.n.notifyChange()
}

// adjusted logs a position adjustment, or passes a split to the strategies.
func (a *Account) adjusted(v orders.Adjustment) {
	if v.NewShares == 0 {
		a.n.log.Warn("position adjusted", "event", "positions", "account", a.plan.Account, "instrument", v.Instrument.String(),
			"strategy", v.Strategy, "qty", v.Qty.String(), "by", v.By, "why", v.Why)
		return
	}
	a.n.strategies.RestartForSplit(a.ID(), v, a.n.Tree())
}

// allRefusedAfter is the threshold of the alert FailshutOrdersRefused.
const allRefusedAfter = 5

// Refusals counts the new orders of one strategy in one account that the node or the venue has refused
// since the process started.
type Refusals struct {
	Strategy   string            `json:"strategy"`
	Total      uint64            `json:"total"`
	InARow     int64             `json:"in_a_row"` // as the metric failshut_strategy_refused_in_a_row
	LastAt     market.Timestamp  `json:"last_at"`
	LastCode   string            `json:"last_code"`
	AllRefused bool              `json:"all_refused"`
	ByCode     map[string]uint64 `json:"by_code"`
}

// refusalCounts holds an account's Refusals by strategy.
type refusalCounts struct {
	mu sync.Mutex
	of map[string]*Refusals
}

// countRefusal counts an order event if it refuses a new order.
func (a *Account) countRefusal(e *orders.Event) {
	refused := e.Kind == orders.EventRefused && e.Order == "" && e.Instrument.Valid() || e.Kind == orders.EventRejected
	if refused && !e.Replay && e.Strategy != "" {
		a.refused(e.Strategy, string(e.Reason), 1)
	}
}

func (a *Account) refused(strategy, code string, count uint64) {
	c, now := &a.refusals, market.Timestamp(a.n.Now().Wall)
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.of[strategy]
	if r == nil {
		if c.of == nil {
			c.of = map[string]*Refusals{}
		}
		r = &Refusals{Strategy: strategy, ByCode: map[string]uint64{}}
		c.of[strategy] = r
	}
	r.Total, r.LastAt, r.LastCode = r.Total+count, now, code
	r.ByCode[code] += count
}

// Refusals returns the counts of the strategies that have had an order refused, sorted by name.
func (a *Account) Refusals() []Refusals {
	c := &a.refusals
	c.mu.Lock()
	defer c.mu.Unlock()
	out := make([]Refusals, 0, len(c.of))
	for _, r := range c.of {
		row := *r
		row.ByCode, row.InARow = maps.Clone(r.ByCode), a.n.Monitor.RefusedInARow(r.Strategy, a.ID())
		row.AllRefused = row.InARow >= allRefusedAfter
		out = append(out, row)
	}
	slices.SortFunc(out, func(x, y Refusals) int { return cmp.Compare(x.Strategy, y.Strategy) })
	return out
}
