package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// A flatten stores nothing but the stops of its strategies. Each round reads current positions and
// sends at most one order per account and instrument, so an interrupted one can be run again. The
// gate, not this code, guarantees that a strategy's position only shrinks.

const (
	flattenWait = 30 * time.Second       // if the request sets no time
	managerWait = time.Second            // for an order manager to publish its state or take an order
	retryAfter  = 500 * time.Millisecond // between orders that changed nothing, and between cancels
)

// flattenResponse is the result of a flatten.
type flattenResponse struct {
	Schema   string     `json:"schema"`
	Scope    risk.Scope `json:"scope"`
	Flat     bool       `json:"flat"` // the scope has no open orders and no net position
	Stopped  []string   `json:"stopped"`
	Orders   int        `json:"orders_sent"`
	Left     []leftRow  `json:"left"`
	Warnings []string   `json:"warnings"`
	changed
}

// flatten is one request in progress.
type flatten struct {
	svc       *Service
	scope     risk.Scope
	accounts  []*node.Account
	stopped   []string
	exemption *risk.Exemption
	keys      *node.FlattenKeys
	cancelled map[string]int64 // by account and order: monotonic time before which not to cancel it

	mu       sync.Mutex // guards the fields below, which order managers write too
	attempts map[holding]*attempt
}

// holding identifies an account's position at its venue.
type holding struct {
	account    market.Account
	instrument market.Instrument
}

// attempt is the latest order for a holding.
type attempt struct {
	cause   risk.Cause
	at      int64      // monotonic
	from    market.Qty // the scope's position before the order
	taken   bool       // the order manager has begun to check it
	expired bool       // its round is over, so it must not be checked any more
	refusal *node.FlattenRefusal
}

// Flatten stops the strategies in a scope, cancels its orders and closes its positions on this
// node's accounts. It reports whether the scope is flat.
func (svc *Service) Flatten(ctx context.Context, r control.FlattenRequest) (any, bool, error) {
	wait, err := waitOf(r.WaitMS)
	if err != nil {
		return nil, false, err
	}
	f := &flatten{svc: svc, stopped: []string{}, cancelled: map[string]int64{}, attempts: map[holding]*attempt{}}
	f.exemption = svc.n.Risk.Exempt() // first, so that a trip during the stops aborts the flatten
	if f.scope, f.accounts, err = svc.flattenScope(r.Scope); err != nil {
		return nil, false, err
	}
	a, begun := flattenResponse{Schema: control.FlattenSchema, Scope: f.scope}, svc.n.Now()
	if a.Warnings, err = f.stopStrategies(r.Operation); err != nil {
		return nil, false, err
	}
	f.keys = svc.n.NewFlattenKeys(f.refused)
	defer f.keys.Close()
	before := f.positions()
	a.Left = f.run(ctx, cmp.Or(wait, flattenWait))
	for _, name := range f.stopped {
		svc.confirmStop(ctx, name, begun, 0)
	}
	for _, other := range svc.elsewhere() {
		if f.scope.Account == risk.All {
			a.Left = append(a.Left, leftRow{Account: other, Code: "OTHER_NODE", Why: "this node does not own the account; run flatten on the node that does"})
		}
	}
	a.Flat = !slices.ContainsFunc(a.Left, func(l leftRow) bool { return !l.netted })
	a.Stopped, a.Orders, a.changed = f.stopped, f.sent(), changed{before, f.positions()}
	return a, a.Flat, nil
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
		if slices.ContainsFunc(a.Blotter().Positions, func(p orders.PositionRow) bool { return k.Covers(scopeOf(a.ID(), p.Strategy, p.Instrument)) }) {
			return k, accounts, nil
		}
	}
	if err := svc.checkNames(k, svc.n.Plan().Entitled); err != nil {
		return k, nil, usageError(err)
	}
	return k, accounts, nil
}

// scopeOf returns the scope of one position. The strategy "-" stands for none.
func scopeOf(a market.Account, strategy string, i market.Instrument) risk.Scope {
	return risk.Scope{Account: string(a), Strategy: cmp.Or(strategy, "-"), Instrument: i.String()}
}

// stopStrategies stops each strategy that can trade in the scope on this node's accounts, and adds
// the stops to the exemption.
func (f *flatten) stopStrategies(o control.Operation) ([]string, error) {
	plan, warnings := f.svc.n.Plan(), []string{}
	o.Reason = "flatten: " + o.Reason
	for _, s := range plan.Strategies {
		inScope := func(c market.Contract) bool {
			a := plan.AccountFor(&s, c.Instrument)
			return f.svc.n.Risk.Here(a) && f.scope.Covers(scopeOf(a, s.Name, c.Instrument))
		}
		wholly := func(a *node.Account) bool {
			return s.Trades(a.ID()) && f.scope.Covers(risk.Scope{Account: string(a.ID()), Strategy: s.Name, Instrument: risk.All})
		}
		if !slices.ContainsFunc(s.Contracts, inScope) && !slices.ContainsFunc(f.accounts, wholly) {
			continue
		}
		more, err := f.svc.stop(s.Name, o)
		if err != nil {
			return nil, err
		}
		f.stopped, warnings = append(f.stopped, s.Name), append(warnings, more...)
		f.exemption = f.exemption.With(f.svc.n.Stops(s.Name)...)
		if slices.ContainsFunc(s.Contracts, func(c market.Contract) bool { return !inScope(c) }) {
			warnings = append(warnings, "strategy "+s.Name+" is also stopped outside the scope: "+
				"its orders there, including stop-losses, are cancelled and its positions there stay open")
		}
	}
	return warnings, nil
}

// run does rounds until no further order could help or the time is up, and returns what is left.
func (f *flatten) run(ctx context.Context, wait time.Duration) []leftRow {
	end := f.svc.n.Now().Mono + int64(wait)
	for {
		last := ctx.Err() != nil || f.svc.n.Now().Mono >= end
		left := f.round(ctx, !last)
		if last || !slices.ContainsFunc(left, func(l leftRow) bool { return l.retry }) {
			return left
		}
	}
}

// round reads each account's state and, if act is set, cancels and places orders. The rounds of
// concurrent requests do not overlap, so each sees the orders of all earlier rounds.
func (f *flatten) round(ctx context.Context, act bool) []leftRow {
	f.svc.flattening.Lock()
	defer f.svc.flattening.Unlock()
	begun, left := f.svc.n.Now().Mono, []leftRow{}
	stale := func(a *node.Account) bool { return a.Blotter().At.Mono <= begun }
	f.svc.await(ctx, managerWait, func() bool { return !slices.ContainsFunc(f.accounts, stale) })
	for _, a := range f.accounts {
		current := !stale(a)
		b := a.Blotter()
		doubt := f.doubtAbout(a, b, current)
		if doubt != nil {
			left = append(left, *doubt)
		}
		exposures := exposuresOf(a.ID(), f.scope, b)
		for _, h := range exposures {
			left = append(left, h.rows(f.step(a, h, doubt, act && current))...)
		}
		if doubt == nil {
			left = append(left, breaksOf(a.Status(), f.scope, exposures)...)
		}
	}
	f.svc.await(ctx, managerWait, f.allTaken)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range f.attempts {
		t.expired = true
	}
	return left
}

func (f *flatten) allTaken() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range f.attempts {
		if !t.taken && !t.expired {
			return false
		}
	}
	return true
}

// doubtAbout returns why an account's positions cannot be relied on, or nil.
func (f *flatten) doubtAbout(a *node.Account, b *orders.Blotter, current bool) *leftRow {
	row, s := &leftRow{Account: a.ID(), retry: true}, a.Status()
	switch v := viewOf(a, b); {
	case !f.svc.n.Risk.Here(a.ID()):
		row.Code, row.Why, row.retry = "OTHER_NODE", "the account has moved; run flatten on the node that owns it", false
	case !current:
		row.Code, row.Why = "UNAVAILABLE", "the order manager is not responding"
	case !v.Whole:
		row.Code, row.Why = "UNAVAILABLE", *v.Why
	case s.Session == "down":
		row.Code, row.Why = string(risk.CodeSessionDown), "the venue is disconnected"
	case s.Session != "open" || !s.ListWhole || s.Heir || s.Reserved > 0:
		row.Code, row.Why = string(risk.CodeReconciling), "orders and positions are being compared with the venue's"
	default:
		return nil
	}
	return row
}

// step takes the next action for one instrument, and returns why it is not flat yet.
func (f *flatten) step(a *node.Account, h *exposure, doubt *leftRow, act bool) leftRow {
	if i := slices.IndexFunc(f.stopped, func(s string) bool { return len(f.svc.n.Stops(s)) == 0 }); i >= 0 {
		return leftRow{Code: "STARTED", Why: "strategy " + f.stopped[i] + " was started again"}
	}
	if act {
		f.cancel(a, h.open)
	}
	disputed := slices.ContainsFunc(a.Status().PositionCheck.Mismatches, func(m orders.PositionMismatch) bool { return m.Instrument == h.instrument })
	switch {
	case doubt != nil:
		return *doubt
	case disputed:
		return leftRow{Code: string(risk.CodeBreak), Why: "the position differs from the venue's; see failshut status"}
	case slices.ContainsFunc(h.open, func(r *orders.OrderRow) bool { return r.Status == orders.StatusUnknown }):
		return leftRow{Code: string(risk.CodeUnknownOrders), Why: "the state of an order is unknown; see failshut orders --unknown", retry: true}
	case len(h.open) > 0 || h.closing:
		return leftRow{Code: "OPEN_ORDERS", Why: "the venue has not reported the end of every order", retry: true}
	case h.closable() == 0 && overlap(h.inScope, h.atVenue) != 0:
		return leftRow{Code: "OFFSET", Why: "open orders outside the scope could close the account's position, so another order could reverse it"}
	case h.closable() == 0:
		return leftRow{Code: "OFFSET", Why: "other strategies hold the opposite, so an order would increase the account's position", netted: h.inScope == 0}
	}
	return f.close(a, h, act)
}

// cancel cancels open orders. A flatten order gets time to execute first.
func (f *flatten) cancel(a *node.Account, open []*orders.OrderRow) {
	now := f.svc.n.Now().Mono
	for _, r := range open {
		key := string(a.ID()) + "/" + nameOf(r)
		due, seen := f.cancelled[key]
		if now < due {
			continue
		}
		f.cancelled[key] = now + int64(retryAfter)
		if seen || !node.Flattens(r.Cause) {
			_ = a.Tell(orders.CancelOrder{ID: r.ID, OrderID: r.OrderID}) // a later round repeats it
		}
	}
}

// close sends the next order for h if one is due, and returns why the previous ones were not enough.
func (f *flatten) close(a *node.Account, h *exposure, act bool) leftRow {
	in, obstacle := f.order(a, h)
	if obstacle != nil {
		return *obstacle
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	key, now := holding{a.ID(), h.instrument}, f.svc.n.Now().Mono
	row := leftRow{Code: "NOT_FILLED", Why: "the time ran out before the position was closed", retry: true}
	if t := f.attempts[key]; t != nil {
		if t.refusal != nil {
			row.Code, row.Why, row.retry = t.refusal.Code, t.refusal.Text, !slices.Contains(finalRefusals, risk.Code(t.refusal.Code))
		}
		act = act && row.retry && (t.from != h.inScope || now-t.at >= int64(retryAfter))
	}
	if !act {
		return row
	}
	t := &attempt{cause: f.keys.Next(), at: now, from: h.inScope}
	f.attempts[key], in.Cause = t, t.cause
	if err := a.Tell(orders.Place{Intent: in, Alive: func() error { return f.take(t) }}); err != nil {
		t.expired, t.refusal = true, &node.FlattenRefusal{Code: "UNAVAILABLE", Text: "the order manager is unavailable: " + err.Error()}
	}
	return row
}

// finalRefusals are those that waiting does not resolve.
var finalRefusals = []risk.Code{risk.CodeTripped, risk.CodeRestricted, risk.CodeLot, risk.CodeNoLimit}

var errRoundOver = errors.New("the order was sized from positions that may be out of date")

// take lets the order manager check an order once, during the round that sized it.
func (f *flatten) take(t *attempt) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if t.taken || t.expired {
		return errRoundOver
	}
	t.taken = true
	return nil
}

func (f *flatten) refused(r node.FlattenRefusal) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if t := f.attempts[holding{r.Account, r.Instrument}]; t != nil && t.cause == r.Cause && t.refusal == nil {
		t.refusal = &r
	}
}

// sent counts the orders of this request that passed the gate.
func (f *flatten) sent() (n int) {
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
func (f *flatten) positions() values {
	out := values{}
	for _, a := range f.accounts {
		for _, p := range a.Blotter().Positions {
			if k := scopeOf(a.ID(), p.Strategy, p.Instrument); f.scope.Covers(k) && p.Inventory.Qty() != 0 {
				out[k.String()] = p.Inventory.Qty()
			}
		}
	}
	return out
}
