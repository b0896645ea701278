package node

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/util/deaths"
	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/market"
)

const (
	deathsEvery = 100 * time.Millisecond
	// holdForRecord bounds the wait of strategies for the Raft log. Without it they cannot trade
	// anyway.
	holdForRecord = 3 * time.Second
	// releaseWait bounds how long a shutdown waits for the log to record that it is no death.
	releaseWait = 500 * time.Millisecond
)

type tenurePhase uint8

const (
	tenureIdle       tenurePhase = iota // the account is elsewhere, or has no strategy to run
	tenureJudging                       // its record has yet to name this process
	tenureSeparating                    // it waits for the moves of tied accounts
	tenureStopping                      // its strategies are about to be stopped
	tenureRunning
)

// deathWatch applies package deaths to the node's accounts: it keeps their records, and holds their
// strategies until it has acted on the verdict. It is safe for concurrent use.
type deathWatch struct {
	n          *Node
	separation separation // used only by run
	stops      cleanStops
	stopped    []uint64     // the nonces in stops at the start
	local      *localDeaths // nil in a cluster; used only by Node.Start and Node.Close

	mu      sync.Mutex
	tenures map[market.Account]*watchedTenure
}

// watchedTenure is an account's stay on this node. Its times are monotonic.
type watchedTenure struct {
	phase      tenurePhase
	move       uint64 // Account.lastMove at its start
	holdUntil  int64
	afterDeath bool             // it began with a death
	counted    []deaths.Process // see deaths.Judge
	tied       []string
	proposed   records.Record // the latest write
	retryAt    int64
}

// watchedTenures is a copy of the state of all accounts.
type watchedTenures map[market.Account]watchedTenure

func newDeathWatch(n *Node) *deathWatch {
	w := &deathWatch{n: n, local: localDeathsOf(n), tenures: map[market.Account]*watchedTenure{}}
	w.stops = cleanStops{n.env.Disk, n.env.Snapshots}
	w.stopped = w.stops.nonces()
	for _, a := range n.all {
		w.tenures[a.ID()] = &watchedTenure{}
	}
	return w
}

// holdsForDeaths reports whether the strategies of one of the accounts must not start yet.
func (n *Node) holdsForDeaths(accounts []market.Account) (held bool) {
	w := n.deaths
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range accounts {
		if w.tenures[name].phase != tenureRunning {
			w.advance(n.AccountOf(name))
		}
		held = held || w.tenures[name].holds(n.Now().Mono)
	}
	return held
}

func (t *watchedTenure) holds(now int64) bool {
	return t.phase == tenureJudging && now < t.holdUntil || t.phase == tenureSeparating || t.phase == tenureStopping
}

// run does the work that may block or take time, and retries lost writes.
func (w *deathWatch) run(ctx context.Context, out actors.Outside) error {
	defer w.saveCleanStop() // a second signal skips the phases of the shutdown
	for wasHeld := false; ; {
		tenures := w.advanceAll()
		held, wait := false, deathsEvery
		for _, a := range w.n.all {
			t := tenures[a.ID()]
			held = held || t.holds(w.n.Now().Mono)
			if t.phase == tenureStopping {
				stopAfterDeaths(w.n, a.ID(), t.counted)
				w.admit(a.ID(), t.phase)
			}
		}
		for _, name := range w.separation.advance(w.n, tenures) {
			w.admit(name, tenureSeparating)
		}
		if w.separation.active() {
			wait = HandoverPoll
		}
		if held || wasHeld {
			w.n.refreshRosters()
		}
		wasHeld = held
		if err := out.Until(ctx, out.Now().Add(wait)); err != nil {
			return err
		}
	}
}

// admit ends the hold on an account that is still in the given phase.
func (w *deathWatch) admit(name market.Account, from tenurePhase) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if t := w.tenures[name]; t.phase == from {
		t.phase = tenureRunning
	}
}

// advanceAll advances every account, and returns a copy of their state.
func (w *deathWatch) advanceAll() watchedTenures {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := make(watchedTenures, len(w.tenures))
	for _, a := range w.n.all {
		w.advance(a)
		all[a.ID()] = *w.tenures[a.ID()]
	}
	return all
}

// released reports whether a node that is shutting down has nothing more to write.
func (w *deathWatch) released() bool {
	w.advanceAll()
	return !w.n.HasCurrentLog() || !w.named()
}

// named reports whether a record names this process, so that its end would count as a death.
func (w *deathWatch) named() bool {
	self := deaths.Process{Node: w.n.plan.Node, Nonce: w.n.env.Nonce}
	return slices.ContainsFunc(w.n.Risk.Records().List(deaths.Prefix), func(stored records.Record) bool {
		r := deaths.Decode(stored.Value)
		return r.Without(self).Encode() != r.Encode()
	})
}

// saveCleanStop stores a shutdown on disk if the Raft log has not recorded it.
func (w *deathWatch) saveCleanStop() {
	if !w.n.Stopper.stopping() || !w.named() {
		return
	}
	if err := w.stops.add(w.n.env.Nonce); err != nil {
		w.n.log.Warn("failed to record the shutdown; it counts as the death of an owner", "event", "stop", "err", err)
	}
}

// advance brings an account's record up to date, and judges it once in each tenure. It does not
// block.
func (w *deathWatch) advance(a *Account) {
	n, t, now := w.n, w.tenures[a.ID()], w.n.Now().Mono
	members := n.MemberIDs()
	if !n.plan.Supervision.StopAfterDeaths || n.plan.Alone || n.network() == nil || len(members) == 1 {
		t.phase = tenureRunning
		return
	}
	runs := a.granted() && !n.Stopper.stopping() && len(n.strategies.Suspects(a.ID())) > 0
	switch move := a.lastMove(); {
	case !runs && t.phase != tenureIdle:
		t.phase = tenureIdle
		t.afterDeath = false
	case !runs:
	case t.phase == tenureIdle || t.move != move:
		// The owner can record a death just before its account is granted.
		afterDeath := t.phase == tenureIdle && t.afterDeath
		*t = watchedTenure{phase: tenureJudging, move: move, holdUntil: now + int64(holdForRecord), afterDeath: afterDeath}
	}
	if !n.Risk.Records().Current() {
		return
	}
	c, stored := w.view(), n.Risk.Records().Get(deaths.Prefix+string(a.ID()))
	was := deaths.Decode(stored.Value)
	known := was
	for _, nonce := range w.stopped {
		known = known.Without(deaths.Process{Node: n.plan.Node, Nonce: nonce})
	}
	next, decided := known.Without(c.Self), false
	if owner, _ := n.Risk.Owner(a.ID()); owner == n.plan.Node {
		if c.StateOf(c.Self) < deaths.Uncertain { // evicted, so the replica may be outdated
			return
		}
		next, decided = known.Next(c, runs, crashStopAt(n.Risk, a.ID()))
		isNew := func(d deaths.Death) bool { return d.Process == was.Runner }
		t.afterDeath = t.afterDeath || slices.ContainsFunc(next.Deaths, isNew)
	}
	supported := n.Risk.Params("", members).Supported
	durable := next.Encode() == was.Encode()
	if supported && !durable {
		w.write(t, records.Record{Key: stored.Key, Value: next.Encode(), Revision: stored.Revision})
	}
	switch {
	case t.phase != tenureJudging:
	case !supported:
		t.phase = tenureRunning
	case decided && (durable || now >= t.holdUntil):
		w.judge(a.ID(), next, c)
	}
}

// write proposes r, unless a proposal for the same revision is recent.
func (w *deathWatch) write(t *watchedTenure, r records.Record) {
	now := w.n.Now().Mono
	if r.Revision == t.proposed.Revision && now < t.retryAt {
		return
	}
	t.proposed = r
	t.retryAt = now + int64(deathsEvery)
	w.n.Risk.ProposeRecord(r, func(error) { w.n.refreshRosters() })
}

func (w *deathWatch) judge(name market.Account, own deaths.Record, c deaths.Cluster) {
	t, others := w.tenures[name], map[string]deaths.Record{}
	if len(own.Deaths) > 0 {
		for _, r := range w.n.Risk.Records().List(deaths.Prefix) {
			others[strings.TrimPrefix(r.Key, deaths.Prefix)] = deaths.Decode(r.Value)
		}
	}
	group := w.n.Risk.MovingTogether(name)
	maps.DeleteFunc(others, func(a string, _ deaths.Record) bool { return slices.Contains(group, market.Account(a)) })
	var verdict deaths.Verdict
	verdict, t.counted, t.tied = deaths.Judge(c, own, others)
	switch {
	case verdict == deaths.Stop:
		t.phase = tenureStopping
	case verdict == deaths.Separate && t.afterDeath: // an account that was moved here stays
		t.phase = tenureSeparating
	default:
		t.phase = tenureRunning
	}
}

func (w *deathWatch) view() deaths.Cluster {
	n, log := w.n, w.n.Risk.Machine()
	c := deaths.Cluster{Self: deaths.Process{Node: n.plan.Node, Nonce: n.env.Nonce}, Now: n.Now().Wall}
	for _, m := range n.network().RaftMembers() {
		if m.Role == cluster.Voter {
			c.Voters = append(c.Voters, deaths.Process{Node: m.ID, Nonce: log.Registration(m.ID).Nonce})
		}
	}
	c.StateOf = func(p deaths.Process) deaths.State {
		switch r := log.Registration(p.Node); {
		case r.Nonce != p.Nonce:
			return deaths.Replaced
		case !r.Live:
			return deaths.Absent
		case !r.Renewed:
			return deaths.Uncertain
		}
		return deaths.Alive
	}
	return c
}
