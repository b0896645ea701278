package hosting

import (
	"errors"
	"slices"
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

// runLog implements commit.Log for one run of a strategy. It holds the run's requests until they
// can follow a commit.
type runLog struct {
	s     *hostedStrategy
	alive func() error
	// review, if not nil, may change a State before the run receives it, or withhold it. It runs on the
	// goroutine of an order manager.
	review func(state *strategy.State, lost commit.Loss) (send bool)

	next        []commit.Batch // by account
	mayPlace    func() error
	holdsCancel bool                           // see HoldCancel
	recalled    atomic.Pointer[entries.Router] // for the latest State
	router      *entries.Router                // its value at the first write
}

// newRunLog returns nil for a strategy that does not commit.
func (s *hostedStrategy) newRunLog(alive func() error) *runLog {
	if s.commits == nil {
		return nil
	}
	s.backlog.beginRun()
	s.uncommitted.Store(true)
	r := &runLog{s: s, alive: alive, next: make([]commit.Batch, len(s.accounts))}
	// A committed order outlives its run, because the saved state counts on it. It is refused only
	// if the exit policy would cancel it anyway.
	r.mayPlace = func() error {
		if r.ended() && s.exit.mustCancel(s.Now().Mono) {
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
	if r.roomAt(i) <= 0 {
		return actors.ErrFull
	}
	r.next[i].Requests = append(r.next[i].Requests, request)
	return nil
}

// HoldCancel implements commit.Log.
func (r *runLog) HoldCancel() { r.holdsCancel = true }

// takeCancelHold reports whether the current cancel must be held. A nil runLog holds nothing.
func (r *runLog) takeCancelHold() bool {
	if r == nil || !r.holdsCancel {
		return false
	}
	r.holdsCancel = false
	return true
}

// Room implements commit.RoomOf.
func (r *runLog) Room(account string) int {
	return r.roomAt(r.s.commits.indexOf(market.Account(account)))
}

// roomAt returns how many more requests the account with the given index can hold.
func (r *runLog) roomAt(i int) int {
	return max(maxWaitingRequests, 2*len(r.s.spec.Contracts)) - len(r.next[i].Requests) - r.s.commits.queues[i].Requests()
}

// holdOrder is hold for an order.
func (r *runLog) holdOrder(a market.Account, in risk.Intent) error {
	return r.hold(a, orders.Place{Intent: in, Alive: r.mayPlace, Submitted: r.s.System.Mono()})
}

// The shortest delay that extendTTL compensates for, and the most that it adds for an order that
// may increase risk. Without that bound, an entry would outlast a pause of the whole process.
const (
	minTTLExtension      = time.Millisecond
	maxEntryTTLExtension = 5 * time.Second
)

// extendTTL extends the time to live of each held order by the time for which it was held. That
// time was spent in later handlers of the same message, so it must not make the order stale. An
// order with a time to live of its own keeps it.
func (r *runLog) extendTTL() {
	for i := range r.next {
		requests := r.next[i].Requests
		if len(requests) == 0 {
			continue
		}
		now := r.s.System.Mono()
		for n, request := range requests {
			p, isOrder := request.(orders.Place)
			held := time.Duration(now - p.Submitted)
			if isOrder && held >= minTTLExtension && p.Intent.TTL == r.s.Plan.Orders.TTL {
				if !p.Intent.ReduceOnly && p.Intent.Type != market.Stop {
					held = min(held, maxEntryTTLExtension)
				}
				p.Intent.TTL += held
				requests[n] = p
			}
		}
	}
}

// Commit implements commit.Log. A small commit that nothing waits for is left to the order
// manager's next tick or order, because its sync could delay that order.
func (r *runLog) Commit(changes []commit.Entry, done func(error)) {
	defer clear(r.next)
	r.s.uncommitted.Store(false)
	r.extendTTL()
	size := 0
	for _, e := range changes {
		size += len(e.Value)
	}
	r.next[0].Done = done
	r.route(changes, r.next)
	// Add the acknowledgements to their accounts' batches, and queue the batches, under one lock.
	pushed := r.s.backlog.commit(r.ended, func(a market.Account, fingerprint uint64) {
		b := &r.next[r.s.commits.indexOf(a)]
		b.Handled = append(b.Handled, fingerprint)
	}, func() bool { return r.s.commits.push(r.next, true, done != nil || size > journal.MaxBody) })
	// A commit cannot be dropped, so a restart is the only way to bound the queue.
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
			r.extendTTL()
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

// membersReadCopies reports whether every node that could run the strategy has a release that reads
// the copies of entries in its other accounts.
func (s *hostedStrategy) membersReadCopies() bool {
	return s.Risk.ReadFillTimes(s.Risk.FailoverOrder(s.spec.Account))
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
	// The review may remove events from the state. The next commit must still acknowledge them.
	all := slices.Clone(state.Untold)
	if r.review != nil && !r.review(state, lost) {
		return false
	}
	s.backlog.skip(all, state.Untold)
	state.Stored = withFlattened(state.Stored, stored)
	return true
}
