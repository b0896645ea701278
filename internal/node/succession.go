package node

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/configcheck"
	"github.com/failshut/failshut/internal/util/fitness"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// succession decides which nodes could continue an account. Yields, moves, drains, the status and
// the alerts all use its Standing. A takeover ranks the same reports. It is safe for concurrent
// use.
type succession struct {
	risk   *risk.Engine
	host   successionHost
	moving *sync.Map // the *Handover in progress, by its first account
}

// successionHost is the rest of the node, as succession uses it.
type successionHost interface {
	Plan() *nodeplan.Plan
	MemberIDs() []string
	HealthOf(id string) PeerHealth
	ConfigCheck() *configcheck.Result
}

func newSuccession(engine *risk.Engine, host successionHost) succession {
	return succession{engine, host, new(sync.Map)}
}

// Standing says whether a node can trade an account and those that move with it.
type Standing struct {
	fitness.Report                // the node's latest
	Known          bool           // it has published one, which some older releases do not
	Lacks          fitness.Report // those of its problems that the owner does not have
	Obstacle       string         // why it cannot take the accounts at all, or ""
}

// StandingOf returns a node's standing for an account.
func (s succession) StandingOf(id string, a market.Account) (st Standing) {
	group := s.risk.MovingTogether(a)
	owner, _ := s.risk.Owner(a)
	st.Report, st.Known = fitness.Read(s.risk.Records(), id, group...)
	if owners, known := fitness.Read(s.risk.Records(), owner, group...); known {
		st.Lacks = st.Beyond(owners)
	}
	st.Obstacle = s.obstacle(id, owner, group)
	return st
}

// obstacle covers what a node cannot report itself, because it is down or of an older release.
func (s succession) obstacle(id, owner string, accounts []market.Account) (why string) {
	switch {
	case !slices.Contains(s.host.MemberIDs(), id):
		return fmt.Sprintf("node %s is not a member (see `failshut cluster replace`)", id)
	case !s.risk.Machine().Registration(id).Live:
		return fmt.Sprintf("node %s is not running", id)
	}
	for _, a := range accounts {
		why = cmp.Or(why, s.host.ConfigCheck().WhyUnfit(id, owner, a))
	}
	return cmp.Or(why, heartbeatObstacle(id, s.host.HealthOf(id), s.host.Plan()))
}

// heartbeatObstacle returns why node id could not open an account, or "". Heartbeats carry no
// thresholds, so those of this node's plan apply.
func heartbeatObstacle(id string, h PeerHealth, p *nodeplan.Plan) string {
	enough := uint64(p.CloseFloor() + int64(p.Journal.Segment)) // a gate reopens only a segment above the floor
	switch {
	case h.Mode == nil:
		return fmt.Sprintf("node %s does not respond", id)
	case h.FreeBytes == nil:
		return fmt.Sprintf("node %s does not report its free disk space; check its journal with failshut status", id)
	case *h.FreeBytes < enough:
		return fmt.Sprintf("node %s has %d MiB of free disk space, and needs %d MiB", id, *h.FreeBytes>>20, enough>>20)
	case p.Disk.Slow > 0 && time.Duration(*h.DiskWriteAgeMS)*time.Millisecond >= p.Disk.Slow:
		return fmt.Sprintf("a disk write on node %s has been pending for %d ms", id, *h.DiskWriteAgeMS)
	}
	return ""
}

// WhyUnfit returns why a standby could not trade an account as well as its owner does, or "".
func (s succession) WhyUnfit(id string, a market.Account) string {
	st := s.StandingOf(id, a)
	if st.Obstacle != "" || st.Lacks.Fit() {
		return st.Obstacle
	}
	return "node " + id + " has " + st.Lacks.String()
}

// claim reports whether h is the only handover of its accounts on this node, until release.
func (s succession) claim(h *Handover) bool {
	holder, _ := s.moving.LoadOrStore(h.names[0], h)
	return holder == h
}

func (s succession) release(h *Handover) { s.moving.CompareAndDelete(h.names[0], h) }

// isMoving reports whether a handover has claimed the accounts of which a is the first.
func (s succession) isMoving(a market.Account) bool {
	_, claimed := s.moving.Load(a)
	return claimed
}

// undoesTakeover reports whether a move of the accounts to a node would undo a takeover. A takeover
// without a copy is provisional until its first order or its reset. Meanwhile, a node with a complete copy
// can resume from its own journal, as after a restart.
func (s succession) undoesTakeover(to string, accounts []market.Account) (undoes bool) {
	for _, a := range accounts {
		copies := s.risk.Standbys(a, nil)
		if !slices.Contains(copies.InSync, to) {
			return false
		}
		undoes = undoes || copies.Provisional
	}
	return undoes
}

func (s succession) anyProvisional(accounts []market.Account) bool {
	return slices.ContainsFunc(accounts, func(a market.Account) bool { return s.risk.Standbys(a, nil).Provisional })
}
