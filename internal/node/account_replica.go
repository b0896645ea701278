package node

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/journal/replication"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// replicateEvery is how often an owner looks at the Raft replica and at its timeouts.
const replicateEvery = 20 * time.Millisecond

// replica connects an account that has standbys to its replication, in either role.
type replica struct {
	a       *Account
	owner   *replication.Owner
	standby *replication.Standby
	hot     *hotState
	log     atomic.Pointer[ownerLog]
	running atomic.Bool   // an order manager has started, and has not been seen to stop
	taken   atomic.Uint64 // the takeover under which the order manager last started
}

// replicaWork wakes the goroutines that do the blocking work of all replicas.
type replicaWork struct {
	copies  *actors.Pipe[buildFunc]
	reads   *actors.Pipe[buildFunc] // of the files for a continued copy, which must not wait for a whole one
	files   *actors.Pipe[struct{}]
	records *actors.Pipe[struct{}]
}

// buildFunc builds a copy for a standby.
type buildFunc func(context.Context, actors.Outside)

// ownerLog is the journal of an account whose records also go to its standbys.
type ownerLog struct {
	*journal.Log
	owner *replication.Owner
	hot   *hotState
}

// Append implements orders.Log.
func (l *ownerLog) Append(k journal.Kind, version uint8, body []byte) (journal.LSN, error) {
	lsn, err := l.owner.Append(l.Log, k, version, body)
	l.hot.wrote(l.Log, lsn)
	return lsn, err
}

// AppendQuietly is like Append, but starts no sync here or on a standby before Wake.
func (l *ownerLog) AppendQuietly(k journal.Kind, version uint8, body []byte) (journal.LSN, error) {
	lsn, err := l.owner.AppendQuietly(l.Log, k, version, body)
	l.hot.wrote(l.Log, lsn)
	return lsn, err
}

// Wake starts those syncs.
func (l *ownerLog) Wake() {
	l.Log.Wake()
	l.owner.Flush()
}

// replicate wires the replication of the account into cfg, if the account has standbys.
func (a *Account) replicate(cfg *orders.AccountConfig) {
	n, name := a.n, a.plan.Account
	others := a.otherNodes()
	if len(others) == 0 {
		return
	}
	r := &replica{a: a, hot: newHotState(cfg.Parts.Options, n.log, n.sys.Now)}
	r.owner = replication.NewOwner(replication.OwnerConfig{
		Account: string(name), Standbys: others, Now: n.sys.Mono, Send: n.sendReplication, Build: r.requestCopy, Advanced: r.advanced, Listed: r.listed,
		Propose: func(v replication.View, inSync map[string]replication.JournalID) {
			n.Risk.ProposeInSync(name, risk.Standbys{Taken: v.Taken, Revision: v.Revision}, inSync)
		},
	})
	r.standby = replication.NewStandby(replication.StandbyConfig{
		Account: string(name), Node: n.plan.Node, Owner: r.owner, Send: n.sendReplication,
		Admit: r.admit, Wake: n.wakeFileWriter, Store: a.storeFile,
	})
	a.replica, n.replicas = r, append(n.replicas, r)
	cfg.Journal, cfg.Parts.Replicated = r.openJournal, r.owner.Replicated
	cfg.Parts.Awaits = r.owner.Await
	cfg.Replayed = r.hot.take
}

// openJournal returns the journal for a starting order manager. It returns nil if the account has moved
// away, because the manager's records would corrupt the copy.
func (r *replica) openJournal() (orders.Log, iter.Seq2[journal.Record, error]) {
	log := r.a.n.OpenedJournal()
	r.running.Store(false)
	r.taken.Store(r.standbys().Taken)
	if r.owner.Stop(); log == nil || !r.a.mayRun() {
		return nil, nil
	}
	if l := r.log.Load(); l == nil || l.Log != log {
		r.log.Store(&ownerLog{log, r.owner, r.hot})
	}
	r.hot.promote(log)
	return r.log.Load(), log.Replay()
}

// start begins to replicate the account that an order manager has just recovered.
func (r *replica) start() {
	defer r.running.Store(true)
	if s := r.standbys(); s.Taken == r.taken.Load() && s.Owner == r.a.n.plan.Node && r.a.Status().Partial == nil {
		r.owner.Start(r.log.Load().Log, r.viewOf(s))
	}
}

// tick passes the Raft replica's state to the owner. It also restarts an order manager that has not
// stopped although the account has left and returned.
func (r *replica) tick() {
	started, s := r.taken.Load(), r.standbys()
	if s.Owner != r.a.n.plan.Node && r.running.Load() && !r.a.Running() {
		r.running.Store(false)
	}
	r.owner.Tick(r.viewOf(s))
	r.standby.Tick()
	if n := r.a.n; r.hot.follow(n.OpenedJournal(), func() bool { return s.Owner != "" && s.Owner != n.plan.Node && !r.a.Running() }) {
		_ = n.replicaWork.Load().records.Offer(struct{}{}) // if the pipe is full, a wake-up is already pending
	}
	if s.Taken > started && r.a.granted() && r.running.Load() && r.taken.Load() == started && r.running.Swap(false) {
		_ = r.a.n.sys.StopActor(sessionName(r.a.plan.Account), 0) // if it is down, it will restart anyway
	}
}

func (r *replica) standbys() risk.Standbys {
	var members []string
	if network := r.a.n.network(); network != nil {
		members = network.MemberIDs()
	}
	return r.a.n.Risk.Standbys(r.a.plan.Account, members)
}

func (r *replica) viewOf(s risk.Standbys) replication.View {
	return replication.View{
		Taken: s.Taken, Revision: s.Revision, InSync: s.InSync, Live: s.Live, Standbys: r.a.otherNodes(),
		Continues: s.Continues, Provisional: s.Provisional, Incarnation: s.Incarnation,
	}
}

// otherNodes returns the account's failover order without this node.
func (a *Account) otherNodes() []string {
	return slices.DeleteFunc(a.n.Risk.FailoverOrder(a.plan.Account), func(id string) bool { return id == a.n.plan.Node })
}

// advanced makes the order manager send the orders that waited for a standby.
func (r *replica) advanced() {
	if l := r.log.Load(); l != nil {
		r.a.Durable(l.Watermark())
	}
}

func (r *replica) listed(standby string, inSync bool, why string) {
	log := r.a.n.log.With("event", "standby", "account", r.a.plan.Account, "node", standby)
	if inSync {
		log.Info("a standby is in sync")
	} else {
		log.Warn("a standby is no longer in sync; orders do not wait for it", "why", why)
	}
}

// admit implements replication.StandbyConfig.Admit.
func (r *replica) admit(from string, taken uint64) replication.Journal {
	log, s := r.a.n.OpenedJournal(), r.standbys()
	if log == nil || log.Low() || r.a.n.Stopper.stopping() || !s.Registered || s.Owner != from || s.Taken != taken || r.a.Running() {
		return nil
	}
	r.a.TrimBlotter() // the copy has the same orders
	return r.hot.admit(log)
}

// claim ends the account's incoming stream, and reports whether its actors may start.
func (r *replica) claim() bool {
	s := r.standbys()
	return s.Owner == r.a.n.plan.Node && r.standby.Claim(r.viewOf(s))
}

func (r *replica) requestCopy(q replication.Request) bool {
	w := r.a.n.replicaWork.Load()
	if w == nil {
		return false
	}
	pipe := w.copies
	if q.FilesOnly {
		pipe = w.reads
	}
	return pipe.Offer(func(ctx context.Context, out actors.Outside) { r.buildCopy(ctx, out, q) }) == nil
}

func (r *replica) buildCopy(ctx context.Context, out actors.Outside, q replication.Request) {
	if !r.owner.Wanted(q) {
		return
	}
	var (
		at      journal.LSN
		records []journal.Record
		err     error
	)
	if !q.FilesOnly {
		replay := durableRecords(ctx, out, r.log.Load().Log, q.Covers)
		at, records, err = orders.Copy(r.a.n.optionsOf(r.a.plan.Account), replay, q.Covers)
	}
	files, errFiles := r.a.readFiles()
	if err = cmp.Or(err, errFiles); err != nil && ctx.Err() == nil {
		r.a.n.log.Error("failed to copy the account for a standby",
			"event", "standby", "account", r.a.plan.Account, "err", err)
	}
	if err != nil {
		files = nil
	}
	r.owner.Install(q, at, records, files)
}

// startReplication runs the timer and the blocking work of all replicas, for as long as the journal.
func (n *Node) startReplication(b *supervision.StartContext) error {
	if len(n.replicas) == 0 {
		return nil
	}
	copies, err := actors.NewPipe[buildFunc](n.sys, 64)
	reads, errReads := actors.NewPipe[buildFunc](n.sys, 64)
	files, errFiles := actors.NewPipe[struct{}](n.sys, 1)
	records, errRecords := actors.NewPipe[struct{}](n.sys, 1)
	if err := cmp.Or(err, errReads, errFiles, errRecords); err != nil {
		return err
	}
	n.replicaWork.Store(&replicaWork{copies, reads, files, records})
	n.wakeFileWriter() // for the files that the previous writer left
	b.Run(every(replicateEvery, func() {
		for _, r := range n.replicas {
			r.tick()
		}
	}))
	for _, pipe := range []*actors.Pipe[buildFunc]{copies, reads} {
		b.Run(func(ctx context.Context, out actors.Outside) error {
			for {
				build, err := pipe.Next(ctx, out)
				if err != nil {
					return err
				}
				build(ctx, out)
			}
		})
	}
	b.Run(func(ctx context.Context, out actors.Outside) error {
		for {
			if _, err := records.Next(ctx, out); err != nil {
				return err
			}
			for _, r := range n.replicas {
				r.hot.catchUp(ctx, out)
			}
		}
	})
	b.Run(func(ctx context.Context, out actors.Outside) error {
		defer n.closeSpares()
		for {
			_, ended := files.Next(ctx, out)
			if n.storeFiles(); ended != nil {
				return ended
			}
		}
	})
	return nil
}

// leaveReplication keeps the shutdown of a drained node from delaying the orders of other nodes. A node
// that still trades stays listed for as long as it can, because the whole cluster may be stopping.
func (n *Node) leaveReplication() {
	if len(n.working()) == 0 {
		for _, r := range n.replicas {
			r.standby.Leave()
		}
	}
}

func (n *Node) wakeFileWriter() {
	if w := n.replicaWork.Load(); w != nil {
		_ = w.files.Offer(struct{}{}) // if the pipe is full, a wake-up is already pending
	}
}

func (n *Node) storeFiles() {
	for _, r := range n.replicas {
		if err := r.standby.StoreFiles(); err != nil {
			n.log.Error("failed to store a file of the account's owner", "event", "standby", "account", r.a.plan.Account, "err", err)
		}
		if r.standby.TakeRefusedClaim() {
			n.refreshRosters() // the account or a strategy has waited for these files, or for a fetch
		}
	}
}

// ReceiveReplication handles a message that another node passed to Network.Replicate. It does not block.
func (n *Node) ReceiveReplication(from string, message []byte) {
	m, err := replication.Decode(message)
	switch a := n.AccountOf(market.Account(m.Account)); {
	case err != nil || a == nil || a.replica == nil: // the sender reports that it gets no reply
	case m.Reply:
		a.replica.owner.Receive(from, &m)
	default:
		err = a.replica.standby.Receive(from, &m)
	}
	if err != nil {
		n.log.Warn("stopped following the account's owner, which starts a new stream",
			"event", "standby", "account", m.Account, "node", from, "err", err)
	}
}

// network returns nil while there is no link to other nodes.
func (n *Node) network() Network {
	if p := n.peers.Load(); p != nil && p.link != nil {
		return p
	}
	return n.env.Network
}

func (n *Node) sendReplication(to string, message []byte) error {
	if network := n.network(); network != nil {
		return network.Replicate(to, message)
	}
	return link.ErrNotSent
}

// Replicate implements Network.
func (p *Peers) Replicate(to string, message []byte) error {
	return p.link.Send(to, link.Replication{Data: message})
}

// MemberIDs implements Network.
func (p *Peers) MemberIDs() (ids []string) {
	for _, m := range p.members() {
		ids = append(ids, m.Node)
	}
	return ids
}

// Standbys returns the state of the account's standbys. It is nil unless this node trades the account.
func (a *Account) Standbys() []replication.Status {
	if a.replica == nil {
		return nil
	}
	return a.replica.owner.Status()
}

// InSync returns the standbys that have a current copy, in failover order.
func (a *Account) InSync() (nodes []string) {
	for _, s := range a.Standbys() {
		if s.InSync {
			nodes = append(nodes, s.Node)
		}
	}
	return nodes
}

// Replicates reports whether the account is copied to a node whenever that is running, which needs a
// release that supports it on every member.
func (a *Account) Replicates(to string) bool {
	return a.replica != nil && a.replica.standbys().Live != nil && slices.Contains(a.n.Risk.FailoverOrder(a.plan.Account), to)
}

// Names of the files that a standby needs besides the journal's records. A standby stores each where
// its own restart would look for it, and ignores a name that it does not know.
const (
	dayFile        = "day"       // the loss baseline and peak
	numbersFile    = "numbers"   // the highest reserved FIX sequence number, in decimal
	snapshotPrefix = "snapshot/" // followed by a strategy's name
)

// readFiles returns all files of the account. One that does not exist is empty.
func (a *Account) readFiles() (map[string][]byte, error) {
	n := a.n
	day, err := n.Risk.ReadDay(a.plan.Account)
	files := map[string][]byte{dayFile: day}
	if log := n.OpenedJournal(); log != nil && a.reservesNumbers() {
		files[numbersFile] = strconv.AppendUint(nil, log.Numbers(), 10)
	}
	for _, s := range n.plan.Strategies {
		if s.Account == a.plan.Account {
			files[snapshotPrefix+s.Name] = nil // removes the standby's snapshot if this build saves none
		}
		if k := n.strategies.SnapshotStore(s.Name, a.ID()); k != nil {
			raw, errRead := k.ReadFile()
			files[snapshotPrefix+s.Name] = raw
			if !errors.Is(errRead, fs.ErrNotExist) {
				err = errors.Join(err, errRead)
			}
		}
	}
	return files, err
}

// storeFile durably stores a file of the account's owner.
func (a *Account) storeFile(name string, body []byte) error {
	if strategy, is := strings.CutPrefix(name, snapshotPrefix); is {
		if k := a.n.strategies.SnapshotStore(strategy, a.ID()); k != nil {
			return k.ReplaceFile(body)
		}
	}
	switch name {
	case dayFile:
		return a.n.Risk.WriteDay(a.plan.Account, body)
	case numbersFile:
		return a.continueNumbers(string(body))
	}
	return nil
}

// continueNumbers makes the account's next FIX sessions start above the owner's reservation, as the
// owner itself would after a restart.
func (a *Account) continueNumbers(text string) error {
	reserved, err := strconv.ParseUint(text, 10, 62)
	log := a.n.OpenedJournal()
	if err != nil || log == nil {
		return errors.Join(err, errGivenUp)
	}
	if err := log.SetAside(reserved); err != nil {
		return err
	}
	a.n.numbers.from.Store(log.Numbers() + 1)
	for _, s := range a.fixSessions() {
		s.standBy()
	}
	return nil
}

// sendFile passes a file that was just stored to the standbys of an account.
func (n *Node) sendFile(account market.Account, name string, body []byte) {
	if a := n.AccountOf(account); a != nil && a.replica != nil {
		a.replica.owner.SetFile(name, body)
	}
}

// sendNumbers passes a new reservation of FIX sequence numbers to all standbys.
func (n *Node) sendNumbers(reserved uint64) {
	for _, r := range n.replicas {
		if r.a.reservesNumbers() {
			r.owner.SetFile(numbersFile, strconv.AppendUint(nil, reserved, 10))
		}
	}
}
