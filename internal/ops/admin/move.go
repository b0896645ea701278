package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
)

// Move hands an account, and those that move with it, over to another node, and waits until that node
// trades them. If that node already owns the account, Move only waits.
func (svc *Service) Move(ctx context.Context, r control.MoveRequest) (api.Move, bool, error) {
	if r.Account == "" || r.To == "" {
		return api.Move{}, false, badValue("account and to are required")
	}
	account := market.Account(r.Account)
	if owner, _ := svc.n.Risk.Owner(account); owner == "" && !svc.knows(r.Account) {
		return api.Move{}, false, control.Precondition("NOT_MOVED", "cannot move: %s", svc.whyNotHere(account))
	}
	h, with := node.BeginHandover(svc.n, account, r.To), svc.movingWith(account)
	waiting, cancel := context.WithTimeout(ctx, cmp.Or(r.Wait, node.HandoverWait))
	defer cancel()
	svc.runHandovers(waiting, func(market.Account) string { return r.To }, h)
	if h.State == node.NotMoved {
		return api.Move{}, false, control.Precondition("NOT_MOVED", "cannot move account %q: %s", r.Account, h.Why)
	}
	owner, _ := svc.n.Risk.Owner(account)
	return api.Move{
		Schema: control.MoveSchema, MoveResult: h.MoveResult, With: with,
		Audit: api.Changed(api.Values{"owner": h.From}, api.Values{"owner": owner}),
	}, h.Done(), nil
}

// transferWait bounds the transfer of the leadership that follows the moves of a drain.
const transferWait = 2500 * time.Millisecond

// retryEvery is the delay before a move or a transfer is repeated after a temporary failure.
const retryEvery = 500 * time.Millisecond

// Drain moves each account of this node to the first healthy node in its failover order, and then
// transfers leadership. What cannot be moved does not hold up the rest.
func (svc *Service) Drain(ctx context.Context, r control.DrainRequest) (api.Drain, bool, error) {
	self, began := svc.n.Plan().Node, svc.n.Now().Mono
	if len(svc.n.MemberIDs()) == 0 {
		return api.Drain{}, false, control.Precondition("ALONE", "cannot drain node %s: it is not running in a cluster", self)
	}
	before := svc.n.Risk.Owned(self)
	var all []*node.Handover
	for _, a := range svc.n.OwnedAccounts() {
		if !slices.ContainsFunc(all, func(h *node.Handover) bool { return slices.Contains(h.Accounts(), a.ID()) }) {
			h := node.BeginHandover(svc.n, a.ID(), svc.successor(a.ID()))
			h.Draining = true
			all = append(all, h)
		}
	}
	waiting, cancel := context.WithTimeout(ctx, cmp.Or(r.Wait, node.HandoverWait))
	defer cancel()
	svc.runHandovers(waiting, svc.successor, all...)
	a := api.Drain{Schema: control.DrainSchema, Node: self, Leadership: "not_leader", Accounts: []node.MoveResult{}}
	for _, h := range all {
		for _, name := range h.Accounts() {
			result := h.MoveResult
			result.Account = string(name)
			a.Accounts = append(a.Accounts, result)
		}
	}
	if p := svc.n.Peers(); p != nil && p.Member().Leader() == self {
		a.Leadership = "transferred"
		a.Why = svc.transferLeadership(ctx)
		for a.Why != "" && waiting.Err() == nil && !svc.Cluster().EffectOfStop().LosesQuorum {
			svc.Pause(waiting, retryEvery)
			a.Why = svc.transferLeadership(ctx)
		}
		if a.Why != "" {
			a.Leadership = "kept"
		}
	}
	after := svc.n.Risk.Owned(self)
	a.Drained = a.Why == "" && len(after) == 0 && !slices.ContainsFunc(all, func(h *node.Handover) bool { return !h.Done() })
	if a.Drained && r.KeepStandby {
		a.StopEffect, a.Why = svc.awaitSafeStop(waiting)
		a.Drained = a.Why == ""
	} else {
		a.StopEffect = svc.Cluster().EffectOfStop()
	}
	a.TookMS = time.Duration(svc.n.Now().Mono - began).Milliseconds()
	a.Audit = api.Changed(api.Values{"accounts": fmt.Sprint(before)}, api.Values{"accounts": fmt.Sprint(after)})
	return a, a.Drained, nil
}

// transferLeadership returns why this node is still the leader, or "".
func (svc *Service) transferLeadership(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, transferWait)
	defer cancel()
	member := svc.n.Peers().Member()
	if leader := member.Leader(); leader != "" && leader != svc.self() {
		return ""
	}
	if err := member.Transfer(ctx, ""); err != nil {
		return err.Error()
	}
	if member.Leader() == svc.self() {
		return "this node was elected again"
	}
	return ""
}

// successor returns the first other node in an account's failover order that can take it, those in sync
// for all accounts that move with it first, by fitness. If none can, it returns the first that is running, so
// that the refusal names the cause, or else "".
func (svc *Service) successor(a market.Account) (running string) {
	inSync := svc.n.AccountOf(a).InSync()
	for _, other := range svc.movingWith(a) {
		inSync = slices.DeleteFunc(inSync, func(id string) bool { return !slices.Contains(svc.n.AccountOf(other).InSync(), id) })
	}
	slices.SortStableFunc(inSync, func(x, y string) int {
		return svc.n.Succession.StandingOf(x, a).Rank() - svc.n.Succession.StandingOf(y, a).Rank()
	})
	for _, id := range slices.Concat(inSync, svc.n.Risk.FailoverOrder(a)) {
		switch {
		case id == svc.self() || !svc.n.Responds(id):
		case svc.n.Succession.StandingOf(id, a).Obstacle == "":
			return id
		case running == "":
			running = id
		}
	}
	return running
}

// awaitSafeStop waits until the cluster would keep its quorum without this node, and each account of
// its file could still fail over with a current copy. If ctx ends first, it returns the reason. The
// client's earlier check of the quorum can miss a voter that has just stopped.
func (svc *Service) awaitSafeStop(ctx context.Context) (api.StopEffect, string) {
	for {
		accounts := svc.n.ConfiguredAccounts()
		i := slices.IndexFunc(accounts, func(a *node.Account) bool { return svc.lacksStandby(a.ID()) })
		effect := svc.Cluster().EffectOfStop()
		why := effect.Warning
		if why == "" && i >= 0 {
			why = fmt.Sprintf("account %s would have no standby in sync; see failshut account list", accounts[i].ID())
		}
		if why == "" || ctx.Err() != nil {
			return effect, why
		}
		svc.Pause(ctx, node.HandoverPoll)
	}
}

// lacksStandby reports whether no other standby of an account is in sync. If the account has no
// other standby, this node must be.
func (svc *Service) lacksStandby(a market.Account) bool {
	copies, order := svc.n.Risk.Standbys(a, svc.n.MemberIDs()), svc.n.Risk.FailoverOrder(a)
	if copies.Live == nil { // it has no standby, or a member is too old for copies
		return false
	}
	return !slices.ContainsFunc(copies.InSync, func(id string) bool {
		return svc.n.Responds(id) && (id != svc.self() || len(order) == 2)
	})
}

// runHandovers polls handovers until all have finished, and repeats those that fail for a temporary
// cause, with the node that target returns. It aborts the others when ctx ends.
func (svc *Service) runHandovers(ctx context.Context, target func(market.Account) string, all ...*node.Handover) {
	retryAt := svc.n.Now().Mono + int64(retryEvery)
	for all = slices.Clone(all); ; {
		if now := svc.n.Now().Mono; now >= retryAt && ctx.Err() == nil {
			retryAt = now + int64(retryEvery)
			for _, h := range all {
				if h.Temporary {
					h.Retry(target(market.Account(h.Account)))
				}
			}
		}
		all = slices.DeleteFunc(all, func(h *node.Handover) bool { return !h.Poll() && !h.Temporary })
		if len(all) == 0 || ctx.Err() != nil {
			break
		}
		svc.Pause(ctx, node.HandoverPoll)
	}
	for _, h := range all {
		h.End()
	}
}
