package risk

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/internal/util/records"
)

// Machine is this node's copy of the Raft state machine that holds the cluster's risk limits, kill
// switches and account assignments. Apply and Restore must be called from one goroutine.
// The other methods are safe for concurrent use, and order checks never take the machine's lock.
//
// Apply puts urgent changes into effect immediately. A kill switch restricts trading, and a limit
// change invalidates approvals of unsent orders. A new Raft term ends the node's time-limited right
// to trade, and the node's own renewal command extends it.
type Machine struct {
	mu     sync.RWMutex
	ledger *ledger
	engine *Engine
	sent   sentSync // the latest sync sent by this process
	nodeID string
	sums   digests

	vacancies vacancies
	records   atomic.Pointer[publishedRecords]

	answers map[string]answer // results of this node's recent commands, by key
	asked   []string          // their keys, oldest first
}

// maxAnswers limits the number of command results kept.
const maxAnswers = 256

// answer is a command's result, with the log index and revision after it.
type answer struct {
	res             code
	index, revision uint64
}

// sentSync records a sync command and when it was first sent, which is when its lease starts.
// Retries send the same bytes. The record survives holder restarts and snapshot restores, because
// the command may still commit.
type sentSync struct {
	inc, seq uint64
	at       Reading
	command  []byte
	returns  []move // returned capacity, already removed from the gates
}

// AllowLargeCommands removes the size limit on a command, so that one log entry can allocate risk
// limits for thousands of instruments. Use it only with a [MemoryLog]: in a cluster, the other
// replicas would reject such an entry.
func (m *Machine) AllowLargeCommands() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ledger.unbounded = true
}

// Apply applies a committed Raft log entry and returns its result code as text. It does not panic
// on invalid input. After an unsupported command or an invariant violation, the machine applies no
// further entries. It then blocks new orders on every account and calls Events.Fatal.
func (m *Machine) Apply(index, term uint64, cmd []byte) []byte {
	m.mu.Lock()
	before := m.ledger.frozen
	res, h, c := m.ledger.apply(index, term, cmd)
	m.sums.step(m.ledger)
	if d, ok := c.(*digest); ok && res == resOK {
		m.sums.compare(m.ledger, d)
	}
	if res == resOK && c != nil {
		m.vacancies.applied(m.ledger, h, c, m.nodeID)
	}
	frozen := m.ledger.frozen
	if hi, greets := c.(*hello); !greets || hi.nonce == m.engine.nonce { // ignore a late registration from a previous process
		m.keep(h, res)
	}
	if p := m.published(); p.version != m.ledger.recordsChanged || p.current != m.engine.registered(m.ledger) {
		m.publishRecords()
	}
	permission := m.renew(res, term, c)
	m.engine.limits.Store(m.ledger.limitsAt)
	m.mu.Unlock()

	d := m.engine
	if old := d.logTerm.Load(); term > old {
		d.logTerm.Store(term)
		if d.events.Term != nil {
			d.events.Term(term)
		}
	}
	if frozen != "" && before == "" {
		d.fatal(errors.New(frozen))
	}
	if permission != nil {
		d.permission.Store(permission)
	}
	if t, ok := c.(*trip); ok && res == resOK {
		d.latchCommitted(t.latch)
	}
	if r, ok := c.(*reset); ok && res == resOK {
		for _, id := range r.ids {
			d.unlatch(id)
		}
	}
	if o, ok := c.(*orphan); ok && res == resOK && o.node == m.nodeID {
		d.permission.Store(d.permission.Load().ended()) // this node was evicted
	}
	d.wake()
	return []byte(res.String())
}

// keep stores a command's result if this node proposed it. Keys are unique only within a node.
func (m *Machine) keep(h header, res code) {
	key := h.key
	if speaker, _, _ := strings.Cut(h.actor, "/"); key == "" || speaker != m.nodeID {
		return
	}
	if m.answers == nil {
		m.answers = map[string]answer{}
	}
	if _, again := m.answers[key]; !again {
		m.asked = append(m.asked, key)
	}
	m.answers[key] = answer{res, m.ledger.index, m.ledger.revision}
	if len(m.asked) > maxAnswers {
		delete(m.answers, m.asked[0])
		m.asked = append(m.asked[:0], m.asked[1:]...)
	}
}

// renew returns the lease granted by c, or nil. c must be this process's latest sync, both sent and
// applied in the current term. The lease runs from when it was first sent.
func (m *Machine) renew(res code, term uint64, c body) *Permission {
	s, ok := c.(*syncUp)
	if !ok || res != resOK || s.node != m.nodeID || !s.want || term != m.ledger.opened || s.sentTerm != term ||
		s.inc != m.sent.inc || s.seq != m.sent.seq {
		return nil
	}
	ttl := int64(m.engine.cfg.Permission.TTL)
	return &Permission{Incarnation: s.inc, Term: term, Until: Reading{m.sent.at.Wall + ttl, m.sent.at.Mono + ttl}}
}

// Freeze captures the current state and returns a function that writes it as a snapshot. The
// function may run concurrently with Apply.
func (m *Machine) Freeze() (encode func(io.Writer) error) { return m.image().write }

func (m *Machine) image() *image {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ledger.image()
}

// Restore replaces the state with a snapshot, or returns ErrSnapshot and changes nothing. It also
// ends the node's time-limited right to trade, so trading resumes only after the next renewal.
func (m *Machine) Restore(r io.Reader) error {
	l, err := readSnapshot(r)
	if err != nil {
		return err
	}
	m.mu.Lock()
	l.moved, l.limitsAt = m.ledger.moved+1, m.ledger.limitsAt+1
	m.ledger = l
	m.vacancies.restored(l)
	m.publishRecords()
	m.engine.limits.Store(l.limitsAt)
	m.mu.Unlock()
	m.engine.permission.Store(m.engine.permission.Load().ended())
	m.engine.logTerm.Store(max(m.engine.logTerm.Load(), l.term))
	for _, t := range l.latches {
		m.engine.latchCommitted(t)
	}
	if l.frozen != "" {
		m.engine.fatal(errors.New(l.frozen))
	}
	m.engine.wake()
	return nil
}

// Digest returns the SHA-256 hash of the state. Replicas that applied the same entries return the
// same hash.
func (m *Machine) Digest() [32]byte { return m.image().digest() }

// Applied returns the index of the last applied log entry. The second result is the latest Raft
// term in which a leader opened trading.
func (m *Machine) Applied() (index, opened uint64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.ledger.index, m.ledger.opened
}

// Newest returns the latest hash of this node's copy of the replicated risk state, and the log
// index at which it was taken. Hashes are taken periodically; the index is 0 before the first.
func (m *Machine) Newest() (index uint64, sum [sha256.Size]byte) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.sums.whole[newestDigest].index, m.sums.whole[newestDigest].sum
}

// Agrees reports whether sum, another replica's state hash at the given log index, equals the local
// hash. The second result is false if there is no local hash for that index.
func (m *Machine) Agrees(index uint64, sum [sha256.Size]byte) (same, known bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, own := range m.sums.whole {
		if own.index == index && index != 0 {
			return own.sum == sum, true
		}
	}
	return false, false
}

// Speaker returns the ID of the node that the encoded risk command cmd names as its sender. The
// cluster leader compares it with the authenticated peer before accepting a forwarded command.
// Speaker fails if cmd is malformed, or if it tries to register a different node or renew that
// node's right to trade.
func Speaker(cmd []byte) (string, error) {
	h, c, err := decodeCommand(cmd)
	if err != nil {
		return "", err
	}
	speaker, _, _ := strings.Cut(h.actor, "/") // see operatorAt
	named := speaker
	switch c := c.(type) {
	case *hello:
		named = c.node
	case *syncUp:
		named = c.node
	}
	if named != speaker {
		return "", fmt.Errorf("%w: %s command for node %q was sent by a different node, %q", ErrInvalid, c.kind(), named, h.actor)
	}
	return named, nil
}

// Registration describes the latest start of a node that the replicated risk state has recorded.
type Registration struct {
	Group string // the journal's group
	Epoch uint32 // the journal's epoch; 0 if the node has never registered
	Own   bool   // this process made the registration
	Live  bool   // the node has not been evicted since

	Nonce   uint64 // identifies the process; see [Deps]
	Renewed bool   // it has renewed its trading lease since the latest election
}

// Registration returns a node's latest registration in the local replica, even if the node has since
// been evicted or removed.
func (m *Machine) Registration(node string) Registration {
	m.mu.RLock()
	defer m.mu.RUnlock()
	n := m.ledger.nodes[node]
	if n == nil {
		return Registration{}
	}
	return Registration{
		Group: n.group, Epoch: n.epoch, Own: node == m.nodeID && n.nonce == m.engine.nonce, Live: n.inc != 0,
		Nonce: n.nonce, Renewed: n.term == m.ledger.term,
	}
}

// GroupOwner returns the only node that may register a journal of the given group, or "" if the
// group is unused in the local replica.
func (m *Machine) GroupOwner(group string) string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.ledger.groups[group].node
}

// trip reports whether a latch is active in the ledger, and whether it has been reset.
func (m *Machine) trip(id string) (held, cleared bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	_, held = m.ledger.findLatch(id)
	return held, slices.Contains(m.ledger.cleared, id)
}

// publishedRecords is an immutable copy of the ledger's records.
type publishedRecords struct {
	table   records.Table
	version uint64
	current bool
}

// publishRecords copies the ledger's records for recordStore. The caller holds m.mu.
func (m *Machine) publishRecords() {
	m.records.Store(&publishedRecords{maps.Clone(m.ledger.records), m.ledger.recordsChanged, m.engine.registered(m.ledger)})
}

func (m *Machine) published() publishedRecords {
	if p := m.records.Load(); p != nil {
		return *p
	}
	return publishedRecords{}
}
