package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/node/flatten"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// codeOtherNode marks an account that the node which ran a flatten does not own.
const codeOtherNode = "OTHER_NODE"

// firmFlattening has the owner of each account in a scope flatten it, and follows an account to its next
// owner after a move or failover.
type firmFlattening struct {
	svc      *Service
	call     control.Call
	request  control.FlattenRequest
	scope    risk.Scope
	accounts []market.Account

	results  map[market.Account]flattenResult
	response api.Flatten
	refusal  error // the first error of a node
	answered bool  // a node has run the flatten
}

// flattenResult is the latest attempt for one account.
type flattenResult struct {
	node    string
	flat    bool
	left    []flatten.Left
	again   bool // another attempt on the same node may help
	unnamed bool // the node knows nothing in the scope
}

// nodeReply is a node's reply to a flatten of the given accounts.
type nodeReply struct {
	node     string
	accounts []market.Account
	control.Reply
}

func (svc *Service) firmFlatten(ctx context.Context, c control.Call) control.Reply {
	f := &firmFlattening{svc: svc, call: c, results: map[market.Account]flattenResult{}}
	d := json.NewDecoder(strings.NewReader(string(c.Body)))
	d.DisallowUnknownFields()
	invalid := d.Decode(&f.request) != nil || d.More() || strings.TrimSpace(f.request.Reason) == ""
	wait, badWait := waitOf(f.request.WaitMS)
	var badScope error
	f.scope, badScope = risk.ParseScope(f.request.Scope, false)
	f.accounts = slices.DeleteFunc(svc.n.FirmAccounts(), func(a market.Account) bool {
		return f.scope.Account != risk.All && f.scope.Account != string(a)
	})
	switch {
	case invalid || badWait != nil || badScope != nil || len(f.accounts) == 0 || !svc.n.CanCall():
		return c.Run(ctx)
	case c.Forwarded && f.scope.Account != risk.All && !svc.n.Risk.Here(f.accounts[0]):
		return notOwner(f.accounts[0])
	case c.Forwarded:
		return c.Run(ctx)
	}
	f.request.Who = c.Who
	f.response = api.Flatten{
		Schema: control.FlattenSchema, Scope: f.scope, Stopped: []string{}, Left: []flatten.Left{}, Warnings: []string{},
		Audit: api.Changed(api.Values{}, api.Values{}),
	}
	f.run(ctx, cmp.Or(wait, flattenWait))
	return f.reply()
}

// run sends flattens until every account has a final result or the time is up. A slow node does not
// hold up the others.
func (f *firmFlattening) run(ctx context.Context, wait time.Duration) {
	end := f.svc.n.Now().Mono + int64(wait)
	busy, replies := map[string]bool{}, make(chan nodeReply)
	var attempts sync.WaitGroup
	defer attempts.Wait()
	for n := 0; ; n++ {
		left := time.Duration(end - f.svc.n.Now().Mono)
		pending := slices.DeleteFunc(slices.Clone(f.accounts), f.settled)
		if n > 0 && left <= 0 || ctx.Err() != nil {
			pending = nil
		}
		for _, node := range f.svc.ownersOf(pending) {
			if busy[node] {
				continue
			}
			busy[node] = true
			r, part := nodeReply{node: node, accounts: f.ownedBy(node)}, f.part(n, left)
			attempts.Go(func() {
				r.Reply = contained(func() control.Reply { return f.svc.on(ctx, node, part) })
				replies <- r
			})
		}
		if len(busy) == 0 {
			return
		}
		tick, cancel := context.WithTimeout(context.WithoutCancel(ctx), rerouteEvery)
		for waiting := true; waiting; {
			select {
			case r := <-replies:
				delete(busy, r.node)
				f.record(r)
				waiting = len(busy) > 0 || slices.ContainsFunc(f.accounts, func(a market.Account) bool { return !f.settled(a) })
			case <-tick.Done():
				waiting = false
			}
		}
		cancel()
	}
}

func (f *firmFlattening) ownedBy(node string) []market.Account {
	return slices.DeleteFunc(slices.Clone(f.accounts), func(a market.Account) bool { return f.svc.ownerOf(a) != node })
}

// part returns the request of the nth attempt, which may take the time that is left.
func (f *firmFlattening) part(n int, left time.Duration) control.Call {
	r := f.request
	r.WaitMS = max(1, left.Milliseconds())
	body, _ := json.Marshal(r) // it has only strings and numbers
	return f.call.Part(n, body)
}

// settled reports whether another attempt could not change an account's result.
func (f *firmFlattening) settled(a market.Account) bool {
	r, owner := f.results[a], f.svc.ownerOf(a)
	return owner == "" || r.node == owner && !r.again
}

// record takes in a node's reply.
func (f *firmFlattening) record(r nodeReply) {
	part, err := answerOf[api.Flatten](r.Reply)
	if err != nil {
		f.recordFailure(r, err)
		return
	}
	a := &f.response
	f.answered, a.Orders = true, a.Orders+part.Orders
	a.Stopped, a.Warnings = union(a.Stopped, part.Stopped), union(a.Warnings, part.Warnings)
	if before, own := part.Before.(api.Values); own { // the other nodes audit their own positions
		maps.Copy(before, a.Before.(api.Values))
		a.Audit = api.Changed(before, part.After)
	}
	for _, of := range r.accounts {
		f.results[of] = flattenResult{node: r.node, again: true, left: []flatten.Left{{Account: of, Code: codeOtherNode, Why: f.svc.whyMissing(of, nil)}}}
	}
	for _, of := range part.Accounts {
		if f.svc.ownerOf(of.Account) != r.node {
			continue // its next owner's reply counts
		}
		left := slices.DeleteFunc(slices.Clone(part.Left), func(l flatten.Left) bool { return cmp.Or(l.Account, of.Account) != of.Account })
		moved := slices.ContainsFunc(left, func(l flatten.Left) bool { return l.Code == codeOtherNode })
		f.results[of.Account] = flattenResult{node: r.node, flat: of.Flat, left: left, again: moved}
	}
}

func (f *firmFlattening) recordFailure(r nodeReply, err error) {
	p := problemOf(err)
	away := p.Code == codeUnreachable || p.Code == codeTooOld
	if !away && p.Code != codeNotOwner {
		f.refusal = cmp.Or(f.refusal, err)
	}
	for _, a := range r.accounts {
		if f.svc.ownerOf(a) != r.node {
			continue
		}
		result := flattenResult{node: r.node, left: []flatten.Left{{Account: a, Code: strings.ToUpper(p.Code), Why: p.Message}}}
		switch {
		case p.Code == codeUnreachable: // a standby may take over
			result.again = !notSent(err) || len(f.svc.n.FailoverOrder(a)) > 1
		case p.Code == codeNotOwner, r.node == f.svc.self() && f.svc.n.Plan().Owns(a) && !f.svc.n.Risk.Here(a):
			result.again = true
		case p.Code == "usage":
			result.unnamed = f.scope != risk.Scope{Account: f.scope.Account, Strategy: risk.All, Instrument: risk.All}
		}
		if f.results[a] = result; away {
			f.stopStrategiesOf(a)
		}
	}
}

// stopStrategiesOf stops the strategies of an account whose node is away, so that they do not trade when it
// returns or a standby takes over. An owner that answers sets the stops itself, because its orders are
// exempt only from the stops that it knows.
func (f *firmFlattening) stopStrategiesOf(a market.Account) {
	o, plan, response := f.request.Operation, f.svc.n.Plan(), &f.response
	o.Reason = "flatten: " + o.Reason
	for _, s := range slices.Concat(plan.Strategies, plan.Remote) {
		inScope := func(c market.Contract) bool { return f.scope.Covers(flatten.ScopeOf(a, s.Name, c.Instrument)) }
		wholly := f.scope.Covers(risk.Scope{Account: string(a), Strategy: s.Name, Instrument: risk.All})
		if !s.Trades(a) || !wholly && !slices.ContainsFunc(s.Contracts, inScope) || slices.Contains(response.Stopped, s.Name) {
			continue
		}
		warnings, err := f.svc.stop(s.Name, o, risk.StopsKept)
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("strategy %s was not stopped: %v", s.Name, err))
		} else {
			response.Stopped = append(response.Stopped, s.Name)
		}
		response.Warnings = union(response.Warnings, warnings)
	}
}

// reply combines the results. If the nodes only refused, it is the first refusal.
func (f *firmFlattening) reply() control.Reply {
	a := f.response
	if !f.answered && f.refusal != nil && len(a.Stopped) == 0 {
		return control.Reply{Err: f.refusal}
	}
	a.Flat = true
	for _, of := range f.accounts {
		r, tried := f.results[of]
		switch {
		case !tried:
			r.left = []flatten.Left{{Account: of, Code: "NO_OWNER", Why: f.svc.whyMissing(of, nil)}}
		case r.unnamed && f.answered: // only another node has positions under a name that is no longer configured
			r.flat, r.left = true, nil
		}
		a.Flat, a.Left = a.Flat && r.flat, append(a.Left, r.left...)
		a.Accounts = append(a.Accounts, api.FlattenedAccount{Account: of, Node: r.node, Flat: r.flat})
	}
	slices.Sort(a.Stopped)
	return control.ReplyOf(a, a.Flat, nil)
}

// union appends the items that list lacks.
func union(list, items []string) []string {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
