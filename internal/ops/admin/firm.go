package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/targets"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/util/fitness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Firm describes every member and account of the cluster, as seen from one node.
type Firm struct {
	Schema   string           `json:"schema"`
	Node     string           `json:"node"`
	At       market.Timestamp `json:"at"`
	Leader   string           `json:"leader"`
	Complete bool             `json:"complete"` // the owner of every account has reported on it
	Nodes    []FirmNode       `json:"nodes"`
	Accounts []FirmAccount    `json:"accounts"`
	Firing   []Firing         `json:"firing"`

	Conditions []Condition `json:"conditions"` // of the members that answered
}

// FirmNode is a member, or a former member that still owns an account.
type FirmNode struct {
	ID         string           `json:"id"`
	Reachable  bool             `json:"reachable"`
	Leader     bool             `json:"leader"`
	Owns       []market.Account `json:"owns"`
	StandbyFor []market.Account `json:"standby_for"`
	LastSeenAt market.Timestamp `json:"last_seen_at,omitzero"` // if it is unreachable
	Detail     string           `json:"detail"`                // why it gave no report
}

// The states of a FirmAccount.
const (
	AccountTrading    = "trading"    // its mode is OPEN
	AccountRestricted = "restricted" // its owner runs it in another mode
	AccountUntraded   = "untraded"   // no running node has it
	AccountUnknown    = "unknown"    // its owner is unreachable, but the replicated log does not show a failure
)

// FirmAccount is one account. Unless Reported, it has only what the replicated log shows.
type FirmAccount struct {
	Account  market.Account   `json:"account"`
	Owner    string           `json:"owner"`
	State    string           `json:"state"`
	Since    market.Timestamp `json:"since,omitzero"` // when it was last known to trade, unless it does
	Mode     string           `json:"mode"`
	Reason   risk.Code        `json:"reason"`
	Detail   string           `json:"detail"`
	Reported bool             `json:"reported"`
	Standbys []FirmStandby    `json:"standbys"`
	Change   *fitness.Change  `json:"owner_change"` // the latest; null if there is none

	DayPnL      *market.Notional    `json:"day_pnl"` // in the base currency; null if unknown
	LiveOrders  *int                `json:"live_orders"`
	Positions   []positionStatus    `json:"positions"`
	Unprotected []unprotectedStatus `json:"unprotected"`
	Refusals    []node.Refusals     `json:"refusals"`
	Targets     *targets.List       `json:"targets"` // null if unknown
	Stopped     []string            `json:"stopped_strategies"`
	Down        []downStrategy      `json:"down_strategies"` // that should run and do not
	AllStopped  bool                `json:"all_stopped"`     // it has strategies, and each is stopped
	Idle        bool                `json:"idle"`            // it has strategies, and each is stopped, down or suspended
}

type downStrategy struct {
	Strategy string `json:"strategy"`
	Why      string `json:"detail"`
}

// FirmStandby is a node in an account's failover order other than its owner.
type FirmStandby struct {
	Node   string `json:"node"`
	Usable bool   `json:"usable"` // it is a member, and reachable
	InSync bool   `json:"in_sync"`
	LagMS  *int64 `json:"lag_ms"` // null if unknown
	Detail string `json:"detail"` // empty if it is usable and in sync
	Unfit  string `json:"unfit"`  // why it could not trade as well as the owner
}

// FirmView returns Firm and whether it is complete.
func (svc *Service) FirmView(ctx context.Context) (any, bool) {
	f := svc.Firm(ctx)
	return f, f.Complete
}

// Firm asks the members about their accounts and alerts, and waits for at most two seconds. The owners
// come from the replicated log, so the accounts of a failed node are listed too.
func (svc *Service) Firm(ctx context.Context) Firm {
	accounts := svc.n.FirmAccounts()
	ids := union(union([]string{svc.self()}, svc.n.MemberIDs()), svc.ownersOf(accounts))
	slices.Sort(ids)
	ctx, cancel := context.WithTimeout(ctx, queryWait)
	defer cancel()
	conditions := make([][]Condition, len(ids))
	replies := eachNode(ids, func(id string) control.Reply {
		found := &conditions[slices.Index(ids, id)]
		if id == svc.self() {
			*found = svc.conditions(risk.Firm)
			return control.Reply{Answer: svc.report()}
		}
		report := svc.query(ctx, id, reportService, "")
		*found = svc.conditionsOn(ctx, id)
		svc.refreshAlerts(ctx, id)
		return report
	})
	f := Firm{Schema: control.FirmSchema, Node: svc.self(), At: market.Timestamp(svc.n.Now().Wall), Complete: true, Accounts: []FirmAccount{}}
	f.Leader, _ = svc.n.Leader()
	f.Firing = firingOf(svc.allAlerts())
	f.Conditions = append([]Condition{}, slices.Concat(conditions...)...)
	reports := map[string][]FirmAccount{}
	for i, id := range ids {
		report, err := answerOf[[]FirmAccount](replies[i])
		disconnected := notSent(err) && problemOf(err).Code == codeUnreachable
		row := FirmNode{ID: id, Reachable: err == nil || !disconnected && svc.n.Responds(id), Leader: id == f.Leader, Detail: problemOf(err).Message}
		if row.Owns, row.StandbyFor = svc.rolesOf(id, accounts); !row.Reachable {
			row.LastSeenAt = svc.n.LastSeen(id)
		}
		f.Nodes, reports[id] = append(f.Nodes, row), report
	}
	for _, name := range accounts {
		owner := svc.ownerOf(name)
		var a FirmAccount
		if i := slices.IndexFunc(reports[owner], func(r FirmAccount) bool { return r.Account == name }); i >= 0 {
			a = reports[owner][i]
		} else {
			a, f.Complete = svc.unreported(name, f.nodeOf(owner)), false
		}
		a.Standbys, a.Change = svc.standbysOf(&a, &f), svc.n.Risk.OwnerChange(name)
		f.Accounts = append(f.Accounts, a)
	}
	return f
}

// nodeOf returns a node's row, which is unreachable if there is none.
func (f *Firm) nodeOf(id string) FirmNode {
	if i := slices.IndexFunc(f.Nodes, func(n FirmNode) bool { return n.ID == id }); i >= 0 {
		return f.Nodes[i]
	}
	return FirmNode{ID: id, Detail: fmt.Sprintf("node %s is not a member of the cluster", id)}
}

// rolesOf returns those of the accounts that a node owns, and those that it could take over.
func (svc *Service) rolesOf(id string, accounts []market.Account) (owns, standbyFor []market.Account) {
	owns, standbyFor = []market.Account{}, []market.Account{}
	for _, a := range accounts {
		switch owner := svc.ownerOf(a); {
		case owner == id:
			owns = append(owns, a)
		case owner != "" && slices.Contains(svc.n.FailoverOrder(a), id):
			standbyFor = append(standbyFor, a)
		}
	}
	return owns, standbyFor
}

func (svc *Service) serveReport(context.Context, string, []byte) []byte {
	b, _ := json.Marshal(svc.report()) // none of its types fails to encode
	return b
}

// report describes this node's accounts.
func (svc *Service) report() []FirmAccount {
	out := []FirmAccount{}
	for _, acc := range svc.n.OwnedAccounts() {
		s, _ := svc.accountStatus(acc)
		gate := svc.gatez(risk.AccountScope(acc.ID()).String())
		a := FirmAccount{
			Account: acc.ID(), Owner: svc.self(), State: AccountTrading, Mode: gate.Mode.String(), Reported: true,
			LiveOrders: &s.LiveOrders, Positions: s.Positions, Unprotected: s.Unprotected, Refusals: s.Refusals,
			Targets: new(s.Targets.First(firmTargets)), Detail: svc.whyUnconfirmed(acc.ID()),
		}
		a.Stopped, a.AllStopped = svc.stoppedIn(acc.ID())
		a.Down = svc.downIn(acc.ID())
		a.Idle = svc.isIdle(acc.ID())
		if gate.Mode != risk.Open {
			a.State = AccountRestricted
			since := gate.ShutAt
			if len(gate.Why) > 0 {
				a.Reason, since = gate.Why[0].Code, cmp.Or(gate.Why[0].Since, since)
			}
			if since != nil {
				a.Since, _ = market.ParseTimestamp(*since) // the risk engine has formatted it
			}
		}
		if pnl, known := svc.n.Risk.DailyPnL(acc.ID()); known {
			a.DayPnL = &pnl
		}
		for _, b := range s.Standbys {
			a.Standbys = append(a.Standbys, FirmStandby{Node: b.Node, InSync: b.InSync, LagMS: &b.LagMS, Detail: b.Why})
		}
		out = append(out, a)
	}
	return out
}

// stoppedIn returns the stopped strategies of one of this node's accounts, and whether it has no others.
func (svc *Service) stoppedIn(a market.Account) (stopped []string, all bool) {
	stopped, all = []string{}, true
	for _, s := range svc.n.Plan().Strategies {
		switch {
		case !slices.Contains(s.Accounts(), a):
		case len(svc.n.Stops(s.Name)) > 0:
			stopped = append(stopped, s.Name)
		default:
			all = false
		}
	}
	return stopped, all && len(stopped) > 0
}

// downIn returns the strategies of one of this node's accounts that should run and do not.
func (svc *Service) downIn(a market.Account) []downStrategy {
	down := []downStrategy{}
	for _, s := range svc.n.Plan().Strategies {
		if why := svc.n.WhyStrategyDown(s.Name); why != "" && s.Trades(a) {
			down = append(down, downStrategy{s.Name, why})
		}
	}
	return down
}

// isIdle reports whether one of this node's accounts has strategies, none of which can open a
// position.
func (svc *Service) isIdle(a market.Account) (idle bool) {
	for _, s := range svc.n.Plan().Strategies {
		if !s.Trades(a) {
			continue
		}
		scope := risk.Scope{Account: string(a), Strategy: s.Name, Instrument: risk.All}
		suspended := slices.ContainsFunc(svc.n.Risk.Latches(), func(l risk.Latch) bool { return l.Suspends() && l.Scope == scope })
		if !suspended && len(svc.n.Stops(s.Name)) == 0 && svc.n.WhyStrategyDown(s.Name) == "" {
			return false
		}
		idle = true
	}
	return idle
}

// unreported describes an account from the replicated log.
func (svc *Service) unreported(name market.Account, owner FirmNode) FirmAccount {
	_, blocked := svc.n.Risk.Owner(name)
	a := FirmAccount{
		Account: name, Owner: owner.ID, Reason: blocked, Detail: svc.whyMissing(name, map[string]string{owner.ID: owner.Detail}),
		Positions: []positionStatus{}, Unprotected: []unprotectedStatus{}, Refusals: []node.Refusals{}, Stopped: []string{},
		Down: []downStrategy{},
	}
	switch {
	case owner.Reachable && blocked != "":
		a.State = AccountRestricted
		return a
	case owner.Reachable:
		if a.State = AccountUnknown; equal(svc.n.HealthOf(owner.ID).Mode, new(risk.Open.String())) {
			a.State = AccountTrading
		}
		return a
	case blocked == "":
		a.State = AccountUnknown
	default:
		a.State = AccountUntraded
	}
	a.Since = cmp.Or(owner.LastSeenAt, market.StampOf(svc.started))
	return a
}

// standbysOf completes the owner's report on an account's standbys with their reachability.
func (svc *Service) standbysOf(a *FirmAccount, f *Firm) []FirmStandby {
	out := []FirmStandby{}
	for _, id := range svc.n.FailoverOrder(a.Account) {
		if id == a.Owner {
			continue
		}
		b := FirmStandby{Node: id, Detail: "the owner has not reported on this standby"}
		if i := slices.IndexFunc(a.Standbys, func(s FirmStandby) bool { return s.Node == id }); i >= 0 {
			b = a.Standbys[i]
		} else if b.InSync = slices.Contains(svc.n.Risk.Standbys(a.Account, nil).InSync, id); b.InSync {
			b.Detail = ""
		}
		row := f.nodeOf(id)
		if b.Usable = row.Reachable; !b.Usable {
			b.Detail = row.Detail
		} else {
			b.Unfit = svc.n.Succession.WhyUnfit(id, a.Account)
		}
		out = append(out, b)
	}
	return out
}

// standbyState describes a node that owns no account, but could take some over.
type standbyState struct {
	For     []market.Account `json:"for"`
	Healthy bool             `json:"healthy"` // it has a current copy of each, and their owners respond
	Trading bool             `json:"trading"` // each is open on its owner
	Detail  string           `json:"detail"`  // why either is false
}

// standbyState returns nil unless this node is only a standby.
func (svc *Service) standbyState() *standbyState {
	accounts := svc.n.ConfiguredAccounts()
	if len(accounts) == 0 || len(svc.n.OwnedAccounts()) > 0 {
		return nil
	}
	var names []market.Account
	var unhealthy, closed []string
	for _, acc := range accounts {
		a := acc.ID()
		names = append(names, a)
		owner, blocked := svc.n.Risk.Owner(a)
		copies, mode := svc.n.Risk.Standbys(a, nil), svc.n.HealthOf(owner).Mode
		why := ""
		switch {
		case !svc.inContact(a):
			why = "this node is not in contact with a leader"
		case owner == svc.self():
			why = fmt.Sprintf("this node is taking account %s over", a)
		case mode == nil:
			why = fmt.Sprintf("the owner of account %s does not respond", a)
		case !slices.Contains(copies.InSync, svc.self()):
			why = fmt.Sprintf("this node has no current copy of account %s", a)
		}
		if why != "" && !slices.Contains(unhealthy, why) {
			unhealthy = append(unhealthy, why)
		}
		if (blocked != "" || !equal(mode, new(risk.Open.String()))) && !slices.Contains(closed, owner) {
			closed = append(closed, owner)
		}
	}
	slices.Sort(closed)
	s := &standbyState{For: names, Healthy: len(unhealthy) == 0, Trading: len(closed) == 0}
	switch {
	case !s.Healthy:
		s.Detail = strings.Join(unhealthy, "; ")
	case len(closed) == 1:
		s.Detail = fmt.Sprintf("node %s is not open for trading; see failshut account list", closed[0])
	case len(closed) > 1:
		s.Detail = fmt.Sprintf("nodes %s are not open for trading; see failshut account list", strings.Join(closed, ", "))
	}
	return s
}

// untradedWarnings names the accounts that nothing else on this node reports: those of a failed node for
// which this one is not a standby.
func (svc *Service) untradedWarnings() (out []string) {
	if !svc.n.CanCall() {
		return nil
	}
	for _, a := range svc.n.FirmAccounts() {
		owner, blocked := svc.n.Risk.Owner(a)
		if owner != "" && blocked != "" && !svc.n.Plan().Owns(a) && svc.n.HealthOf(owner).Mode == nil {
			out = append(out, fmt.Sprintf("account %s is not traded: its owner %s does not respond; see failshut account list", a, owner))
		}
	}
	return out
}
