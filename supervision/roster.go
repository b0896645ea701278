package supervision

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

// Roster starts and stops a changing set of supervised children, such as one subtree per account.
// It runs under the same supervisor as they do and reports ready immediately, so they never delay
// the tree's startup. Once that supervisor has started, the Roster requests all the children at
// once. Their restart type is Temporary, so their failures do not count toward the supervisor's
// restart limit or affect siblings.
//
// The Roster retries failed starts and restarts failed children after a backoff. If a running child
// fails [RosterOptions.GiveUps] times in the period [RosterOptions.Within], it leaves the child
// stopped and calls Events.GaveUp. If the Roster itself restarts, it starts missing children and
// stops those that are no longer wanted.
type Roster struct {
	o     RosterOptions
	tell  atomic.Pointer[func(rosterMsg) error] // sends to the Roster's actor
	names atomic.Pointer[[]string]              // children that may be running; survives a Roster restart
	down  atomic.Pointer[[]Entry]
}

// RosterOptions configures a [Roster], which starts and stops a changing set of supervised
// children.
type RosterOptions struct {
	// Children returns the children that should be running. The Roster's actor calls it at startup
	// and after each Look, so it must not block. Each child's Restart is overridden with Temporary.
	Children func() []Child
	Backoff  Backoff       // retry delay; default 1 s to 30 s, reset after 1 min
	GiveUps  int           // failures after which a child stays stopped; default 3
	Within   time.Duration // window in which failures are counted; default 10 min
	// Persist, if set, is called before the Roster gives up on a child. If it returns true, the child
	// is restarted after its backoff instead. It must not block.
	Persist func(name string) bool
	// BackoffOf, if set, returns the retry delay of one child. The zero value selects Backoff. It must
	// not block.
	BackoffOf func(name string) Backoff
}

// NewRoster returns a [Roster], which starts and stops a changing set of supervised children. Use
// RosterChild to add it to a supervisor.
func NewRoster(o RosterOptions) *Roster {
	if o.Backoff == (Backoff{}) {
		o.Backoff = Backoff{Base: time.Second, Cap: 30 * time.Second, Reset: time.Minute}
	}
	o.GiveUps = cmp.Or(o.GiveUps, 3)
	o.Within = cmp.Or(o.Within, 10*time.Minute)
	return &Roster{o: o}
}

// RosterChild returns a permanent child named "roster" that runs r. Add it to the supervisor whose
// dynamic children r should manage.
func RosterChild(r *Roster) Child {
	c := DefaultChild(rosterName, r.Start)
	c.Drain = false // A stopping roster must start no more children.
	return c
}

const rosterName = "roster"

// rosterMsg is a message to the Roster's actor.
type rosterMsg struct {
	kind   rosterMsgKind
	name   string
	answer Answer
	reason Reason
}

type rosterMsgKind uint8

const (
	msgReconcile rosterMsgKind = iota + 1 // reconcile the wanted and the running children
	msgAnswered                           // StartChild has replied
	msgRetry                              // a backoff has expired
	msgExited                             // a child has exited
	msgBusy                               // the tree had no room for a TerminateChild
	msgTerminate                          // it is time to repeat that call
)

// Start spawns the actor that manages r's dynamic children. It is the [StartFunc] that
// [RosterChild] uses.
func (r *Roster) Start(_ context.Context, b *StartContext) error {
	a := &rosterActor{
		r: r, tree: b.Tree(), parent: b.Above(), self: actors.Follow[rosterMsg](b.System(), b.Path()),
		m: childSet{backoff: r.o.Backoff, backoffOf: r.o.BackoffOf, giveUps: r.o.GiveUps, within: r.o.Within, persist: r.o.Persist},
	}
	if names := r.names.Load(); names != nil {
		a.m.inherit(*names)
	}
	r.tell.Store(new(a.self.Tell))
	_, err := Spawn(b, a, actors.WithLane(func(n rosterMsg) mailbox.Lane {
		if n.kind == msgReconcile {
			return mailbox.Control
		}
		return mailbox.Reports
	}))
	if err != nil {
		return err
	}
	WhenUp(b, rosterMsg{kind: msgReconcile})
	return nil
}

// Look asks the Roster to refresh its set of children: it calls RosterOptions.Children again,
// starts the missing children and stops the unwanted ones. Look returns an error if the request
// cannot be sent. A Roster that is not running refreshes when it next starts.
func (r *Roster) Look() error {
	tell := r.tell.Load()
	if tell == nil {
		return actors.ErrUnknown
	}
	return (*tell)(rosterMsg{kind: msgReconcile})
}

// Down returns the children that have failed and are missing from the tree's [Snapshot]. Their
// Status is [Restarting] during a backoff, and [Stopped] once the Roster has given up. Down is safe
// for concurrent use.
func (r *Roster) Down() []Entry {
	if down := r.down.Load(); down != nil {
		return slices.Clone(*down)
	}
	return nil
}

const terminateAgainAfter = 100 * time.Millisecond

// rosterActor performs the actions that a childSet requests.
type rosterActor struct {
	r      *Roster
	tree   *Tree
	parent string
	self   actors.Address[rosterMsg]
	m      childSet
}

// Receive applies a message to the childSet and performs the resulting actions.
func (a *rosterActor) Receive(c *actors.Context[rosterMsg], n rosterMsg) error {
	now, draw := c.Now(), a.tree.draw()
	var todo []rosterAction
	switch n.kind {
	case msgReconcile:
		todo = a.m.reconcile(a.r.o.Children())
		names := a.m.names()
		a.r.names.Store(&names)
	case msgAnswered:
		todo = a.m.answered(n.name, n.answer, now, draw)
	case msgRetry:
		todo = a.m.due(n.name)
	case msgExited:
		todo = a.m.exited(n.name, n.reason, now, draw)
	case msgBusy:
		c.After("terminate/"+n.name, terminateAgainAfter, rosterMsg{kind: msgTerminate, name: n.name})
	case msgTerminate:
		todo = a.m.terminateAgain(n.name)
	}
	a.r.down.Store(new(a.m.down(a.parent)))
	for _, e := range todo {
		a.run(c, e)
	}
	return nil
}

// run performs one action. Replies are addressed by name, so they reach the Roster even after it
// restarts.
func (a *rosterActor) run(c *actors.Context[rosterMsg], e rosterAction) {
	name := e.child.Name
	gone := func(r Reason) { a.send(rosterMsg{kind: msgExited, name: name, reason: r}) }
	switch e.do {
	case actionStart:
		answered := func(ans Answer) { a.send(rosterMsg{kind: msgAnswered, name: name, answer: ans}) }
		a.tree.StartChild(a.parent, e.child, answered, gone)
	case actionTerminate:
		a.tree.TerminateChild(a.parent, name, func(ans Answer) {
			if ans.Word == "busy" {
				a.send(rosterMsg{kind: msgBusy, name: name})
			} else {
				gone(ShutdownEnd)
			}
		})
	case actionRetry:
		c.After(name, e.delay, rosterMsg{kind: msgRetry, name: name})
	case actionGiveUp:
		a.tree.log().Error("child failed too often and will not be restarted",
			"actor", string(c.Name()), "epoch", uint64(c.Epoch()), "child", join(a.parent, name), "times", e.times)
		if gaveUp := a.tree.o.Events.GaveUp; gaveUp != nil {
			a.tree.post(func() { gaveUp(join(a.parent, name), e.times) })
		}
	}
}

// send delivers n to the Roster. Errors are ignored because a Roster that is down reconciles when
// it restarts.
func (a *rosterActor) send(n rosterMsg) { _ = a.self.Tell(n) }
