package simulator

import (
	"context"
	"fmt"
	"slices"

	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// mayLoseCopies reports whether the scripted operator can recover a scenario from a takeover without a
// copy. The operator assigns a position by its symbol, and resolves no order. Another reset would end
// the takeover's kill switch unchecked.
func (s Scenario) mayLoseCopies() bool {
	staysUnknown := s.Venue == Alpaca && s.has(LostOrders|LateOrders)
	return !s.has(Kills|Failovers|redeploys) && !s.hasCommand() && !s.shares() && !staysUnknown
}

// dropCopies cuts the replication to the standbys before a takeover. Their copies stay current until
// the owner sends an order without them.
func (r *run) dropCopies() {
	var copies []string
	pending := func(t trouble) bool { return t.Incident == Takeover && t.Phase <= due }
	if r.now() >= startup && slices.ContainsFunc(r.faults.current(), pending) {
		for _, id := range r.members() {
			copies = append(copies, id+"/"+string(account))
		}
	}
	r.cluster.Link.DropCopies(copies...)
}

// killOwner begins a takeover once no standby has a current copy, and the venue has something to lose.
func (r *run) killOwner(owner *nodetest.Process, t *trouble) error {
	if len(owner.Risk.Standbys(account, nil).InSync) > 0 || t.Aim == AtTime && !r.holdsPosition() {
		return errNotYet
	}
	r.outages.down = owner.ID
	r.cluster.Kill(owner.ID)
	return nil
}

// recoverTakeover follows docs/operations/takeover.md, t.Lasts after a standby has rebuilt the account.
// It then starts the failed member. It is called at each step until t is over.
func (r *run) recoverTakeover(t *trouble) {
	t.End = r.now()
	owner := r.cluster.Owner(account)
	if o := &r.outages; owner == nil && o.fences && !o.fenced && r.now() >= t.Begin+fenceAfter {
		o.fenced = r.cluster.Fence(account, o.down) == nil // a Raft stall can refuse it
	}
	if owner == nil || owner.AccountOf(account).Status().Heir {
		t.Answered = r.now()
	}
	if r.now() <= t.Answered+t.Lasts {
		return
	}
	t.Err = r.checkAndReset(owner, t)
	t.End = r.now()
	if t.Err == nil {
		t.Phase = over
		r.cluster.Start(r.outages.down)
		r.outages.down = ""
	}
}

// checkAndReset returns an error if a step must be repeated later.
func (r *run) checkAndReset(owner *nodetest.Process, t *trouble) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), commandTimeout)
	defer cancel()
	if owner.AccountOf(account).Status().Unverified {
		return fmt.Errorf("%s has yet to read the venue's positions", owner.ID)
	}
	for _, symbol := range r.symbols() {
		if err := r.assignPosition(ctx, owner, t, symbol); err != nil {
			return err
		}
	}
	for _, who := range []string{"ann", "bob"} {
		if !slices.ContainsFunc(owner.Risk.Latches(), isInAccount) {
			return nil
		}
		request := control.ResetRequest{Scope: accountScope, Reason: commandReason, Who: who, Person: who, ReleaseSuspended: true}
		if _, err := owner.Admin.Reset(ctx, request); err != nil {
			return err
		}
	}
	return fmt.Errorf("kill switches after the reset: %v", owner.Risk.Latches())
}

func isInAccount(l risk.Latch) bool { return risk.AccountScope(account).Covers(l.Scope) }

// assignPosition gives a symbol's position without a strategy to its program, by two adjustments. Each
// has a fixed ID, so that a repeat has no effect.
func (r *run) assignPosition(ctx context.Context, owner *nodetest.Process, t *trouble, symbol int) error {
	positions := owner.AccountOf(account).Blotter().Positions
	i := slices.IndexFunc(positions, func(p orders.PositionRow) bool {
		return p.Strategy == "" && p.Inventory.Qty() != 0 && p.Instrument.Symbol() == r.symbol(symbol)
	})
	if i < 0 {
		return nil
	}
	type adjustment struct {
		strategy string
		qty      market.Qty
	}
	qty := positions[i].Inventory.Qty()
	pair := []adjustment{{r.programOf(symbol).Name, qty}, {orders.NoStrategy, -qty}}
	if r.directionOf(symbol).signed(qty) < 0 { // the account's position must not shrink in between
		slices.Reverse(pair)
	}
	for _, a := range pair {
		result, err := owner.Admin.AdjustPosition(ctx, control.AdjustRequest{
			ID: fmt.Sprint(symbol, "/", a.strategy, "/", a.qty), Account: string(account), Symbol: string(r.symbol(symbol)),
			Strategy: a.strategy, Qty: a.qty.String(), Price: r.prices.at(symbol, r.now()).String(), Reason: commandReason, Who: "ann",
		})
		if err != nil {
			return err
		}
		if a.strategy != orders.NoStrategy && !result.Repeated {
			t.Assigned[symbol] += max(qty, -qty)
		}
	}
	return nil
}
