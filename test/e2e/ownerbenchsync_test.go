package e2e_test

import (
	"maps"
	"regexp"
	"time"
)

// listingLine matches the log line of an owner whose Raft log has listed or unlisted a standby.
var listingLine = regexp.MustCompile(`time=(\S+) .*msg="a standby is (in sync|no longer in sync).* node=(n\d)`)

// timeUnprotected moves the account, and returns for how long the exchange then received orders
// while no standby was in sync. Each such period lasts from its first order until a standby is
// listed again.
func (b *ownerBench) timeUnprotected(previous string) (total time.Duration) {
	b.timeMove(previous)
	owner := b.settle()
	b.must(b.ledger.read())
	listed := maps.Clone(b.nodes)
	delete(listed, owner)
	var since time.Time // when the last standby was unlisted
	p := b.nodes[owner]
	lines := listingLine.FindAllStringSubmatch(p.seen.String()[b.logged[p]:], -1)
	for _, line := range lines {
		at, err := time.Parse(time.RFC3339Nano, line[1])
		b.must(err)
		if line[2] != "in sync" {
			delete(listed, line[3])
			since = at
			continue
		}
		if len(listed) == 0 {
			total += at.Sub(b.firstOrderBetween(since, at))
		}
		listed[line[3]] = nil
	}
	if len(lines) < 2 || len(listed) != 2 {
		b.t.Fatalf("the log of %s does not show two standbys in sync: %q", owner, lines)
	}
	return total
}

// firstOrderBetween returns when the exchange received the first order after from, or else to.
func (b *ownerBench) firstOrderBetween(from, to time.Time) time.Time {
	for _, e := range b.ledger.events {
		if e.kind == orderEvent && !e.at.Before(from) && e.at.Before(to) {
			return e.at
		}
	}
	return to
}
