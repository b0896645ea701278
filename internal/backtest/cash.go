package backtest

import (
	"errors"
	"slices"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// cashAccount decides whether the capital of a backtest can pay for an order. There is no leverage:
// the value of all positions, long and short, and of the orders that may add to them must not
// exceed cash plus the net value of the positions. All accounts of a node share it, at all venues.
type cashAccount struct {
	cash     market.Notional
	holdings []holding      // by contract
	active   map[int]bool   // contracts with a position or an order
	admitted []workingOrder // accepted by the venue, whose report is on its way
	working  map[market.ClOrdID]workingOrder
}

type holding struct {
	contract         market.Contract // in the base currency
	rate             market.Factor   // of its own currency
	fees             market.Fees     // of its venue
	price            market.Price
	pos, buys, sells market.Qty
}

type workingOrder struct {
	contract int
	side     market.Side
	leaves   market.Qty
}

func newCashAccount(cash market.Notional, plan *nodeplan.Plan) (*cashAccount, error) {
	currencies, fees := plan.Risk.Controls.Currencies, map[market.Venue]market.Fees{}
	for _, v := range plan.Venues {
		fees[v.Venue] = v.Fees
	}
	a := &cashAccount{cash: cash, active: map[int]bool{}, working: map[market.ClOrdID]workingOrder{}}
	for _, c := range plan.Contracts {
		h := holding{contract: c, rate: market.One, fees: fees[c.Instrument.Venue()]}
		if currencies.Base != "" && c.Currency != currencies.Base {
			var err error
			if h.contract, err = currencies.Convert(c); err != nil {
				return nil, err
			}
			h.rate = currencies.Rates[c.Currency]
		}
		a.holdings = append(a.holdings, h)
	}
	return a, nil
}

// worst returns the largest position that the working orders can lead to.
func (h *holding) worst() market.Qty { return max(h.pos+h.buys, h.sells-h.pos) }

// admit reserves an order, or reports that it cannot be paid for at the latest prices. An order
// that cannot enlarge the position is always admitted.
func (a *cashAccount) admit(contract int, side market.Side, qty market.Qty, limit market.Price) bool {
	h, o := &a.holdings[contract], workingOrder{contract, side, qty}
	before := h.worst()
	a.reserve(o, qty)
	if more := h.worst() - before; more > 0 && !a.covers(h, o, more, limit) {
		a.reserve(o, -qty)
		return false
	}
	a.admitted = append(a.admitted, o)
	return true
}

func (a *cashAccount) covers(h *holding, o workingOrder, more market.Qty, limit market.Price) bool {
	free, failed := a.cash, false
	add := func(n market.Notional, err error) {
		sum, errSum := free.Add(n)
		free, failed = sum, failed || errors.Join(err, errSum) != nil
	}
	for n := range a.active { // the sum is exact, so the order does not matter
		x := &a.holdings[n]
		add(market.Worth(x.price, x.pos-x.worst(), x.contract.Multiplier, false))
	}
	if o.side == market.Buy && limit > 0 && limit < h.price {
		add(market.Worth(h.price-limit, more, h.contract.Multiplier, false))
	}
	fee, err := h.fees.On(h.contract, h.price, o.leaves, false)
	return !failed && err == nil && free.Cmp(fee) >= 0
}

func (a *cashAccount) reserve(o workingOrder, by market.Qty) {
	h := &a.holdings[o.contract]
	if o.side == market.Buy {
		h.buys += by
	} else {
		h.sells += by
	}
	if h.pos == 0 && h.buys == 0 && h.sells == 0 {
		delete(a.active, o.contract)
	} else {
		a.active[o.contract] = true
	}
}

// apply books a fill and follows the open quantity of the order.
func (a *cashAccount) apply(contract int, e *orders.Event) {
	if e.Kind == orders.EventFill {
		h, by := &a.holdings[contract], e.LastQty*market.Qty(e.Side.Sign())
		// The gate closes long before these amounts can overflow.
		cost, _ := market.Worth(e.LastPx, by, h.contract.Multiplier, by > 0)
		fee, _ := e.Fee.Share(market.Qty(h.rate), market.Unit, true)
		cost, _ = cost.Plus(fee)
		a.cash, _ = a.cash.Minus(cost)
		h.pos += by
	}
	o, known := a.working[e.Order]
	if !known {
		n := slices.IndexFunc(a.admitted, func(o workingOrder) bool { return o.contract == contract && o.side == e.Side })
		if e.Kind != orders.EventAccepted || n < 0 {
			return
		}
		o = a.admitted[n]
		a.admitted = slices.Delete(a.admitted, n, n+1)
	}
	if e.Kind == orders.EventRefused || e.Kind == orders.EventUnsent || e.Kind == orders.EventRepeated {
		return // about a request, not the order
	}
	a.reserve(o, e.Leaves-o.leaves)
	if o.leaves = e.Leaves; o.leaves == 0 {
		delete(a.working, e.Order)
	} else {
		a.working[e.Order] = o
	}
}

// credit adds an amount in a contract's currency, such as a dividend, to the cash of a strategy.
func (r *runner) credit(name string, contract int, amount market.Notional) (err error) {
	if to, currency := r.plan.Risk.Controls.Currencies, r.plan.Contracts[contract].Currency; to.Base != "" && currency != to.Base {
		if amount, err = amount.Share(market.Qty(to.Rates[currency]), market.Unit, false); err != nil {
			return err
		}
	}
	if a := r.follower.cash; a != nil {
		if a.cash, err = a.cash.Add(amount); err != nil {
			return err
		}
	}
	return r.node.Credit(name, amount)
}
