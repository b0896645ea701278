package hosting

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/failshut/failshut/internal/node/charts"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// maxRecallRounds bounds the retries of one recall. The strategy then starts another.
const maxRecallRounds = 16

// recall collects a strategy's orders and positions from its accounts. The managers reply at
// different times, so an account that had an event after its reply is asked again. The result
// therefore includes exactly the events up to one number.
type recall struct {
	*eventStream
	run      stateSource // nil if the strategy does not commit
	accounts []Account
	charts   *charts.Store
	replies  map[market.Account]recallReply // guarded by mu, like rounds
	rounds   int
	causes   bool // the replies are to list the idempotency keys

	completed *atomic.Uint64 // recalls of the strategy's incarnation
	before    uint64         // its value when this one began
}

// stateSource adds what a strategy has stored to the State of a run.
type stateSource interface {
	// complete adds the entries and the unhandled events to state, and reports whether to send it.
	complete(state *strategy.State, replies map[market.Account]recallReply) bool
}

// newRecall returns a recall for the run that reads stream. completed counts that run's recalls.
func (s *hostedStrategy) newRecall(stream *eventStream, completed *atomic.Uint64) *recall {
	return &recall{
		eventStream: stream, accounts: s.accounts, charts: s.charts, replies: map[market.Account]recallReply{},
		causes: len(s.accounts) > 1, completed: completed, before: completed.Load(),
	}
}

// answered reports whether another recall has completed since r began. A strategy repeats its
// request while it waits, and its first orders would queue behind the replies.
func (r *recall) answered() bool { return r.completed.Load() != r.before }

type recallReply struct {
	orders.Recalled
	count uint64 // events before the reply
}

// ask sends the request to the accounts. Each order manager replies on its own goroutine.
func (r *recall) ask(accounts ...Account) (err error) {
	for _, a := range accounts {
		err = errors.Join(err, a.Tell(orders.Recall{
			Strategy: r.backlog.name, Causes: r.causes, Committed: r.run != nil, Answered: r.answered,
			Reply: func(reply orders.Recalled) {
				_ = r.ask(r.collect(a.ID(), reply)...) // the strategy attaches again if this fails
			},
		}))
	}
	return err
}

// collect adds a reply and returns the accounts to ask again. It sends the strategy its state once
// all replies are current.
func (r *recall) collect(from market.Account, reply orders.Recalled) (outdated []Account) {
	r.mu.Lock()
	defer r.mu.Unlock()
	// Ask again, this time for the idempotency keys too.
	if !r.causes && mayRepeatAnExit(&reply) {
		r.causes = true
		return r.accounts
	}
	r.replies[from] = recallReply{reply, r.count}
	if len(r.replies) < len(r.accounts) {
		return nil
	}
	// All accounts have replied. A reply is outdated if its account has sent an event since.
	*r.latest.Of(r.sender) = r.count
	for _, a := range r.accounts {
		if *r.latest.Of(a.ID()) > r.replies[a.ID()].count {
			delete(r.replies, a.ID())
			outdated = append(outdated, a)
		}
	}
	if len(outdated) == 0 {
		r.completed.Add(1)
		if state := r.state(); r.run == nil || r.run.complete(&state, r.replies) {
			r.charts.Restore(state.Brackets)
			_ = r.to.Tell(strategy.Restored(state)) // the strategy asks again if this is lost
		}
	}
	if r.rounds++; r.rounds == maxRecallRounds {
		return nil
	}
	return outdated
}

// mayRepeatAnExit reports whether the strategy has a position, and stored bars or an exit that was on its
// way. It then needs the idempotency keys that it has used, because the order manager may never see the
// key of a repeated exit. They are not requested otherwise, since the order manager does nothing else
// while it reads the strategy's retained orders.
func mayRepeatAnExit(reply *orders.Recalled) bool {
	stored := reply.Committed.Entries
	holds := slices.ContainsFunc(reply.Positions, func(p orders.Position) bool { return p.Qty != 0 })
	hasBars := slices.ContainsFunc(stored.Under(commit.Bars), func(e commit.Entry) bool { return e.Key != commit.BarCursor })
	return holds && (hasBars || stored.Get(commit.SentExits) != nil)
}

// state merges the replies. The caller must hold mu.
func (r *recall) state() strategy.State {
	out := strategy.State{Seq: r.count, Untold: r.backlog.upTo(r.count), Placed: map[strategy.Decision]market.Account{}}
	r.splits = nil
	for _, a := range r.accounts {
		reply := r.replies[a.ID()]
		r.splits = append(r.splits, reply.Splits...)
		out.Brackets, out.Stocks = append(out.Brackets, reply.Brackets...), append(out.Stocks, reply.Stocks...)
		for _, e := range reply.Executions {
			out.Executions = append(out.Executions, strategy.Execution(e))
		}
		for n := range reply.Orders {
			out.Working = append(out.Working, workingOf(&reply.Orders[n]))
		}
		for _, cause := range reply.Causes {
			out.Placed[strategy.DecisionOf(cause)] = a.ID()
		}
	}
	return out
}

// workingOf describes an open order to its strategy.
func workingOf(o *orders.OrderState) strategy.Working {
	w := strategy.Working{
		Order: o.ID, Decision: strategy.DecisionOf(o.Cause), Instrument: o.Instrument, Side: o.Side, Qty: o.Total,
		Leaves: o.Leaves, Price: o.Limit, StopPrice: o.Trigger, Unknown: o.Status == orders.StatusUnknown, Closing: o.Closing,
	}
	for _, p := range o.Pending {
		if p.Kind == 'R' {
			w.Replacing++
		}
	}
	return w
}
