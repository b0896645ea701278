package feeds

import (
	"slices"
	"sync"
)

// Memory records how far a market data [Channel] has read in recent sessions, and outlives restarts
// of that Channel. A restarted Channel reads its session again from the beginning. It uses Memory
// to skip trades that it already published, and to withhold prices until it is back at its previous
// position. Memory also keeps the session counter ([Pos.Epoch]), but no order books.
//
// A nil Memory records nothing. Memory is safe for concurrent use.
type Memory struct {
	mu       sync.Mutex
	epoch    uint32
	sessions []sessionProgress // latest first
}

// sessionProgress is what a Memory records about one session.
type sessionProgress struct {
	session   Session
	published uint64 // one past the sequence number of the last published trade
	lines     []line // progress of each line
}

// maxSessions covers the current session and the four previous ones that a channel can return to.
const maxSessions = 5

// clone returns an independent copy of m for a restarted channel.
func (m *Memory) clone() *Memory {
	h := &Memory{}
	if m == nil {
		return h
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	h.epoch, h.sessions = m.epoch, slices.Clone(m.sessions)
	for i := range h.sessions {
		h.sessions[i].lines = slices.Clone(h.sessions[i].lines)
	}
	return h
}

// pos returns the position just after the last published trade.
func (m *Memory) pos() Pos {
	if m == nil {
		return Pos{}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	p := Pos{Epoch: m.epoch}
	if len(m.sessions) > 0 {
		p.Seq = m.sessions[0].published
	}
	return p
}

// lookup returns the progress recorded for s, and whether s is the most recent session.
func (m *Memory) lookup(s Session) (r sessionProgress, latest bool) {
	if m == nil {
		return sessionProgress{}, false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.IndexFunc(m.sessions, func(r sessionProgress) bool { return r.session == s })
	if i < 0 {
		return sessionProgress{}, false
	}
	r = m.sessions[i]
	r.lines = slices.Clone(r.lines)
	return r, i == 0
}

// begin records the start of an epoch and makes r the current session.
func (m *Memory) begin(epoch uint32, r sessionProgress) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.epoch = epoch
	m.sessions = slices.DeleteFunc(m.sessions, func(o sessionProgress) bool { return o.session == r.session })
	r.lines = slices.Clone(r.lines)
	m.sessions = slices.Insert(m.sessions, 0, r)
	m.sessions = m.sessions[:min(len(m.sessions), maxSessions)]
}

// recordTrade records the trade at seq before it is published, so that a crash cannot cause it to
// be published twice.
func (m *Memory) recordTrade(seq uint64) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.sessions) > 0 {
		r := &m.sessions[0]
		r.published = max(r.published, seq+1)
	}
}

// recordLine stores the progress of line n in the current session.
func (m *Memory) recordLine(n int, l line) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.sessions) == 0 {
		return
	}
	r := &m.sessions[0]
	for len(r.lines) <= n {
		r.lines = append(r.lines, line{})
	}
	r.lines[n] = l
}

// top returns one past the highest sequence number known to exist.
func (r *sessionProgress) top() uint64 {
	top := r.published
	for _, l := range r.lines {
		top = max(top, l.high)
	}
	return top
}
