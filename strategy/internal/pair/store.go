package pair

import (
	"slices"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/run"
)

// EntryKey is the key of the stored pairs. It lies under commit.Targets, so an earlier release logs
// and deletes the entry, and the pairs cannot return after that release has run the strategy.
const EntryKey = commit.Targets + "open pairs"

// noteChange makes the next commit store the pairs.
func (ps *Set) noteChange() {
	if ps.run.CommitsState() {
		ps.changed = true
		ps.run.Uncommitted.Need(run.CommitSoon)
	}
}

// Load reads the pairs of an earlier run. Those that have not started wait for a new verdict.
func (ps *Set) Load() {
	if !ps.run.JudgesPairs() {
		return
	}
	entry := commit.Entry{Key: EntryKey, Value: ps.run.Stored.Get(EntryKey)}
	ps.all, ps.changed = coding.DecodeEntry(ps.run.Config.Commits, entry, codePairs)
	for _, p := range ps.all {
		p.legs = slices.DeleteFunc(p.legs, func(l Leg) bool { return !l.Side.Valid() })
		if p.phase != pairStarted {
			p.phase = Waits
		}
	}
}

// Resume renews the verdicts and the review timer once a start has handled its missed events.
func (ps *Set) Resume() {
	ps.Judge()
	ps.due = 0 // a start drops the timer's message
	ps.wake(reviewDelay)
}

// Save appends the entry of the pairs to changes if it may have changed. An empty value deletes it.
func (ps *Set) Save(changes []commit.Entry) []commit.Entry {
	if !ps.changed {
		return changes
	}
	ps.changed = false
	if len(ps.all) == 0 {
		return append(changes, commit.Entry{Key: EntryKey})
	}
	return append(changes, coding.EncodeEntry(EntryKey, &ps.all, codePairs))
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

func codePairLeg(c *coding.Coder, l *Leg) {
	c.Instrument(&l.Instrument)
	coding.Number(c, &l.Side)
	c.Cause(&l.Order)
	coding.Number(c, &l.From)
	coding.Number(c, &l.To)
	c.Bool(&l.Rests)
	c.Bool(&l.Settled)
	coding.Text(c, &l.Reason)
}
