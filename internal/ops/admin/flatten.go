package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/flatten"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

const (
	flattenWait = 30 * time.Second // if the request sets no time
	managerWait = time.Second      // for an order manager to publish its state or take an order
	restoreWait = 2 * time.Second  // for the stops of a failed flatten to be placed again
)

// flattening is one request in progress. It stores nothing but the stops of its strategies.
type flattening struct {
	svc       *Service
	scope     risk.Scope
	accounts  []*node.Account
	stopped   []string
	exemption *risk.Exemption
	keys      *node.FlattenKeys
	closer    *flatten.Closer
}

// Flatten stops the strategies in a scope, cancels its orders and closes its positions on this
// node's accounts. It reports whether the scope is flat.
func (svc *Service) Flatten(ctx context.Context, r control.FlattenRequest) (api.Flatten, bool, error) {
	wait, err := waitOf(r.WaitMS)
	if err != nil {
		return api.Flatten{}, false, err
	}
	f := &flattening{svc: svc, stopped: []string{}}
	f.exemption = svc.n.Risk.Exempt() // first, so that a trip during the stops aborts the flatten
	if f.scope, f.accounts, err = svc.flattenScope(r.Scope); err != nil {
		return api.Flatten{}, false, err
	}
	a, begun := api.Flatten{Schema: control.FlattenSchema, Scope: f.scope}, svc.n.Now()
	if a.Warnings, err = f.stopStrategies(r.Operation); err != nil {
		return api.Flatten{}, false, err
	}
	f.closer = flatten.New(f.config())
	f.keys = svc.n.NewFlattenKeys(f.closer.Refused)
	defer f.keys.Close()
	before := f.positions()
	a.Left = f.run(ctx, cmp.Or(wait, flattenWait))
	a.Warnings = append(a.Warnings, f.restoreStops(ctx)...)
	a.Warnings = append(a.Warnings, f.oppositeTickets(ctx)...)
	for _, name := range f.stopped {
		svc.confirmStop(ctx, name, begun, 0)
	}
	a.Accounts = []api.FlattenedAccount{}
	for _, acc := range f.accounts {
		open := slices.ContainsFunc(a.Left, func(l flatten.Left) bool { return !l.Netted && cmp.Or(l.Account, acc.ID()) == acc.ID() })
		a.Accounts = append(a.Accounts, api.FlattenedAccount{Account: acc.ID(), Node: svc.self(), Flat: !open})
	}
	for _, other := range svc.elsewhere() {
		if f.scope.Account == risk.All && !svc.n.CanCall() { // otherwise firmFlatten covers it
			a.Left = append(a.Left, flatten.Left{Account: other, Code: codeOtherNode, Why: "this node does not own the account; run flatten on the node that does"})
		}
	}
	a.Flat = !slices.ContainsFunc(a.Left, func(l flatten.Left) bool { return !l.Netted })
	a.Stopped, a.Orders, a.Audit = f.stopped, f.sent(), api.Changed(before, f.positions())
	return a, a.Flat, nil
}

func (f *flattening) config() flatten.Config {
	n := f.svc.n
	controls := &n.Plan().Risk.Controls
	return flatten.Config{
		Scope: f.scope, Exemption: f.exemption, Now: n.Now, Contract: n.Catalogue().Contract,
		MarketOrders: controls.MarketAtCollar && slices.Contains(controls.Types, market.Market),
		NextKey:      func() risk.Cause { return f.keys.Next() },
		Quote: func(i market.Instrument) (bid, ask market.Price) {
			q, _ := n.Board.Read(i)
			return q.Bid.Price, q.Ask.Price
		},
	}
}

// flattenScope validates a scope and returns its accounts on this node. A name that is no longer
// configured is valid if the journal has a position for it.
func (svc *Service) flattenScope(text string) (risk.Scope, []*node.Account, error) {
	k, err := risk.ParseScope(text, false)
	if err != nil {
		return k, nil, usageError(err)
	}
	accounts := svc.n.OwnedAccounts()
	if k.Account != risk.All {
		if accounts, err = svc.resolveFilter(k.Account, "", ""); err != nil {
			return k, nil, err
		}
	}
	for _, a := range accounts {
		if slices.ContainsFunc(a.Blotter().Positions, func(p orders.PositionRow) bool { return k.Covers(flatten.ScopeOf(a.ID(), p.Strategy, p.Instrument)) }) {
			return k, accounts, nil
		}
	}
	if err := svc.checkNames(k, svc.n.Plan().Entitled); err != nil {
		return k, nil, usageError(err)
	}
	return k, accounts, nil
}

// stopStrategies stops each strategy that can trade in the scope on this node's accounts, and adds
// the stops to the exemption.
func (f *flattening) stopStrategies(o control.Operation) ([]string, error) {
	plan, warnings := f.svc.n.Plan(), []string{}
	o.Reason = "flatten: " + o.Reason
	for _, s := range plan.Managing() {
		s.Contracts = f.svc.activeContracts(&s)
		if len(s.Contracts) == 0 && plan.Retained.HasShell(s.ID()) {
			continue
		}
		inScope := func(c market.Contract) bool {
			a := plan.AccountFor(&s, c.Instrument)
			return f.svc.n.Risk.Here(a) && f.scope.Covers(flatten.ScopeOf(a, s.Name, c.Instrument))
		}
		wholly := func(a *node.Account) bool {
			return s.Trades(a.ID()) && f.scope.Covers(risk.Scope{Account: string(a.ID()), Strategy: s.Name, Instrument: risk.All})
		}
		if !slices.ContainsFunc(s.Contracts, inScope) && !slices.ContainsFunc(f.accounts, wholly) {
			continue
		}
		more, err := f.svc.stop(s.Name, o, risk.StopsKept) // a stop-loss is cancelled only once an order can follow
		if err != nil {
			return nil, err
		}
		f.stopped, warnings = append(f.stopped, s.Name), append(warnings, more...)
		f.exemption = f.exemption.With(f.svc.n.Stops(s.Name)...)
		if slices.ContainsFunc(s.Contracts, func(c market.Contract) bool { return !inScope(c) }) {
			warnings = append(warnings, "strategy "+s.Name+" is also stopped outside the scope: its positions and protective stops "+
				"there stay, and its other orders there are cancelled")
		}
	}
	return warnings, nil
}

// activeContracts leaves out the contracts that the file no longer gives to s, unless s holds them.
func (svc *Service) activeContracts(s *nodeplan.StrategyPlan) []market.Contract {
	listed, _ := svc.configured(s.ID())
	return slices.DeleteFunc(s.Contracts, func(c market.Contract) bool {
		is := func(other market.Contract) bool { return other.Instrument == c.Instrument }
		holds := func(a *node.Account) bool { return a.HasLeftover(s.Name, c.Instrument) }
		return !slices.ContainsFunc(listed.Contracts, is) && !slices.ContainsFunc(svc.n.OwnedAccounts(), holds)
	})
}

// run does rounds until no further order could help or the time is up, and returns what is left.
func (f *flattening) run(ctx context.Context, wait time.Duration) []flatten.Left {
	end := f.svc.n.Now().Mono + int64(wait)
	for {
		last := ctx.Err() != nil || f.svc.n.Now().Mono >= end
		left := f.round(ctx, !last)
		if last || !slices.ContainsFunc(left, func(l flatten.Left) bool { return l.Retry }) {
			return left
		}
	}
}

// round reads each account's state and, if act is set, cancels and places orders. The rounds of
// concurrent requests do not overlap, so each sees the orders of all earlier rounds.
func (f *flattening) round(ctx context.Context, act bool) []flatten.Left {
	f.svc.flattening.Lock()
	defer f.svc.flattening.Unlock()
	begun, left := f.svc.n.Now().Mono, []flatten.Left{}
	stale := func(a *node.Account) bool { return a.Blotter().At.Mono <= begun }
	f.svc.await(ctx, managerWait, func() bool { return !slices.ContainsFunc(f.accounts, stale) })
	for _, a := range f.accounts {
		current := !stale(a)
		b := a.Blotter()
		left = append(left, f.closer.Round(&flatten.Account{
			Blotter: b, Status: a.Status(), Doubt: f.doubtAbout(a, b, current), Abort: f.restarted(),
			TIFs: f.svc.n.Plan().VenueOf(a.ID()).Traits.TIFs, MinOrderValue: a.MinOrderValue, Tell: a.Tell, ID: a.ID(),
			ChangedTerms: a.ChangedTerms, ExitObstacle: a.ExitObstacle, EmulatesIOC: f.svc.n.Plan().VenueOf(a.ID()).Traits.EmulateIOC,
			Balances: f.svc.n.Plan().VenueOf(a.ID()).Traits.Balances,
		}, act && current)...)
	}
	f.svc.await(ctx, managerWait, f.closer.AllTaken)
	f.closer.EndRound()
	return left
}

// restoreStops places the stops of the positions that are left again. It returns a warning for each
// that is not back after a moment.
func (f *flattening) restoreStops(ctx context.Context) (warnings []string) {
	state := func(a *node.Account) *flatten.Account {
		return &flatten.Account{
			ID: a.ID(), Blotter: a.Blotter(), Tell: a.Tell, ChangedTerms: a.ChangedTerms, EmulatesIOC: f.svc.n.Plan().VenueOf(a.ID()).Traits.EmulateIOC,
		}
	}
	for _, a := range f.accounts {
		f.closer.RestoreStops(state(a))
	}
	f.svc.await(ctx, restoreWait, func() bool {
		warnings = nil
		for _, a := range f.accounts {
			for _, p := range f.closer.WithoutStops(state(a)) {
				warnings = append(warnings, fmt.Sprintf("account %s: the stop-loss of strategy %s in %s was cancelled and is not back at the venue; "+
					"see failshut status", a.ID(), cmp.Or(p.Strategy, orders.NoStrategy), p.Instrument.Symbol()))
			}
		}
		return warnings == nil
	})
	return warnings
}

// restarted returns a row if an operator has started one of the stopped strategies, or else nil.
func (f *flattening) restarted() *flatten.Left {
	for _, s := range f.stopped {
		if len(f.svc.n.Stops(s)) == 0 {
			return &flatten.Left{Code: "STARTED", Why: "strategy " + s + " was started again"}
		}
	}
	return nil
}

// doubtAbout returns why an account's positions cannot be relied on, or nil.
func (f *flattening) doubtAbout(a *node.Account, b *orders.Blotter, current bool) *flatten.Left {
	row := &flatten.Left{Account: a.ID(), Retry: true}
	switch v := viewOf(a, b); {
	case !f.svc.n.Risk.Here(a.ID()):
		row.Code, row.Why, row.Retry = codeOtherNode, "the account has moved; run flatten again", false
	case !current:
		row.Code, row.Why = "UNAVAILABLE", "the order manager is not responding"
	case !v.Whole:
		row.Code, row.Why = "UNAVAILABLE", *v.Why
	case a.Status().Unverified:
		row.Code, row.Retry = "POSITIONS_UNVERIFIED", false
		row.Why = "the venue has not confirmed the positions after a takeover; check them, reset the account and run flatten again"
	default:
		return flatten.SessionDoubt(a.Status())
	}
	return row
}

// sent counts the orders of this request that passed the gate.
func (f *flattening) sent() (n int) {
	for _, a := range f.accounts {
		for r := range a.Blotter().Orders() {
			if f.keys.Issued(r.Cause) {
				n++
			}
		}
	}
	return n
}

// positions returns the scope's positions for the audit log.
func (f *flattening) positions() api.Values {
	out := api.Values{}
	for _, a := range f.accounts {
		for _, p := range a.Blotter().Positions {
			if k := flatten.ScopeOf(a.ID(), p.Strategy, p.Instrument); f.scope.Covers(k) && p.Inventory.Qty() != 0 {
				out[k.String()] = p.Inventory.Qty()
			}
		}
	}
	return out
}
