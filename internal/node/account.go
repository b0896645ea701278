package node

import (
	"fmt"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node/activitylog"
	"github.com/failshut/failshut/internal/node/childspec"
	"github.com/failshut/failshut/internal/node/grace"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/condition"
	"github.com/failshut/failshut/internal/util/ordersize"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/supervision"
)

const (
	sessionChild = "session"
	modeHorizon  = "horizon" // orders are sent before their journal record is durable
)

func sessionName(a market.Account) actors.Name { return ActorPath(VenuesPath, string(a), sessionChild) }

// Account is a venue account of the node. It survives restarts of the account's actors.
type Account struct {
	*orders.Account
	n          *Node
	plan       nodeplan.AccountPlan
	venue      *nodeplan.VenuePlan
	connector  connector
	planned    map[market.Instrument]ordersize.Terms // nil if the venue accepts all orders
	replica    *replica                              // nil without standbys
	fitness    *fitnessMonitor                       // nil without standbys
	queues     []*commit.Queue
	manifest   *redeploy.Keeper    // nil in a backtest
	activity   *activitylog.Keeper // nil in a backtest
	leftovers  leftovers
	stopsLeft  atomic.Pointer[string] // see Node.StopsLeft
	leftBehind leftBehind
	refusals   refusalCounts
	identity   *identityGuard
	lastLogout condition.Current                 // why the session is down
	reported   atomic.Pointer[reportedCapital]   // nil until the venue reports its cash
	configured atomic.Pointer[configuredCapital] // for the latest blotter; may be nil

	unstarted atomic.Bool // it was elsewhere when the shutdown began, so its actors will not run here
	unopened  grace.Flag  // its gate has admitted no orders since this process got the account
}

func newAccount(n *Node, p nodeplan.AccountPlan) (*Account, error) {
	gate := n.Risk.Gate(p.Account)
	if gate == nil {
		return nil, fmt.Errorf("account %s has no entitlement (allowed strategies and instruments); add one to risk.controls.entitlements", p.Account)
	}
	v := n.plan.VenueOf(p.Account)
	a := &Account{n: n, plan: p, venue: v, queues: n.commitQueues(p.Account)}
	a.unopened.Set()
	a.connector = newConnector(a)
	o, events := n.plan.Orders, n.Monitor.OrderEvents(p.Account, a.events())
	events.Positions, events.Adjusted, events.BracketStop = a.positionsChecked, a.adjusted, a.bracketStopPlaced
	if p.Cash.IsZero() {
		events.Balance = a.balanceReported
	}
	running := func(strategy string) bool { return n.strategies.ManagesBrackets(p.Account, strategy) }
	cfg := orders.AccountConfig{
		Parts: n.hooks.Tracer.InstrumentOrders(orders.Deps{
			Options: n.optionsOf(p.Account), Gate: gate, SharedListener: a.onOrderEvent, Risk: n.tellRisk, Events: events,
			Closed: a.closed, ClosedExceptStops: a.closedExceptStops, ModeOf: a.modeOf, ExemptStop: a.exemptStop,
			Tradable: a.tradable, Running: running, LacksRecords: a.LacksRecords, MayCancel: a.MayCancel, MixedBuilds: a.mixedBuilds,
			Withdrawn: a.withdrawn, KeepsExits: a.keepsExits, Tripped: a.tripped, InSession: a.inSession, CancelsEntries: a.cancelsEntries,
			Commits: a.keepManifest(), StopLevels: a.stopLevels(), DecisionQuote: a.quote, LaterTrade: a.laterTrade,
			LeaseEnding:   n.Risk.LeaseEnding,
			OlderMembers:  func() bool { return !n.Risk.ReadFillTimes(n.Risk.FailoverOrder(p.Account)) },
			OlderOwners:   func() bool { return !n.Risk.ReadProtections(n.Risk.FailoverOrder(p.Account)) },
			OlderStandbys: func() bool { return !n.Risk.ReadFallbacks(n.Risk.FailoverOrder(p.Account)) },
			TTL:           o.TTL, AnswerAfter: o.AnswerAfter, QuietAfter: o.QuietAfter,
			RetainIDs: o.RetainIDs, Calendar: v.Calendar, FeesOf: v.FeesOf, Contract: n.Catalogue().Contract,
			CancelOnDisconnect: v.CancelOnDisconnect, Block: reservedIDs(o), ShortQueue: n.plan.NearLimit.Queue, ShortWait: n.plan.NearLimit.Wait,
			SelfTrade: n.plan.SelfTrade, BreakAfter: n.plan.BreakAfter, Heir: a.inheritingStrategy, Restoring: a.restoring, Ledger: accountLedger{gate, a},
			PositionsEvery: o.PositionCheck, CancelRate: v.Rate.Cancels, QuestionRate: v.Rate.Questions,
		}),
		Journal: n.openJournal, Takeover: a.opening, MayLogOn: a.mayLogOn, Opened: a.opened, Instruments: len(n.plan.Contracts),
		AskAgain: orders.Backoff{Base: o.AskAgain.Base, Cap: o.AskAgain.Cap},
		Redial:   orders.Backoff{Base: v.Link.Connect.Base, Cap: v.Link.Connect.Cap},

		RedialSpread: v.Link.Connect.Spread, LogonTimeout: v.Link.LogonTimeout,
	}
	if err := a.connector.configure(&cfg); err != nil {
		return nil, fmt.Errorf("account %s: %w", p.Account, err)
	}
	a.applyRules(&cfg)
	a.replicate(&cfg)
	a.guardIdentity(&cfg)
	if a.replica != nil {
		a.fitness = newFitnessMonitor(a)
		cfg.LeastRedial = a.fitness.leastRedial
	}
	account, err := orders.NewAccount(cfg)
	a.Account = account
	return a, err
}

// quote is the value of orders.Deps.Quote and DecisionQuote.
func (a *Account) quote(i market.Instrument) (bid, ask market.Price, ok bool) {
	q, ok := a.n.Board.Read(i)
	if q.Bid.Qty > 0 {
		bid = q.Bid.Price
	}
	if q.Ask.Qty > 0 {
		ask = q.Ask.Price
	}
	return bid, ask, ok && q.State == feeds.Live && q.Status.Continuous()
}

// laterTrade is the value of orders.Deps.LaterTrade.
func (a *Account) laterTrade(i market.Instrument) market.Price {
	q, _ := a.n.quote(i)
	return q.LaterTrade
}

// moreCapacity makes an account retry the orders that wait for risk capacity. A failed send is
// harmless, because the order manager also retries on a timer.
func (n *Node) moreCapacity(name market.Account) {
	for _, a := range n.OwnedAccounts() {
		if a.plan.Account == name {
			_ = a.Tell(orders.Capacity{})
		}
	}
}

// reservedIDs returns how many client order IDs to reserve at a time. It is 0 unless orders are
// sent before they are durable.
func reservedIDs(o config.Orders) int {
	if o.Mode != modeHorizon {
		return 0
	}
	return o.Block
}

func blockUnknown(word string) orders.BlockUnknown {
	switch word {
	case "account":
		return orders.BlockAccount
	case "none":
		return orders.BlockNone
	}
	return orders.BlockInstrument
}

// openJournal returns the open journal and its records, or nil if it is not open.
func (n *Node) openJournal() (orders.Log, iter.Seq2[journal.Record, error]) {
	log := n.OpenedJournal()
	if log == nil {
		return nil, nil
	}
	return log, log.Replay()
}

// accountChildren returns one supervisor per account, with the configured timeouts.
func (n *Node) accountChildren() []supervision.Child {
	s := n.plan.Supervision
	var out []supervision.Child
	for _, a := range n.all {
		c := a.Child()
		c.Sub.Intensity, c.Sub.Period = s.Groups.Account.Intensity, s.Groups.Account.Period
		for i := range c.Sub.Children {
			part := &c.Sub.Children[i]
			part.Backoff = childspec.Backoff(s.Groups.Account.Backoff)
			switch part.Name {
			case sessionChild, "copy":
				*part = childspec.WithTimeouts(*part, s.Shutdown.Session, s.Watchdogs.Session)
			case "orders":
				*part = childspec.WithTimeouts(*part, s.Shutdown.Orders, s.Watchdogs.Orders)
			case "reconciler":
				*part = childspec.WithTimeouts(*part, s.Shutdown.Reconciler, s.Watchdogs.Reconciler)
			}
		}
		first, beforeDropCopy := a.connector.children()
		last := len(c.Sub.Children) - 1 // the drop copy, if there is one
		c.Sub.Children = slices.Concat(first, c.Sub.Children[:last], beforeDropCopy, c.Sub.Children[last:])
		out = append(out, c)
	}
	return out
}
