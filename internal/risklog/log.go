// Package risklog keeps what gates refuse: each refusal with all that it rests on, and each change of a mode, so that anybody can judge
// again later and comes to the same codes (P9). It never holds up a gate: what it has no room for is counted, and the next record says how
// much is missing. It is evidence for people; nothing in a node rests on it.
package risklog

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// Options say where a log is and how much it may hold. Zero numbers are replaced by defaults.
type Options struct {
	Dir   string     // of its own; "": nothing is kept
	Node  string     // whose it is
	Size  int64      // of a file in bytes; 0 is 16 MiB
	Files int        // kept besides the one that is written; 0 is 4
	Disk  journal.FS // nil is the operating system's
	Queue int        // records that may wait for the disk; 0 is 1024

	// Dead is told, once, that nothing is written any more. Lost is told of records that were not kept. Both are called by Run.
	Dead func(error)
	Lost func(uint64)
}

// Log is a decision log. Refused and Mode are safe for any number of goroutines and never wait; Run writes. A nil Log keeps nothing.
type Log struct {
	o     Options
	queue *actors.Pipe[entry]
	room  int
	lost  atomic.Uint64 // since the last one that found room
	dead  atomic.Bool
}

// entry is a record on its way to the disk: a refusal with its case, or a mode.
type entry struct {
	no   risk.Refusal
	of   *risk.Case
	mode Mode
	lost uint64 // records that had no room ahead of it
}

// New makes a log that writes nothing yet: nil where there is to be none.
func New(sys *actors.System, o Options) (*Log, error) {
	if o.Dir == "" {
		return nil, nil
	}
	room := cmp.Or(o.Queue, 1024)
	queue, err := actors.NewPipe[entry](sys, room)
	return &Log{o: o, queue: queue, room: room}, err
}

// Refused keeps a refusal, as risk.Events.Ruled tells it. Where there is no room the case is not even made.
func (l *Log) Refused(no risk.Refusal, of func() risk.Case) {
	if l == nil {
		return
	}
	if l.dead.Load() || l.queue.Len() >= l.room {
		l.lost.Add(1)
		return
	}
	c := of()
	l.offer(entry{no: no, of: &c})
}

// Mode keeps a change of a scope's mode.
func (l *Log) Mode(at market.Timestamp, k risk.Scope, from, to risk.Mode, why risk.Code) {
	if l != nil && from != to {
		l.offer(entry{mode: Mode{At: at, Scope: k, From: from, To: to, Why: why}})
	}
}

func (l *Log) offer(e entry) {
	e.lost = l.lost.Swap(0)
	if l.dead.Load() || l.queue.Offer(e) != nil {
		l.lost.Add(e.lost + 1)
	}
}

// Run writes until ctx has ended and nothing waits any more. A disk that fails ends no node: it is told, and what comes is counted. Whoever
// has seen it end may call it again.
func (l *Log) Run(ctx context.Context, out actors.Outside) error {
	l.dead.Store(false)
	err := l.keep(ctx, out)
	if err == nil {
		return nil
	}
	l.dead.Store(true)
	if l.o.Dead != nil {
		l.o.Dead(err)
	}
	for { // what waits, and whoever was quicker than the word above, is lost and counted
		if _, err := l.queue.Next(ctx, out); err != nil {
			return nil
		}
		l.lost.Add(1)
	}
}

func (l *Log) keep(ctx context.Context, out actors.Outside) (err error) {
	disk := l.o.Disk
	if disk == nil {
		disk = journal.OS()
	}
	size := cmp.Or(l.o.Size, 16<<20)
	log, recovery, err := journal.Open(disk, l.o.Dir, journal.Options{
		Node: l.o.Node, Group: group, Segment: size, Floor: 2 * size, Files: cmp.Or(l.o.Files, 4), NoSync: true,
		Wall: func() int64 { return out.Now().UnixNano() },
	})
	if log == nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }() // also in a panic: the next one has to find it unlocked
	if recovery.Err != nil {
		return recovery.Err
	}
	return l.write(ctx, out, log)
}

// commitMax is how many records are written at once.
const commitMax = 64

func (l *Log) write(ctx context.Context, out actors.Outside, log *journal.Log) error {
	for {
		e, err := l.queue.Next(ctx, out)
		if err != nil {
			return l.last(log)
		}
		if err := l.append(log, &e); err != nil {
			return err
		}
		if l.queue.Len() > 0 && log.Queued() < commitMax {
			continue
		}
		if _, err := log.Commit(); err != nil {
			return err
		}
	}
}

// append frames one record. One that is too large is missing itself.
func (l *Log) append(log *journal.Log, e *entry) error {
	if e.lost > 0 && l.o.Lost != nil {
		l.o.Lost(e.lost)
	}
	kind, body, err := e.encode()
	if err == nil {
		_, err = log.Append(kind, recordVersion, body)
	}
	if err != nil {
		l.lost.Add(e.lost + 1)
	}
	return log.Err()
}

func (e *entry) encode() (journal.Kind, []byte, error) {
	if e.of == nil {
		e.mode.Lost = e.lost
		body, err := encode(e.mode)
		return kindMode, body, err
	}
	r, err := refusalOf(e.no, e.of)
	if err != nil {
		return 0, nil, err
	}
	r.Lost = e.lost
	body, err := encode(r)
	return kindRefusal, body, err
}

// last says what no other record will say any more.
func (l *Log) last(log *journal.Log) error {
	if missing := l.lost.Swap(0); missing > 0 {
		body, err := encode(lost{missing})
		if err != nil {
			return err
		}
		if _, err := log.Append(kindLost, recordVersion, body); err != nil {
			return err
		}
	}
	_, err := log.Commit()
	return err
}
