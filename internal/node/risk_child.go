package node

import (
	"context"
	"errors"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/node/childspec"
	"github.com/failshut/failshut/internal/node/configcheck"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

var errNoLog = errors.New("the Raft log is not open")

// riskChild supervises the lease holder, which renews this node's trading lease and, on the leader,
// opens each term. Gates are not actors: each order manager calls its own directly.
func (n *Node) riskChild() supervision.Child {
	s := n.plan.Supervision
	start := risk.StartHolder(n.Risk, risk.HolderOptions{
		Log: n.replicatedLog, Boot: n.env.Boot,
		Build: configcheck.BuildText(n.plan), CheckConfig: n.checkConfig, Additions: n.riskAdditions, Members: n.MemberIDs,
	})
	holder := childspec.WithTimeouts(supervision.DefaultChild(risk.HolderName, n.thenSessions(start)), s.Shutdown.Risk, s.Watchdogs.Risk)
	holder.Class, holder.Backoff = supervision.RiskClass, childspec.Backoff(s.Groups.Risk.Backoff)
	return supervision.SubTree(RiskPath, supervision.Spec{
		Strategy: supervision.RestForOne, Intensity: s.Groups.Risk.Intensity, Period: s.Groups.Risk.Period,
		Children: []supervision.Child{holder},
	})
}

// thenSessions wraps start to restart all venue sessions after the lease holder restarts. A new
// holder learns only of later logons and would otherwise keep the gates closed.
func (n *Node) thenSessions(start supervision.StartFunc) supervision.StartFunc {
	return func(ctx context.Context, b *supervision.StartContext) error {
		if err := start(ctx, b); err != nil || b.Epoch() == 1 {
			return err
		}
		for _, a := range n.all {
			_ = n.sys.StopActor(sessionName(a.plan.Account), 0) // if it is down, it will log on later anyway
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

// tellRisk sends m to the risk engine, which retains essential messages while the lease holder is
// down.
func (n *Node) tellRisk(m risk.Message) {
	if err := n.Risk.Tell(m); err != nil {
		n.log.Warn("failed to send a message to the risk engine", "err", err)
	}
}

// SetReplicatedLog sets the log to which the lease holder proposes. The cluster child must call it
// before becoming ready.
func (n *Node) SetReplicatedLog(log risk.Log) {
	n.replica.Store(&replicated{log: log})
}

// SetLeader records whether this node is the leader. It is not safe for concurrent use.
func (n *Node) SetLeader(term uint64, here bool) {
	if r := n.replica.Load(); r != nil {
		n.replica.Store(&replicated{log: r.log, leads: here})
	}
	n.tellRisk(risk.Leading{Term: term, Yes: here})
}

// memoryLog returns the in-memory replicated log, which is reused if the cluster child restarts.
func (n *Node) memoryLog() risk.Log {
	if r := n.replica.Load(); r != nil {
		return r.log
	}
	return risk.NewMemoryLog(n.Risk.Machine(), 1)
}

// prices gives the risk engine the latest quotes and their feed state.
type prices struct{ n *Node }

// quote returns the latest quote of i.
func (n *Node) quote(i market.Instrument) (feeds.Quote, bool) {
	if q := n.storedQuote(i); q != nil {
		return *q, true
	}
	return n.Board.Read(i)
}

// storedQuote returns the quote of Env.Quote, or nil if the Board must be read.
func (n *Node) storedQuote(i market.Instrument) *feeds.Quote {
	if n.env.Quote == nil {
		return nil
	}
	return n.env.Quote(i)
}

// Price returns the best bid and ask of i.
func (p prices) Price(i market.Instrument) (risk.Price, bool) {
	q := p.n.storedQuote(i)
	if q == nil {
		read, ok := p.n.Board.Read(i)
		if !ok {
			return risk.Price{}, false
		}
		q = &read
	}
	out := risk.Price{Bid: q.Bid.Price, Ask: q.Ask.Price, Last: q.Last, Mono: q.Mono, Status: q.Status, LaterTrade: q.LaterTrade}
	if p.n.env.Backtest && out.Bid == out.Ask && out.Ask > 0 {
		out.Ask++ // the middle is rounded down, so it stays at the bid
	}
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
