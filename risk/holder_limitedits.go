package risk

import (
	"maps"
	"slices"
	"sync/atomic"
)

const fileLimitKey = "limit/file"

// fileLimits follows the edits of the limits in this node's config file. It outlasts a restart of the
// holder. The machine's lock guards the fields that are not atomic.
type fileLimits struct {
	path   string        // of the record; if it is empty, the file's limits only seed the ledger
	last   *limitsRecord // of the previous start; nil if there is none
	found  bool          // this start's edits are known
	edits  []limitEdit
	judged uint64 // the ledger's revision at which edits were last judged

	command   *setLimit // the next one to propose; until there is none, accounts only reduce positions
	unapplied []Limit   // the edits that need an operator

	unsaved atomic.Bool // the record on disk is out of date
	saving  atomic.Bool
	retryAt int64 // monotonic time before which no write starts
}

// applyLimitEdits lowers the limits that the config file has lowered. It must run only once this
// process has registered, because the replica may be stale before that.
func (h *Holder) applyLimitEdits(l *ledger) {
	f := &h.engine.fileLimits
	if f.path == "" || !l.seeded {
		return
	}
	if !f.found {
		f.findEdits(l, h.engine.cfg.Limits)
	}
	if f.judged != l.revision {
		f.judgeEdits(l)
	}
	if f.command != nil {
		h.propose(fileLimitKey, f.command)
	}
	if f.unsaved.Load() {
		h.saveLimitsRecord()
	}
}

// findEdits adds this start's edits to those that earlier starts have left.
func (f *fileLimits) findEdits(l *ledger, limits []Limit) {
	f.found = true
	f.unsaved.Store(true)
	if f.last == nil {
		f.edits = l.unknownEdits(limits)
		return
	}
	now := tableOf(limits)
	byRow := map[row]limitEdit{}
	for _, x := range f.last.edits {
		if _, _, set := now.resolve(x.Scope, x.Measure); set {
			byRow[x.key()] = x
		}
	}
	for _, x := range l.editsBetween(tableOf(f.last.limits), now) {
		x.lowered = x.lowered || byRow[x.key()].lowered // the limit in force may still be above it
		byRow[x.key()] = x
	}
	for _, key := range slices.SortedFunc(maps.Keys(byRow), row.compare) {
		f.edits = append(f.edits, byRow[key])
	}
}

// judgeEdits drops the edits that have ended, and finds the next command.
func (f *fileLimits) judgeEdits(l *ledger) {
	f.judged = l.revision
	f.command = nil
	f.unapplied = nil
	f.edits = slices.DeleteFunc(f.edits, func(x limitEdit) bool {
		if f.command != nil {
			return false // that command changes the revision, so the rest are judged after it
		}
		state, command := l.judge(x)
		switch state {
		case editEnded:
			f.unsaved.Store(true)
		case editNeedsCommand:
			f.command = command
		case editNeedsOperator:
			f.unapplied = append(f.unapplied, x.Limit)
		case editAwaitsExpiry:
		}
		return state == editEnded
	})
}

// saveLimitsRecord writes the record in the background. If that fails, the record of an earlier start
// stays, from which the next start finds the same edits.
func (h *Holder) saveLimitsRecord() {
	f := &h.engine.fileLimits
	if h.now.Mono < f.retryAt || f.saving.Swap(true) {
		return
	}
	f.retryAt = h.now.Mono + int64(baselineRetry)
	f.unsaved.Store(false)
	record := limitsRecord{h.engine.cfg.Limits, slices.Clone(f.edits)}
	done := func(err error) {
		if err != nil {
			f.unsaved.Store(true)
		}
		f.saving.Store(false)
	}
	if err := h.engine.files.run(func() { done(record.write(f.path)) }); err != nil {
		done(err)
	}
}
