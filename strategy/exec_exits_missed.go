package strategy

import (
	"maps"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

const (
	// missedExitDelay is the time that a strategy has to replace an exit that ended without its trade.
	missedExitDelay = 30 * time.Second
	// missedExitsKey holds those exits. Like an entry under openingKeys, an earlier release logs and
	// deletes it.
	missedExitsKey = commit.Targets + "missed exits"
)

// missedExit is what the plain exits of one instrument have failed to trade.
type missedExit struct {
	side      market.Side
	keep      market.Qty // of the position, which they would have left
	immediate bool
	since     market.Timestamp
	reason    string
	text      string // the venue's own words; not stored
}

// missedExits reports a missed exit as unreached, which pages, if its position is still held after
// missedExitDelay and no other exit covers it. It sends no orders.
type missedExits struct {
	*runState
	underWay func(market.Instrument, *missedExit) market.Qty

	of      map[market.Instrument]missedExit
	changed bool // since the last commit
}

type missedExitTimer struct{}

func (ms *missedExits) any() bool { return len(ms.of) > 0 }

// add notes m. A retry that fails too does not postpone the page.
func (ms *missedExits) add(i market.Instrument, m missedExit) {
	m.since = market.StampOf(ms.now)
	old, known := ms.of[i]
	if known && old.side == m.side {
		m.since = old.since
		m.keep = min(m.keep, old.keep)
		m.immediate = m.immediate || old.immediate
	}
	if known && m == old {
		return
	}
	if ms.of == nil {
		ms.of = map[market.Instrument]missedExit{}
	}
	ms.of[i] = m
	ms.noteChange()
	ms.schedule()
}

func (ms *missedExits) remove(i market.Instrument) {
	delete(ms.of, i)
	ms.noteChange()
}

func (ms *missedExits) noteChange() {
	if ms.commitsState() {
		ms.changed = true
		ms.uncommitted.need(commitAfterOrders)
	}
}

// left returns what neither fills nor other exits have made up for.
func (ms *missedExits) left(i market.Instrument, m *missedExit) market.Qty {
	return ms.blotter.position(i)*market.Qty(-m.side.Sign()) - m.keep - ms.underWay(i, m)
}

// settle forgets the missed exit in i if fills or other exits have made up for it.
func (ms *missedExits) settle(i market.Instrument) {
	m, ok := ms.of[i]
	if ok && ms.left(i, &m) < max(1, ms.contract(i).Lot) {
		ms.remove(i)
	}
}

// schedule sets the timer for the oldest. Its message is the one that reviews the waiting orders.
func (ms *missedExits) schedule() {
	if !ms.any() {
		return
	}
	wait := missedExitDelay
	for _, m := range ms.of {
		wait = min(wait, m.since.Time().Add(missedExitDelay).Sub(ms.now))
	}
	ms.self.After(missedExitTimer{}, max(wait, firstReview), Message{kind: gotBarTimer})
}

// review reports the missed exits that are due.
func (ms *missedExits) review() {
	if !ms.any() {
		return
	}
	for _, i := range ms.instruments {
		ms.settle(i)
		if m, ok := ms.of[i]; ok && ms.now.Sub(m.since.Time()) >= missedExitDelay {
			ms.report(i, &m)
			ms.remove(i)
		}
	}
	ms.schedule()
}

func (ms *missedExits) report(i market.Instrument, m *missedExit) {
	sign, left := market.Qty(m.side.Sign()), ms.left(i, m)
	if f := ms.cfg.Events.Target; f != nil {
		f(ms.cfg.Name, TargetStatus{
			Instrument: i, State: TargetUnreached, Qty: ms.blotter.position(i) + sign*left, Remainder: sign * left,
			Reason: m.reason, Text: m.text, Since: m.since.Time(), Exit: true,
		})
	}
	if ms.logsUnreached() {
		ms.log.Warn("an exit ended without its trade, and nothing has taken its place", "event", "target",
			"instrument", i.String(), "side", m.side.String(), "remainder", left.String(), "reason", m.reason)
	}
}

// restate converts the missed exit in the instrument of a corporate action.
func (ms *missedExits) restate(a market.CorporateAction) {
	if m, ok := ms.of[a.Instrument]; ok {
		m.keep = a.Qty(m.keep)
		ms.of[a.Instrument] = m
		ms.noteChange()
	}
}

// load reads the missed exits of an earlier run.
func (ms *missedExits) load() {
	entry := commit.Entry{Key: missedExitsKey, Value: ms.stored.Get(missedExitsKey)}
	ms.of, ms.changed = decodeEntry(ms.runState, entry, (*coder).missedExits)
	maps.DeleteFunc(ms.of, func(i market.Instrument, _ missedExit) bool {
		_, mine := ms.places[i]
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
	return append(changes, encodeEntry(missedExitsKey, &ms.of, (*coder).missedExits))
}

func (c *coder) missedExits(all *map[market.Instrument]missedExit) {
	table(c, all, market.Instrument.Compare, (*coder).instrument, func(c *coder, m *missedExit) {
		number(c, &m.side)
		number(c, &m.keep)
		c.Bool(&m.immediate)
		number(c, &m.since)
		text(c, &m.reason)
	})
}
