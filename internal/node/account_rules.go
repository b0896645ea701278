package node

import (
	"fmt"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues"
)

// applyRules makes the account refuse the orders that its venue would not accept. It does not depend
// on the connection, so an order gets the same reason live, in paper trading and in a backtest.
func (a *Account) applyRules(cfg *orders.AccountConfig) {
	t := &a.venue.Traits
	cfg.Parts.Rules = orders.VenueRules{
		NoWashTrades: t.NoWashTrades, NoReversal: t.NoReversal, TIFs: t.TIFs, ImmediateReversal: a.n.plan.Risk.Controls.MarketUnpriced,
		CashOnly: a.isSpot(), Balances: t.Balances, NoStopMarket: a.venue.Rules.NoStopMarket,
	}
	if t.EmulateIOC && a.venue.Driver == nil { // an adapter's session sets this itself
		cfg.Parts.CancelIOCAfter = time.Second
	}
	if a.venue.Rules.AcceptsAll() {
		return
	}
	cfg.Parts.Rules.MaxStops = func(i market.Instrument) int { return a.terms(i).MaxStops }
	cfg.Parts.Rules.MinValue, cfg.Parts.Rules.ChangedTerms = a.MinOrderValue, a.ChangedTerms
	if venue, ok := a.connector.(termsReporter); ok {
		cfg.Parts.Rules.MaxStopQty = venue.maxStopQty
	}
	dial := cfg.Dial
	cfg.Dial = func(callbacks orders.SessionCallbacks) (orders.Line, error) {
		line, err := dial(callbacks)
		if err != nil {
			return nil, err
		}
		return checkedLine{line, a}, nil
	}
}

// isSpot reports whether the account's venue lends neither money nor assets.
func (a *Account) isSpot() bool { return a.venue.Traits.Balances && !a.venue.Traits.Short }

// checkedLine sends only the new orders that pass the venue's rules.
type checkedLine struct {
	orders.Line
	a *Account
}

// Place implements orders.Gateway.
func (l checkedLine) Place(p risk.Permit, o orders.New) error {
	n := l.a.n
	contract, _ := n.catalogue.Contract(o.Instrument) // the gate has checked the instrument
	err := l.a.venue.Rules.Check(o, contract)
	if least := l.a.venue.Traits.MinPurchase; err == nil && o.Side == market.Buy && !least.IsZero() && !p.Reduces() {
		err = venues.Listing{Contract: contract, MinNotional: least}.CheckValue(o)
	}
	if err == nil && o.TIF == market.AtClose {
		err = l.a.venue.Rules.CheckClose(n.plan.Calendars[o.Instrument], n.sys.Now())
	}
	if err == nil {
		return l.Line.Place(p, o)
	}
	if f := n.hooks.Unsupported; f != nil {
		f(err)
	} else {
		n.log.Warn("order not sent", "venue", l.a.venue.Venue, "account", l.a.plan.Account, "order", o.ID, "err", err)
	}
	return fmt.Errorf("order %s: %w", o.ID, err)
}

// termsReporter is a connector that learns an instrument's limits from its venue.
type termsReporter interface {
	terms(market.Instrument) nodeplan.Terms
	maxStopQty(market.Instrument) market.Qty
}

// terms returns the limits on orders in i: those of the plan, and those that the venue has reported.
func (a *Account) terms(i market.Instrument) nodeplan.Terms {
	t := a.venue.Rules.Terms[i.Symbol()]
	if venue, ok := a.connector.(termsReporter); ok {
		return t.Stricter(venue.terms(i))
	}
	return t
}

// MinOrderValue returns the smallest value of an order that the venue accepts in i, or 0 if none is
// known.
func (a *Account) MinOrderValue(i market.Instrument) market.Notional { return a.terms(i).MinValue }

// ChangedTerms returns the contract that exits in i must fit, if the venue has changed its terms.
func (a *Account) ChangedTerms(i market.Instrument) (market.Contract, bool) {
	if c, ok := a.connector.(*sessionConnector); ok {
		return c.session.ChangedTerms(i)
	}
	return market.Contract{}, false
}

// ExitObstacle returns why the venue's adapter could not follow the cancel of a stop in i with an
// exit, or nil. The gate knows of all obstacles at other kinds of venue.
func (a *Account) ExitObstacle(i market.Instrument) error {
	if c, ok := a.connector.(*sessionConnector); ok {
		return c.session.ExitObstacle(i)
	}
	return nil
}
