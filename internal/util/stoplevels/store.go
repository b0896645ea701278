// Package stoplevels copies the terms of an account's protective stops to the cluster's records, so that a
// node without a current copy of the account's journal can place them again.
package stoplevels

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/market"
)

const (
	// shards is the number of records of an account. The levels of an instrument are in one of them.
	shards     = 8
	writeEvery = int64(500 * time.Millisecond) // for each shard, unless a change is urgent
)

// Store reads and writes the levels of one account. It is safe for concurrent use.
type Store struct {
	Account market.Account
	Records records.Store
	Propose func(r records.Record, done func(error)) // must not block, and need not call done
	Trusted func() bool                              // reports whether every possible owner keeps the records up to date
	Needed  func() bool                              // reports whether a node without a current copy could take over
	Wake    func()                                   // called when a write has ended; must not block
	Full    func()                                   // called the first time that a state does not fit

	mu     sync.Mutex
	shards [shards]shard
	next   int
	warned bool
}

// shard numbers the changes of its levels from 1.
type shard struct {
	key                          string // of its record
	state                        State
	latest, urgent, sent, stored uint64 // numbers of changes

	// Since the last Save, no order has left without waiting; see Skip. required is the change that
	// includes the orders before that.
	complete bool
	required uint64

	text     string // state, encoded; empty until it is needed
	sentText string
	due      int64       // monotonic time of the earliest next write
	refused  atomic.Bool // the cluster cannot store the record, so waiting would not help

	earlier      []Level // of the record and of sentText; see Lists
	earlierTexts [2]string
}

func (s *Store) prefix() string { return layout + string(s.Account) + "/" }

func shardOf(i market.Instrument) uint32 { return crc32.ChecksumIEEE([]byte(i.Symbol())) % shards }

// Save proposes at most one record that differs from state, or all of them if the change is urgent.
// The caller repeats it periodically, with the monotonic time, and after Wake while waiting is
// true.
func (s *Store) Save(state State, urgent bool, now int64) (waiting bool) {
	var parts [shards]State
	for _, l := range state.Levels {
		part := &parts[shardOf(l.Instrument)]
		part.Levels = append(part.Levels, l)
	}
	for _, o := range state.Orders {
		part := &parts[shardOf(o.Instrument)]
		part.Orders = append(part.Orders, o)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	first, wrote := s.next, false
	for i := range shards {
		n := (first + i) % shards
		p := &s.shards[n]
		if p.key == "" {
			p.key = fmt.Sprint(s.prefix(), n)
		}
		r := s.Records.Get(p.key)
		if !p.state.equal(parts[n]) {
			p.state, p.text = parts[n], ""
			p.latest++
		}
		if !p.complete {
			p.complete = true
			p.required = p.latest
		}
		if urgent {
			p.urgent = p.latest
		}
		idle := r.Value == p.sentText
		if idle {
			p.stored = max(p.stored, p.sent)
		}
		switch {
		case p.waits() && (idle || now >= p.due):
			s.write(p, r, now)
		case !wrote && now >= p.due:
			wrote = s.write(p, r, now)
			s.next = n + 1
		}
		waiting = waiting || p.waits()
	}
	return waiting
}

func (p *shard) waits() bool { return p.stored < p.urgent && !p.refused.Load() }

// Lists reports whether a successor could load a level in i that matches, now or after a pending
// write.
func (s *Store) Lists(i market.Instrument, matches func(Level) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.shards[shardOf(i)]
	wanted := func(l Level) bool { return l.Instrument == i && matches(l) }
	if listed := slices.ContainsFunc(p.state.Levels, wanted); listed || p.stored == p.latest {
		return listed
	}
	if texts := [...]string{s.Records.Get(p.key).Value, p.sentText}; texts != p.earlierTexts {
		p.earlierTexts = texts
		p.earlier = append(decode(texts[0]).Levels, decode(texts[1]).Levels...)
	}
	return slices.ContainsFunc(p.earlier, wanted)
}

// Restart forgets what the records are known to hold, because another owner may have traded.
func (s *Store) Restart() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n := range s.shards {
		s.shards[n].latest++
		s.shards[n].complete = false
	}
}

// Skip notes that an order in i leaves without waiting for the records.
func (s *Store) Skip(i market.Instrument) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shards[shardOf(i)].complete = false
}

// Lags reports whether the record with the levels of i may lack an order that has left after Skip,
// or before Restart.
func (s *Store) Lags(i market.Instrument) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.shards[shardOf(i)]
	return !p.complete || p.stored < p.required
}

// Latest returns the number of the last change that Save has made to the record with the levels of i.
func (s *Store) Latest(i market.Instrument) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shards[shardOf(i)].latest
}

// Saved reports whether the last Save found that change in the records, or they cannot take it.
func (s *Store) Saved(i market.Instrument, change uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.shards[shardOf(i)]
	return p.stored >= change || p.refused.Load()
}

// write replaces r with the state of p, and reports whether they differed.
func (s *Store) write(p *shard, r records.Record, now int64) bool {
	if p.text == "" {
		p.text = encode(p.state)
	}
	p.sent, p.sentText = p.latest, p.text
	if r.Value != p.text {
		p.sentText, p.due = s.fit(r.Key, p.text), now+writeEvery
	}
	if r.Value == p.sentText {
		p.stored = p.sent
		return false
	}
	s.Propose(records.Record{Key: r.Key, Value: p.sentText, Revision: r.Revision}, func(err error) {
		p.refused.Store(errors.Is(err, records.ErrUnsupported) || errors.Is(err, records.ErrTooLarge))
		s.Wake()
	})
	return true
}

// fit returns the lines of text that a record can hold. A refused write would leave outdated levels.
func (s *Store) fit(key, text string) string {
	room := records.MaxArea - len(key)
	for _, other := range s.Records.List(area) {
		if other.Key != key {
			room -= len(other.Key) + len(other.Value)
		}
	}
	if room = max(0, min(room, records.MaxValue)); len(text) > room {
		text = text[:strings.LastIndexByte(text[:room], '\n')+1]
		if !s.warned {
			s.warned = true
			s.Full()
		}
	}
	return text
}

// Load returns the saved state, which is empty if it cannot be trusted.
func (s *Store) Load() (state State) {
	if !s.Trusted() {
		return state
	}
	for _, r := range s.Records.List(s.prefix()) {
		part := decode(r.Value)
		state.Levels = append(state.Levels, part.Levels...)
		state.Orders = append(state.Orders, part.Orders...)
	}
	return state
}
