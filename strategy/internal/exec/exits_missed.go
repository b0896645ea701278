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

const (
	// missedExitDelay is the time that a strategy has to replace an exit that ended without its trade.
	missedExitDelay = 30 * time.Second
	// missedExitsKey holds those exits. Like an entry under OpeningKeys, an earlier release logs and
	// deletes it.
	missedExitsKey = commit.Targets + "missed exits"
)

type missedKey struct {
	instrument market.Instrument
	kind       exitKind
}

func compareMissedKeys(a, b missedKey) int {
	return cmp.Or(a.instrument.Compare(b.instrument), cmp.Compare(a.kind, b.kind))
}

// missedExit is what the plain exits of one instrument and kind have failed to trade.
type missedExit struct {
	side   market.Side
	keep   market.Qty // of the position, which they would have left
	since  market.Timestamp
	reason string
	text   string // the venue's own words; not stored

	reported market.Timestamp // by this run, or 0; not stored
}

// missedExits reports a missed exit as unreached, which pages, if its position is still held after
// missedExitDelay and no other exit covers it. It sends no orders.
type missedExits struct {
	run      *run.State
	report   *request.Reporter
	underWay func(missedKey, market.Side) market.Qty

	of      map[missedKey]missedExit
	changed bool // since the last commit
}

type missedExitTimer struct{}

func (ms *missedExits) any() bool { return len(ms.of) > 0 }

// delay returns how long a missed exit may be replaced. A stand-in has no handler for that, and each
// start of its strategy ends it.
func (ms *missedExits) delay() time.Duration {
	if ms.run.Config.StandIn {
		return request.FirstReview
	}
	return missedExitDelay
}

// add notes m. A retry that fails too does not postpone the page.
func (ms *missedExits) add(k missedKey, m missedExit) {
	m.since = market.StampOf(ms.run.Now)
	old, known := ms.of[k]
	if known && old.side == m.side && old.reported == 0 {
		m.since = old.since
		m.keep = min(m.keep, old.keep)
	}
	if known && m == old {
		return
	}
	if ms.of == nil {
		ms.of = map[missedKey]missedExit{}
	}
	ms.of[k] = m
	ms.noteChange()
	ms.schedule()
}

// keepReported stores t, which has just been reported as unreached, for PageDelivery if it is an exit.
func (ms *missedExits) keepReported(t *request.Status) {
	k, side := missedKey{t.Instrument, immediateExit}, signed.Side(t.Remainder)
	if _, known := ms.of[k]; !known && t.Exit && t.Remainder != 0 && ms.run.CommitsState() && ms.run.KeepsExits() {
		keep := max(0, t.Qty*market.Qty(-side.Sign()))
		ms.add(k, missedExit{side: side, keep: keep, reason: t.Reason, reported: market.StampOf(ms.run.Now)})
	}
}

// due returns when m is to be reported or, after that, forgotten.
func (ms *missedExits) due(m *missedExit) time.Time {
	if m.reported != 0 {
		return m.reported.Time().Add(request.PageDelivery)
	}
	return m.since.Time().Add(ms.delay())
}

func (ms *missedExits) remove(k missedKey) {
	delete(ms.of, k)
	ms.noteChange()
}

func (ms *missedExits) noteChange() {
	if ms.run.CommitsState() {
		ms.changed = true
		ms.run.Uncommitted.Need(run.CommitAfterOrders)
	}
}

// left returns what neither fills nor other exits have made up for.
func (ms *missedExits) left(k missedKey, m *missedExit) market.Qty {
	return ms.run.Blotter.Position(k.instrument)*market.Qty(-m.side.Sign()) - m.keep - ms.underWay(k, m.side)
}

// settle forgets the missed exits in i that have been made up for.
func (ms *missedExits) settle(i market.Instrument) {
	for kind := range stopExit + 1 {
		k := missedKey{i, kind}
		if m, ok := ms.of[k]; ok && ms.left(k, &m) < max(1, ms.run.Contract(i).Lot) {
			ms.remove(k)
		}
	}
}

// onFill leaves what the fill e has added to a position out of the missed orders. A stop is for all of it.
func (ms *missedExits) onFill(e *orders.Event) {
	for kind := range stopExit {
		k := missedKey{e.Instrument, kind}
		if m, ok := ms.of[k]; ok && m.side != e.Side {
			m.keep += e.LastQty
			ms.of[k] = m
			ms.noteChange()
		}
	}
}

// forgetResting takes a missed bar's CancelAll, which would have ended the resting orders.
func (ms *missedExits) forgetResting() {
	for k := range ms.of {
		if k.kind == restingExit {
			ms.remove(k)
		}
	}
}

// schedule sets the timer for the oldest. Its message is the one that reviews the waiting orders.
func (ms *missedExits) schedule() {
	if !ms.any() {
		return
	}
	wait := max(missedExitDelay, request.PageDelivery)
	for _, m := range ms.of {
		wait = min(wait, ms.due(&m).Sub(ms.run.Now))
	}
	ms.run.Scheduler.Wake(missedExitTimer{}, max(wait, request.FirstReview), run.WakeReview, nil)
}

// review reports the missed exits that are due.
func (ms *missedExits) review() {
	if !ms.any() {
		return
	}
	for _, k := range slices.SortedFunc(maps.Keys(ms.of), compareMissedKeys) {
		ms.settle(k.instrument)
		switch m, ok := ms.of[k]; {
		case !ok || ms.run.Now.Before(ms.due(&m)):
		case m.reported != 0:
			ms.remove(k)
		default:
			ms.page(k, &m)
			m.reported = market.StampOf(ms.run.Now)
			ms.of[k] = m
		}
	}
	ms.schedule()
}

func (ms *missedExits) page(k missedKey, m *missedExit) {
	i, left := k.instrument, ms.left(k, m)
	remainder := left * market.Qty(m.side.Sign())
	ms.report.Status(request.Status{
		Instrument: i, State: request.Unreached, Qty: ms.run.Blotter.Position(i) + remainder, Remainder: remainder,
		Reason: m.reason, Text: m.text, Since: m.since.Time(), Exit: true,
	})
	if ms.run.LogsUnreached() {
		ms.run.Log.Warn("an exit ended without its trade, and nothing has taken its place", "event", "target",
			"instrument", i.String(), "side", m.side.String(), "remainder", left.String(), "stop", k.kind == stopExit, "reason", m.reason)
	}
}

// restate converts the missed exits in the instrument of a corporate action.
func (ms *missedExits) restate(a market.CorporateAction) {
	for k, m := range ms.of {
		if k.instrument == a.Instrument {
			m.keep = a.Qty(m.keep)
			ms.of[k] = m
			ms.noteChange()
		}
	}
}

// load reads the missed exits of an earlier run.
func (ms *missedExits) load() {
	entry := commit.Entry{Key: missedExitsKey, Value: ms.run.Stored.Get(missedExitsKey)}
	ms.of, ms.changed = coding.DecodeEntry(ms.run.Config.Commits, entry, codeMissedExits)
	maps.DeleteFunc(ms.of, func(k missedKey, _ missedExit) bool {
		_, mine := ms.run.Places[k.instrument]
		return !mine
	})
}

// save appends the entry if it has changed.
func (ms *missedExits) save(changes []commit.Entry) []commit.Entry {
	if !ms.changed {
		return changes
	}
	ms.changed = false
	if !ms.any() {
		return append(changes, commit.Entry{Key: missedExitsKey})
	}
	return append(changes, coding.EncodeEntry(missedExitsKey, &ms.of, codeMissedExits))
}

func codeMissedExits(c *coding.Coder, all *map[missedKey]missedExit) {
	key := func(c *coding.Coder, k *missedKey) {
		c.Instrument(&k.instrument)
		coding.Number(c, &k.kind)
	}
	coding.Table(c, all, compareMissedKeys, key, func(c *coding.Coder, m *missedExit) {
		coding.Number(c, &m.side)
		coding.Number(c, &m.keep)
		coding.Number(c, &m.since)
		coding.Text(c, &m.reason)
	})
}
