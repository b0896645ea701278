package node

import (
	"context"
	"errors"
	"time"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/risk"
)

// log is the replicated log as a member proposes to it: the leader has it, and who does not lead asks that one.
type log struct{ *Peers }

func (p *Peers) log() log { return log{p} }

// Propose hands a command to the leader. Errors are cluster.ErrNotAppended and cluster.ErrFateUnknown. Where it is committed this node may apply it later.
func (l log) Propose(ctx context.Context, cmd []byte) (uint64, error) {
	index, err := l.member.Load().Propose(ctx, cmd)
	other, elsewhere := errors.AsType[*cluster.NotLeaderError](err)
	if !elsewhere || other.Leader == "" || l.link == nil {
		return index, err
	}
	at, err := l.link.Propose(ctx, other.Leader, "", cmd)
	return at.Index, err
}

// Term is the term that this node believes in.
func (l log) Term() uint64 { return l.member.Load().Term() }

// proposer gives a member's two answers in risk's words, and none later than within: whoever waits for it is watched, and a disk
// that hangs under the log would end risk, and with it the sessions and their cancels. An unknown fate is proposed again, which is
// harmless. 0 waits for as long as it takes.
type proposer struct {
	risk.Log
	within time.Duration
}

// Propose hands a command to the replicated log.
func (p proposer) Propose(ctx context.Context, cmd []byte) (uint64, error) {
	if p.within > 0 {
		bounded, cancel := context.WithTimeout(ctx, p.within)
		defer cancel()
		ctx = bounded
	}
	index, err := p.Log.Propose(ctx, cmd)
	switch {
	case errors.Is(err, cluster.ErrNotAppended):
		err = errors.Join(risk.ErrNotAppended, err)
	case err != nil:
		err = errors.Join(risk.ErrFateUnknown, err)
	}
	return index, err
}
