package replication

import (
	"encoding/binary"
	"errors"
	"slices"
	"strconv"

	"github.com/failshut/failshut/internal/journal"
)

// host is a machine of the model: a disk, and a process that uses an Owner and a Standby as package node
// does.
type host struct {
	disk
	process
	proposals []proposal // the latest few, which outlive the process
	sum       stateSum   // cached; zero after a change
}

type disk struct {
	id      JournalID
	damage  int // how often it has lost durable records
	records []record
	durable int
	saved   accountState // the replay of the durable records
	hasFile bool
	written uint64 // how many records its order managers have written

	released bool // it has a release that reads no message with a position
}

type process struct {
	owner   *Owner
	standby *Standby
	now     int64
	replica *entry
	ticked  bool      // the Owner has seen replica
	builds  []Request // not started yet
	request request   // the Owner's latest

	phase   phase
	taken   uint64       // the takeover for which the order manager runs
	memory  accountState // of the order manager
	waiting []waitingOrder
}

type phase uint8

const (
	stopped phase = iota
	recovering
	trading
)

type request struct {
	taken, revision uint64
	fields          string
}

type waitingOrder struct {
	lsn   journal.LSN
	order orderSet
}

// orderSet has one bit for each order.
type orderSet uint64

// accountState is what the model keeps of an account.
type accountState struct {
	orders  orderSet
	rebuilt uint64 // the takeover without a copy from which this state descends
	copying bool   // the first part of a copy has arrived
	last    uint64 // the ID of the last record, which identifies the state
}

type record struct {
	kind    journal.Kind
	orders  orderSet
	rebuilt uint64
	id      uint64 // unique among all nodes; in a copy, that of the last record covered
	follows uint64 // the ID of the record before it, where it was written
}

const (
	orderRecord = journal.KindFirst + iota
	startRecord
	firstPart
	lastPart
)

func (r record) body() (b []byte) {
	for _, field := range []uint64{uint64(r.orders), r.rebuilt, r.id, r.follows} {
		b = binary.LittleEndian.AppendUint64(b, field)
	}
	return b
}

// fold applies a record as package orders does. It reports false for the end of a copy without its
// start, and for a record that was written in another state: after a gap, twice, or in a diverged
// history.
func (s *accountState) fold(r record) bool {
	ok := r.follows == s.last
	switch r.kind {
	case firstPart:
		s.copying = true
		return true
	case orderRecord:
		s.orders |= r.orders
	case startRecord:
		s.rebuilt = r.rebuilt
	default:
		ok = s.copying
		s.orders, s.rebuilt = r.orders, r.rebuilt
	}
	s.copying, s.last = false, r.id
	return ok
}

func replay(records []record) (s accountState) {
	for _, r := range records {
		s.fold(r)
	}
	return s
}

// truncate keeps the first n records, which are durable.
func (d *disk) truncate(n int) {
	d.records, d.durable, d.saved = d.records[:n:n], n, replay(d.records[:n])
}

// loseEnd drops durable records until the state differs, as a repair can.
func (d *disk) loseEnd() {
	for before := d.saved; d.durable > 0 && d.saved.orders == before.orders; {
		d.truncate(d.durable - 1)
	}
	d.damage++
	d.id.Epoch = max(d.id.Epoch+1, 1<<21) // the repair takes an epoch of its own, from the clock
}

// replace installs an empty journal, which needs a new group.
func (d *disk) replace(node int) {
	id := JournalID{Group: names[node] + "-" + strconv.Itoa(d.damage+1)}
	*d = disk{id: id, damage: d.damage + 1, written: d.written}
}

// port is a node's Journal and callbacks. It refers to whichever state the checker is changing.
type port struct {
	c    *checker
	node int
}

func (p *port) host() *host            { return p.c.current.hosts[p.node] }
func (p *port) Epoch() uint32          { return p.host().id.Epoch }
func (p *port) Group() string          { return p.host().id.Group }
func (p *port) Low() bool              { return false }
func (p *port) State() journal.State   { return journal.OK }
func (p *port) Watermark() journal.LSN { return journal.LSN(p.host().durable) }

func (p *port) Append(k journal.Kind, _ uint8, body []byte) (journal.LSN, error) {
	h := p.host()
	field := func(i int) uint64 { return binary.LittleEndian.Uint64(body[8*i:]) }
	h.records = append(h.records, record{k, orderSet(field(0)), field(1), field(2), field(3)})
	return journal.LSN(len(h.records)), nil
}

var errUnreachable = errors.New("unreachable")

func (p *port) send(to string, message []byte) error {
	m, receiver := p.c.current, slices.Index(names, to)
	if m.isolated.has(p.node) || m.isolated.has(receiver) {
		return errUnreachable
	}
	if message[0] != plainWireVersion && !m.head.upgraded {
		p.c.fail(m, "%s sends a position, although an older release has always been among the nodes", names[p.node])
	}
	m.links[p.node][receiver] = append(slices.Clip(m.links[p.node][receiver]), message)
	return nil
}

func (p *port) admit(from string, taken uint64) Journal {
	if h := p.host(); !h.registered(p.node) || h.replica.Owner != from || h.replica.Taken != taken || h.phase != stopped {
		return nil
	}
	return p
}

// boot starts a new process on the host's disk, with a replica that may be old.
func (p *port) boot(replica *entry) {
	h := p.host()
	h.truncate(h.durable)
	h.id.Epoch++
	h.process = process{replica: replica}
	h.owner = NewOwner(OwnerConfig{
		Account: account, Standbys: slices.Delete(slices.Clone(names[:p.c.nodes]), p.node, p.node+1),
		Now: func() int64 { return p.host().now }, Send: p.send, Advanced: func() {}, Listed: func(string, bool, string) {},
		Build: func(r Request) bool {
			p.host().builds = append(p.host().builds, r)
			p.c.seen[map[bool]string{true: "continued", false: "whole copy"}[r.FilesOnly]]++
			return true
		},
		Propose: func(v View, inSync map[string]JournalID) {
			p.c.checkProposal(p.host(), v, inSync)
			p.host().request = request{v.Taken, v.Revision, inSyncFields(v, inSync)}
			p.host().proposeInSync(p.node)
		},
	})
	h.owner.limits = limits{window: 3, batch: 1}
	h.owner.history.ring = make([]retained, 4)
	h.standby = NewStandby(StandbyConfig{
		Account: account, Node: names[p.node], Owner: h.owner, Send: p.send, Admit: p.admit, Wake: func() {},
		Store: func(string, []byte) error {
			p.host().hasFile = true
			return nil
		},
	})
	h.proposeHello(p.node)
}

func (h *host) awaited() journal.LSN {
	if len(h.waiting) == 0 {
		return 0
	}
	return h.waiting[len(h.waiting)-1].lsn
}

func (h *host) registered(node int) bool { return h.replica.nodes[node].journal == h.id }

func (h *host) granted(node int) bool {
	return h.replica.Owner == names[node] && h.registered(node) && h.replica.live(node)
}

func (h *host) view(node int) View {
	e := h.replica
	v := View{Taken: e.Taken, Revision: e.Revision, InSync: e.InSync, Live: e.Live, Provisional: e.Provisional}
	v.Continues = e.Continues && !h.released
	if h.registered(node) && e.live(node) {
		v.Incarnation = e.nodes[node].inc
	}
	return v
}

func (h *host) proposeHello(node int) {
	r := registration{journal: h.id, damage: h.damage, released: h.released}
	h.propose(proposal{helloCommand(node, h.id, h.released), node, r})
}

func (h *host) proposeInSync(node int) {
	if r := h.request; r.fields != "" && h.granted(node) && r.taken == h.replica.Taken && r.revision == h.replica.Revision {
		h.propose(proposal{command: inSyncCommand(h.replica.nodes[node].inc, r.fields), node: node})
	}
}

// maxProposals is how many of a host's proposals can be committed late, or twice. Older ones are lost.
const maxProposals = 3

func (h *host) propose(p proposal) {
	h.forget(p)
	h.proposals = append(h.proposals[max(0, len(h.proposals)-maxProposals+1):], p)
}

func (h *host) forget(p proposal) {
	h.proposals = slices.DeleteFunc(slices.Clone(h.proposals), func(q proposal) bool { return q == p })
}
