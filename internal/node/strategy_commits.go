package node

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node/entries"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

const (
	// handledKey lists the acknowledged events of the strategy's other accounts, until those accounts
	// have stored the acknowledgements themselves.
	handledKey = commit.Node + "handled"
	// maxWaitingRequests bounds the requests of a strategy that an order manager has not taken, unless
	// its instruments need more.
	maxWaitingRequests = 4096
	// maxWaitingBatches bounds the commits that cannot be merged. Beyond it, the strategy restarts, and
	// waits for the journal.
	maxWaitingBatches = 2 * maxWaitingRequests
)

var errRunEnded = errors.New("the strategy or its account has restarted")

// commitWriter passes a strategy's commits and orders to the order managers. It is safe for concurrent use.
type commitWriter struct {
	accounts []strategyAccount
	queues   []*commit.Queue // by account; see package entries
	flush    orders.Message

	mu      sync.Mutex
	origins []commitOrigin // by account
	current bool           // the strategy has loaded its state since the origins changed
	handled []uint64       // the value of handledKey
}

// commitOrigin changes when an account's journal may differ from what this process has appended.
type commitOrigin struct {
	epoch uint32
	move  uint64
}

// commitQueues returns a queue for each strategy of an account that commits its state.
func (n *Node) commitQueues(a market.Account) (queues []*commit.Queue) {
	for i := range n.plan.Strategies {
		if p := &n.plan.Strategies[i]; p.Trades(a) && !p.NoContinuity && !n.env.NoCommits {
			queues = append(queues, &commit.Queue{Strategy: p.Name, Lost: func() { n.strategies.outdate(a, p.Name) }})
		}
	}
	return queues
}

// newCommitWriter returns nil for a strategy that does not commit.
func newCommitWriter(name string, accounts []strategyAccount) *commitWriter {
	w := &commitWriter{accounts: accounts, flush: orders.Flush{Strategy: name}, origins: make([]commitOrigin, len(accounts))}
	for _, a := range accounts {
		q := a.queueOf(name)
		if q == nil {
			return nil
		}
		w.queues = append(w.queues, q)
	}
	return w
}

// opening drops the commits that build on another state than the one that an account is about to load.
func (ss *strategies) opening(a market.Account, origin commitOrigin) {
	for _, s := range ss.all {
		if s.commits != nil && s.spec.Trades(a) && s.commits.changeOrigin(a, origin) {
			for _, q := range s.commits.queues {
				q.Clear(errRunEnded)
			}
			s.backlog.dropTransient()
			ss.outdate(a, s.name)
		}
	}
}

func (w *commitWriter) changeOrigin(a market.Account, to commitOrigin) (changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := w.indexOf(a)
	from := &w.origins[i]
	changed = w.queues[i].Unjournalled.Swap(false) || *from != to && *from != commitOrigin{}
	*from = to
	if changed {
		w.current, w.handled = false, nil
	}
	return changed
}

func (w *commitWriter) indexOf(id market.Account) int {
	return slices.IndexFunc(w.accounts, func(a strategyAccount) bool { return a.ID() == id })
}

// wake makes an order manager take its batches now. If this fails, its next tick does.
func (w *commitWriter) wake(account int) { _ = w.accounts[account].Tell(w.flush) }

// handledIn returns the value of handledKey.
func handledIn(stored commit.Entries) (handled []uint64) {
	for b := stored.Get(handledKey); len(b) >= 8; b = b[8:] {
		handled = append(handled, binary.LittleEndian.Uint64(b))
	}
	return handled
}

// resume accepts commits again, once a run has loaded what they build on.
func (w *commitWriter) resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.current = true
}

// push queues one batch for each account, and reports whether it could. With atomically, the others
// wait for the first.
func (w *commitWriter) push(batches []commit.Batch, atomically, urgent bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.current {
		return false
	}
	urgent = urgent || slices.ContainsFunc(batches, func(b commit.Batch) bool { return len(b.Requests) > 0 })
	if atomically && slices.ContainsFunc(batches[1:], hasWork) {
		w.chain(batches)
	}
	for i, b := range slices.Backward(batches) {
		if hasWork(b) {
			w.queues[i].Push(new(b))
		}
	}
	for i, q := range w.queues {
		if urgent && q.Len() > 0 { // the new batch may wait for an earlier one of any account
			w.wake(i)
		}
	}
	return true
}

func hasWork(b commit.Batch) bool {
	return len(b.Changes)+len(b.Handled)+len(b.Requests) > 0 || b.Done != nil || b.Safe != nil
}

// chain makes the batches of the other accounts wait for the commit, which also stores their
// acknowledgements.
func (w *commitWriter) chain(batches []commit.Batch) {
	first, waits, before := &batches[0], new(atomic.Bool), len(w.handled)
	waits.Store(true)
	first.Safe = func() {
		waits.Store(false)
		for i := 1; i < len(w.queues); i++ {
			w.wake(i)
		}
	}
	for i := 1; i < len(batches); i++ {
		b := &batches[i]
		b.Waits = waits
		if first.Done != nil && len(b.Requests) > 0 {
			first.Done = afterBoth(first.Done)
			b.Done = first.Done
		}
		if handled := b.Handled; len(handled) > 0 {
			w.awaitEvents(i)
			w.handled = append(w.handled, handled...)
			b.Safe = func() { w.forget(handled) }
		}
	}
	if len(w.handled) > before {
		var value []byte
		for _, fingerprint := range w.handled {
			value = binary.LittleEndian.AppendUint64(value, fingerprint)
		}
		first.Changes = append(first.Changes, commit.Entry{Key: handledKey, Value: value})
	}
}

// awaitEvents holds back the next commit until the events of another account are as safe as it will be.
// Otherwise the venue could report a fill again that the state includes.
func (w *commitWriter) awaitEvents(account int) {
	waits := new(atomic.Bool)
	waits.Store(true)
	w.queues[0].Push(&commit.Batch{Waits: waits})
	w.queues[account].Push(&commit.Batch{Barrier: true, Safe: func() {
		waits.Store(false)
		w.wake(0)
	}})
}

// afterBoth returns a function whose second call passes both errors to done.
func afterBoth(done func(error)) func(error) {
	var first atomic.Pointer[error]
	return func(err error) {
		if earlier := first.Swap(&err); earlier != nil {
			done(errors.Join(*earlier, err))
		}
	}
}

func (w *commitWriter) forget(handled []uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.handled = slices.DeleteFunc(w.handled, func(fingerprint uint64) bool { return slices.Contains(handled, fingerprint) })
}

// runLog implements commit.Log for one run of a strategy.
type runLog struct {
	s     *hostedStrategy
	alive func() error
	// review, if not nil, may change a State before the run receives it, or withhold it. It runs on the
	// goroutine of an order manager.
	review func(state *strategy.State, lost commit.Loss) (send bool)

	next     []commit.Batch // by account
	mayPlace func() error
	recalled atomic.Pointer[entries.Router] // for the latest State
	router   *entries.Router                // its value at the first write
}

// newRunLog returns nil for a strategy that does not commit.
func (s *hostedStrategy) newRunLog(alive func() error) *runLog {
	if s.commits == nil {
		return nil
	}
	s.backlog.beginRun()
	r := &runLog{s: s, alive: alive, next: make([]commit.Batch, len(s.accounts))}
	r.mayPlace = func() error {
		if r.ended() && s.exit.withdraws(s.now().Mono) {
			return actors.ErrFenced
		}
		return nil
	}
	return r
}

func (r *runLog) ended() bool { return errors.Is(r.alive(), actors.ErrFenced) }

// hold keeps a request for the next Commit or Send.
func (r *runLog) hold(a market.Account, request orders.Message) error {
	i := r.s.commits.indexOf(a)
	b := &r.next[i]
	if len(b.Requests)+r.s.commits.queues[i].Requests() >= max(maxWaitingRequests, 2*len(r.s.spec.Contracts)) {
		return actors.ErrFull
	}
	b.Requests = append(b.Requests, request)
	return nil
}

// holdOrder is hold for an order.
func (r *runLog) holdOrder(a market.Account, in risk.Intent) error {
	return r.hold(a, orders.Place{Intent: in, Alive: r.mayPlace, Submitted: r.s.sys.Mono()})
}

// The shortest hold that excuseHold makes up for, and the most that it grants an order that may add risk.
// Without that bound, an entry would outlast a pause of the whole process.
const (
	noticeableHold = time.Millisecond
	maxExcusedHold = 5 * time.Second
)

// excuseHold extends the time to live of each held order by the time for which it was held. That time
// went into the later handlers of the same message, so it must not make the order stale. An order that
// has asked for a shorter time to live keeps it.
func (r *runLog) excuseHold() {
	for i := range r.next {
		requests := r.next[i].Requests
		if len(requests) == 0 {
			continue
		}
		now := r.s.sys.Mono()
		for n, request := range requests {
			p, isOrder := request.(orders.Place)
			held := time.Duration(now - p.Submitted)
			if isOrder && held >= noticeableHold && p.Intent.TTL == r.s.plan.Orders.TTL {
				if !p.Intent.ReduceOnly && p.Intent.Type != market.Stop {
					held = min(held, maxExcusedHold)
				}
				p.Intent.TTL += held
				requests[n] = p
			}
		}
	}
}

// Commit implements commit.Log. A small commit that nothing waits for is left to the order manager's
// next tick or order, because its sync could delay that order.
func (r *runLog) Commit(changes []commit.Entry, done func(error)) {
	defer clear(r.next)
	r.excuseHold()
	size := 0
	for _, e := range changes {
		size += len(e.Value)
	}
	r.next[0].Done = done
	r.route(changes, r.next)
	pushed := r.s.backlog.commit(r.ended, func(a market.Account, fingerprint uint64) {
		b := &r.next[r.s.commits.indexOf(a)]
		b.Handled = append(b.Handled, fingerprint)
	}, func() bool { return r.s.commits.push(r.next, true, done != nil || size > journal.MaxBody) })
	if slices.ContainsFunc(r.s.commits.queues, func(q *commit.Queue) bool { return q.Len() > maxWaitingBatches }) && pushed {
		r.s.restart()
	}
	if !pushed && done != nil {
		done(errRunEnded)
	}
}

// Send implements commit.Log.
func (r *runLog) Send() {
	for i := range r.next {
		if len(r.next[i].Requests) > 0 && !r.ended() {
			r.excuseHold()
			r.s.commits.push(r.next, false, true)
			clear(r.next)
		}
	}
}

// Put implements commit.Log.
func (r *runLog) Put(changes []commit.Entry) {
	if !r.ended() {
		batches := make([]commit.Batch, len(r.next))
		r.route(changes, batches)
		r.s.commits.push(batches, true, true)
	}
}

// route divides changes among the batches of the accounts.
func (r *runLog) route(changes []commit.Entry, batches []commit.Batch) {
	if r.router == nil {
		r.router = r.recalled.Load()
	}
	if r.router == nil { // the run has no State yet
		batches[0].Changes = changes
		return
	}
	r.router.Route(changes, batches)
}

// membersReadCopies reports whether no older release can run the strategy.
func (s *hostedStrategy) membersReadCopies() bool {
	return s.risk.ReadFillTimes(s.risk.FailoverOrder(s.spec.Account))
}

// Suspend implements commit.Log, and does nothing.
func (*runLog) Suspend(string, bool) {}

// storedIn returns the events and the entries in the replies of the strategy's accounts.
func (s *hostedStrategy) storedIn(replies map[market.Account]recallReply) (events []accountEvents, parts []entries.Part) {
	for _, a := range s.accounts {
		reply := replies[a.ID()].Recalled
		events = append(events, accountEvents{a.ID(), reply.Committed})
		parts = append(parts, s.partOf(a, reply))
	}
	return events, parts
}

// complete implements stateSource.
func (r *runLog) complete(state *strategy.State, replies map[market.Account]recallReply) bool {
	if !errors.Is(r.alive(), actors.ErrNotReady) {
		return false // a late reply may precede the run's commits
	}
	s := r.s
	stored, parts := s.storedIn(replies)
	gathered, lost := entries.Gather(parts)
	state.Stored = gathered
	r.recalled.Store(entries.NewRouter(parts, gathered, s.membersReadCopies))
	s.commits.resume()
	s.backlog.reload(stored, handledIn(state.Stored))
	state.Untold = s.backlog.upTo(state.Seq)
	all := slices.Clone(state.Untold)
	if r.review != nil && !r.review(state, lost) {
		return false
	}
	s.backlog.skip(all, state.Untold)
	state.Stored = withFlattened(state.Stored, stored)
	return true
}
