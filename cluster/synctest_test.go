package cluster_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/failshut/failshut/cluster"
	"github.com/failshut/failshut/internal/testing/tier"
)

var virtual = flag.Duration("virtual", 6*time.Minute, "virtual time of the clusters under faults")

// run is what the clusters of one test saw. Its JSON is the last line that the test prints.
type run struct {
	Seed          uint64  `json:"seed"`
	VirtualH      float64 `json:"virtual_h"`
	CPUS          float64 `json:"cpu_s"`
	LeaderChanges int     `json:"leader_changes"`
	Applies       int     `json:"applies"`
	UnknownFates  int     `json:"unknown_fates"`
	// LateCommits are the unknown fates that turned out to be committed.
	LateCommits int `json:"late_commits"`
	Digests     int `json:"digests"`
	Restarts    int `json:"restarts"`
	Flips       int `json:"flips"`
	Installs    int `json:"installs"`
	Duties      int `json:"duties"`
	Breaches    int `json:"breaches"`
}

// world is one cluster under faults, and what is known of it beside its nodes.
type world struct {
	t      *testing.T
	seed   uint64
	random *rand.Rand
	net    *cluster.Network
	begin  time.Time
	nodes  []*member

	mu      sync.Mutex
	run     run
	log     map[uint64]placed // by index, as the first node applied it
	leaders map[uint64]string // by term
	fates   map[string]error  // of each attempt that was answered
	places  map[string]uint64 // of each attempt that was acknowledged

	acknowledged uint64 // the highest of the places
	history      []porcupine.Operation
	forgets      bool // a defect: the machine does again what is proposed again
}

type placed struct {
	term   uint64
	cmd    string
	digest [32]byte
	answer answer
}

func (w *world) breach(format string, args ...any) {
	w.run.Breaches++
	w.t.Errorf("seed %d, at %v: "+format, append([]any{w.seed, time.Since(w.begin)}, args...)...)
}

// ledger is the machine of the clusters: it does what each key wishes once, whatever is proposed how often, and answers the same each time.
type ledger struct {
	w    *world
	node string
	live atomic.Bool // it is past its start: what it restores now was sent by a leader

	mu     sync.Mutex
	last   uint64
	counts []uint64 // by client: the last key that counted
	told   [clients]answer
	purses [scopes]purse
	sum    uint64
}

const clients = 3

func (l *ledger) Apply(index, term uint64, cmd []byte) []byte {
	l.mu.Lock()
	client, key := cmd[0], binary.LittleEndian.Uint64(cmd[1:])
	if key == l.counts[client]+1 || l.w.forgets {
		l.counts[client] = key
		w := wish{deed(cmd[17]), cmd[18], cmd[19]}
		l.told[client] = l.purses[w.scope].do(w)
		l.purses[w.scope] = l.told[client].after
	}
	told := l.told[client]
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, l.sum, index, term, string(cmd), l.counts, l.told, l.purses)
	before := l.last
	l.last, l.sum = index, h.Sum64()
	l.mu.Unlock()
	digest := l.Digest()

	w := l.w
	w.mu.Lock()
	defer w.mu.Unlock()
	w.run.Applies++
	if index <= before {
		w.breach("%s applied entry %d after %d", l.node, index, before)
	}
	now := placed{term, string(cmd), digest, told}
	first, known := w.log[index]
	if !known {
		w.log[index] = now
		return nil
	}
	w.run.Digests++
	if first != now {
		w.breach("%s has another entry or state at %d", l.node, index)
	}
	return nil
}

func (l *ledger) Digest() (d [32]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	binary.LittleEndian.PutUint64(d[:], l.sum)
	binary.LittleEndian.PutUint64(d[8:], l.last)
	return d
}

// kept is what a snapshot of a ledger has.
type kept struct {
	Last, Sum uint64
	Counts    [clients]uint64
	Told      [clients]struct {
		Done  bool
		After purse
	}
	Purses [scopes]purse
}

func (l *ledger) Freeze() func(io.Writer) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := kept{Last: l.last, Sum: l.sum, Counts: [clients]uint64(l.counts), Purses: l.purses}
	for i, a := range l.told {
		k.Told[i].Done, k.Told[i].After = a.done, a.after
	}
	return func(w io.Writer) error { return binary.Write(w, binary.LittleEndian, k) }
}

func (l *ledger) Restore(r io.Reader) error {
	var k kept
	if err := binary.Read(r, binary.LittleEndian, &k); err != nil {
		return fmt.Errorf("ledger: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.live.Load() {
		l.w.mu.Lock()
		l.w.run.Installs++
		l.w.mu.Unlock()
	}
	if k.Last < l.last {
		return fmt.Errorf("%s goes back from entry %d to %d", l.node, l.last, k.Last)
	}
	l.last, l.sum, l.purses = k.Last, k.Sum, k.Purses
	copy(l.counts, k.Counts[:])
	for i, a := range k.Told {
		l.told[i] = answer{a.Done, a.After}
	}
	return nil
}

func (l *ledger) at() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

// member is a node and the disk that outlives it.
type member struct {
	w    *world
	id   string
	disk *cluster.MemoryDisk
	cfg  cluster.Config

	mu     sync.Mutex
	node   *cluster.Node // nil while it is down
	state  *ledger
	stop   context.CancelFunc
	ended  chan error
	stall  time.Duration // of the next write
	slow   time.Duration // the most that is added to every write
	full   error         // of every write
	chance *rand.Rand

	// Under the world's lock: the term whose duty runs, 0 none, and the last one whose duty began.
	duty, served uint64
}

func newWorld(t *testing.T, seed uint64, voters, others int) *world {
	return newWorldOf(t, seed, voters, others, func(*cluster.Config) {})
}

func newWorldOf(t *testing.T, seed uint64, voters, others int, change func(*cluster.Config)) *world {
	w := &world{
		t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 3)), net: cluster.NewNetwork(seed), begin: time.Now(),
		log: map[uint64]placed{}, leaders: map[uint64]string{}, fates: map[string]error{}, places: map[string]uint64{},
	}
	var peers []cluster.Peer
	for i := range voters + others {
		p := cluster.Peer{ID: fmt.Sprintf("n%d", i+1), Role: cluster.Voter}
		if i >= voters {
			p.Role = cluster.NonVoter
		}
		peers = append(peers, p)
	}
	for _, p := range peers {
		w.nodes = append(w.nodes, w.member(p.ID, peers, change))
	}
	for _, m := range w.nodes {
		if err := cluster.Found(m.cfg); err != nil {
			t.Fatal(err)
		}
		m.open()
	}
	return w
}

func (w *world) member(id string, peers []cluster.Peer, change func(*cluster.Config)) *member {
	m := &member{w: w, id: id, disk: cluster.NewMemoryDisk(), chance: rand.New(rand.NewPCG(w.seed, uint64(len(w.nodes))))}
	cfg := config("memory", nil)
	cfg.Node, cfg.Peers = id, peers
	cfg.Instant = func() int64 { return int64(time.Since(w.begin)) }
	cfg.Tuning.Commit = 50 * time.Millisecond // It is the beat of the virtual clock, and so the cost of an hour.
	cfg.Tuning.SnapshotInterval, cfg.Tuning.SnapshotEntries, cfg.Tuning.Trailing = 20*time.Second, 200, 50
	cfg.OnLeadership = m.leads
	cfg.Duty = m.serve
	change(&cfg)
	cfg = cluster.WithFault(cfg, m.write)
	m.cfg = cluster.OnNetwork(cluster.OnDisk(cfg, m.disk), w.net)
	return m
}

// write stands ahead of each write to the disk, which takes its time.
func (m *member) write(string) error {
	m.mu.Lock()
	takes := m.stall + time.Duration(m.chance.Int64N(int64(5*time.Millisecond+m.slow)))
	m.stall = 0
	full := m.full
	m.mu.Unlock()
	cluster.Pass(takes)
	return full
}

func (m *member) leads(l cluster.Leadership) {
	if !l.Leading {
		return
	}
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	m.w.run.LeaderChanges++
	if other := m.w.leaders[l.Term]; other != "" {
		m.w.breach("%s leads term %d, and so did %s", m.id, l.Term, other)
	}
	m.w.leaders[l.Term] = m.id
}

// serve is the leader's duty. It is slow to end, as a real one may be.
func (m *member) serve(ctx context.Context, term uint64) error {
	m.w.mu.Lock()
	m.w.run.Duties++
	if m.duty != 0 {
		m.w.breach("%s: the duty of term %d begins within that of %d", m.id, term, m.duty)
	}
	if term <= m.served {
		m.w.breach("%s: the duty of term %d begins after that of %d", m.id, term, m.served)
	}
	if at := m.state.at(); at < m.w.acknowledged {
		m.w.breach("%s: the duty of term %d begins at entry %d, and %d was acknowledged", m.id, term, at, m.w.acknowledged)
	}
	m.served = term
	if m.w.leaders[term] != m.id {
		m.w.breach("%s: a duty of term %d, which %q leads", m.id, term, m.w.leaders[term])
	}
	m.duty = term
	m.w.mu.Unlock()
	m.mu.Lock()
	late := time.Duration(m.chance.Int64N(int64(4 * time.Second)))
	m.mu.Unlock()
	<-ctx.Done()
	cluster.Pass(late)
	m.w.mu.Lock()
	m.duty = 0
	m.w.mu.Unlock()
	return ctx.Err()
}

func (m *member) open() {
	cfg := m.cfg
	m.state = &ledger{w: m.w, node: m.id, counts: make([]uint64, clients)}
	cfg.Machine = m.state
	n, err := cluster.Open(cfg)
	if err != nil {
		m.w.t.Fatalf("seed %d: %s does not start: %v", m.w.seed, m.id, err)
	}
	m.state.live.Store(true)
	ctx, stop := context.WithCancel(context.Background())
	m.mu.Lock()
	defer m.mu.Unlock()
	m.node, m.stop, m.ended = n, stop, make(chan error, 1)
	ended := m.ended
	go func() { ended <- n.Run(ctx) }()
}

func (m *member) up() *cluster.Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.node
}

// down ends the node: orderly, or like a kill, with what its disk has at this moment.
func (m *member) down(kill bool) {
	if kill {
		m.disk.Unplug()
	}
	m.stop()
	err := <-m.ended
	m.disk.Plug()
	if err != nil && !errors.Is(err, cluster.ErrStore) {
		m.w.t.Errorf("seed %d: %s ended: %v", m.w.seed, m.id, err)
	}
	m.mu.Lock()
	m.node = nil
	m.mu.Unlock()
}

// client proposes its keys in order, each until it is acknowledged.
func (w *world) client(ctx context.Context, id byte) {
	at := w.nodes[int(id)%len(w.nodes)]
	wants := wisher{random: rand.New(rand.NewPCG(w.seed, 100+uint64(id)))}
	attempt := 0
	for key := uint64(1); ctx.Err() == nil; key++ {
		wish, said := wants.next(), time.Since(w.begin)
		var told *answer
		for ctx.Err() == nil && told == nil {
			attempt++
			cmd := binary.LittleEndian.AppendUint64([]byte{id}, key)
			cmd = binary.LittleEndian.AppendUint64(cmd, uint64(attempt))
			cmd = append(cmd, byte(wish.do), wish.scope, wish.amount)
			index, err := propose(ctx, at.up(), cmd)
			if told = w.answered(string(cmd), index, err); told == nil {
				at = w.next(at, err)
				cluster.Pass(50 * time.Millisecond)
			}
		}
		w.mu.Lock()
		w.history = append(w.history, operation(int(id), wish, said, told, time.Since(w.begin)))
		w.mu.Unlock()
		if told != nil {
			wants.told(wish, *told)
		}
		cluster.Pass(150 * time.Millisecond)
	}
}

func propose(ctx context.Context, n *cluster.Node, cmd []byte) (uint64, error) {
	if n == nil {
		return 0, cluster.ErrNotAppended
	}
	ctx, stop := context.WithTimeout(ctx, 2*time.Second)
	defer stop()
	return n.Propose(ctx, cmd)
}

// answered notes what became of an attempt, and gives the machine's answer to one that was acknowledged.
func (w *world) answered(cmd string, index uint64, err error) *answer {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fates[cmd] = err
	switch {
	case err == nil:
		w.places[cmd] = index
		w.acknowledged = max(w.acknowledged, index)
		told := w.log[index].answer
		return &told
	case errors.Is(err, cluster.ErrFateUnknown):
		w.run.UnknownFates++
	}
	return nil
}

// next is whom to ask after err.
func (w *world) next(at *member, err error) *member {
	var other *cluster.NotLeaderError
	if errors.As(err, &other) && other.Leader != "" {
		for _, m := range w.nodes {
			if m.id == other.Leader {
				return m
			}
		}
	}
	return w.nodes[(slices.Index(w.nodes, at)+1)%len(w.nodes)]
}

func (w *world) pick() *member { return w.nodes[w.random.IntN(len(w.nodes))] }

// leader returns a node that thinks that it leads, else any.
func (w *world) leader() *member {
	for _, m := range w.nodes {
		if n := m.up(); n != nil && n.Leader() == m.id {
			return m
		}
	}
	return w.pick()
}

// cut separates m from the others: in both directions, in one, or it makes its lines bad.
func (w *world) cut(m *member) {
	kind := w.random.IntN(5)
	for _, other := range w.nodes {
		switch {
		case other == m:
		case kind == 0:
			w.net.Set(m.id, other.id, cluster.Link{Cut: true})
		case kind == 1:
			w.net.Set(other.id, m.id, cluster.Link{Cut: true})
		case kind == 2:
			bad := cluster.Link{Loss: 0.3, Twice: 0.1, Delay: 80 * time.Millisecond}
			w.net.Set(m.id, other.id, bad)
			w.net.Set(other.id, m.id, bad)
		default:
			w.net.Set(m.id, other.id, cluster.Link{Cut: true})
			w.net.Set(other.id, m.id, cluster.Link{Cut: true})
		}
	}
}

func (w *world) rest(most time.Duration) { cluster.Pass(time.Duration(w.random.Int64N(int64(most)))) }

// fault does one harm, and repairs it.
func (w *world) fault() {
	m := w.leader()
	switch w.random.IntN(12) {
	case 0, 1, 2, 3:
		w.cut(m)
		w.rest(3 * time.Second)
		w.net.Heal()
	case 4:
		m = w.pick()
		w.cut(m)
		w.rest(time.Second)
		w.cut(w.pick())
		w.rest(time.Second)
		w.net.Heal()
	case 5, 6:
		if n := m.up(); n != nil {
			_ = n.Transfer(context.Background(), "") // Whether it can is not the question here.
		}
	case 7:
		m.mu.Lock()
		m.stall = time.Duration(w.random.Int64N(int64(1500 * time.Millisecond)))
		m.mu.Unlock()
		w.rest(2 * time.Second)
	case 8, 9:
		w.resetLeader()
	default:
		if w.random.IntN(2) == 0 {
			m = w.pick()
		}
		m.down(w.random.IntN(3) > 0)
		w.rest(15 * time.Second)
		w.damage(m)
		m.open()
		w.mu.Lock()
		w.run.Restarts++
		w.mu.Unlock()
	}
}

// damage flips a bit on the disk of a node that is down: it must not start before that is undone.
func (w *world) damage(m *member) {
	at := w.random.Uint64()
	if w.random.IntN(4) > 0 || !m.disk.Flip(at) {
		return
	}
	cfg := m.cfg
	cfg.Machine = &ledger{w: w, node: m.id, counts: make([]uint64, clients)}
	n, err := cluster.Open(cfg)
	w.mu.Lock()
	w.run.Flips++
	if !errors.Is(err, cluster.ErrCorrupt) {
		w.breach("%s started with a flipped bit: %v", m.id, err)
	}
	w.mu.Unlock()
	if err == nil {
		_ = n.Close()
	}
	m.disk.Flip(at)
}

// settle waits until every node has the same state, with all faults gone.
func (w *world) settle() bool {
	w.net.Heal()
	for range 600 {
		cluster.Pass(100 * time.Millisecond)
		same := true
		for _, m := range w.nodes {
			same = same && m.state.Digest() == w.nodes[0].state.Digest()
		}
		if same && w.leader().up().Leader() == w.leader().id {
			return true
		}
	}
	return false
}

// judge holds what clients were told against the log.
func (w *world) judge() {
	last := w.nodes[0].state.at()
	in := map[string]uint64{}
	for index, p := range w.log {
		if index > last {
			w.breach("entry %d was applied somewhere, and the cluster ends at %d", index, last)
		}
		if other, twice := in[p.cmd]; twice {
			w.breach("an attempt is in the log twice, at %d and %d", other, index)
		}
		in[p.cmd] = index
	}
	for cmd, err := range w.fates {
		index, there := in[cmd]
		switch {
		case err == nil && (!there || index != w.places[cmd]):
			w.breach("acknowledged at %d, and found %v at %d", w.places[cmd], there, index)
		case errors.Is(err, cluster.ErrNotAppended) && there:
			w.breach("not appended, and found at %d: %v", index, err)
		case errors.Is(err, cluster.ErrFateUnknown) && there:
			w.run.LateCommits++
		}
	}
}

// live lets a cluster live for d under faults, and judges it.
func (w *world) live(d time.Duration) run {
	return w.liveWith(d, func() {
		w.rest(4 * time.Second)
		w.fault()
	})
}

// liveWith repeats fault for d while the clients propose, and judges the cluster.
func (w *world) liveWith(d time.Duration, fault func()) run {
	ctx, stop := context.WithCancel(context.Background())
	var busy sync.WaitGroup
	for id := range byte(clients) {
		busy.Go(func() { w.client(ctx, id) })
	}
	for time.Since(w.begin) < d {
		fault()
	}
	w.net.Heal()
	stop()
	busy.Wait()
	settled := w.settle()
	w.mu.Lock()
	if !settled {
		w.breach("a minute after the last fault the nodes are not the same")
	}
	w.judge()
	w.run.VirtualH = time.Since(w.begin).Hours()
	w.mu.Unlock()
	for _, m := range w.nodes {
		m.down(false)
	}
	return w.run
}

func (r *run) add(o run) {
	r.VirtualH += o.VirtualH
	r.LeaderChanges += o.LeaderChanges
	r.Applies += o.Applies
	r.UnknownFates += o.UnknownFates
	r.LateCommits += o.LateCommits
	r.Digests += o.Digests
	r.Restarts += o.Restarts
	r.Flips += o.Flips
	r.Installs += o.Installs
	r.Duties += o.Duties
	r.Breaches += o.Breaches
}

func cpu() float64 {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
}

// TestSynctestClustersUnderFaults is layer L2: the real engine, three and five voters, virtual time. What its clients saw is judged by layer L4.
func TestSynctestClustersUnderFaults(t *testing.T) {
	tier.Long(t)
	total, length := run{Seed: *seed}, *virtual
	if testing.Short() {
		length = min(length, time.Minute)
	}
	begin, seen := cpu(), histories{}
	const each = 3 * time.Minute
	want := int(length.Hours() * 500)
	enough := func() bool {
		return total.LeaderChanges >= want && total.UnknownFates > 0 && total.Digests > 0 && total.Applies > 0 && total.Restarts > 0
	}
	// A seed repeats the faults, and not the order in which goroutines run: a cluster that had an easy life is followed by another one.
	for i := uint64(0); (total.VirtualH < length.Hours() || !enough() && total.VirtualH < 8*length.Hours()) && !t.Failed(); i++ {
		var w *world
		synctest.Test(t, func(t *testing.T) {
			voters, others := 3, 1
			if i%2 == 1 {
				voters, others = 5, 0
			}
			w = newWorld(t, *seed+i, voters, others)
			total.add(w.live(min(each, length)))
		})
		seen.add(t, w.seed, w.history) // its time is real
	}
	seen.print(t)
	total.CPUS = cpu() - begin
	line, err := json.Marshal(total)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = fmt.Fprintln(os.Stdout, string(line))
	if !enough() {
		t.Errorf("the run proves too little: want %d changes of leader, and some of all the others", want)
	}
}
