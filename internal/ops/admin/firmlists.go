package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// acrossFirm returns the route of a list. A query for one account goes to its owner, one with firm=true
// to combine, and any other lists this node's part.
func acrossFirm(combine route) route {
	return func(svc *Service, ctx context.Context, c control.Call) control.Reply {
		text := cmp.Or(c.Query.Get("firm"), "false")
		firm, err := strconv.ParseBool(text)
		c.Query.Del("firm")
		switch {
		case err != nil:
			return control.Reply{Err: badValue("firm is %q, want true or false", text)}
		case targetOf(c).Account != "":
			return svc.atAccount(ctx, c)
		case !firm || c.Forwarded || !svc.n.CanCall():
			return c.Run(ctx)
		}
		return combine(svc, ctx, c)
	}
}

// gathered holds the answers of the nodes that own some accounts.
type gathered[T any] struct {
	answers     []T
	nodes       []string // of the answers
	whole       bool     // every node answered in full
	unreachable []string // why, for each node without an answer
	failures    map[string]string
}

// gather sends a query to the owners of the accounts. It fails if one of them finds the query invalid.
func gather[T any](svc *Service, accounts []market.Account, ask func(node string) control.Reply) (gathered[T], error) {
	g := gathered[T]{whole: true, failures: map[string]string{}}
	nodes := svc.ownersOf(accounts)
	for i, r := range eachNode(nodes, ask) {
		answer, err := answerOf[T](r)
		switch p := problemOf(err); {
		case err == nil:
			g.answers, g.nodes = append(g.answers, answer), append(g.nodes, nodes[i])
		case p.Code == "usage":
			return g, err
		default:
			g.failures[nodes[i]], g.unreachable = p.Message, append(g.unreachable, p.Message)
		}
		g.whole = g.whole && err == nil && r.Status == http.StatusOK
	}
	return g, nil
}

// asking returns the function with which gather sends c unchanged.
func (svc *Service) asking(ctx context.Context, c control.Call) func(string) control.Reply {
	return func(node string) control.Reply { return svc.on(ctx, node, c) }
}

// whyMissing explains why no answer covers an account. failures holds the reason for each silent node.
func (svc *Service) whyMissing(a market.Account, failures map[string]string) string {
	owner := svc.ownerOf(a)
	if owner == "" {
		return "no node has registered the account"
	}
	return cmp.Or(failures[owner], "the account is changing its owner")
}

// cover adds a view for each account that views lacks, and marks those that it has twice. It reports
// whether there were none.
func (svc *Service) cover(views []api.AccountView, accounts []market.Account, failures map[string]string) ([]api.AccountView, bool) {
	whole := true
	for _, a := range accounts {
		is := func(v api.AccountView) bool { return v.Account == a }
		switch i := slices.IndexFunc(views, is); {
		case i < 0:
			whole = false
			views = append(views, api.AccountView{
				Account: a, Why: new(svc.whyMissing(a, failures)),
				Differences: []api.Difference{},
			})
		case slices.ContainsFunc(views[i+1:], is):
			views[i].Whole, views[i].Why, whole = false, new("two nodes report the account; it is changing its owner"), false
		}
	}
	return views, whole
}

// accountsFor returns the firm's accounts in which a strategy or trader may trade, or all for "".
func (svc *Service) accountsFor(strategy string) []market.Account {
	return slices.DeleteFunc(svc.n.FirmAccounts(), func(a market.Account) bool {
		return strategy != "" && !runs(svc.n.Plan().Entitled, string(a), strategy)
	})
}

func (svc *Service) timeText() string { return market.Timestamp(svc.n.Now().Wall).String() }

func (svc *Service) firmPositions(ctx context.Context, c control.Call) control.Reply {
	accounts := svc.accountsFor(c.Query.Get("strategy"))
	if len(accounts) == 0 {
		return c.Run(ctx)
	}
	g, err := gather[api.Positions](svc, accounts, svc.asking(ctx, c))
	a := api.Positions{
		Schema: "failshut.positions/1", Node: svc.self(), At: svc.timeText(), Elsewhere: []market.Account{}, Positions: []api.Position{},
	}
	for _, part := range g.answers {
		a.Accounts, a.Positions = append(a.Accounts, part.Accounts...), append(a.Positions, part.Positions...)
	}
	var covered bool
	a.Accounts, covered = svc.cover(a.Accounts, accounts, g.failures)
	a.Totals = totalsOf(a.Positions)
	return control.ReplyOf(a, g.whole && covered, err)
}

// firmOrders lists the orders of one node after another, so that a cursor belongs to one of them.
func (svc *Service) firmOrders(ctx context.Context, c control.Call) control.Reply {
	accounts, first := svc.accountsFor(c.Query.Get("strategy")), ""
	if len(accounts) == 0 {
		return c.Run(ctx)
	}
	if after := c.Query.Get("after"); after != "" {
		of, err := svc.findOrder(ctx, after)
		if first = svc.ownerOf(of); first == "" {
			return control.Reply{Err: cmp.Or[error](err, notFound("the page cursor (after) is %q, want an order ID from the previous page", after))}
		}
	}
	g, err := gather[api.Orders](svc, accounts, func(node string) control.Reply {
		part := c
		if part.Query = maps.Clone(c.Query); node != first {
			part.Query.Del("after")
		}
		return svc.on(ctx, node, part)
	})
	a, more := api.Orders{Schema: "failshut.orders/1", Node: svc.self(), At: svc.timeText(), Orders: []api.Order{}}, false
	for i, part := range g.answers {
		a.Accounts, a.Unknown = append(a.Accounts, part.Accounts...), a.Unknown+part.Unknown
		if g.nodes[i] >= first {
			a.Orders, more = append(a.Orders, part.Orders...), more || part.Next != nil
		}
	}
	limit, _ := strconv.Atoi(c.Query.Get("limit")) // the nodes have validated it
	if limit = cmp.Or(max(0, limit), control.OrdersLimit); len(a.Orders) > limit || more && len(a.Orders) == limit {
		a.Orders, a.Next = a.Orders[:limit], &a.Orders[limit-1].ID
	}
	var covered bool
	a.Accounts, covered = svc.cover(a.Accounts, accounts, g.failures)
	return control.ReplyOf(a, g.whole && covered, err)
}

// firmStrategies takes each strategy's row from the node that runs it.
func (svc *Service) firmStrategies(ctx context.Context, c control.Call) control.Reply {
	g, err := gather[api.Strategies](svc, svc.n.FirmAccounts(), svc.asking(ctx, c))
	a := api.Strategies{Schema: control.StrategiesSchema, Node: svc.self(), Strategies: []api.Strategy{}, Unreachable: g.unreachable}
	for i, part := range g.answers {
		for _, row := range part.Strategies {
			if len(row.Accounts) > 0 && svc.ownerOf(row.Accounts[0]) == g.nodes[i] {
				a.Strategies = append(a.Strategies, row)
			}
		}
	}
	for _, s := range slices.Concat(svc.n.Plan().Strategies, svc.n.Plan().Remote) {
		if !slices.ContainsFunc(a.Strategies, func(r api.Strategy) bool { return r.Name == s.Name }) {
			row := svc.strategyRow(s)
			if g.whole = false; row.StoppedBy == nil {
				row.Status = "unknown"
			}
			a.Strategies = append(a.Strategies, row)
		}
	}
	slices.SortStableFunc(a.Strategies, func(x, y api.Strategy) int { return cmp.Compare(x.Name, y.Name) })
	return control.ReplyOf(a, g.whole, err)
}

func (svc *Service) firmUsage(ctx context.Context, c control.Call) control.Reply {
	accounts := svc.n.FirmAccounts()
	g, err := gather[api.Usage](svc, accounts, svc.asking(ctx, c))
	a := api.Usage{Schema: "failshut.limits.usage/1", Limits: []api.LimitUse{}, Unreachable: g.unreachable}
	a.Unknown = slices.DeleteFunc(accounts, func(of market.Account) bool { return slices.Contains(g.nodes, svc.ownerOf(of)) })
	for _, part := range g.answers {
		a.Limits, a.Unknown, a.Omitted = append(a.Limits, part.Limits...), append(a.Unknown, part.Unknown...), a.Omitted+part.Omitted
	}
	return control.ReplyOf(highest(a), g.whole, err)
}

func (svc *Service) firmPoison(ctx context.Context, c control.Call) control.Reply {
	g, err := gather[api.Poison](svc, svc.n.FirmAccounts(), svc.asking(ctx, c))
	a := api.Poison{Schema: "failshut.poison/1", Items: []api.PoisonItem{}, Unreachable: g.unreachable}
	for _, part := range g.answers {
		a.Items = append(a.Items, part.Items...)
	}
	return control.ReplyOf(a, g.whole, err)
}

// codeGateUnknown is the reason in a gate's state for an account whose node gave no answer.
const codeGateUnknown risk.Code = "NODE_UNREACHABLE"

// firmGate merges the gates of a scope's accounts. An account without an answer counts as closed.
func (svc *Service) firmGate(ctx context.Context, c control.Call) control.Reply {
	k, err := risk.ParseScope(cmp.Or(c.Query.Get("scope"), risk.Firm.String()), false)
	if err != nil || !svc.n.CanCall() {
		return c.Run(ctx)
	}
	if k.Account != risk.All {
		return svc.atOwner(ctx, market.Account(k.Account), c)
	}
	accounts := svc.n.FirmAccounts()
	if c.Forwarded || len(accounts) == 0 {
		return c.Run(ctx)
	}
	g, err := gather[api.Gate](svc, accounts, svc.asking(ctx, c))
	a := api.Gate{Schema: gateSchema, GatezBody: svc.n.Risk.Gatez(svc.n.Now(), ""), Approvals: svc.approvals(), Unreachable: g.unreachable}
	a.Open, a.Mode, a.Why, a.Scopes, a.OpenedAt, a.ShutAt = true, risk.Open, []risk.GatezReason{}, a.Scopes[:1], nil, nil
	a.Conditions = []api.Condition{}
	for _, part := range g.answers {
		a.Conditions = append(a.Conditions, part.Conditions...)
		a.Open, a.Mode = a.Open && part.Open, a.Mode.Merge(part.Mode)
		a.Scopes = append(a.Scopes, slices.DeleteFunc(part.Scopes, func(s risk.GatezScope) bool { return s.Scope == risk.Firm })...)
		for _, why := range part.Why {
			if !slices.ContainsFunc(a.Why, func(r risk.GatezReason) bool { return r.Code == why.Code && r.Scope == why.Scope }) {
				a.Why = append(a.Why, why)
			}
		}
	}
	for _, of := range accounts {
		if scope := risk.AccountScope(of); !slices.ContainsFunc(a.Scopes, func(s risk.GatezScope) bool { return s.Scope == scope }) {
			a.Open, a.Mode, a.Why, g.whole = false, risk.Closed, append(a.Why, risk.GatezReason{Code: codeGateUnknown, Scope: scope}), false
			if g.failures[svc.ownerOf(of)] == "" {
				a.Unreachable = append(a.Unreachable, fmt.Sprintf("account %s: %s", of, svc.whyMissing(of, nil)))
			}
		}
	}
	return control.ReplyOf(a, g.whole, err)
}
