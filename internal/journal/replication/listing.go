package replication

import (
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/journal"
)

// stalled reports whether orders have waited too long for p. While the account keeps another copy, they
// stop waiting before their permits expire, so that one stall cannot carry an order into the next.
func (o *Owner) stalled(p *peer, now int64) bool {
	lag := p.lag(now)
	firstCopy := p.first && !p.mayContinue
	return lag >= StallAfter || firstCopy && lag >= firstCopyWithin || lag >= StallAfter/2 && o.anyKeepsUp(now)
}

func (o *Owner) anyKeepsUp(now int64) bool {
	return slices.ContainsFunc(o.peers, func(p *peer) bool { return o.listed(p) && p.joining && p.lag(now) < StallAfter/4 })
}

// follows reports whether p can be expected to acknowledge the next record in time.
func (o *Owner) follows(p *peer, now int64) bool {
	return !o.stalled(p, now) && o.streamsTo(p)
}

// keeps reports whether a listed standby that does not follow stays listed. It has every order, but may lack
// fills and commits, so it must not take over in place of a standby that is far ahead.
func (o *Owner) keeps(p *peer, now int64) bool {
	overtaken := p.lag(now) >= abandonAfter && o.anyKeepsUp(now)
	return journal.LSN(o.awaited.Load()) <= p.acked() && !overtaken && slices.Contains(o.standbys(), p.name)
}

// propose requests the list that the owner can wait for, if that is not the one in the log. It also does
// so to void an earlier proposal.
func (o *Owner) propose(now int64) {
	stays := func(p *peer) bool {
		return o.listed(p) && (o.follows(p, now) || o.keeps(p, now)) || p.joining && p.acked() >= p.from
	}
	if o.proposal == nil && !slices.ContainsFunc(o.peers, func(p *peer) bool { return stays(p) != o.listed(p) }) {
		return
	}
	want := map[string]JournalID{}
	for _, p := range o.peers {
		if !stays(p) {
			continue
		}
		if want[p.name], p.proposed = (JournalID{}), true; p.stream != nil {
			want[p.name] = p.stream.journal
		}
	}
	if o.proposal == nil || !maps.Equal(want, o.proposal) {
		o.proposal = want
		o.cfg.Propose(o.view, want)
	}
}
