package node

import (
	"context"
	"errors"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// errNoLog says that the cluster's child has not opened the log.
var errNoLog = errors.New("the replicated log is not open")

// riskChild is the supervisor of what keeps this node's permission: the holder, which renews it and, while the node
// leads, opens terms. The gates themselves are no children: each is called by its account's owner.
func (n *Node) riskChild() supervision.Child {
	s := n.plan.Supervision
	start := risk.StartHolder(n.Desk, risk.HolderOptions{
		Log: n.replicatedLog, Boot: n.world.Boot,
		Build: withFingerprint(nodeplan.Build(), n.plan.Fingerprint), CheckConfig: n.checkConfig,
	})
	holder := timed(supervision.DefaultChild(risk.HolderName, n.thenSessions(start)), s.Shutdown.Risk, s.Watchdogs.Risk)
	holder.Class, holder.Backoff = supervision.RiskClass, BackoffOf(s.Groups.Risk.Backoff)
	return supervision.SubTree(RiskPath, supervision.Spec{
		Strategy: supervision.RestForOne, Intensity: s.Groups.Risk.Intensity, Period: s.Groups.Risk.Period,
		Children: []supervision.Child{holder},
	})
}

// thenSessions has every session begin again behind a holder that follows another: it knows no session until one that began
// after it is told, and until then its gates stay shut.
func (n *Node) thenSessions(start supervision.StartFunc) supervision.StartFunc {
	return func(ctx context.Context, b *supervision.Birth) error {
		if err := start(ctx, b); err != nil || b.Epoch() == 1 {
			return err
		}
		for _, a := range n.all {
			_ = n.sys.StopActor(sessionName(a.plan.Account), 0) // none lives: the next one begins after this
		}
		return nil
	}
}

func (n *Node) replicatedLog() (risk.Log, error) {
	if r := n.replica.Load(); r != nil {
		return r.log, nil
	}
	return nil, errNoLog
}

// tellRisk posts to the desk, which keeps what must not be lost for the holder that lives or comes.
func (n *Node) tellRisk(m risk.Message) {
	if err := n.Desk.Tell(m); err != nil {
		n.log.Warn("risk did not take a message", "err", err)
	}
}

// LogIs says which log the holder proposes to. The cluster's child calls it before it is ready.
func (n *Node) LogIs(log risk.Log) {
	n.replica.Store(&replicated{log: log})
}

// LeaderIs says whether this node leads. It is called by one goroutine at a time.
func (n *Node) LeaderIs(term uint64, here bool) {
	if r := n.replica.Load(); r != nil {
		n.replica.Store(&replicated{log: r.log, leads: here})
	}
	n.tellRisk(risk.Leading{Term: term, Yes: here})
}

// memoryLog makes the log of a replay, once: a cluster child that restarts finds the machine where it was.
func (n *Node) memoryLog() risk.Log {
	if r := n.replica.Load(); r != nil {
		return r.log
	}
	return risk.NewMemoryLog(n.Desk.Machine(), 1)
}

// prices reads the board for the gate: anything but Live is unreadable there too.
type prices struct{ board *feeds.Board }

// Price returns the touch of i.
func (p prices) Price(i market.Instrument) (risk.Price, bool) {
	q, ok := p.board.Read(i)
	if !ok {
		return risk.Price{}, false
	}
	out := risk.Price{Bid: q.Bid.Price, Ask: q.Ask.Price, Last: q.Last, Mono: q.Mono, Status: q.Status}
	switch q.State {
	case feeds.Live:
		out.State = risk.PriceLive
	case feeds.Suspect:
		out.State = risk.PriceSuspect
	case feeds.Stale:
		out.State = risk.PriceStale
	default:
		out.State = risk.PriceUnreadable
	}
	return out, true
}
