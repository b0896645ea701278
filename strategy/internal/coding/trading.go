package coding

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// This file codes the types of packages risk, orders and market that several components store.

// Cause codes an order's idempotency key. The zero key takes one byte.
func (c *Coder) Cause(v *risk.Cause) {
	if c.Present(*v != risk.Cause{}) {
		c.Fixed(v[:])
	}
}

// Intent codes a request to the order manager. It omits the timestamps, Paced and Bounds, which the
// strategy does not choose, and the fields that a strategy's requests never have.
func (c *Coder) Intent(in *risk.Intent) {
	c.Cause(&in.Cause)
	Text(c, &in.Account)
	c.Instrument(&in.Instrument)
	Number(c, &in.Side)
	Number(c, &in.Type)
	Number(c, &in.TIF)
	Number(c, &in.Qty)
	Number(c, &in.Price)
	Number(c, &in.StopPrice)
	Number(c, &in.TakeProfit)
	for _, flag := range [...]*bool{
		&in.PostOnly, &in.ReduceOnly, &in.Short, &in.Confirm, &in.Marketable, &in.LiftStops, &in.Trim,
	} {
		c.Bool(flag)
	}
	if c.Version.AtLeast(2) {
		c.Bool(&in.Repeat)
	}
	if c.Version.AtLeast(4) {
		Number(c, &in.Protect)
	}
	Number(c, &in.TTL)
	c.Cause(&in.Parent)
	Number(c, &in.Whole)
	if a := &in.Amends; c.Present(*a != risk.Amends{}) {
		Text(c, &a.Order)
		Number(c, &a.Done)
		Number(c, &a.Least)
		Number(c, &a.Price)
		c.Cause(&a.Of)
	}
}

// Exits codes the levels of a bracket.
func (c *Coder) Exits(x *orders.Exits) {
	Number(c, &x.StopLoss)
	Number(c, &x.TakeProfit)
	Number(c, &x.Trail)
	if c.Version.AtLeast(2) {
		c.Bool(&x.FromFill)
	}
}

// Action codes a split or a dividend.
func (c *Coder) Action(a *market.CorporateAction) {
	c.Instrument(&a.Instrument)
	Number(c, &a.NewShares)
	Number(c, &a.OldShares)
	Number(c, &a.Dividend)
	Number(c, &a.Close)
}
