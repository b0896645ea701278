package strategy

import (
	"container/heap"
	"time"
)

// replayedTimers holds the messages that the replayed shell has scheduled. If the recorded shell
// scheduled the same message in the same event, the recording says when it arrives. Otherwise it is
// the replay's own, and arrives when it is due.
type replayedTimers struct {
	byKey map[any]*replayedTimer
	own   timerQueue // may include timers that were replaced or cancelled
	count int
}

type replayedTimer struct {
	key     any
	message Message
	own     bool
	due     int64
	order   int
}

func (p *replayer) schedule(key any, d time.Duration, m Message) {
	if !simulated(m.kind) {
		return
	}
	if key == nil {
		key = m
	}
	ts := &p.timers
	ts.count++
	t := &replayedTimer{key: key, message: m, due: p.s.instant + int64(max(d, 0)), order: ts.count}
	p.out.Buf = p.out.Buf[:0]
	p.out.scheduled(d, &t.message)
	if id := string(p.out.Buf); p.event.timers[id] > 0 {
		p.event.timers[id]--
	} else {
		t.own = true
		heap.Push(&ts.own, t)
	}
	if ts.byKey == nil {
		ts.byKey = map[any]*replayedTimer{}
	}
	ts.byKey[key] = t
}

func (p *replayer) cancel(key any) { delete(p.timers.byKey, key) }

// expects reports whether the recorded message m is for the replayed shell. Only the strategy's own
// timers can fail to be: the shell's check what is due when they arrive.
func (ts *replayedTimers) expects(m *Message) bool {
	if m.kind != gotTimer {
		return true
	}
	key := timerKey(m.payload.(tick).key)
	t := ts.byKey[key]
	if t == nil || t.own || t.message.payload != m.payload {
		return false
	}
	delete(ts.byKey, key)
	return true
}

// takeOwn removes the earliest of the replay's own timers, if it is due by until.
func (ts *replayedTimers) takeOwn(until int64) (*replayedTimer, bool) {
	for len(ts.own) > 0 && ts.own[0].due <= until {
		if t := heap.Pop(&ts.own).(*replayedTimer); ts.byKey[t.key] == t {
			delete(ts.byKey, t.key)
			return t, true
		}
	}
	return nil, false
}

// timerQueue implements heap.Interface.
type timerQueue []*replayedTimer

func (q timerQueue) Len() int      { return len(q) }
func (q timerQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *timerQueue) Push(t any)   { *q = append(*q, t.(*replayedTimer)) }

func (q timerQueue) Less(i, j int) bool {
	return q[i].due < q[j].due || q[i].due == q[j].due && q[i].order < q[j].order
}

func (q *timerQueue) Pop() any {
	last := len(*q) - 1
	t := (*q)[last]
	*q = (*q)[:last]
	return t
}
