// Package admin implements the operations of the admin API on a running node.
package admin

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// Service is a node as its door shows it. It reads atomics and published snapshots; it sends a message only where it is asked
// to change something.
type Service struct {
	n       *node.Node
	started time.Time
	metrics http.Handler

	histories chan struct{} // places of those that read the journal
}

// New makes the face of a node.
func New(n *node.Node, metrics http.Handler) *Service {
	return &Service{n: n, started: n.System().Now(), metrics: metrics, histories: make(chan struct{}, historiesAtOnce)}
}

var _ control.Node = (*Service)(nil)

// Readiness lists the static children of the root.
func (f *Service) Readiness() []control.Part {
	var out []control.Part
	for _, name := range []string{node.ControlPath, node.JournalPath, node.ClusterPath, node.RiskPath, node.VenuesPath, node.FeedsPath, node.StrategiesPath} {
		e, ok := f.readinessEntry(name)
		part := control.Part{Name: name, State: "not started"}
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

func (f *Service) find(path string) (supervision.Entry, bool) {
	s := f.n.TreeSnapshot()
	if s == nil {
		return supervision.Entry{}, false
	}
	return s.Find(path)
}

// gateAnswer is the body of /gatez with the schema that every answer begins with.
type gateAnswer struct {
	Schema string `json:"schema"`
	risk.GatezBody
}

// Redacted returns the answer without operator names and free text, for unauthenticated callers.
func (a gateAnswer) Redacted() any {
	a.Latches = slices.Clone(a.Latches)
	for i := range a.Latches {
		a.Latches[i].By, a.Latches[i].Reason = "", ""
	}
	return a
}

// Gatez says how the gates stand now.
func (f *Service) Gatez(scope *string) (any, bool, error) {
	one := ""
	if scope != nil {
		one = *scope
		k, err := risk.ParseScope(one, false)
		if err != nil {
			return nil, false, err
		}
		if why := f.covers(k); why != "" { // what nobody trades here is not open (P2)
			return nil, false, errors.New(why)
		}
	}
	b := f.n.Desk.Gatez(f.n.Now(), one)
	return gateAnswer{"failshut.gate/1", b}, b.Open, nil
}

// Metrics is the scrape.
func (f *Service) Metrics() http.Handler { return f.metrics }

func by(who, free string) string {
	if free == "" {
		return who
	}
	return who + " (" + free + ")"
}

// readinessEntry returns the tree entry that decides whether a child of the root is ready. The risk
// supervisor stays ready while its holder restarts, so the holder decides for it.
func (f *Service) readinessEntry(name string) (supervision.Entry, bool) {
	e, ok := f.find(name)
	if name == node.RiskPath && e.Ready {
		return f.find(string(node.ActorPath(node.RiskPath, risk.HolderName)))
	}
	return e, ok
}
