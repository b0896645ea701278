package strategy

import (
	"slices"

	"github.com/failshut/failshut/internal/util/commit"
)

// pairsKey holds the pairs. Like an entry under openingKeys, an earlier release logs and deletes it.
const pairsKey = commit.Targets + "open pairs"

func (ps *pairs) noteChange() {
	if ps.commitsState() {
		ps.changed = true
		ps.uncommitted.need(commitSoon)
	}
}

// load reads the pairs of an earlier run. Those that have not started wait for a new verdict.
func (ps *pairs) load() {
	if !ps.judgesPairs() {
		return
	}
	entry := commit.Entry{Key: pairsKey, Value: ps.stored.Get(pairsKey)}
	ps.all, ps.changed = decodeEntry(ps.runState, entry, (*coder).pairs)
	for _, p := range ps.all {
		p.legs = slices.DeleteFunc(p.legs, func(l pairLeg) bool { return !l.side.Valid() })
		if p.phase != pairStarted {
			p.phase = pairWaits
		}
	}
}

// resume follows a catch-up.
func (ps *pairs) resume() {
	ps.judge()
	ps.due = 0 // a start drops the timer's message
	ps.wake(aloneAfter)
}

// save appends the entry if it may have changed.
func (ps *pairs) save(changes []commit.Entry) []commit.Entry {
	if !ps.changed {
		return changes
	}
	ps.changed = false
	if len(ps.all) == 0 {
		return append(changes, commit.Entry{Key: pairsKey})
	}
	return append(changes, encodeEntry(pairsKey, &ps.all, (*coder).pairs))
}

func (c *coder) pairs(all *[]*pair) {
	sequence(c, all, func(c *coder, at **pair) {
		if c.Reading {
			*at = &pair{}
		}
		p := *at
		number(c, &p.phase)
		number(c, &p.filledAt)
		sequence(c, &p.legs, (*coder).pairLeg)
	})
}

func (c *coder) pairLeg(l *pairLeg) {
	c.instrument(&l.instrument)
	number(c, &l.side)
	c.decision(&l.order)
	number(c, &l.from)
	number(c, &l.to)
	c.Bool(&l.rests)
	c.Bool(&l.settled)
	text(c, &l.reason)
}
