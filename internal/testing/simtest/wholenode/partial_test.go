package wholenode

import (
	"os"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/node"
)

// Faults that leave a node running, besides disconnect, isolation and pause.
const (
	feedLoss     kind = "lost feed"
	feedSilence  kind = "silent feed" // the connection stays up
	slowDisk     kind = "slow disk"
	journalStall kind = "stalled journal"
	diskStall    kind = "stalled disk" // the Raft log too
	lowSpace     kind = "low disk space"
	fullDisk     kind = "full disk"
	noSend       kind = "no link to the others"
	noReceive    kind = "no link from the others"
	noLinkToNext kind = "no link to the next node"
	noLinkToPrev kind = "no link to the previous node"
)

const (
	forever      = 1000 * time.Hour
	restartDelay = time.Second            // RestartSec of the systemd unit
	slowWrite    = 600 * time.Millisecond // between watchdog.disk.slow and dead
)

// impairments holds the partial faults of a member. They outlast its processes.
type impairments struct {
	until     map[kind]time.Time
	linkUntil map[*member]time.Time // messages to that member are lost
	stalledAt time.Time             // when diskStall began
}

func (m *member) has(k kind) bool { return len(m.until) > 0 && m.w.now.Before(m.until[k]) }

func (m *member) impair(k kind, d time.Duration) {
	if m.until == nil {
		m.until = map[kind]time.Time{}
	}
	if k == diskStall && !m.has(k) {
		m.stalledAt = m.w.now
	}
	m.until[k] = later(m.until[k], m.suffer(d))
}

// cutLinkTo loses the member's messages to another. Raft needs both directions.
func (m *member) cutLinkTo(to *member, d time.Duration) {
	if m.linkUntil == nil {
		m.linkUntil = map[*member]time.Time{}
	}
	m.linkUntil[to] = later(m.linkUntil[to], m.w.now.Add(d))
}

func (m *member) reaches(to *member) bool {
	return !m.isolated() && !to.isolated() && (len(m.linkUntil) == 0 || !m.w.now.Before(m.linkUntil[to]))
}

// heal ends all faults of the member.
func (m *member) heal() {
	for k := range m.until {
		m.until[k] = m.w.now
	}
	for _, other := range m.w.members {
		delete(other.linkUntil, m)
	}
	m.linkUntil = nil
	m.downUntil, m.isolatedUntil, m.cutUntil, m.pausedUntil, m.stalledUntil = m.w.now, m.w.now, m.w.now, m.w.now, m.w.now
}

// limitSpace applies lowSpace and fullDisk.
func (m *member) limitSpace() {
	switch {
	case m.has(fullDisk):
		m.disk.SetSpace(1)
	case m.has(lowSpace):
		m.disk.SetSpace(900 << 20) // journal.floor is 1 GiB
	case len(m.until) > 0:
		m.disk.SetSpace(1 << 40)
	}
}

// awaitDisk blocks a journal write while the disk is slow or stalled.
func (p *process) awaitDisk(out actors.Outside) {
	p.writingSince = out.Now()
	for p.has(diskStall) || p.has(journalStall) || p.has(slowDisk) && out.Now().Sub(p.writingSince) < slowWrite {
		if out.Until(p.alive, out.Now().Add(step)) != nil {
			break
		}
	}
	p.writingSince = time.Time{}
}

// watchRaftLog does what the cluster's disk watchdog does about a write that hangs.
func (p *process) watchRaftLog() {
	if dead := p.plan.Disk.Dead; dead > 0 && !p.raftStopped && p.has(diskStall) && p.w.now.Sub(p.stalledAt) >= max(dead, node.ExitAfterStall) {
		p.raftStopped = true
		p.node.Stopper.StopForDisk(os.ErrDeadlineExceeded)
	}
}

// restartAfterFailure does what systemd does. It excuses nothing in the checks.
func (m *member) restartAfterFailure() {
	m.w.trace("%s exits", m.plan.Node)
	m.exits++
	m.wire.forward()
	m.kill()
	m.downUntil = later(m.downUntil, m.w.now.Add(restartDelay))
}

// lacksFeed reports whether the process receives no market data, and tells it of a lost connection.
func (p *process) lacksFeed() bool {
	if p.has(feedLoss) && p.fed {
		p.fed = false
		p.page.State(feeds.StateChange{State: feeds.Down, Why: "disconnected", Recv: p.w.stamp(), Mono: p.sys.Mono()})
	}
	return p.has(feedLoss) || p.has(feedSilence)
}
