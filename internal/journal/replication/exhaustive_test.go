package replication

import (
	"encoding/json"
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/internal/testing/tier"
)

var (
	statesFlag = flag.Int("states", soak.N(3_000, 50_000), "states that the model check explores in each scenario, at most")
	walksFlag  = flag.Int("walks", soak.N(40, 1_000), "random walks through the model")
	seedFlag   = flag.Uint64("seed", soak.N(1, uint64(time.Now().UnixNano())), "seed of the first random walk")
)

// rule lets the search take an action on some nodes, at most limit times if that is not 0. For an action
// on a link, either end must be among the nodes.
type rule struct {
	action action
	nodes  nodeSet
	limit  uint8
}

// scenario bounds one search. The search tries the steps that its rules allow in every order, so each can
// be delayed without end: that is how a node lags, is paused or is cut off from the Raft log. Nodes do their
// other work at once.
type scenario struct {
	name    string
	nodes   int
	joining nodeSet // the standbys that have no copy at the start
	older   bool    // see checker
	mixed   nodeSet // the nodes that start with the last release
	rules   []rule
	expect  []string // outcomes without which the search would prove nothing
}

var scenarios = []scenario{
	{
		name: "a standby is ahead of the new owner", nodes: 3, expect: []string{"fetched", "continued", "whole copy"},
		rules: []rule{
			{deliver, n1, 0}, {apply, n0, 0}, {note, n0, 2}, {takeOver, n1, 1}, {stall, n1, 1}, {place, n1, 1},
		},
	},
	{
		name: "a standby is behind the new owner", nodes: 3,
		expect: []string{"continued", "second takeover from a copy"},
		rules:  []rule{{deliver, n2, 0}, {fsync, n2, 0}, {place, all, 2}, {takeOver, n1 | n2, 2}},
	},
	{
		name: "the previous owner diverges", nodes: 2, expect: []string{"fetched", "continued", "whole copy"},
		rules: []rule{{deliver, n1, 0}, {apply, n0, 0}, {note, all, 3}, {move, all, 2}, {heartbeat, all, 1}},
	},
	{
		name: "crashes while the copies continue", nodes: 3, expect: []string{"fetched", "continued", "whole copy"},
		rules: []rule{
			{deliver, n1, 0},
			{fsync, n1, 0},
			{note, n0, 1},
			{place, n1, 1},
			{move, n1, 1},
			{crash, n1 | n2, 1},
			{takeOver, n2, 1},
		},
	},
	{
		name: "a stream is replaced before its records are durable", nodes: 2, expect: []string{"continued"},
		rules: []rule{{fsync, n1, 0}, {place, n0, 2}, {isolate, n1, 2}, {heartbeat, n0, 3}},
	},
	{
		name: "the previous owner finishes a copy late", nodes: 3, joining: n2, expect: []string{"continued"},
		rules: []rule{{build, n0, 0}, {tick, n0, 0}, {apply, n2, 0}, {move, n1, 1}, {heartbeat, n1, 2}, {place, n1, 1}},
	},
	{
		name: "upgrades and downgrades", nodes: 3, mixed: n2,
		expect: []string{"continued", "whole copy", "unreadable message"},
		rules:  []rule{{apply, n0, 0}, {swap, n2, 2}, {heartbeat, all, 3}, {place, all, 1}, {move, all, 1}},
	},
	{
		name: "a standby joins", nodes: 2, joining: n1, expect: []string{"listed", "takeover from a copy"},
		rules: []rule{{deliver, n1, 0}, {fsync, n1, 0}, {build, n0, 0}, {commit, n0, 0}, {place, n0, 2}, {takeOver, n1, 1}},
	},
	{
		name: "a standby stalls while its listing is delayed", nodes: 2, joining: n1, expect: []string{"listed", "unlisted"},
		rules: []rule{{fsync, n1, 0}, {commit, n0, 0}, {apply, n0, 0}, {place, n0, 2}, {stall, n0, 4}, {crash, all, 1}},
	},
	{
		name: "a lagging standby", nodes: 2, expect: []string{"unlisted", "takeover from a copy", "takeover without a copy"},
		rules: []rule{{deliver, n1, 0}, {fsync, all, 0}, {commit, n0, 0}, {apply, n0, 0}, {place, n0, 2}, {stall, n0, 1}, {takeOver, n1, 1}},
	},
	{
		name: "an idle account", nodes: 3, expect: []string{"takeover from a copy"},
		rules: []rule{{fsync, n1 | n2, 0}, {note, all, 1}, {stall, all, 2}, {isolate, all, 1}, {evict, all, 1}, {takeOver, all, 1}},
	},
	{
		name: "lost messages and partitions", nodes: 2, expect: []string{"stream ended by a gap", "unlisted"},
		rules: []rule{{deliver, n1, 0}, {commit, n0, 0}, {place, n0, 2}, {lose, n1, 1}, {isolate, n1, 2}, {heartbeat, n0, 1}, {stall, n0, 1}},
	},
	{
		name: "crashes and restarts", nodes: 2, expect: []string{"takeover from a copy"},
		rules: []rule{{fsync, all, 0}, {commit, all, 0}, {place, all, 2}, {crash, all, 2}, {reopen, all, 1}, {heartbeat, all, 1}, {takeOver, all, 1}},
	},
	{
		name: "a paused owner", nodes: 3, expect: []string{"released by a deposed owner", "takeover from a copy"},
		rules: []rule{
			{apply, n0 | n1, 0}, {deliver, n0, 0}, {fsync, n1, 0}, {open, n1, 0}, {place, all, 2}, {takeOver, n1, 1}, {stall, n0, 1},
		},
	},
	{
		name: "two failovers in quick succession", nodes: 3, expect: []string{"second takeover from a copy", "takeover without a copy"},
		rules: []rule{{apply, n0 | n1, 0}, {fsync, n2, 0}, {place, all, 2}, {takeOver, all, 2}, {heartbeat, all, 1}, {crash, n2, 1}},
	},
	{
		name: "moves there and back", nodes: 3, joining: n2, expect: []string{"second takeover from a copy", "takeover without a copy"},
		rules: []rule{{apply, n0, 0}, {stop, all, 0}, {claim, all, 0}, {store, n2, 0}, {place, all, 2}, {move, all, 2}, {heartbeat, all, 2}},
	},
	{
		name: "a complete copy returns", nodes: 3, joining: n1, expect: []string{"takeover undone", "unlisted"},
		rules: []rule{{apply, n0, 0}, {commit, all, 0}, {place, all, 2}, {takeOver, all, 2}, {move, all, 1}},
	},
	{
		name: "failovers beside an older release", nodes: 3, joining: n2, older: true, expect: []string{"takeover without a copy"},
		rules: []rule{{commit, all, 0}, {place, all, 1}, {takeOver, all, 2}},
	},
	{
		name: "the last copy loses its end", nodes: 2, joining: n1, expect: []string{"unlisted", "damaged owner replaced", "takeover without a copy"},
		rules: []rule{{commit, all, 0}, {apply, n0, 0}, {place, all, 1}, {repair, all, 1}, {wipe, all, 1}, {takeOver, all, 1}, {heartbeat, all, 1}},
	},
	{
		name: "several copies lose their end", nodes: 3, expect: []string{"unlisted", "damaged owner replaced"},
		rules: []rule{{commit, all, 0}, {place, all, 1}, {repair, all, 2}, {evict, all, 1}, {takeOver, all, 1}},
	},
}

// ruleFor returns the rule that allows a step, if there is one.
func (sc *scenario) ruleFor(s step) (rule, bool) {
	i := slices.IndexFunc(sc.rules, func(r rule) bool {
		return r.action == s.action && (r.nodes.has(s.node) || (s.action == deliver || s.action == lose) && r.nodes.has(s.variant))
	})
	return sc.rules[max(i, 0)], i >= 0
}

// start returns a checker, and a state in which n0 has released one order and is in sync with every standby
// that is not joining.
func start(t *testing.T, sc *scenario) (*checker, *model) {
	c, m := newChecker(t, sc.nodes, sc.mixed)
	c.older = sc.older
	if !sc.older {
		c.append(m, proposal{command: keepCopiesCommand()})
	}
	m.isolated = sc.joining
	c.settle(m, c.work)
	c.do(m, step{action: place})
	c.settle(m, c.work)
	if m.isolated, m.snapshot = 0, m.head; sc.joining != 0 {
		c.do(m, step{action: heartbeat})
	}
	if m.owed != 1 {
		c.fail(m, "the first order was not released")
	}
	clear(c.seen)
	return c, m
}

// TestExhaustiveReplicationKeepsReleasedOrders explores each scenario breadth first. It reports the depth up
// to which it has seen every state, and whether there are no others.
func TestExhaustiveReplicationKeepsReleasedOrders(t *testing.T) {
	tier.Long(t)
	for _, sc := range scenarios {
		t.Run(sc.name, func(t *testing.T) {
			c, m := start(t, &sc)
			result := c.explore(&sc, m, *statesFlag)
			report(t, c, result, sc.expect)
		})
	}
}

// progressEvery is the number of new states for each check of progress, which takes many steps.
const progressEvery = 64

func (c *checker) explore(sc *scenario, from *model, states int) map[string]any {
	var chosen, eager []step
	var limits []uint8
	for _, s := range c.steps {
		if r, ok := sc.ruleFor(s); ok {
			chosen, limits = append(chosen, s), append(limits, r.limit)
		} else if s.action < place {
			eager = append(eager, s)
		}
	}
	c.settle(from, eager)
	var x hasher
	seen := map[stateSum]bool{x.model(from, c.nodes): true}
	level, depth, transitions := []*model{from}, 0, 0
	result := func(complete bool) map[string]any {
		return map[string]any{"states": len(seen), "transitions": transitions, "depth": depth, "complete": complete}
	}
	for ; len(level) > 0; depth++ {
		var next []*model
		for at, m := range level {
			if len(seen) >= states {
				return result(false)
			}
			for i, s := range chosen {
				if limits[i] > 0 && m.used[s.action] >= limits[i] || !c.enabled(m, s) {
					continue
				}
				n := m.clone()
				n.used[s.action] += min(limits[i], 1)
				c.choose(n, s)
				c.settle(n, eager)
				transitions++
				if sum := x.model(n, c.nodes); !seen[sum] {
					if seen[sum], next = true, append(next, n); len(seen)%progressEvery == 0 {
						c.checkProgress(n)
					}
				}
			}
			level[at] = nil
		}
		level = next
	}
	depth--
	return result(true)
}

func report(t *testing.T, c *checker, result map[string]any, expect []string) {
	result["seen"] = c.seen
	line, err := json.Marshal(result)
	c.must(err)
	t.Log(string(line))
	for _, what := range append(expect, "progress checked") {
		if c.seen[what] == 0 {
			t.Errorf("%q never happened, so the run proves nothing about it", what)
		}
	}
}

// faultWeights says how often a random walk chooses each event, relative to the others.
var faultWeights = [actions]int{
	place: 40, note: 10, heartbeat: 100, stall: 15, lose: 20, isolate: 1, reopen: 3, crash: 2, repair: 1, wipe: 1, evict: 1, takeOver: 6, move: 3,
	swap: 1,
}

const (
	walkSteps  = 1_500
	walkOrders = 60 // an orderSet has 64 bits, and checkProgress needs two
)

// TestRandomWalksKeepReleasedOrders mixes every action on three nodes, far deeper than the search reaches.
func TestRandomWalksKeepReleasedOrders(t *testing.T) {
	tier.Long(t)
	c, from := start(t, &scenario{nodes: maxNodes, joining: n2})
	seed := *seedFlag
	defer func() {
		if t.Failed() {
			t.Logf("repeat with -seed %d -walks 1", seed)
		}
	}()
	for ; seed-*seedFlag < uint64(*walksFlag); seed++ {
		clear(from.head.next) // releases the log of the previous walk
		m := from.clone()
		c.walk(m, rand.New(rand.NewPCG(seed, 0)))
		c.checkProgress(m)
	}
	report(t, c, map[string]any{"seed": *seedFlag, "walks": *walksFlag, "depth": walkSteps}, append(actionNames[:],
		"listed", "unlisted", "takeover from a copy", "second takeover from a copy", "takeover without a copy", "damaged owner replaced",
		"released by a deposed owner", "stream ended by a gap", "takeover undone", "continued", "whole copy", "fetched",
	))
}

func (c *checker) walk(m *model, r *rand.Rand) {
	var running, choices []step
	for i := range walkSteps {
		if i%50 == 0 { // pause at most one node, and delay some work of the others
			paused := r.IntN(4 * c.nodes)
			running = slices.DeleteFunc(slices.Clone(c.work), func(s step) bool { return s.node == paused || r.IntN(16) == 0 })
		}
		if i%200 == 0 {
			m.snapshot = m.head
		}
		choices = choices[:0]
		if r.IntN(16) > 0 {
			for _, s := range running {
				if c.enabled(m, s) {
					choices = append(choices, s)
				}
			}
		}
		if len(choices) == 0 {
			choices = c.events(m, choices)
		}
		c.choose(m, choices[r.IntN(len(choices))])
	}
}

// events appends the events that are enabled, each as often as its weight.
func (c *checker) events(m *model, choices []step) []step {
	for _, s := range c.steps[len(c.work):] {
		weight := faultWeights[s.action]
		switch {
		case !c.enabled(m, s) || s.action == place && m.placed>>(walkOrders-1) != 0:
			continue
		case s.action == isolate && m.isolated.has(s.node):
			weight = 50
		case s.action == swap && m.hosts[s.node].released:
			weight = 10
		case s.action == place || s.action == heartbeat || s.action == stall:
			weight *= c.nodes // usually only the owner can take these
		}
		for range weight {
			choices = append(choices, s)
		}
	}
	return choices
}
