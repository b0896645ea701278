package node

import (
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/internal/util/condition"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues"
)

// adapterEnv returns what the node provides to the adapter of the account's venue.
func (a *Account) adapterEnv() venues.Env {
	n := a.n
	return venues.Env{
		Venue: string(a.venue.Venue), Account: a.plan.Account, Contracts: n.plan.ContractsAt(a.venue.Venue), Log: n.log,
		Dial: n.env.Dial, Now: func() market.Timestamp { return market.Timestamp(n.Now().Wall) }, Holds: a.holdsSymbol,
	}
}

// holdsSymbol reports whether the account has a position in s, configured or not.
func (a *Account) holdsSymbol(s market.Symbol) bool {
	if a.Account == nil { // an adapter's Dialer runs before it is built
		return false
	}
	return slices.ContainsFunc(a.Status().Positions, func(p orders.Position) bool { return p.Instrument.Symbol() == s })
}

// lineConnector connects an account through an adapter that has sessions of its own.
type lineConnector struct {
	connectorDefaults
	a         *Account
	driver    venues.LineDriver
	transport []supervision.Child
}

func (c *lineConnector) configure(cfg *orders.AccountConfig) (err error) {
	cfg.Parts.Trip = c.a.tripOnForeignOrder
	cfg.Dial, c.transport, err = c.driver.Dialer(c.a.adapterEnv())
	if err == nil && cfg.Dial == nil {
		return fmt.Errorf("the Dialer of adapter %s returned no dial function", c.a.venue.Kind)
	}
	return err
}

func (c *lineConnector) children() (first, _ []supervision.Child) { return c.transport, nil }

// sessionConnector connects an account through a venues.Session.
type sessionConnector struct {
	connectorDefaults
	a       *Account
	driver  venues.Driver
	session *venues.Session
}

func (c *sessionConnector) configure(cfg *orders.AccountConfig) (err error) {
	a, n := c.a, c.a.n
	session := venues.Config{Env: a.adapterEnv(), Now: n.Now, Baseline: a.plan.Baseline, Price: n.midPrice, MayReduce: a.mayReduce}
	session.VerifyAccount = func(id string) error { return a.identity.verify(id) }
	session.Shared = n.plan.Shared(a.plan.Account)
	session.Cash = a.plan.Cash.IsZero() || a.isSpot()
	if len(n.Risk.FailoverOrder(a.plan.Account)) > 1 {
		session.Ownership = &venues.Ownership{Leased: a.leased, Knows: a.knows, MayCancel: a.MayCancel, LeaseTTL: n.plan.Risk.Permission.TTL}
	}
	if dir := n.env.VenueState; dir != "" {
		session.StateFile = filepath.Join(dir, url.PathEscape(string(a.plan.Account))+".json")
	}
	c.session, err = venues.NewSession(c.driver, session)
	if err != nil {
		return err
	}
	cfg.Dial, cfg.Parts.Trip, cfg.Parts.Quote = c.session.Dial, a.tripOnForeignOrder, a.quote
	return c.session.Configure(&cfg.Parts)
}

// tighten replaces the venue's order rate by the adapter's request budget if that has less room. The
// target queue uses three quarters of either.
func (c *sessionConnector) tighten(rate *risk.Throttle) {
	room := func(t risk.Throttle) int64 { return t.Limit - (t.Limit+2)/4 - t.Used }
	for _, budget := range c.session.OrderBudgets() {
		if room(budget) < room(*rate) {
			*rate = budget
		}
	}
}

// warnings describes rate limit bans and refused instruments.
func (c *sessionConnector) warnings() (out []string) {
	s, account := c.session.Status(), c.a.plan.Account
	if s.BannedFor > 0 {
		text := fmt.Sprintf("account %s: the venue's rate limit blocks all requests, including cancels, for %v",
			account, s.BannedFor.Round(time.Second))
		out = append(out, advice.Warning(advice.Banned, text, nil))
	}
	for _, why := range s.Refusals {
		out = append(out, advice.Warning(advice.VenueRefuses, fmt.Sprintf("account %s: orders are refused: %s", account, why), nil))
	}
	return out
}

func (c *sessionConnector) conditions() []condition.Condition { return c.session.Conditions() }

func (c *sessionConnector) close() error { return c.session.Close() }

// leased reports whether no other node can own the account now.
func (a *Account) leased() bool {
	_, why := a.n.Risk.Mode(a.plan.Account, a.n.Now())
	return !slices.ContainsFunc(why, func(r risk.Reason) bool { return r.Code == risk.CodeNoPermission }) && a.granted()
}

// knows reports whether this node has issued a client order ID, or has it in its journal.
func (a *Account) knows(id market.ClOrdID) bool {
	if group, _, _, _ := orders.ParseID(id); group == a.n.plan.Group {
		return true
	}
	_, found := a.Blotter().Order(string(id))
	return found
}

// tripOnForeignOrder activates the account's kill switch because of an order that this node did not
// send.
func (a *Account) tripOnForeignOrder(mode risk.Mode, why string) {
	if mode != risk.Closed { // only another node's order puts the positions in doubt
		a.n.Risk.TripOnManualOrder(a.plan.Account, why, a.n.Now())
		return
	}
	a.n.Risk.TripAccount(a.plan.Account, mode, why, a.n.Now())
}

// mayReduce reports whether every strategy of the account may now reduce its position in i.
func (a *Account) mayReduce(i market.Instrument) bool {
	allows := func(m risk.Mode) bool { return m == risk.Open || m == risk.ReduceOnly }
	mode, _ := a.n.Risk.Mode(a.plan.Account, a.n.Now())
	return allows(mode) && !slices.ContainsFunc(a.n.Risk.Latches(), func(l risk.Latch) bool {
		return !allows(l.Mode) && l.Scope.Covers(risk.Scope{Account: string(a.plan.Account), Strategy: l.Scope.Strategy, Instrument: i.String()})
	})
}

// midPrice returns the middle of the best bid and ask of i, if its book is live.
func (n *Node) midPrice(i market.Instrument) (market.Price, bool) {
	q, ok := n.Board.Read(i)
	if !ok || q.State != feeds.Live || q.Bid.Qty <= 0 || q.Ask.Qty <= 0 {
		return 0, false
	}
	return q.Bid.Price + (q.Ask.Price-q.Bid.Price)/2, true
}
