package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// An account's capital is what it holds apart from the executions of its strategies: its starting
// cash, deposits, dividends and other holdings. Each strategy adds its own executions to its share,
// so a fill never changes the capital, and cannot be counted twice.

// missedChecks is the number of position check intervals after which a venue's figure is too old.
const missedChecks = 4

// reportedCapital is the capital according to the venue. It is immutable.
type reportedCapital struct {
	cash   market.Notional
	assets []orders.Position
	at     int64 // monotonic time at which the venue last confirmed it
	known  bool
	err    error // why the latest report was not used
}

// fundsOf returns the source of a strategy's equity and cash.
func (n *Node) fundsOf(p *nodeplan.StrategyPlan, credits *atomic.Pointer[market.Notional]) strategy.Funds {
	f := strategy.Funds{Margins: n.plan.Margins(), CashOnly: map[market.Venue]bool{}, MinPurchase: map[market.Venue]market.Notional{}}
	for _, name := range p.Accounts() {
		a := n.AccountOf(name)
		if a.isSpot() {
			f.CashOnly[a.venue.Venue] = true
		}
		if least := a.venue.Traits.MinPurchase; !least.IsZero() {
			f.MinPurchase[a.venue.Venue] = least
		}
	}
	if n.plan.Converted {
		f.Currencies = n.plan.Risk.Controls.Currencies
	}
	share, err := n.plan.AllocationOf(p)
	accounts := p.Accounts()
	f.Capital = func() (sum strategy.Capital, _ error) {
		if err != nil {
			return sum, err
		}
		for _, name := range accounts {
			c, err := n.AccountOf(name).capital()
			if err != nil {
				return sum, fmt.Errorf("account %s: %w", name, err)
			}
			var m arithmetic
			sum.Cash = m.add(sum.Cash, m.check(c.Cash.Share(market.Qty(share), market.Unit, false)))
			sum.Holdings = m.add(sum.Holdings, m.check(c.Holdings.Share(market.Qty(share), market.Unit, false)))
			sum.Unpriced = cmp.Or(sum.Unpriced, c.Unpriced)
			if m.err != nil {
				return sum, m.err
			}
		}
		var err error
		sum.Cash, err = sum.Cash.Add(*credits.Load())
		return sum, err
	}
	return f
}

// capital returns the account's capital, or the reason why it is unknown.
func (a *Account) capital() (c strategy.Capital, err error) {
	cash, assets, err := a.cashAndAssets()
	return a.n.valueCapital(cash, assets), err
}

// cashAndAssets returns the parts of the capital. The caller must not change the assets.
func (a *Account) cashAndAssets() (cash market.Notional, assets []orders.Position, err error) {
	if !a.plan.Cash.IsZero() {
		if number := a.takeover(); number > a.plan.CashTakeover {
			return cash, nil, fmt.Errorf("its journal may lack executions since a restore or a takeover without a current copy; "+
				"correct accounts[].cash, and set cash_takeover to %d", number)
		}
		own := a.configuredCapital()
		return own.cash, own.assets, own.err
	}
	r := a.reported.Load()
	if err := a.checkReported(r); err != nil {
		return cash, nil, err
	}
	return r.cash, r.assets, nil
}

func (n *Node) valueCapital(cash market.Notional, assets []orders.Position) strategy.Capital {
	c, m := strategy.Capital{Cash: cash}, arithmetic{}
	for _, held := range assets {
		c.Holdings = m.add(c.Holdings, m.check(n.valueOf(held)))
	}
	c.Unpriced = m.err
	return c
}

// configuredCapital is the configured cash after the executions that belong to no configured
// strategy, such as those of a strategy that was renamed. It is immutable.
type configuredCapital struct {
	of     *orders.Blotter
	cash   market.Notional
	assets []orders.Position
	err    error
}

func (a *Account) configuredCapital() *configuredCapital {
	b := a.Blotter()
	if last := a.configured.Load(); last != nil && last.of == b {
		return last
	}
	c, m := &configuredCapital{of: b, cash: a.plan.Cash}, arithmetic{}
	for i := range b.Positions {
		row := &b.Positions[i]
		if a.hasStrategy(row.Strategy) {
			continue
		}
		c.cash = m.add(c.cash, a.n.proceeds(&m, row))
		if qty := row.Inventory.Qty(); qty != 0 {
			c.assets = append(c.assets, orders.Position{Instrument: row.Instrument, Qty: qty})
		}
	}
	c.err = m.err
	a.configured.Store(c)
	return c
}

// checkReported returns an error unless r, which may be nil, is current.
func (a *Account) checkReported(r *reportedCapital) error {
	every, status := a.n.plan.Orders.PositionCheck, a.Status()
	switch {
	case every == 0:
		return errors.New("orders.position_check is 0s, so the venue is not asked for its cash; turn it on, or set accounts[].cash")
	case status.Session == "down":
		return errors.New("the venue is not connected")
	case status.PositionCheck.State == orders.PositionsMismatch:
		return errors.New("the venue reports other positions than this node has")
	case r == nil:
		return errors.New("the venue has not reported its cash; if it never does, set accounts[].cash")
	case !r.known:
		return r.err
	}
	if age := time.Duration(a.n.Now().Mono - r.at); age > missedChecks*every {
		return fmt.Errorf("the venue's cash was last confirmed %v ago: %w", age.Round(time.Second), cmp.Or(r.err, errNoReport))
	}
	return nil
}

var (
	errNoReport = errors.New("no report has arrived since")
	errMoving   = errors.New("orders filled while the venue reported its cash")
)

// valueOf returns the value of a quantity at the middle of its quote.
func (n *Node) valueOf(p orders.Position) (market.Notional, error) {
	price, ok := n.midPrice(p.Instrument)
	c, listed := n.Catalogue().Contract(p.Instrument)
	if !ok || !listed {
		return market.Notional{}, unpriced(p)
	}
	return c.Worth(price, p.Qty, false)
}

func unpriced(p orders.Position) error {
	return fmt.Errorf("the account holds %s of %s, which has no live price", p.Qty, p.Instrument)
}

// balanceReported derives the capital from the venue's cash. The order manager calls it.
func (a *Account) balanceReported(b orders.BalanceCheck) {
	last := cmp.Or(a.reported.Load(), &reportedCapital{})
	next, err := a.capitalIn(&b)
	if err == nil && len(b.Doubt) > 0 {
		if !last.known || !a.explains(b.Doubt, last.cash, next.cash) {
			err = errMoving
		}
		next = *last // at best, the report confirms the last figure
	}
	if err != nil {
		next = *last
	} else {
		next.at, next.known = a.n.Now().Mono, true
	}
	next.err = err
	a.reported.Store(&next)
}

// capitalIn takes the executions of the account's strategies out of the venue's figure.
func (a *Account) capitalIn(b *orders.BalanceCheck) (reportedCapital, error) {
	if b.Err != nil {
		return reportedCapital{}, b.Err
	}
	for _, c := range a.n.plan.Contracts {
		if c.Instrument.Venue() == a.venue.Venue && c.Currency != b.Currency {
			return reportedCapital{}, fmt.Errorf("the venue's cash is in %s and %s is traded in %s, want one currency", b.Currency, c.Instrument, c.Currency)
		}
	}
	r, m := reportedCapital{cash: b.Cash, assets: slices.Clone(b.Assets)}, arithmetic{}
	for i := range b.Own {
		if row := &b.Own[i]; a.hasStrategy(row.Strategy) {
			r.cash = m.check(r.cash.Sub(a.n.proceeds(&m, row)))
		} else if qty := row.Inventory.Qty(); qty != 0 {
			r.assets = append(r.assets, orders.Position{Instrument: row.Instrument, Qty: qty})
		}
	}
	return r, m.err
}

func (a *Account) hasStrategy(name string) bool {
	s, ok := a.n.plan.Strategy(name)
	return ok && s.Trades(a.plan.Account)
}

// proceeds returns what the executions of a row have added to the cash.
func (n *Node) proceeds(m *arithmetic, row *orders.PositionRow) market.Notional {
	c, _ := n.Catalogue().Contract(row.Instrument)
	factor := cmp.Or(c.Multiplier, market.One)
	spent := m.add(m.check(row.Inventory.Cost(factor)), m.check(row.Fees, row.Err))
	return m.check(m.check(row.Inventory.Realised(factor)).Sub(spent))
}

// explains reports whether the quantities in doubt are worth enough to account for the difference
// between two figures. They count twice, which covers fees and price changes.
func (a *Account) explains(doubt map[market.Instrument]market.Qty, was, is market.Notional) bool {
	var m arithmetic
	var room market.Notional
	for i, qty := range doubt {
		value := m.check(m.check(a.n.valueOf(orders.Position{Instrument: i, Qty: qty})).Abs())
		room = m.add(room, m.add(value, value))
	}
	gap := m.check(m.check(is.Sub(was)).Abs())
	return m.err == nil && gap.Cmp(room) <= 0
}

// Funds returns the account's equity and cash, with the positions of b at the prices that Marks has
// returned for it. Each is nil if it is unknown, and the error then names the cause.
func (a *Account) Funds(b *orders.Blotter, marks []Mark) (equity, cash *market.Notional, err error) {
	own, assets, err := a.cashAndAssets()
	if err = cmp.Or(err, b.Partial); err != nil {
		return nil, nil, err
	}
	c := strategy.Capital{Cash: own}
	var paid, held arithmetic
	for _, p := range assets {
		c.Holdings = held.add(c.Holdings, held.check(a.valueAsset(p, b, marks)))
	}
	currency := ""
	for i := range b.Positions {
		row := &b.Positions[i]
		if !a.hasStrategy(row.Strategy) {
			continue
		}
		k, _ := a.n.Catalogue().Contract(row.Instrument)
		if currency = cmp.Or(currency, k.Currency); k.Currency != "" && k.Currency != currency {
			return nil, nil, fmt.Errorf("the account has traded in %s and %s, want one currency", currency, k.Currency)
		}
		c.Cash = paid.add(c.Cash, a.n.proceeds(&paid, row))
		qty := row.Inventory.Qty()
		if qty == 0 {
			continue
		}
		value, err := a.n.valueAt(marks[i], orders.Position{Instrument: row.Instrument, Qty: qty})
		if margin := a.venue.Costs[row.Instrument.Symbol()].Margin; !margin.IsZero() {
			tied := paid.check(margin.Share(max(qty, -qty), market.Unit, true))
			c.Cash, value = paid.check(paid.add(c.Cash, paid.check(value, err)).Sub(tied)), tied
		}
		c.Holdings = held.add(c.Holdings, held.check(value, err))
	}
	if paid.err != nil {
		return nil, nil, paid.err
	}
	total := held.add(c.Cash, c.Holdings)
	if held.err != nil {
		return nil, &c.Cash, held.err
	}
	return &total, &c.Cash, nil
}

// valueAsset values a holding of no configured strategy: at its mark if b has it as a position, and
// otherwise, like an opening balance, at the middle of its quote.
func (a *Account) valueAsset(p orders.Position, b *orders.Blotter, marks []Mark) (market.Notional, error) {
	for i := range b.Positions {
		row := &b.Positions[i]
		if row.Instrument == p.Instrument && row.Inventory.Qty() == p.Qty && !a.hasStrategy(row.Strategy) {
			return a.n.valueAt(marks[i], p)
		}
	}
	return a.n.valueOf(p)
}

// arithmetic keeps the first error of a series of calculations.
type arithmetic struct{ err error }

func (m *arithmetic) check(n market.Notional, err error) market.Notional {
	m.err = cmp.Or(m.err, err)
	return n
}

func (m *arithmetic) add(a, b market.Notional) market.Notional { return m.check(a.Add(b)) }
