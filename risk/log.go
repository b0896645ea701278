package risk

import (
	"context"
	"errors"
	"sync"
)

// Log is the replicated log that puts the cluster's risk commands in a single order.
//
// Propose appends a command and returns its index once it is committed. It returns ErrNotAppended
// if the command is certainly not in the log, and ErrFateUnknown if that is uncertain. It may
// block, so it must not be called from a message handler.
//
// Term returns the node's current Raft term and must be safe for concurrent use.
type Log interface {
	Propose(ctx context.Context, cmd []byte) (index uint64, err error)
	Term() uint64
}

// Errors returned by Log.Propose.
var (
	ErrNotAppended = errors.New("command was not appended to the replicated log")
	ErrFateUnknown = errors.New("command may or may not have been committed")
)

// Applier applies committed commands in order. Machine implements it.
type Applier interface {
	Apply(index, term uint64, cmd []byte) []byte
}

// MemoryLog is an in-process stand-in for the replicated [Log], for backtests and tests. It applies
// commands immediately, stores nothing, and its Raft term never changes. It is safe for concurrent
// use.
type MemoryLog struct {
	mu    sync.Mutex
	to    Applier
	term  uint64
	index uint64
}

// NewMemoryLog returns an in-process log that applies commands to the given Applier and reports the
// given Raft term. A term of 0 is treated as 1.
func NewMemoryLog(to Applier, term uint64) *MemoryLog {
	return &MemoryLog{to: to, term: max(term, 1)}
}

// Propose applies cmd and returns its index. It fails, with ErrNotAppended, only if ctx is done.
func (l *MemoryLog) Propose(ctx context.Context, cmd []byte) (uint64, error) {
	if ctx.Err() != nil {
		return 0, errors.Join(ErrNotAppended, ctx.Err())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index++
	l.to.Apply(l.index, l.term, cmd)
	return l.index, nil
}

// Term returns the fixed Raft term given to [NewMemoryLog].
func (l *MemoryLog) Term() uint64 { return l.term }
