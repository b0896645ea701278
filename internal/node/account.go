package node

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/resilience"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

const (
	sessionChild = "session"
	modeHorizon  = "horizon" // orders leave ahead of the disk
)

func sessionName(a market.Account) actors.Name { return ActorPath(VenuesPath, string(a), sessionChild) }

// Account is one venue account of the node over all incarnations of its parts.
type Account struct {
	*orders.Account
	n       *Node
	plan    nodeplan.AccountPlan
	breaker atomic.Uint32 // state of the one before questions to the venue
	fix     *fixSession   // nil where order entry is in the process
	copy    *fixSession   // likewise, of the drop copy
	dial    inProcess
	copies  inProcess
}

func newAccount(n *Node, p nodeplan.AccountPlan) (*Account, error) {
	gate := n.Desk.Gate(p.Account)
	if gate == nil {
		return nil, fmt.Errorf("account %s has no entitlement, want one: its gate would not exist", p.Account)
	}
	a := &Account{n: n, plan: p}
	a.breaker.Store(uint32(resilience.BreakerClosed))
	dial, witness := a.dialled(&a.dial, p.Session), a.dialled(&a.copies, p.Copy)
	if n.wired() {
		a.fix, a.copy = &fixSession{a: a, name: wireChild, sender: p.Session}, &fixSession{a: a, name: copyWireChild, sender: p.Copy}
		dial, witness = a.fix.dial, a.copy.dial
	}
	if p.Copy == "" {
		a.copy, witness = nil, nil
	}
	o, events := n.plan.Orders, a.events()
	events.Positions, events.Adjusted = a.positionsChecked, a.adjusted
	account, err := orders.NewAccount(orders.AccountConfig{
		Parts: orders.Parts{
			Options: n.optionsOf(p.Account), Gate: gate, Listener: a.told, Risk: n.tellRisk, Events: events,
			Closed: a.closed, TTL: o.TTL, AnswerAfter: o.AnswerAfter, QuietAfter: o.QuietAfter,
			RetainIDs: o.RetainIDs, Calendar: n.plan.Calendar,
			CancelOnDisconnect: n.plan.CancelsCut, Block: ahead(o), ShortQueue: n.plan.NearLimit.Queue, ShortWait: n.plan.NearLimit.Wait,
			SelfTrade: n.plan.SelfTrade, BreakAfter: n.plan.BreakAfter, Heir: a.heir,
			PositionsEvery: o.PositionCheck, CancelRate: n.plan.Rate.Cancels, QuestionRate: n.plan.Rate.Questions,
		},
		Journal: n.openJournal, Takeover: a.takeover, MayLogOn: a.mayLogOn, Opened: a.opened, Dial: dial, DropCopy: witness,
		AskAgain: orders.Backoff{Base: o.AskAgain.Base, Cap: o.AskAgain.Cap},
		Redial:   orders.Backoff{Base: n.plan.Link.Connect.Base, Cap: n.plan.Link.Connect.Cap},

		RedialSpread: n.plan.Link.Connect.Spread, LogonTimeout: n.plan.Link.LogonTimeout,
	})
	a.Account = account
	return a, err
}

// moreCapacity has an account try what waits for capacity. An owner that does not take it tries by itself in a moment.
func (n *Node) moreCapacity(name market.Account) {
	for _, a := range n.OwnedAccounts() {
		if a.plan.Account == name {
			_ = a.Tell(orders.Capacity{})
		}
	}
}

// inProcess is a session of order entry in the process. Its first line is made when the journal is open.
type inProcess struct {
	once sync.Once
	dial func(orders.Ear) (orders.Line, error)
}

// dialled makes lines of in-process order entry: the counterpart of a FIX initiator, with the same numbers and faults. The
// first number lies above all that an earlier life of this journal can have used; the venue fills the gap.
func (a *Account) dialled(s *inProcess, session string) func(orders.Ear) (orders.Line, error) {
	return func(ear orders.Ear) (orders.Line, error) {
		s.once.Do(func() {
			s.dial = sim.Dial(sim.GatewayConfig{
				Port: a.n.world.Port, Session: sim.SessionID(session), Node: a.n.plan.Node, Venue: a.n.plan.Venue, Now: a.n.Now,
				NextOut: uint64(a.n.JournalEpoch()-min(1, a.n.JournalEpoch()))<<32 + 1,
			})
		})
		return s.dial(ear)
	}
}

// wired reports whether accounts reach their venue over a wire.
func (n *Node) wired() bool { return n.world.Port == nil }

// closed lists what may not work now: the whole account by its effective mode, what latches of narrower scopes hold CLOSED, and
// strategies that are down and keep nothing.
func (a *Account) closed(now risk.Reading) []risk.Scope {
	if mode, _ := a.n.Desk.Mode(a.plan.Account, now); mode == risk.Closed {
		return []risk.Scope{risk.AccountScope(a.plan.Account)}
	}
	out := a.n.withdrawn(a.plan.Account, now)
	for _, l := range a.n.Desk.Latches() {
		if l.Mode == risk.Closed {
			out = append(out, l.Scope)
		}
	}
	return out
}

// ahead is how many names an owner sets aside at once: none where orders wait for the disk.
func ahead(o config.Orders) int {
	if o.Mode != modeHorizon {
		return 0
	}
	return o.Block
}

func blockUnknown(word string) orders.BlockUnknown {
	switch word {
	case "account":
		return orders.BlockAccount
	case "none":
		return orders.BlockNone
	}
	return orders.BlockInstrument
}

// openJournal gives an owner the log that the journal's child has opened.
func (n *Node) openJournal() (orders.Log, iter.Seq2[journal.Record, error]) {
	log := n.OpenedJournal()
	if log == nil {
		return nil, nil
	}
	return log, log.Replay()
}

// accountChildren are the supervisors that the roster of venues adds, with the times of the configuration.
func (n *Node) accountChildren() []supervision.Child {
	s := n.plan.Supervision
	var out []supervision.Child
	for _, a := range n.all {
		c := a.Child()
		c.Sub.Intensity, c.Sub.Period = s.Groups.Account.Intensity, s.Groups.Account.Period
		for i := range c.Sub.Children {
			part := &c.Sub.Children[i]
			part.Backoff = BackoffOf(s.Groups.Account.Backoff)
			switch part.Name {
			case sessionChild, "copy":
				*part = timed(*part, s.Shutdown.Session, s.Watchdogs.Session)
			case "orders":
				*part = timed(*part, s.Shutdown.Orders, s.Watchdogs.Orders)
			case "reconciler":
				*part = timed(*part, s.Shutdown.Reconciler, s.Watchdogs.Reconciler)
			}
		}
		if a.fix != nil {
			c.Sub.Children = append([]supervision.Child{a.fix.child()}, c.Sub.Children...)
		}
		if a.copy != nil {
			c.Sub.Children = slices.Insert(c.Sub.Children, len(c.Sub.Children)-1, a.copy.child())
		}
		out = append(out, c)
	}
	return out
}

// opened tells the account's strategies that a new owner speaks: what the last one knew and did not tell is missed, so who
// is up starts again from the journal, and who is not takes no state that the last one gave.
func (a *Account) opened(epoch uint64) {
	if epoch > 1 {
		a.reload()
	}
}

// positionsChecked logs a change in the result of the position check.
func (a *Account) positionsChecked(c orders.PositionCheck) {
	log := a.n.log.With("event", "positions", "account", a.plan.Account, "code", string(c.State))
	for _, p := range c.Mismatches {
		log.Error("position differs from the venue's", "instrument", p.Instrument.String(), "own", p.Own.String(), "venue", p.Venue.String())
	}
	if len(c.Mismatches) == 0 {
		log.Info("position check", "why", c.Why)
	}
	a.n.stirred()
}

// adjusted restarts the strategies that a split affects: their positions and prices are in old units.
func (a *Account) adjusted(v orders.Adjustment) {
	if v.NewShares == 0 {
		return
	}
	affected := func(c market.Contract) bool { return c.Instrument == v.Instrument }
	for _, s := range a.n.plan.Strategies {
		if s.Account != a.plan.Account || len(s.Contracts) > 0 && !slices.ContainsFunc(s.Contracts, affected) {
			continue
		}
		// A requested restart is not a failure and does not count towards the restart intensity.
		tree, sup := a.n.Tree(), string(ActorPath(StrategiesPath, s.Name))
		tree.TerminateChild(sup, strategyChild, func(answer supervision.Answer) {
			if answer.Word == "busy" { // it must not keep running on the old position
				a.n.restart(s.Name)
				return
			}
			tree.RestartChild(sup, strategyChild, nil)
		})
	}
}

// reload restarts the account's strategies from the journal.
func (a *Account) reload() {
	for _, s := range a.n.plan.Strategies {
		if s.Account != a.plan.Account {
			continue
		}
		err := actors.Follow[strategy.Message](a.n.sys, StrategyActor(s.Name)).Tell(strategy.Missed(a.n.told[s.Name].Add(1)))
		if errors.Is(err, actors.ErrFull) {
			a.n.restart(s.Name)
		}
	}
}

// restart ends the present incarnation of a strategy; its supervisor starts the next.
func (n *Node) restart(name string) {
	_ = n.sys.StopActor(StrategyActor(name), 0) // none lives: the next one starts from the journal anyway
}
