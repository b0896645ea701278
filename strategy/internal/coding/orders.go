package coding

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// Cause takes one byte for the zero Cause.
func (c *Coder) Cause(v *risk.Cause) {
	if c.Present(*v != risk.Cause{}) {
		c.Fixed(v[:])
	}
}

// Intent omits the timestamps, Paced and Bounds, which are not part of the decision, and the fields that a
// strategy's requests never have.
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
	for _, flag := range [...]*bool{&in.PostOnly, &in.ReduceOnly, &in.Short, &in.Confirm, &in.Marketable, &in.LiftStops, &in.Trim} {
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

func (c *Coder) Exits(x *orders.Exits) {
	Number(c, &x.StopLoss)
	Number(c, &x.TakeProfit)
	Number(c, &x.Trail)
	if c.Version.AtLeast(2) {
		c.Bool(&x.FromFill)
	}
}

func (c *Coder) Action(a *market.CorporateAction) {
	c.Instrument(&a.Instrument)
	Number(c, &a.NewShares)
	Number(c, &a.OldShares)
	Number(c, &a.Dividend)
	Number(c, &a.Close)
}
