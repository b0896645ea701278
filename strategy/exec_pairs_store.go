package strategy

import (
	"slices"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/run"
)

// pairsKey holds the pairs. Like an entry under OpeningKeys, an earlier release logs and deletes it.
const pairsKey = commit.Targets + "open pairs"

func (ps *pairs) noteChange() {
	if ps.run.CommitsState() {
		ps.changed = true
		ps.run.Uncommitted.Need(run.CommitSoon)
	}
}

// load reads the pairs of an earlier run. Those that have not started wait for a new verdict.
func (ps *pairs) load() {
	if !ps.run.JudgesPairs() {
		return
	}
	entry := commit.Entry{Key: pairsKey, Value: ps.run.Stored.Get(pairsKey)}
	ps.all, ps.changed = coding.DecodeEntry(ps.run.Config.Commits, entry, codePairs)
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
	return append(changes, coding.EncodeEntry(pairsKey, &ps.all, codePairs))
}

func codePairs(c *coding.Coder, all *[]*pair) {
	coding.Sequence(c, all, func(c *coding.Coder, at **pair) {
		if c.Reading {
			*at = &pair{}
		}
		p := *at
		coding.Number(c, &p.phase)
		coding.Number(c, &p.filledAt)
		coding.Sequence(c, &p.legs, codePairLeg)
	})
}

func codePairLeg(c *coding.Coder, l *pairLeg) {
	c.Instrument(&l.instrument)
	coding.Number(c, &l.side)
	c.Cause(&l.order)
	coding.Number(c, &l.from)
	coding.Number(c, &l.to)
	c.Bool(&l.rests)
	c.Bool(&l.settled)
	coding.Text(c, &l.reason)
}
