package drill

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/drill/result"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// reaction is something that a node did in response to a fault.
type reaction string

const (
	gateClosed        reaction = "gate-closed"
	sessionDown       reaction = "session-down"
	feedStale         reaction = "feed-stale"
	feedGap           reaction = "feed-gap"
	orderUnknown      reaction = "order-unknown"
	breakerOpen       reaction = "breaker-open"
	strategyLagging   reaction = "strategy-lagging"
	strategyRestarted reaction = "strategy-restarted"
	childRestarted    reaction = "child-restarted"
	leaderLost        reaction = "leader-lost"
	leaderChanged     reaction = "leader-changed"
	accountMoved      reaction = "account-moved"
	exitBlocked       reaction = "exit-blocked"
	entryLate         reaction = "entry-late"
	logDropped        reaction = "log-dropped"
)

var allReactions = []reaction{
	gateClosed, sessionDown, feedStale, feedGap, orderUnknown, breakerOpen, strategyLagging, strategyRestarted,
	childRestarted, leaderLost, leaderChanged, accountMoved, exitBlocked, entryLate, logDropped,
}

// sample is the state of all nodes, read between began and at.
type sample struct {
	began, at time.Time
	problem   string // why the system is not healthy; empty if it is
	reactions []reaction
	// closures identifies the closure of each account that may send no order, and is empty for the
	// others. The ID changes if the gate reopens between two samples.
	closures map[market.Account]string
	untraded []market.Account // those whose gate is OPEN on no node
	moved    []market.Account // those that are OPEN on another node than before

	killSwitch string // describes one that is active

	probeLag   time.Duration // the highest
	probesHold market.Qty    // in all accounts, at the exchange
	probeStops []string      // the IDs of their open stop orders there

	nodesUp, gatesOpen, feedsLive, strategiesUp, unknownOrders int
}

func (s *sample) react(r reaction, happened bool) {
	if happened && !slices.Contains(s.reactions, r) {
		s.reactions = append(s.reactions, r)
	}
}

// observer polls the nodes' status and reports state changes to the timeline.
type observer struct {
	event    func(at time.Time, kind result.EventKind, source, text string)
	states   map[[2]string]string // last state by node and subject
	owners   map[market.Account]string
	moves    map[market.Account][]time.Time // when it was first seen open on another node
	open     []market.Account               // on the nodes read so far for the current sample
	untraded []market.Account               // in the previous sample
	leader   string
	term     uint64
}

func newObserver(event func(time.Time, result.EventKind, string, string)) observer {
	return observer{event: event, states: map[[2]string]string{}, owners: map[market.Account]string{}, moves: map[market.Account][]time.Time{}}
}

func (o *observer) sample(ctx context.Context, nodes []*nodeProcess) sample {
	s := sample{began: time.Now(), closures: map[market.Account]string{}}
	o.open = nil
	complete := true // every running node responded
	for _, n := range nodes {
		var status api.Status
		if n.killed || n.Get(ctx, "/api/v1/status", &status) != nil {
			o.track(&s, n.ID, "node", "down", false)
			complete = complete && n.killed
			continue
		}
		s.nodesUp += o.track(&s, n.ID, "node", "up", true)
		o.readLeader(&s, n.ID, &status)
		o.readAccounts(&s, n.ID, &status)
		o.readFeed(&s, n.ID, &status)
		for _, l := range status.Gate.Latches {
			s.killSwitch = fmt.Sprintf("%s on %s: %s", l.Scope, n.ID, l.Reason)
		}
		for _, x := range status.Strategies {
			s.strategiesUp += o.track(&s, n.ID, "strategy "+x.Name, x.Status, x.Status == "running")
			lag := time.Duration(x.LagMS) * time.Millisecond
			s.react(strategyLagging, lag > lateAfter)
			if strings.HasPrefix(x.Name, probeName) {
				s.probeLag = max(s.probeLag, lag)
			}
		}
	}
	for _, n := range nodes {
		account := n.spec.Self.Account()
		if !slices.Contains(o.open, account) && (complete || slices.Contains(o.untraded, account)) {
			s.untraded = append(s.untraded, account)
		}
		if _, owned := s.closures[account]; !owned {
			s.closures[account] = "no owner"
			s.problem = cmp.Or(s.problem, "no node owns "+string(account))
		}
	}
	if o.untraded = s.untraded; !complete {
		clear(s.closures)
	}
	s.at = time.Now()
	return s
}

// track records the state of one subject. It returns 1 if the state is healthy, for counting.
func (o *observer) track(s *sample, node, subject, state string, healthy bool) int {
	if key := [2]string{node, subject}; o.states[key] != state {
		o.states[key] = state
		o.event(time.Now(), result.EventState, node, subject+": "+state)
	}
	if healthy {
		return 1
	}
	s.problem = cmp.Or(s.problem, fmt.Sprintf("%s: %s: %s", node, subject, state))
	return 0
}

func (o *observer) readLeader(s *sample, node string, status *api.Status) {
	c := status.Cluster
	o.track(s, node, "leader", cmp.Or(c.Leader, "none"), c.Leader != "")
	s.react(leaderLost, c.Leader == "")
	if c.Leader == node && c.Term >= o.term {
		s.react(leaderChanged, o.leader != "" && o.leader != node)
		o.leader, o.term = node, c.Term
	}
}

func (o *observer) readAccounts(s *sample, node string, status *api.Status) {
	for _, a := range status.Accounts {
		name, gate := string(a.Account), a.Mode
		mode, _ := risk.ParseMode(a.Mode) // an unknown mode counts as closed
		if mode != risk.Open && len(status.Gate.Why) > 0 {
			gate += " (" + string(status.Gate.Why[0].Code) + ")"
		}
		o.track(s, node, "session "+name, a.Session, a.Session == "open")
		s.gatesOpen += o.track(s, node, "gate "+name, gate, mode == risk.Open)
		unknown := "none"
		if a.UnknownOrders > 0 {
			unknown = "present"
		}
		o.track(s, node, "UNKNOWN orders in "+name, unknown, a.UnknownOrders == 0)
		s.unknownOrders += a.UnknownOrders
		s.react(gateClosed, mode != risk.Open)
		s.react(sessionDown, a.Session == "down")
		s.react(orderUnknown, a.UnknownOrders > 0)

		// A restarted node lists its former account as closed until it learns of the takeover.
		switch _, listed := s.closures[a.Account]; {
		case !blocksOrders(mode):
			s.closures[a.Account] = ""
		case !listed:
			s.closures[a.Account] = node + " " + *cmp.Or(status.Gate.ShutAt, new(string))
		}
		if mode == risk.Open {
			o.open = append(o.open, a.Account)
			moved := cmp.Or(o.owners[a.Account], node) != node
			s.react(accountMoved, moved)
			if o.owners[a.Account] = node; moved {
				s.moved = append(s.moved, a.Account)
				o.moves[a.Account] = append(o.moves[a.Account], time.Now())
			}
		}
	}
}

func (o *observer) readFeed(s *sample, node string, status *api.Status) {
	state := "live"
	for _, f := range status.Feeds {
		if f.State != "live" {
			state = f.State
		}
	}
	s.feedsLive += o.track(s, node, "feed", state, state == "live")
	s.react(feedStale, state == "stale")
}

func blocksOrders(m risk.Mode) bool { return m == risk.CancelOnly || m == risk.Closed }
