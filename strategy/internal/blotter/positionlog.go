package blotter

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
)

// This file keeps the log of past positions. LogPositions loads it at a start, LogPosition adds
// each change, and PositionBefore looks up a time. SavePast returns the changes as entries, keys
// with values, which the strategy's next commit stores in the order journal.

const positionLogKey = commit.Bars + "position/"

// The instruments share maxPositionChanges, but each keeps at least minPositionChanges.
const (
	maxPositionChanges = 1 << 14
	minPositionChanges = 64
)

// positionLog holds the changes of a strategy's positions, so that a warm-up bar sees the position
// of its own time. It is stored with the bars, but does not depend on their length or on the
// strategy's state.
//
// A commit may lack the latest changes, and a stopped strategy logs none. Each start therefore
// completes the log from the executions that the order manager still lists.
type positionLog struct {
	instruments []market.Instrument
	tracked     map[market.Instrument]bool // the same instruments
	now         *time.Time                 // the time of the current event

	changes map[market.Instrument][]loggedPosition // oldest first, at most one in each second
	unsaved map[string]*loggedPosition             // by key; nil deletes the entry
	loaded  []string                               // the keys that earlier runs have stored
	unused  bool                                   // the start is over, and the strategy takes no bars
}

// loggedPosition is a position that was held after a time. The time 0 stands for the flat position
// before the first trade.
type loggedPosition struct {
	at market.Timestamp
	Position
}

func codeLoggedPosition(c *coding.Coder, p *loggedPosition) {
	coding.Number(c, &p.at)
	c.Instrument(&p.Instrument)
	coding.Number(c, &p.Qty)
	coding.Number(c, &p.Avg)
	c.Notional(&p.Realised)
	c.Notional(&p.Fees)
	coding.Relative(c, &p.Opened, p.at)
}

func (p *loggedPosition) second() int64 { return int64(p.at) / int64(time.Second) }

func (p *loggedPosition) key() string {
	return fmt.Sprintf("%s%s/%010d", positionLogKey, p.Instrument, p.second())
}

// clockTolerance is how far in the future a stored change may lie.
const clockTolerance = market.Timestamp(5 * time.Second)

// LogPositions makes b log its changes in the given instruments, and loads those of earlier runs
// from stored. b must have been built from state. now points to the time of the current event.
func (b *Blotter) LogPositions(
	state *Recovered, instruments []market.Instrument, stored commit.Entries, log commit.Log, now *time.Time,
) {
	l := &positionLog{instruments: instruments, now: now}
	l.tracked = make(map[market.Instrument]bool, len(instruments))
	for _, i := range instruments {
		l.tracked[i] = true
	}
	l.changes = map[market.Instrument][]loggedPosition{}
	l.unsaved = map[string]*loggedPosition{}
	l.load(stored, log)
	l.complete(state, b.contractOf)
	b.history = l
}

// load reads the stored changes. It drops those that are from the future, because the clock has
// gone back.
func (l *positionLog) load(stored commit.Entries, log commit.Log) {
	for _, e := range stored.Under(positionLogKey) {
		l.loaded = append(l.loaded, e.Key)
		p, ok := coding.DecodeEntry(log, e, codeLoggedPosition)
		if ok && l.tracked[p.Instrument] && p.at <= market.StampOf(*l.now)+clockTolerance {
			l.changes[p.Instrument] = append(l.changes[p.Instrument], p)
		} else {
			l.unsaved[e.Key] = nil
		}
	}
}

// complete adds the changes that follow the stored ones. An execution without a time takes effect
// with the next one that has a time, or else now.
func (l *positionLog) complete(state *Recovered, contractOf func(market.Instrument) market.Contract) {
	replay := New(Recovered{Positions: state.Positions, Stocks: state.Stocks}, contractOf)
	begun := map[market.Instrument]bool{} // an execution has followed the stored changes
	for _, e := range state.Executions {
		i := e.Instrument
		first := replay.held[i] == nil // no earlier position, so the log can begin flat
		h := replay.touch(i)
		h.execute(e)
		h.charge(e.Fee)
		if e.Time == 0 || !begun[i] && e.Time < l.latest(i) {
			continue
		}
		begun[i] = true
		l.record(e.Time, h.Position(i), first)
	}
	// End each log with the present position. record skips it if the log already has it.
	for _, i := range l.instruments {
		if replay.held[i] != nil || len(l.changes[i]) > 0 {
			l.record(0, replay.touch(i).Position(i), false)
		}
	}
}

// active reports whether changes are logged. l may be nil.
func (l *positionLog) active() bool { return l != nil && !l.unused }

// latest returns the time of the last change in i, or 0.
func (l *positionLog) latest(i market.Instrument) market.Timestamp {
	if all := l.changes[i]; len(all) > 0 {
		return all[len(all)-1].at
	}
	return 0
}

// record logs that the position became p at the given time, or now if that is 0. whole is false if
// the log may lack earlier changes.
func (l *positionLog) record(at market.Timestamp, p Position, whole bool) {
	i, all := p.Instrument, l.changes[p.Instrument]
	p.Unknown = false
	if !l.tracked[i] || len(all) > 0 && all[len(all)-1].Position == p {
		return
	}
	if whole && len(all) == 0 {
		l.add(loggedPosition{Position: Position{Instrument: i}})
	}
	l.add(loggedPosition{max(cmp.Or(at, market.StampOf(*l.now)), l.latest(i)), p})
}

// add appends p. It replaces a change of the same second, which has the same key, or else drops the
// oldest change if the instrument's log is full.
func (l *positionLog) add(p loggedPosition) {
	all := l.changes[p.Instrument]
	switch n := len(all); {
	case n > 0 && all[n-1].second() == p.second():
		all = all[:n-1]
	case n >= max(minPositionChanges, maxPositionChanges/len(l.instruments)):
		l.unsaved[all[0].key()] = nil
		all = all[1:]
	}
	l.changes[p.Instrument] = append(all, p)
	l.unsaved[p.key()] = &p
}

// before returns the position in i just before t, so that a bar does not see the fill of its own
// order. It is flat and Unknown if the log does not reach back that far.
func (l *positionLog) before(i market.Instrument, t market.Timestamp) Position {
	all := l.changes[i]
	n := sort.Search(len(all), func(n int) bool { return all[n].at >= t })
	if n == 0 {
		return Position{Instrument: i, Unknown: len(all) > 0} // no change means that it has never traded
	}
	return all[n-1].Position
}

// save appends the entries that have changed. A strategy without bars stores none. l may be nil.
func (l *positionLog) save(entries []commit.Entry, hasBars bool) []commit.Entry {
	if !l.active() {
		return entries
	}
	if !hasBars {
		l.unused = true
		for _, key := range l.loaded {
			entries = append(entries, commit.Entry{Key: key})
		}
		return entries
	}
	if len(l.unsaved) == 0 {
		return entries
	}
	for _, key := range slices.Sorted(maps.Keys(l.unsaved)) {
		e := commit.Entry{Key: key}
		if p := l.unsaved[key]; p != nil {
			e = coding.EncodeEntry(key, p, codeLoggedPosition)
		}
		entries = append(entries, e)
	}
	clear(l.unsaved)
	return entries
}

// PositionBefore returns the position in i just before t. It is flat and Unknown if the log does
// not reach back that far. LogPositions must have been called.
func (b *Blotter) PositionBefore(i market.Instrument, t market.Timestamp) Position {
	return b.history.before(i, t)
}

// SavePast appends the entries of the position log that have changed since the last call. Without
// hasBars it deletes the stored log and stops logging. It does nothing without LogPositions.
func (b *Blotter) SavePast(entries []commit.Entry, hasBars bool) []commit.Entry {
	return b.history.save(entries, hasBars)
}

// LogPosition logs the position in i after a change at the given time. A time of 0 means the time
// of the current event.
func (b *Blotter) LogPosition(i market.Instrument, at market.Timestamp) {
	if b.history.active() && b.held[i] != nil {
		b.history.record(at, b.held[i].Position(i), true)
	}
}
