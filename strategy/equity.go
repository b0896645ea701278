package strategy

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
)

// ErrUnknownEquity is wrapped by the errors of [Context.Equity] and [Context.Cash], which name the
// cause.
var ErrUnknownEquity = blotter.ErrUnknownEquity

// Funds gives a strategy what it needs to compute its equity and cash. With the zero value, both are
// unknown.
type Funds struct {
	// Capital is called for each request for the equity or the cash, and must not block.
	Capital func() (Capital, error)
	// Margins holds the amount that one contract ties up, for the instruments that are not paid for
	// in full.
	Margins map[market.Instrument]market.Notional
	// Currencies converts PnL. With the zero value, all contracts must have one currency.
	Currencies risk.Currencies
	// CashOnly holds the venues that lend no money, so that weights cannot borrow there.
	CashOnly map[market.Venue]bool
	// MinPurchase holds the smallest value of a purchase, for the venues that exempt sales.
	MinPurchase map[market.Venue]market.Notional
}

// Capital is a strategy's share of its accounts, without the results of its own executions.
type Capital struct {
	Cash     market.Notional
	Holdings market.Notional // value of the holdings that belong to no strategy
	Unpriced error           // why Holdings is unknown
}

// Equity returns the strategy's cash plus the value of its positions, after fees. It includes every
// fill that [Context.Position] includes. Positions are valued at the middle of the quote, or on bars
// at the closes of all bars that have ended.
//
// If the amount is unknown or out of date, or a position has no price, the error wraps
// [ErrUnknownEquity] and names the cause. See docs/guides/equity.md for its sources.
func (c *Context) Equity() (market.Notional, error) {
	if !c.valid() {
		return market.Notional{}, ErrKept
	}
	return c.shell().equity.Value(c.shell().run.Reading(), true)
}

// Cash is like [Context.Equity], but without the value of the positions. It is negative if money is
// borrowed. It includes the proceeds of short sales, and is not reduced by open orders. A position in
// an instrument with a margin takes only that margin from it, and adds its unrealised PnL.
func (c *Context) Cash() (market.Notional, error) {
	if !c.valid() {
		return market.Notional{}, ErrKept
	}
	return c.shell().equity.Cash(c.shell().run.Reading())
}

// Unrealised returns the unrealised PnL of the strategy's position in i, in the contract's currency
// and before fees. It uses the same price as [Context.Equity], and returns an error if there is none.
func (c *Context) Unrealised(i market.Instrument) (market.Notional, error) {
	if !c.valid() {
		return market.Notional{}, ErrKept
	}
	return c.shell().equity.Unrealised(i)
}

// ReasonCash is the OrderEvent.Reason of a [KindRemainder] event that reports the part of a purchase
// by weight that the cash did not cover.
const ReasonCash = "CASH"
