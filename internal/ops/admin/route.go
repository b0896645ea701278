package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
)

// The services that members call on each other.
const (
	adminService      = "admin"      // an operator's request
	reportService     = "report"     // the member's part of the firm view
	alertsService     = "alerts"     // the member's firing alerts
	conditionsService = "conditions" // the conditions of the member's accounts and feeds
	orderService      = "order"      // the member's accounts that have an order
)

const (
	queryWait     = 2 * time.Second        // for another node's answer to a query of its snapshots
	changeWait    = 9 * time.Second        // for its answer to a change, beyond wait_ms; below the CLI's timeout
	rerouteEvery  = 200 * time.Millisecond // while two nodes disagree about an account's owner
	rerouteAtMost = 5
)

// The codes of requests that another node did not serve.
const (
	codeUnreachable = "unreachable"
	codeTooOld      = "NODE_TOO_OLD"
	codeNotOwner    = "NOT_OWNER"
)

// route serves a request on the nodes that it concerns.
type route func(svc *Service, ctx context.Context, c control.Call) control.Reply

// routes lists the requests whose result would depend on the node that receives them. All others either
// concern that node, or change replicated state.
var routes = map[string]route{
	"GET /api/v1/orders":       acrossFirm((*Service).firmOrders),
	"GET /api/v1/slo":          acrossFirm((*Service).firmSLO),
	"GET /api/v1/positions":    acrossFirm((*Service).firmPositions),
	"GET /api/v1/strategies":   acrossFirm((*Service).firmStrategies),
	"GET /api/v1/limits/usage": acrossFirm((*Service).firmUsage),
	"GET /api/v1/poison":       acrossFirm((*Service).firmPoison),
	"GET /api/v1/gate":         (*Service).firmGate,
	"GET /api/v1/audit":        (*Service).audit,
	"POST /api/v1/flatten":     (*Service).firmFlatten,

	"GET /api/v1/orders/{id}":          (*Service).atOrder,
	"GET /api/v1/traces/{id}":          (*Service).atTrace,
	"POST /api/v1/orders/{id}/cancel":  (*Service).atOrder,
	"POST /api/v1/orders/{id}/resolve": (*Service).atOrder,

	"POST /api/v1/differences/{id}":      (*Service).atAccount,
	"POST /api/v1/positions/adjustments": (*Service).atAccount,
	"POST /api/v1/sessions/reset":        (*Service).atAccount,
	"POST /api/v1/poison/{id}/release":   (*Service).atAccount,
	"POST /api/v1/poison/{id}/discard":   (*Service).atAccount,
	"POST /api/v1/resets":                (*Service).atQuarantine,
	"POST /api/v1/accounts/move":         (*Service).atMovingAccount,

	"GET /api/v1/strategy/live":             (*Service).atRunningStrategy,
	"POST /api/v1/strategies/{id}/start":    (*Service).atStart,
	"POST /api/v1/strategies/{id}/params":   (*Service).atParams,
	"POST /api/v1/strategies/{id}/messages": (*Service).atMessage,

	"POST /api/v1/cluster/transfer":            (*Service).atLeader,
	"POST /api/v1/cluster/members":             (*Service).atLeaderIfGuarded,
	"POST /api/v1/cluster/members/{id}/remove": (*Service).atLeaderIfGuarded,
}

// Routes implements control.Router.
func (*Service) Routes(pattern string) bool { return routes[pattern] != nil }

// Route implements control.Router.
func (svc *Service) Route(ctx context.Context, c control.Call) control.Reply {
	return routes[c.Pattern](svc, ctx, c)
}

// ServeForwarded implements control.Router.
func (svc *Service) ServeForwarded(serve func(ctx context.Context, from string, request []byte) []byte) {
	svc.n.HandleCalls(adminService, serve)
	svc.n.HandleCalls(reportService, svc.serveReport)
	svc.n.HandleCalls(equityService, svc.serveEquity)
	svc.n.HandleCalls(candlesService, svc.serveCandles)
	svc.n.HandleCalls(alertsService, svc.serveAlerts)
	svc.n.HandleCalls(conditionsService, svc.serveConditions)
	svc.n.HandleCalls(orderService, func(_ context.Context, _ string, id []byte) []byte {
		b, _ := json.Marshal(svc.accountsWithOrder(string(id))) // a list of strings
		return b
	})
}

// Forward implements control.Router.
func (svc *Service) Forward(ctx context.Context, to string, request []byte) ([]byte, error) {
	return svc.call(ctx, to, adminService, request)
}

// call sends a request to another member. Its error is a Problem that names the member, joined with
// control.ErrOutcomeUnknown if the member may have served the request.
func (svc *Service) call(ctx context.Context, to, service string, request []byte) ([]byte, error) {
	response, err := svc.n.Call(ctx, to, service, request)
	p := &control.Problem{Status: http.StatusServiceUnavailable, Code: codeUnreachable, Exit: 4}
	switch {
	case err == nil:
		return response, nil
	case errors.Is(err, link.ErrNoCalls):
		return nil, control.Precondition(codeTooOld, "node %s runs an older release, which serves no forwarded requests; ask it directly with --addr", to)
	case errors.Is(err, link.ErrNotSent) && svc.n.ShuttingDown():
		p.Message = fmt.Sprintf("node %s is unreachable from %s, which is shutting down; ask another node", to, svc.self())
		return nil, p
	case errors.Is(err, link.ErrNotSent):
		p.Message = fmt.Sprintf("node %s is unreachable (%s)", to, strings.TrimPrefix(err.Error(), link.ErrNotSent.Error()+": "))
		return nil, p
	}
	p.Status, p.Message = http.StatusGatewayTimeout, fmt.Sprintf("node %s is unreachable (%v)", to, err)
	return nil, errors.Join(p, control.ErrOutcomeUnknown)
}

// problemOf returns the Problem in err, or a general one. It is the zero Problem for nil.
func problemOf(err error) control.Problem {
	if p, ok := errors.AsType[*control.Problem](err); ok {
		return *p
	}
	if err == nil {
		return control.Problem{}
	}
	return control.Problem{Status: http.StatusInternalServerError, Code: "failure", Message: err.Error(), Exit: 1}
}

// notSent reports whether a request has certainly not reached the other node.
func notSent(err error) bool {
	p := problemOf(err)
	return p.Code == codeTooOld || p.Code == codeUnreachable && p.Status == http.StatusServiceUnavailable
}

// target holds the fields of any request that decide where it runs.
type target struct {
	Account market.Account `json:"account"`
	To      string         `json:"to"`
	Expect  string         `json:"expect"`
	WaitMS  int64          `json:"wait_ms"`
}

func targetOf(c control.Call) (t target) {
	_ = json.Unmarshal(c.Body, &t) // the node that runs the request validates it
	if values := c.Query["account"]; t.Account == "" && len(values) > 0 {
		t.Account = market.Account(values[len(values)-1])
	}
	if t.WaitMS == 0 {
		t.WaitMS, _ = strconv.ParseInt(c.Query.Get("wait_ms"), 10, 64) // 0 if it is absent
	}
	return t
}

func (svc *Service) self() string { return svc.n.Plan().Node }

// ownerOf returns the node that owns an account, or "" if none has registered it.
func (svc *Service) ownerOf(a market.Account) string {
	owner, _ := svc.n.Risk.Owner(a)
	if owner == "" && svc.n.Risk.Here(a) {
		return svc.self()
	}
	return owner
}

// on serves a request on the given node, which may be this one.
func (svc *Service) on(ctx context.Context, node string, c control.Call) control.Reply {
	if node == svc.self() {
		return c.Run(ctx)
	}
	wait := queryWait
	if c.Body != nil || c.ID != "" { // an order's history is read from disk
		ms := min(max(0, targetOf(c).WaitMS), control.LongestMoveWait.Milliseconds())
		wait = changeWait + time.Duration(ms)*time.Millisecond
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return c.Send(ctx, node)
}

// explain adds to the error of a request that got no answer why it was sent there, and what became of it.
func explain(r control.Reply, c control.Call, why string) control.Reply {
	p := problemOf(r.Err)
	outcome := "; nothing was changed"
	switch {
	case errors.Is(r.Err, control.ErrOutcomeUnknown):
		outcome = "; the change may or may not have been applied"
	case !notSent(r.Err):
		return r
	}
	if c.Body == nil {
		outcome = ""
	}
	p.Message = why + ", but " + p.Message + outcome
	return control.Reply{Err: &p}
}

func notOwner(a market.Account) control.Reply {
	return control.Reply{Err: control.Precondition(codeNotOwner, "account %s is changing its owner; nothing was changed, so try again", a)}
}

// atOwner serves a request on the node that owns an account.
func (svc *Service) atOwner(ctx context.Context, a market.Account, c control.Call) (r control.Reply) {
	for range rerouteAtMost {
		switch owner := svc.ownerOf(a); {
		case owner == "" || !svc.n.CanCall():
			return c.Run(ctx)
		case owner == svc.self():
			if svc.n.Plan().Owns(a) { // the risk engine follows the replicated log a moment later
				svc.await(ctx, rerouteEvery, func() bool { return svc.n.Risk.Here(a) })
			}
			return c.Run(ctx)
		case c.Forwarded:
			return notOwner(a)
		default:
			r = explain(svc.on(ctx, owner, c), c, fmt.Sprintf("account %s belongs to node %s", a, owner))
		}
		if problemOf(r.Err).Code != codeNotOwner {
			break
		}
		svc.Pause(ctx, rerouteEvery)
	}
	return r
}

func (svc *Service) atAccount(ctx context.Context, c control.Call) control.Reply {
	return svc.atOwner(ctx, targetOf(c).Account, c)
}

// atMovingAccount is atAccount, except that any node can wait for a move that has taken place.
func (svc *Service) atMovingAccount(ctx context.Context, c control.Call) control.Reply {
	if t := targetOf(c); svc.ownerOf(t.Account) == t.To {
		return c.Run(ctx)
	}
	return svc.atAccount(ctx, c)
}

func (svc *Service) accountsWithOrder(id string) []market.Account {
	out := []market.Account{}
	for _, a := range svc.n.OwnedAccounts() {
		if _, ok := a.Blotter().Order(id); ok {
			out = append(out, a.ID())
		}
	}
	return out
}

// findOrder returns the account that has an order, or "" if no node has it. This node's accounts come
// first, so that it can cancel its own orders at once whatever the others do.
func (svc *Service) findOrder(ctx context.Context, id string) (market.Account, error) {
	if here := svc.accountsWithOrder(id); len(here) > 0 {
		return here[0], nil
	}
	if !svc.n.CanCall() {
		return "", nil
	}
	others := slices.DeleteFunc(svc.ownersOf(svc.n.FirmAccounts()), func(node string) bool { return node == svc.self() })
	var found []market.Account
	var missed error
	for _, r := range eachNode(others, func(node string) control.Reply { return svc.query(ctx, node, orderService, id) }) {
		accounts, err := answerOf[[]market.Account](r)
		found, missed = append(found, accounts...), cmp.Or(missed, err)
	}
	switch {
	case len(found) > 1:
		return "", badValue("order %q exists in accounts %s and %s; specify the account", id, found[0], found[1])
	case len(found) == 1:
		return found[0], nil
	case missed != nil:
		p := problemOf(missed)
		p.Status, p.Message = http.StatusServiceUnavailable, fmt.Sprintf("order %q was not found, and %s", id, p.Message)
		return "", &p
	}
	return "", nil
}

// atOrder serves a request on the node that has the order in its path.
func (svc *Service) atOrder(ctx context.Context, c control.Call) control.Reply {
	a := targetOf(c).Account
	if a == "" && !c.Forwarded {
		var err error
		if a, err = svc.findOrder(ctx, c.ID); err != nil {
			return control.Reply{Err: err}
		}
	}
	return svc.atOwner(ctx, a, c)
}

// atTrace looks for the trace of another node's order on that node.
func (svc *Service) atTrace(ctx context.Context, c control.Call) control.Reply {
	r := c.Run(ctx)
	if r.Err == nil || c.Forwarded {
		return r
	}
	if a, _ := svc.findOrder(ctx, c.ID); a != "" {
		return svc.atOwner(ctx, a, c)
	}
	return r
}

// atStrategy serves a request on the node that runs a strategy. If that node is away, this one still
// changes the replicated state, and names it in a warning.
func (svc *Service) atStrategy(ctx context.Context, c control.Call) control.Reply {
	accounts := svc.accountsOf(c.ID)
	if len(accounts) == 0 || c.Forwarded {
		return c.Run(ctx)
	}
	remote := svc.atOwner(ctx, accounts[0], c)
	if !notSent(remote.Err) {
		return remote
	}
	r := c.Run(ctx)
	if a, ok := r.Answer.(api.StrategyChange); ok {
		why, _, _ := strings.Cut(problemOf(remote.Err).Message, "; ")
		a.Warnings = append(a.Warnings, fmt.Sprintf("the change is saved, but strategy %s has not confirmed it: %s", c.ID, why))
		r.Answer = a
		if problemOf(remote.Err).Code == codeUnreachable {
			r.Status = http.StatusMultiStatus
		}
	}
	return r
}

// atStart is atStrategy, and then waits until this node has dropped the stops too. Otherwise a stop that
// follows at once would find the strategy stopped, and add nothing.
func (svc *Service) atStart(ctx context.Context, c control.Call) control.Reply {
	r := svc.atStrategy(ctx, c)
	if r.Err == nil && r.Status == http.StatusOK {
		svc.await(ctx, time.Second, func() bool { return len(svc.n.Stops(c.ID)) == 0 })
	}
	return r
}

// atParams is atStrategy, except while each node keeps parameters of its own.
func (svc *Service) atParams(ctx context.Context, c control.Call) control.Reply {
	if _, here := svc.configured(c.ID); here && !svc.n.Risk.Params(c.ID, svc.n.MemberIDs()).Supported {
		return c.Run(ctx)
	}
	return svc.atStrategy(ctx, c)
}

func (svc *Service) atLeader(ctx context.Context, c control.Call) control.Reply {
	leader, _ := svc.n.Leader()
	if leader == "" || c.Forwarded || !svc.n.CanCall() {
		return c.Run(ctx)
	}
	return explain(svc.on(ctx, leader, c), c, "the leader is node "+leader)
}

// atLeaderIfGuarded is atLeader for a membership change with an expected version. The link carries the
// others, also to a leader of an older release.
func (svc *Service) atLeaderIfGuarded(ctx context.Context, c control.Call) control.Reply {
	if targetOf(c).Expect == "" {
		return c.Run(ctx)
	}
	return svc.atLeader(ctx, c)
}

// ownersOf returns the nodes that own the accounts, sorted.
func (svc *Service) ownersOf(accounts []market.Account) (nodes []string) {
	for _, a := range accounts {
		if owner := svc.ownerOf(a); owner != "" {
			nodes = append(nodes, owner)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// query asks another member's service about its snapshots.
func (svc *Service) query(ctx context.Context, node, service, request string) control.Reply {
	ctx, cancel := context.WithTimeout(ctx, queryWait)
	defer cancel()
	b, err := svc.call(ctx, node, service, []byte(request))
	return control.ReplyOf(json.RawMessage(b), true, err)
}

// eachNode calls ask for all nodes concurrently, and returns the replies in their order.
func eachNode(nodes []string, ask func(node string) control.Reply) []control.Reply {
	replies := make([]control.Reply, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() { replies[i] = contained(func() control.Reply { return ask(node) }) })
	}
	all.Wait()
	return replies
}

// contained turns a panic in ask into an error, as the HTTP server does for a request's own goroutine.
func contained(ask func() control.Reply) (r control.Reply) {
	defer func() {
		if v := recover(); v != nil {
			r = control.Reply{Err: fmt.Errorf("internal error: %v", v)}
		}
	}()
	return ask()
}

// answerOf returns the answer of this or another node.
func answerOf[T any](r control.Reply) (answer T, err error) {
	if r.Err != nil {
		return answer, r.Err
	}
	if own, ok := r.Answer.(T); ok {
		return own, nil
	}
	raw, _ := r.Answer.(json.RawMessage)
	if err := json.Unmarshal(raw, &answer); err != nil {
		return answer, fmt.Errorf("invalid response from another node: %w", err)
	}
	return answer, nil
}
