// Package admin implements the operations of the admin API on a running node.
package admin

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/ops/slo"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// Service implements control.Node. Queries read published snapshots, so they work while actors are
// hung. Only changes send messages to actors.
type Service struct {
	// Pause waits between the polls of a handover. A simulation replaces it.
	Pause func(ctx context.Context, d time.Duration)
	// Alerts may be set before the node starts.
	Alerts *slo.Monitor

	n       *node.Node
	started time.Time
	metrics http.Handler

	histories  chan struct{} // semaphore for journal reads
	tradeQuery chan struct{} // holds a value while a trade history is in memory
	flattening sync.Mutex    // held during a round of a flatten
	stopping   sync.Map      // *sync.Mutex by strategy, so that concurrent stops add one latch
	peerAlerts sync.Map      // []Firing by member
}

// New returns the admin service for n.
func New(n *node.Node, metrics http.Handler) *Service {
	return &Service{
		Pause: pause, n: n, started: n.System().Now(), metrics: metrics,
		histories: make(chan struct{}, historiesAtOnce), tradeQuery: make(chan struct{}, 1),
	}
}

// pause waits until d has passed or ctx has ended.
func pause(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	<-ctx.Done()
}

var _ control.Node = (*Service)(nil)

// Readiness returns the state of each top-level component.
func (svc *Service) Readiness() []control.Component {
	var out []control.Component
	for _, name := range []string{node.ControlPath, node.JournalPath, node.ClusterPath, node.RiskPath, node.VenuesPath, node.FeedsPath, node.StrategiesPath} {
		e, ok := svc.readinessEntry(name)
		part := control.Component{Name: name, State: "not started"}
		if ok {
			part.Ready, part.State = e.Ready, e.Status.String()
			if e.Ready {
				part.State = "ok"
			}
		}
		out = append(out, part)
	}
	return out
}

func (svc *Service) find(path string) (supervision.Entry, bool) {
	s := svc.n.TreeSnapshot()
	if s == nil {
		return supervision.Entry{}, false
	}
	return s.Find(path)
}

const gateSchema = "failshut.gate/1"

// Gatez returns the gate state of the node, or of scope if it is not nil, and whether the gate is
// open.
func (svc *Service) Gatez(scope *string) (api.Gate, bool, error) {
	one, within := "", risk.Firm
	if scope != nil {
		one = *scope
		k, err := risk.ParseScope(one, false)
		if err != nil {
			return api.Gate{}, false, err
		}
		if why := svc.whyNotCovered(k); why != "" { // never report an unknown scope as open
			return api.Gate{}, false, errors.New(why)
		}
		within = k
	}
	b := svc.gatez(one)
	a := api.Gate{Schema: gateSchema, GatezBody: b, Approvals: svc.approvals(), Conditions: svc.conditions(within)}
	if scope == nil {
		a.Standby = svc.standbyState()
	}
	return a, b.Open, nil
}

// codeOutsideHours is the reason in a gate's state for an account whose session is closed by its
// schedule.
const codeOutsideHours risk.Code = "OUTSIDE_HOURS"

// gatez returns the state of a gate. Outside its hours, an account that has yet to be reconciled
// has no fault.
func (svc *Service) gatez(scope string) risk.GatezBody {
	b := svc.n.Risk.Gatez(svc.n.Now(), scope)
	why := []risk.GatezReason{}
	for _, r := range b.Why {
		closed := svc.n.AccountOf(market.Account(r.Scope.Account)).OutsideHours()
		if closed && r.Code == risk.CodeSessionDown {
			why = append(why, risk.GatezReason{Code: codeOutsideHours, Scope: r.Scope, Since: r.Since})
		}
		if !closed || !node.AwaitsLogon(r.Code) {
			why = append(why, r)
		}
	}
	b.Why = why
	return b
}

// Metrics returns the Prometheus handler.
func (svc *Service) Metrics() http.Handler { return svc.metrics }

func by(who, free string) string {
	if free == "" {
		return who
	}
	return who + " (" + free + ")"
}

// readinessEntry returns the tree entry that decides whether a child of the root is ready. The risk
// supervisor stays ready while its holder restarts, so the holder decides for it.
func (svc *Service) readinessEntry(name string) (supervision.Entry, bool) {
	e, ok := svc.find(name)
	if name == node.RiskPath && e.Ready {
		return svc.find(string(node.ActorPath(node.RiskPath, risk.HolderName)))
	}
	return e, ok
}

// askRisk sends the risk engine the message that request builds, and waits until it calls done. An
// error includes the text unsent if the engine refused the message, or uncertain if ctx ended
// first.
func askRisk[R any](ctx context.Context, engine *risk.Engine, unsent, uncertain string, request func(done func(R)) risk.Message) (R, error) {
	var none R
	result := make(chan R, 1)
	err := engine.Tell(request(func(x R) {
		select {
		case result <- x:
		default: // already answered
		}
	}))
	if err != nil {
		return none, &control.Problem{
			Status: http.StatusServiceUnavailable, Code: "busy", Exit: 6, Message: "the risk engine is unavailable; " + unsent + ": " + err.Error(),
		}
	}
	select {
	case x := <-result:
		return x, nil
	case <-ctx.Done():
		return none, &control.Problem{
			Status: http.StatusGatewayTimeout, Code: "unreachable", Exit: 4, Message: "timed out waiting for the replicated log; " + uncertain,
		}
	}
}
