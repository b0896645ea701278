package node

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/orders"
)

// maxUnapplied bounds the bytes of an account's records that wait to be applied. Beyond it, the standby
// starts again from its journal.
const maxUnapplied = 128 << 20

// largeCopy is the size of a stream from which loading its copy leaves enough garbage to return to the OS.
// A standby allocates too little for the collector to do that soon.
const largeCopy = 4 << 20

// hotState keeps the state of an account that trades elsewhere in memory, for this node's next order
// manager. It is only a cache of the journal: without it, the manager replays. It is safe for concurrent use.
type hotState struct {
	options orders.Options
	log     *slog.Logger
	now     func() time.Time

	mu       sync.Mutex
	journal  *journal.Log
	last     journal.LSN // the account's last record since journal was opened
	current  *hotRun     // receives the owner's records; may be nil
	promoted *hotRun     // waits for the starting order manager; may be nil
	taken    bool        // the latest order manager got a state
}

func newHotState(o orders.Options, log *slog.Logger, now func() time.Time) *hotState {
	return &hotState{options: o, log: log.With("event", "standby", "account", o.Account), now: now}
}

// hotRun is a replay of the journal up to base, followed by every later record of the account.
type hotRun struct {
	journal *journal.Log
	base    journal.LSN
	state   *orders.Replayed // nil before the replay, and after a failure
	queue   []journal.Record
	queued  int  // bytes in queue
	busy    bool // a goroutine is applying records
	failed  bool
	applied int // bytes since the latest stream began
}

func (r *hotRun) due() bool {
	return r != nil && !r.busy && !r.failed && (r.state == nil || len(r.queue) > 0)
}

// use discards what belongs to another opening of the journal. The caller holds mu.
func (h *hotState) use(log *journal.Log) {
	if h.journal != log {
		h.journal, h.last, h.current, h.promoted = log, 0, nil, nil
	}
}

// follow starts a run if there is none and standsBy allows it. It reports whether catchUp has work.
func (h *hotState) follow(log *journal.Log, standsBy func() bool) bool {
	h.mu.Lock()
	following, due := h.current != nil && h.journal == log, h.current.due()
	h.mu.Unlock()
	if following || log == nil || log.State() != journal.OK || !standsBy() {
		return due
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.use(log)
	h.current, h.promoted = &hotRun{journal: log, base: max(h.last, log.Watermark())}, nil
	return true
}

// wrote notes a record of this node's order manager, which no run receives.
func (h *hotState) wrote(log *journal.Log, lsn journal.LSN) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if lsn != 0 {
		h.use(log)
		h.last, h.current = max(h.last, lsn), nil
	}
}

// received queues a record of the account's owner that was appended to log.
func (h *hotState) received(log *journal.Log, record journal.Record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.use(log)
	h.last, h.promoted = max(h.last, record.LSN), nil
	switch r := h.current; {
	case r == nil || r.failed:
	case r.queued > maxUnapplied:
		h.current = nil
	default:
		record.Epoch, record.Wall, record.Body = log.Epoch(), h.now().UnixNano(), bytes.Clone(record.Body)
		r.queue, r.queued = append(r.queue, record), r.queued+len(record.Body)
	}
}

// standbyLog is the journal of an account's incoming stream.
type standbyLog struct {
	*journal.Log
	hot *hotState
}

// Append implements replication.Journal.
func (l standbyLog) Append(k journal.Kind, version uint8, body []byte) (journal.LSN, error) {
	lsn, err := l.Log.Append(k, version, body)
	if err == nil {
		l.hot.received(l.Log, journal.Record{LSN: lsn, Kind: k, Version: version, Body: body})
	}
	return lsn, err
}

// admit returns the journal for a new stream, and lets a failed run start again.
func (h *hotState) admit(log *journal.Log) standbyLog {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.current; r != nil && r.failed {
		h.current = nil
	} else if r != nil {
		r.applied = 0
	}
	return standbyLog{log, h}
}

// catchUp applies the records that have arrived. It may block on the disk.
func (h *hotState) catchUp(ctx context.Context, out actors.Outside) {
	h.mu.Lock()
	large := h.advance(ctx, out, h.current)
	h.mu.Unlock()
	if large {
		debug.FreeOSMemory()
	}
}

// advance does the work that is due in r, and reports whether that completed a large copy. The caller holds
// mu, which is released meanwhile.
func (h *hotState) advance(ctx context.Context, out actors.Outside, r *hotRun) bool {
	if !r.due() {
		return false
	}
	records := r.queue
	r.applied += r.queued
	r.queue, r.queued, r.busy = nil, 0, true
	h.mu.Unlock()
	state, copied, err := h.apply(ctx, out, r, records)
	if err != nil && ctx.Err() == nil {
		h.log.Warn("failed to keep the account in memory; a takeover will replay the journal", "err", err)
	}
	h.mu.Lock()
	r.state, r.busy, r.failed = state, false, err != nil
	return copied && r.applied >= largeCopy
}

func (h *hotState) apply(ctx context.Context, out actors.Outside, r *hotRun, records []journal.Record) (_ *orders.Replayed, copied bool, err error) {
	defer func() {
		if p := recover(); p != nil { // a record that crashes the owner must not stop its standbys' other accounts
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	state := r.state
	if state == nil {
		if state, err = orders.Replay(h.options, durableRecords(ctx, out, r.journal, r.base), r.base); err != nil {
			return nil, false, err
		}
		h.log.Info("loaded the account from the journal, to stand by")
	}
	copied, err = state.Apply(records, out.Beat)
	if err != nil {
		return nil, false, err
	}
	if copied {
		h.log.Info("loaded the owner's copy of the account")
	}
	return state, copied, nil
}

// promote sets the run aside for an order manager that starts on log. The stream must have ended.
func (h *hotState) promote(log *journal.Log) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.use(log)
	h.promoted, h.current, h.taken = h.current, nil, false
}

// take implements orders.AccountConfig.Replayed. It waits for work in progress, which a replay would repeat.
func (h *hotState) take(ctx context.Context, out actors.Outside) *orders.Replayed {
	h.mu.Lock()
	defer h.mu.Unlock()
	for h.promoted != nil && h.promoted.busy {
		h.mu.Unlock()
		err := out.Until(ctx, out.Now().Add(durableEvery))
		if h.mu.Lock(); err != nil {
			return nil
		}
	}
	r := h.promoted
	h.promoted = nil
	if r == nil || r.state == nil {
		return nil
	}
	h.advance(ctx, out, r)
	h.taken = r.state != nil
	return r.state
}

func (h *hotState) wasTaken() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.taken
}

// StartedHot reports whether the account's latest order manager started without replaying the journal.
func (a *Account) StartedHot() bool { return a.replica != nil && a.replica.hot.wasTaken() }

// durableRecords waits until log is durable up to covers, and then replays it until ctx ends.
func durableRecords(ctx context.Context, out actors.Outside, log *journal.Log, covers journal.LSN) iter.Seq2[journal.Record, error] {
	return func(yield func(journal.Record, error) bool) {
		for log.Watermark() < covers {
			if err := out.Until(ctx, out.Now().Add(durableEvery)); err != nil || log.State() != journal.OK {
				yield(journal.Record{}, cmp.Or(err, errGivenUp))
				return
			}
		}
		for record, err := range log.Replay() {
			if !yield(record, cmp.Or(err, ctx.Err())) {
				return
			}
		}
	}
}
