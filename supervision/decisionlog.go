package supervision

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/journal"
)

// decisionLog encodes decisions and queues them for the journal writer without blocking. A nil
// decisionLog records nothing.
type decisionLog struct {
	put   func(logRecord) bool // returns false if the queue is full
	every uint64               // number of decisions between state records
	off   atomic.Bool          // journaling has stopped

	c       codec
	seq     uint64 // sequence number of the last decision
	due     bool   // a state record must precede the next decision
	dropped int    // decisions dropped since the last takeStatus
	err     error  // recovered encoder panic, not yet reported
}

// logRecord is a queued record, before it is split into pieces.
type logRecord struct {
	kind journal.Kind
	body []byte
}

func newDecisionLog(put func(logRecord) bool) *decisionLog {
	return &decisionLog{put: put, every: stateEvery, due: true}
}

// before queues a full state record at the start and then periodically. If the queue is full, it
// retries before the next decision.
func (m *decisionLog) before(t *treeState, now time.Time) {
	if m == nil || m.off.Load() {
		return
	}
	defer m.guard()
	if m.seq == 0 {
		m.c.base = now
	}
	if m.due = m.due || m.seq%m.every == 0; !m.due {
		return
	}
	m.c.reset()
	m.c.stateRecord(&stateRecord{m.seq, m.c.base.UnixNano(), t})
	m.due = !m.offer(kindState)
}

// after queues the record of one decision.
func (m *decisionLog) after(in Input, at At, actions []Action) {
	if m == nil || m.off.Load() {
		return
	}
	defer m.guard()
	m.seq++
	sum := m.c.sum(actions)
	m.c.reset()
	m.c.decisionRecord(&decisionRecord{m.seq, in, at, uint64(len(actions)), sum})
	if !m.offer(kindDecision) {
		m.dropped++
	}
}

func (m *decisionLog) offer(kind journal.Kind) bool {
	return m.put(logRecord{kind, slices.Clone(m.c.Buf)})
}

// guard recovers from a panic and disables the journal, so that an encoder bug cannot stop the
// tree.
func (m *decisionLog) guard() {
	if p := recover(); p != nil {
		m.off.Store(true)
		m.err = fmt.Errorf("%w: panic: %v", journal.ErrDead, p)
	}
}

// takeStatus returns and clears the drop count and the error.
func (m *decisionLog) takeStatus() (dropped int, broke error) {
	if m == nil {
		return 0, nil
	}
	dropped, broke = m.dropped, m.err
	m.dropped, m.err = 0, nil
	return dropped, broke
}
