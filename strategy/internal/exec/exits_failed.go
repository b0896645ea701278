package exec

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/run"
	"github.com/failshut/failshut/strategy/internal/signed"
)

// This file pages for failed exits: those that have ended without their trade, and cannot wait for
// another attempt. The page is delayed so that the strategy can replace the exit, which many do in
// OnOrder, and the exit is stored until then. A retry that is under way does not count as a
// replacement, or else a strategy that keeps failing would never page.
//
// A failed exit is kept as the position that it would have left (failedExit.keep), so any later
// reduction makes up for it. add records it, dropCovered forgets it once it is made up for, and
// review pages when the delay has passed.

const (
	// failedExitDelay is the time that a strategy has to replace an exit that ended without its
	// trade.
	failedExitDelay = 30 * time.Second
	// failedExitsKey holds those exits. Like an entry under run.OpeningKeys, an earlier release
	// logs and deletes it.
	failedExitsKey = commit.Targets + "missed exits"
)

type failedKey struct {
	instrument market.Instrument
	kind       exitKind
}

func compareFailedKeys(a, b failedKey) int {
	return cmp.Or(a.instrument.Compare(b.instrument), cmp.Compare(a.kind, b.kind))
}

// failedExit is what the plain exits of one instrument and kind have failed to trade.
type failedExit struct {
	side   market.Side
	keep   market.Qty // the size of the position that they would have left
	since  market.Timestamp
	reason string
	text   string // the venue's own words; not stored

	reported market.Timestamp // by this run, or 0; not stored
}

// failedExits reports a failed exit as unreached, which pages, if its position is still held after
// failedExitDelay and no other exit covers it. It sends no orders.
type failedExits struct {
	run      *run.State
	report   *request.Reporter
	underWay func(failedKey, market.Side) market.Qty // Executor.exitsUnderWay

	of      map[failedKey]failedExit
	changed bool // since the last commit
}

type failedExitTimer struct{}

func (fs *failedExits) any() bool { return len(fs.of) > 0 }

// delay returns how long a failed exit may be replaced. A stand-in (recovery_standin.go) has no
// handler for that, and each start of its strategy ends it.
func (fs *failedExits) delay() time.Duration {
	if fs.run.Config.StandIn {
		return request.FirstReview
	}
	return failedExitDelay
}

// add notes m. A retry that fails too does not postpone the page.
func (fs *failedExits) add(k failedKey, m failedExit) {
	m.since = market.StampOf(fs.run.Now)
	old, known := fs.of[k]
	if known && old.side == m.side && old.reported == 0 {
		m.since = old.since
		m.keep = min(m.keep, old.keep)
	}
	if known && m == old {
		return
	}
	if fs.of == nil {
		fs.of = map[failedKey]failedExit{}
	}
	fs.of[k] = m
	fs.noteChange()
	fs.schedule()
}

// keepReported stores the status t, which has just been published as unreached, if it is that of an
// exit. It stays for request.PageDelivery, so that a restart cannot lose the page.
func (fs *failedExits) keepReported(t *request.Status) {
	k, side := failedKey{t.Instrument, immediateExit}, signed.Side(t.Remainder)
	if _, known := fs.of[k]; !known && t.Exit && t.Remainder != 0 && fs.run.CommitsState() && fs.run.KeepsExits() {
		keep := max(0, t.Qty*market.Qty(-side.Sign()))
		fs.add(k, failedExit{side: side, keep: keep, reason: t.Reason, reported: market.StampOf(fs.run.Now)})
	}
}

// due returns when m is to be reported or, after that, forgotten.
func (fs *failedExits) due(m *failedExit) time.Time {
	if m.reported != 0 {
		return m.reported.Time().Add(request.PageDelivery)
	}
	return m.since.Time().Add(fs.delay())
}

func (fs *failedExits) remove(k failedKey) {
	delete(fs.of, k)
	fs.noteChange()
}

func (fs *failedExits) noteChange() {
	if fs.run.CommitsState() {
		fs.changed = true
		fs.run.Uncommitted.Need(run.CommitAfterOrders)
	}
}

// uncovered returns the quantity of m that neither fills nor other exits have made up for.
func (fs *failedExits) uncovered(k failedKey, m *failedExit) market.Qty {
	return fs.run.Blotter.Position(k.instrument)*market.Qty(-m.side.Sign()) - m.keep - fs.underWay(k, m.side)
}

// dropCovered forgets the failed exits in i that have been made up for.
func (fs *failedExits) dropCovered(i market.Instrument) {
	for kind := range stopExit + 1 {
		k := failedKey{i, kind}
		if m, ok := fs.of[k]; ok && fs.uncovered(k, &m) < max(1, fs.run.Contract(i).Lot) {
			fs.remove(k)
		}
	}
}

// onFill excludes from the failed exits what the fill e has added to a position. A failed stop
// still counts for all of it.
func (fs *failedExits) onFill(e *orders.Event) {
	for kind := range stopExit {
		k := failedKey{e.Instrument, kind}
		if m, ok := fs.of[k]; ok && m.side != e.Side {
			m.keep += e.LastQty
			fs.of[k] = m
			fs.noteChange()
		}
	}
}

// forgetResting handles a missed bar's CancelAll, which would have ended the resting orders.
func (fs *failedExits) forgetResting() {
	for k := range fs.of {
		if k.kind == restingExit {
			fs.remove(k)
		}
	}
}

// schedule sets the timer for the oldest. Its message is the one that reviews the waiting orders.
func (fs *failedExits) schedule() {
	if !fs.any() {
		return
	}
	wait := max(failedExitDelay, request.PageDelivery)
	for _, m := range fs.of {
		wait = min(wait, fs.due(&m).Sub(fs.run.Now))
	}
	fs.run.Scheduler.Wake(failedExitTimer{}, max(wait, request.FirstReview), run.WakeReview, nil)
}

// review reports the failed exits that are due.
func (fs *failedExits) review() {
	if !fs.any() {
		return
	}
	for _, k := range slices.SortedFunc(maps.Keys(fs.of), compareFailedKeys) {
		fs.dropCovered(k.instrument)
		switch m, ok := fs.of[k]; {
		case !ok || fs.run.Now.Before(fs.due(&m)):
		case m.reported != 0:
			fs.remove(k)
		default:
			fs.page(k, &m)
			m.reported = market.StampOf(fs.run.Now)
			fs.of[k] = m
		}
	}
	fs.schedule()
}

func (fs *failedExits) page(k failedKey, m *failedExit) {
	i, left := k.instrument, fs.uncovered(k, m)
	remainder := left * market.Qty(m.side.Sign())
	fs.report.Status(request.Status{
		Instrument: i, State: request.Unreached, Qty: fs.run.Blotter.Position(i) + remainder, Remainder: remainder,
		Reason: m.reason, Text: m.text, Since: m.since.Time(), Exit: true,
	})
	if fs.run.LogsUnreached() {
		fs.run.Log.Warn("an exit ended without its trade, and nothing has taken its place", "event", "target",
			"instrument", i.String(), "side", m.side.String(), "remainder", left.String(),
			"stop", k.kind == stopExit, "reason", m.reason)
	}
}

// restate converts the failed exits in the instrument of a corporate action.
func (fs *failedExits) restate(a market.CorporateAction) {
	for k, m := range fs.of {
		if k.instrument == a.Instrument {
			m.keep = a.Qty(m.keep)
			fs.of[k] = m
			fs.noteChange()
		}
	}
}

// load reads the failed exits of an earlier run.
func (fs *failedExits) load() {
	entry := commit.Entry{Key: failedExitsKey, Value: fs.run.Stored.Get(failedExitsKey)}
	fs.of, fs.changed = coding.DecodeEntry(fs.run.Config.Commits, entry, codeFailedExits)
	maps.DeleteFunc(fs.of, func(k failedKey, _ failedExit) bool {
		_, configured := fs.run.Indexes[k.instrument]
		return !configured
	})
}

// save appends the entry if it has changed.
func (fs *failedExits) save(changes []commit.Entry) []commit.Entry {
	if !fs.changed {
		return changes
	}
	fs.changed = false
	if !fs.any() {
		return append(changes, commit.Entry{Key: failedExitsKey})
	}
	return append(changes, coding.EncodeEntry(failedExitsKey, &fs.of, codeFailedExits))
}

func codeFailedExits(c *coding.Coder, all *map[failedKey]failedExit) {
	key := func(c *coding.Coder, k *failedKey) {
		c.Instrument(&k.instrument)
		coding.Number(c, &k.kind)
	}
	coding.Table(c, all, compareFailedKeys, key, func(c *coding.Coder, m *failedExit) {
		coding.Number(c, &m.side)
		coding.Number(c, &m.keep)
		coding.Number(c, &m.since)
		coding.Text(c, &m.reason)
	})
}
