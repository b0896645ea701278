package replication

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
)

// The model is one account on two or three nodes. Each runs the real Owner and Standby, and the real
// ledger decides who owns the account and who is in sync. The journal, the order manager and the network
// are simplified. There are no leases and no venue fence, so a deposed owner trades until its replica
// tells it to stop.
type model struct {
	hosts    [maxNodes]*host
	private  nodeSet                      // the hosts that no other state shares
	links    [maxNodes][maxNodes][][]byte // by sender and receiver
	isolated nodeSet
	head     *entry
	snapshot *entry // where the replica of a restarted process begins

	placed   orderSet
	released orderSet
	owed     orderSet // released in the history of base
	excused  orderSet // placed before the owner lost records of which no standby had a copy
	base     uint64   // the last takeover without a copy that can no longer be undone

	used  [actions]uint8 // counts the actions that have a limit
	trace *trace
}

type trace struct {
	step
	before *trace
}

type nodeSet uint8

const (
	n0 nodeSet = 1 << iota
	n1
	n2
	all = n0 | n1 | n2
)

func (s nodeSet) has(node int) bool { return s&(1<<node) != 0 }

type action uint8

const (
	// The work that nodes do by themselves, in the order in which settle does it.
	commit  action = iota // the Raft log commits one of the node's proposals
	apply                 // the node's replica applies the next entry
	stop                  // its order manager stops, because the account has moved
	tick                  // its Owner sees the replica
	claim                 // it ends its incoming stream, because it owns the account
	fsync                 // its next record becomes durable
	open                  // its order manager has replayed the journal
	store                 // it stores the files that it has received
	build                 // it builds a copy, up to the requested record or up to a later checkpoint
	deliver               // it receives the next message from another node

	// What happens to them.
	place     // its strategy places an order
	note      // it journals a record that nothing waits for, such as a fill
	heartbeat // heartbeatEvery passes on its clock
	stall     // StallAfter passes on its clock
	lose      // the next message to it from another node is lost
	isolate   // its links break, or are restored
	reopen    // its order manager restarts
	crash     // its process restarts, without the records that were not durable
	swap      // it also changes between this release and the last one
	repair    // it also loses the end of its journal
	wipe      // it restarts with an empty journal
	evict     // the leader evicts it
	takeOver  // the leader evicts the owner, and the node adopts the account
	move      // the owner's handover to the node is committed

	actions
)

var actionNames = [actions]string{
	"commit", "apply", "stop", "tick", "claim", "fsync", "open", "store", "build", "deliver",
	"place", "note", "heartbeat", "stall", "lose", "isolate", "reopen", "crash", "swap", "repair", "wipe",
	"evict", "take_over", "move",
}

// step is an action on a node. Its variant selects the sender, the proposal or the kind of copy.
type step struct {
	action        action
	node, variant int
}

func (s step) String() string {
	return fmt.Sprintf("%s(%s,%d)", actionNames[s.action], names[s.node], s.variant)
}

// checker changes states of the model, and checks the invariants after each step.
type checker struct {
	t       *testing.T
	nodes   int
	older   bool // a member runs a release whose takeovers discard copies
	log     *raftLog
	ports   [maxNodes]*port
	steps   []step // all, in the order of their actions
	work    []step // those that nodes take by themselves
	current *model
	seen    map[string]int // how often each action and outcome occurred
}

// newChecker returns a checker, and a state in which all processes have just started.
func newChecker(t *testing.T, nodes int, released nodeSet) (*checker, *model) {
	c := &checker{t: t, nodes: nodes, seen: map[string]int{}}
	variants := map[action]int{commit: maxProposals, build: 2, deliver: nodes, lose: nodes}
	for a := range actions {
		if a == place {
			c.work = slices.Clone(c.steps)
		}
		for node := range nodes {
			for v := range max(1, variants[a]) {
				c.steps = append(c.steps, step{a, node, v})
			}
		}
	}
	m := &model{private: all}
	c.log, m.head = newRaftLog(t, nodes)
	c.current, m.snapshot = m, m.head
	for node := range nodes {
		c.ports[node], m.hosts[node] = &port{c, node}, &host{disk: disk{id: JournalID{Group: names[node]}}}
		m.hosts[node].released = released.has(node)
		c.ports[node].boot(m.head)
	}
	for node := range nodes { // n0 registers first, and so owns the account
		c.do(m, step{commit, node, 0})
	}
	return c, m
}

func (c *checker) fail(m *model, format string, args ...any) {
	var steps []string
	for t := m.trace; t != nil; t = t.before {
		steps = append(steps, t.String())
	}
	slices.Reverse(steps)
	c.t.Fatalf("%s\nledger: %+v\nsteps: %s", fmt.Sprintf(format, args...), m.head.Standbys, strings.Join(steps, " "))
}

func (c *checker) enabled(m *model, s step) bool {
	h := m.hosts[s.node]
	switch s.action {
	case commit:
		return s.variant < len(h.proposals) && c.log.apply(m.head, h.proposals[s.variant]) != nil
	case apply:
		return h.replica != m.head
	case stop:
		return h.phase != stopped && h.replica.Taken != h.taken
	case tick:
		return !h.ticked && h.owner.log != nil
	case claim:
		waits := h.standby.latest.taken == h.replica.Taken && len(h.standby.fetch.pending) > 0 ||
			h.standby.log == nil && len(h.standby.files) > 0 || h.standby.latest.taken > h.replica.Taken
		return h.phase == stopped && h.granted(s.node) && !waits
	case fsync:
		return h.durable < len(h.records)
	case open:
		return h.phase == recovering && h.durable == len(h.records) && h.replica.Taken == h.taken
	case store:
		return len(h.standby.files) > 0
	case build:
		return len(h.builds) > 0 && journal.LSN(h.durable-s.variant) >= h.builds[0].Covers && h.durable > 0
	case deliver, lose:
		return len(m.links[s.variant][s.node]) > 0
	case place, note, reopen:
		return h.phase == trading
	case heartbeat, stall:
		return h.owner.log != nil || len(h.standby.fetch.pending) > 0
	case repair:
		return h.durable > 0
	case evict:
		return m.head.live(s.node)
	case takeOver:
		return m.head.live(s.node) && m.head.owner() != s.node
	case move:
		return m.head.live(s.node) && m.head.owner() != s.node && m.head.live(m.head.owner())
	default:
		return true
	}
}

// choose takes a step and records it in the trace.
func (c *checker) choose(m *model, s step) {
	m.trace = &trace{s, m.trace}
	c.seen[actionNames[s.action]]++
	c.do(m, s)
}

// do takes a step that is enabled. The node then releases every order that it may.
func (c *checker) do(m *model, s step) {
	c.current = m
	switch s.action {
	case commit, evict, takeOver, move:
		c.changeLog(m, s)
	case lose, isolate:
		m.breakLinks(s)
	case crash, swap, repair, wipe:
		c.restart(m, s)
	default:
		h := m.edit(s.node)
		c.run(m, h, s)
		for len(h.waiting) > 0 && h.waiting[0].lsn <= min(journal.LSN(h.durable), h.owner.Replicated()) {
			c.release(m, h)
		}
		h.owner.Await(h.awaited())
	}
	c.check(m)
}

func (c *checker) changeLog(m *model, s step) {
	switch s.action {
	case commit:
		p := m.hosts[s.node].proposals[s.variant]
		if p.hello != (registration{}) {
			m.edit(s.node).forget(p)
			if e := m.head; p.hello.damage != e.nodes[s.node].damage && e.owner() == s.node && len(e.InSync) == 0 {
				m.owed, m.excused = 0, m.placed // only the kill switch of the repair guards this account
			}
		}
		c.append(m, p)
	case evict:
		c.append(m, proposal{command: evictCommand(m.head, s.node), node: s.node})
	case takeOver:
		if owner := m.head.owner(); m.head.live(owner) {
			c.changeLog(m, step{action: evict, node: owner})
		}
		c.append(m, proposal{command: adoptCommand(m.head, s.node), node: s.node})
	default:
		c.append(m, proposal{command: moveCommand(m.head, s.node), node: s.node})
	}
}

func (c *checker) append(m *model, p proposal) {
	before, e := m.head, c.log.apply(m.head, p)
	if e == nil {
		c.fail(m, "the ledger rejected command %x", p.command)
		return
	}
	if e.Taken != before.Taken && p.hello == (registration{}) && !c.older {
		c.checkTakeover(m, before, e)
	}
	if e.Rebuilt != m.base && (len(e.InSync) == 0 || c.older) {
		m.owed, m.base = 0, e.Rebuilt
	}
	switch m.head = e; {
	case e.Rebuilt < before.Rebuilt:
		c.seen["takeover undone"]++
	case e.Rebuilt != before.Rebuilt:
		c.seen["takeover without a copy"]++
	case e.Taken != before.Taken && p.hello != (registration{}):
		c.seen["damaged owner replaced"]++
	case e.Taken != before.Taken && before.Taken != before.Rebuilt:
		c.seen["second takeover from a copy"]++
	case e.Taken != before.Taken:
		c.seen["takeover from a copy"]++
	case len(e.InSync) > len(before.InSync):
		c.seen["listed"]++
	case len(e.InSync) < len(before.InSync):
		c.seen["unlisted"]++
	}
}

func (m *model) breakLinks(s step) {
	if s.action == lose {
		m.links[s.variant][s.node] = m.links[s.variant][s.node][1:]
		return
	}
	m.isolated ^= 1 << s.node
	for other := range maxNodes {
		m.links[s.node][other], m.links[other][s.node] = nil, nil
	}
}

func (c *checker) restart(m *model, s step) {
	h := m.edit(s.node)
	switch s.action {
	case swap:
		h.released = !h.released
	case repair:
		h.loseEnd()
	case wipe:
		h.replace(s.node)
		h.proposals = slices.DeleteFunc(slices.Clone(h.proposals), func(p proposal) bool { return p.hello != (registration{}) })
	default:
	}
	for sender := range maxNodes {
		m.links[sender][s.node] = nil
	}
	c.ports[s.node].boot(m.snapshot)
}

// run takes a step within one process.
func (c *checker) run(m *model, h *host, s step) {
	log := c.ports[s.node]
	switch s.action {
	case apply:
		next := m.head
		for next.parent != h.replica {
			next = next.parent
		}
		if h.replica, h.ticked = next, false; h.registered(s.node) && !next.live(s.node) {
			h.proposeHello(s.node)
		}
		h.proposeInSync(s.node)
	case stop, reopen:
		h.phase, h.taken, h.memory, h.waiting = stopped, 0, accountState{}, nil
	case tick, heartbeat, stall:
		h.now += int64(map[action]time.Duration{heartbeat: heartbeatEvery, stall: StallAfter}[s.action])
		h.ticked = true
		h.owner.Tick(h.view(s.node))
		h.standby.Tick()
	case claim:
		if h.standby.Claim(h.view(s.node)) {
			h.phase, h.taken = recovering, h.replica.Taken
			h.owner.Stop()
		}
	case open:
		h.phase, h.memory, h.ticked = trading, h.saved, true
		c.write(h, log, record{kind: startRecord, rebuilt: h.replica.Rebuilt})
		h.owner.Start(log, h.view(s.node))
	case place:
		order := m.placed + 1
		m.placed |= m.placed<<1 | 1
		h.waiting = append(h.waiting, waitingOrder{c.write(h, log, record{kind: orderRecord, orders: order}), order})
	case note:
		c.write(h, log, record{kind: orderRecord})
	case fsync:
		if !h.saved.fold(h.records[h.durable]) {
			c.fail(m, "%s has a record that does not follow from its state", names[s.node])
		}
		h.durable++
		h.standby.Durable()
	case store:
		c.must(h.standby.StoreFiles())
	case build:
		r := h.builds[0]
		at := max(r.Covers, journal.LSN(s.variant*h.durable))
		state := replay(h.records[:at])
		h.builds = h.builds[1:]
		parts := []journal.Record{
			{Kind: firstPart, Body: record{}.body()},
			{Kind: lastPart, Body: record{orders: state.orders, rebuilt: state.rebuilt, id: state.last}.body()},
		}
		if r.FilesOnly {
			at, parts = 0, nil
		}
		h.owner.Install(r, at, parts, map[string][]byte{"day": {1}})
	default:
		c.receive(m, h, s)
	}
}

func (c *checker) receive(m *model, h *host, s step) {
	link := &m.links[s.variant][s.node]
	message, err := Decode((*link)[0])
	c.must(err)
	*link = (*link)[1:]
	records := len(h.records)
	switch {
	case h.released && message.purpose != plainStream:
		c.seen["unreadable message"]++ // the sender's replica does not show the downgrade yet
	case message.Reply:
		h.owner.Receive(names[s.variant], &message)
	case h.standby.Receive(names[s.variant], &message) != nil:
		c.seen["stream ended by a gap"]++
	case message.purpose == fetchResponse && len(h.records) > records:
		c.seen["fetched"]++
	}
}

func (c *checker) write(h *host, log *port, r record) journal.LSN {
	h.written++
	r.id, r.follows = h.written*maxNodes+uint64(log.node), h.memory.last
	lsn, err := h.owner.Append(log, r.kind, 1, r.body())
	c.must(err)
	h.memory.fold(r)
	return lsn
}

func (c *checker) must(err error) {
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *checker) release(m *model, h *host) {
	order := h.waiting[0].order
	h.waiting, m.released = h.waiting[1:], m.released|order
	if h.memory.rebuilt > m.base {
		c.fail(m, "an order was released after a takeover that can be undone")
	}
	if h.memory.rebuilt != m.base {
		return // the account has failed closed since
	}
	if m.owed |= order &^ m.excused; h.taken != m.head.Taken {
		c.seen["released by a deposed owner"]++
	}
}

// check verifies that every node which could continue the account without failing closed has every order
// that was released: the owner, and each listed standby. A node that has lost records is exempt until it
// registers, because it cannot trade before that.
func (c *checker) check(m *model) {
	e := m.head
	for node, h := range m.hosts[:c.nodes] {
		owns := e.Owner == names[node]
		switch {
		case !owns && !e.listed(node) || h.damage != e.nodes[node].damage:
		case owns && e.Rebuilt != m.base: // it has failed closed
		case m.owed&^h.saved.orders != 0:
			c.fail(m, "the journal of %s lacks the released orders %b", names[node], m.owed&^h.saved.orders)
		case owns && h.phase == trading && h.taken == e.Taken && m.owed&^h.memory.orders != 0:
			c.fail(m, "%s trades without the released orders %b", names[node], m.owed&^h.memory.orders)
		case e.former.has(node): // it resumes as after a restart
		case !owns && h.saved.rebuilt != m.base:
			c.fail(m, "%s is listed with a copy that a takeover has superseded", names[node])
		case !owns && !h.hasFile:
			c.fail(m, "%s is listed without the account's files", names[node])
		}
	}
}

// checkTakeover verifies that a change of owner discards no complete copy, and uses one if it can.
func (c *checker) checkTakeover(m *model, before, e *entry) {
	for node := range c.nodes {
		switch complete := before.listed(node) || before.owner() == node && before.Rebuilt == m.base && !before.damaged; {
		case e.owner() == node && complete != (e.Rebuilt == m.base):
			c.fail(m, "%s takes over at %d; its copy is complete: %t", names[node], e.Rebuilt, complete)
		case e.owner() != node && complete && !e.listed(node):
			c.fail(m, "a takeover has discarded the complete copy of %s", names[node])
		}
	}
}

// checkProposal verifies that an owner gives up a complete copy only for an order that waits, or long
// after another standby has overtaken it.
func (c *checker) checkProposal(h *host, v View, inSync map[string]JournalID) {
	for _, p := range h.owner.peers {
		if _, stays := inSync[p.name]; stays || !slices.Contains(v.InSync, p.name) {
			continue
		}
		if len(h.waiting) == 0 && (len(inSync) == 0 || p.lag(h.now) < abandonAfter) {
			c.fail(c.current, "the owner proposes to unlist %s, although no order waits", p.name)
		}
	}
}

// settle takes the given steps until none is enabled.
func (c *checker) settle(m *model, steps []step) {
	for taken, before := 0, -1; taken != before; {
		before = taken
		for _, s := range steps {
			for ; c.enabled(m, s); taken++ {
				if c.do(m, s); taken > 10_000 {
					c.fail(m, "the nodes do not come to rest; the last step was %v", s)
				}
			}
		}
	}
}

// checkContinuation verifies that, from a state in which all standbys are in sync, a change of
// owner needs no whole copy, and that each reachable node stays listed through the first order.
// Before a takeover, the owner's last record reaches only one standby, so that the other is behind
// or ahead.
func (c *checker) checkContinuation(from *model, change action) {
	old := from.head.owner()
	for i := range (c.nodes - 1) * (c.nodes - 1) {
		m := from.clone()
		next, ahead := (old+1+i/2)%c.nodes, (old+1+i%2)%c.nodes
		c.do(m, step{action: heartbeat, node: old})
		c.settle(m, c.work)
		c.do(m, step{action: note, node: old})
		work, want := c.work, c.nodes-1
		if change == takeOver {
			work = slices.DeleteFunc(slices.Clone(work), func(s step) bool { return s.node == old })
			want--
			c.do(m, step{deliver, ahead, old})
			c.do(m, step{action: isolate, node: old})
		}
		c.settle(m, work)
		copies, order := c.seen["whole copy"], m.placed+1
		c.do(m, step{action: change, node: next})
		c.settle(m, work)
		if m.hosts[next].phase != trading {
			c.fail(m, "%s does not trade at once after a %s", names[next], actionNames[change])
		}
		c.do(m, step{action: place, node: next})
		c.settle(m, work)
		c.do(m, step{action: heartbeat, node: next})
		c.settle(m, work)
		if m.released&order == 0 || len(m.head.InSync) != want || c.seen["whole copy"] != copies {
			c.fail(m, "a %s to %s with %s ahead does not continue the copies",
				actionNames[change], names[next], names[ahead])
		}
	}
}

// checkProgress verifies that, once the faults end, the owner lists every standby and releases orders.
// If one standby then stalls, the owner must unlist it and release orders again within a second.
func (c *checker) checkProgress(m *model) {
	seen := c.seen
	c.seen = map[string]int{} // these steps are no outcomes of the search
	m = m.clone()
	m.isolated = 0
	c.settle(m, c.work)
	owner := m.head.owner()
	if len(m.hosts[owner].standby.fetch.pending) > 0 { // a message was lost
		c.do(m, step{action: stall, node: owner})
		c.settle(m, c.work)
	}
	if m.hosts[owner].phase != trading {
		c.fail(m, "%s owns the account and does not trade", names[owner])
	}
	within := func(limit time.Duration, steps []step, listed int) bool {
		order := m.placed + 1
		c.do(m, step{action: place, node: owner})
		for range limit / heartbeatEvery {
			if c.settle(m, steps); m.released&order != 0 && len(m.head.InSync) == listed {
				return true
			}
			c.do(m, step{action: heartbeat, node: owner})
		}
		return false
	}
	if !within(abandonAfter+2*rejoinAfter, c.work, c.nodes-1) {
		c.fail(m, "without faults, a standby stays unlisted or an order stays unreleased")
	}
	if m.head.Continues && !c.older {
		c.checkContinuation(m, move)
		c.checkContinuation(m, takeOver)
	}
	stalled := (owner + 1) % c.nodes
	others := slices.DeleteFunc(slices.Clone(c.work), func(s step) bool { return s.node == stalled })
	if !within(time.Second, others, c.nodes-2) || m.head.listed(stalled) {
		c.fail(m, "a second after %s stalled, it is still listed or an order still waits", names[stalled])
	}
	c.seen = seen
	c.seen["progress checked"]++
}
