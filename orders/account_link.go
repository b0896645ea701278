package orders

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

// ErrNoLine indicates that the account has no venue session, so nothing was sent.
var ErrNoLine = errors.New("orders: no venue session")

// Session timing.
const (
	logonWithin = 10 * time.Second       // minimum logon timeout
	linkEvery   = time.Second            // poll interval, in case a notification is lost
	tellEvery   = 10 * time.Millisecond  // retry interval while the manager's mailbox is full
	leastDial   = 100 * time.Millisecond // minimum delay between logons
)

// Line is an order entry session with a venue. AccountConfig.Dial creates a new one each time the
// order manager starts. Its methods must not block.
type Line interface {
	Gateway
	// Connect starts a logon, and may be called again after a disconnect. Unless it returns an
	// error, the outcome is delivered as Link messages.
	Connect() error
	// Disconnect closes the connection without a logout.
	Disconnect(why string) error
	// Logout ends the session gracefully.
	Logout() error
}

// SessionCallbacks connects a venue session to the order manager. The session uses it to deliver
// reports, get the next expected sequence number and check before each send that the order manager
// has not been stopped or replaced.
type SessionCallbacks = Ear

// Ear is the original name of [SessionCallbacks].
//
// Deprecated: Use [SessionCallbacks].
type Ear struct {
	// NextIn returns the session's first inbound sequence number that is not in the journal,
	// starting at 1.
	NextIn func(session string) uint64
	// Hand delivers a venue message without blocking. Call it in message order, from one goroutine
	// at a time. After an error, deliver nothing until the next Connect, which must request that
	// message again.
	Hand func(Inbound) error
	// Broken reports that a message could not be delivered. The session must call Broken once when
	// the Hand callback fails.
	Broken func(error)
	// Fence returns an error if the order manager has been replaced. Call it just before each send.
	Fence func() error
	// Takeover is nonzero if the session was taken over from another node. The first logon after
	// each change of this value must reset both sequence numbers to 1.
	Takeover uint64
}

// attachment identifies the order manager that a session serves.
type attachment struct {
	to     managerRef
	fence  actors.Fence
	nextIn map[string]uint64

	takeover uint64
}

// linkMessage attaches an order manager to the session or, if empty, triggers a poll.
type linkMessage struct {
	owner *attachment
	retry bool   // skip the rest of the backoff
	drop  string // why to disconnect
}

// linkState is the connection state. Both the session actor and the Line's goroutine update it.
type linkState = int32

const (
	linkDown linkState = iota
	linkDialling
	linkUp
	linkOverflowed // delivery failed, and the manager has not yet been notified
)

// link is the actor that keeps a venue session logged on.
type link struct {
	account  *Account
	dials    func(SessionCallbacks) (Line, error)
	hand     func(*attachment, Inbound) error // delivers a message to the manager
	shown    *atomic.Pointer[Line]            // publishes the current Line
	manager  *attachment
	line     Line
	state    *atomic.Int32 // each Line has its own, so an old one cannot change it
	attempt  int
	leaving  bool      // a logout was requested since the last logon
	due      time.Time // time of the next logon
	deadline time.Time // timeout of the current logon
}

// StartSession starts the actor that keeps the account's venue session logged on. The actor reports
// ready immediately, logs on once the order manager has started, and reconnects with the backoff in
// AccountConfig.Redial.
//
// [Account.Child] uses StartSession as the start function of the child named "session".
func (a *Account) StartSession(_ context.Context, b *supervision.StartContext) error {
	l := &link{account: a, dials: a.cfg.Dial, shown: &a.line, hand: (*attachment).hand}
	return l.start(b, &a.session)
}

func (s *attachment) hand(in Inbound) error {
	if r, ok := in.(*Report); ok {
		return s.to.Tell((*reportMessage)(r))
	}
	return s.to.Tell(Received{In: in})
}

func (l *link) start(b *supervision.StartContext, at *atomic.Pointer[sessionAddress]) error {
	l.state = new(atomic.Int32)
	l.shown.Store(nil)
	if _, err := supervision.Spawn(b, l, actors.WithBox(mailbox.One(64, mailbox.Reject))); err != nil {
		return err
	}
	at.Store(&sessionAddress{actors.Follow[linkMessage](b.System(), b.Path()).Tell})
	return nil
}

// StartDropCopy starts the actor that keeps the drop copy session logged on. The actor reports
// ready immediately. Each time the order manager starts, the order manager receives the drop copy's
// messages from the beginning.
//
// [Account.Child] uses StartDropCopy as the start function of the child named "copy".
func (a *Account) StartDropCopy(_ context.Context, b *supervision.StartContext) error {
	l := &link{account: a, dials: a.cfg.DropCopy, shown: &a.copyLine, hand: func(_ *attachment, in Inbound) error { return a.copies.receive(byValue(in)) }}
	return l.start(b, &a.copySession)
}

// attach binds an order manager to the session actor.
func (a *Account) attach(s attachment) error {
	to := a.session.Load()
	if to == nil {
		return fmt.Errorf("%w for account %s", ErrNoLine, a.cfg.Parts.Options.Account)
	}
	return to.Tell(linkMessage{owner: &s})
}

// RetryLogon ends the wait before the next logon attempt. It is runtime plumbing.
func (a *Account) RetryLogon() { a.tellSessions(linkMessage{retry: true}) }

// LogOut ends the venue sessions, which log on again once AccountConfig.MayLogOn allows. A second call
// closes a connection whose logout is unanswered. It is runtime plumbing.
func (a *Account) LogOut(why string) { a.tellSessions(linkMessage{drop: why}) }

func (a *Account) tellSessions(m linkMessage) {
	for _, to := range []*sessionAddress{a.session.Load(), a.copySession.Load()} {
		if to != nil {
			_ = to.Tell(m) // a session that is down has neither a connection nor a backoff
		}
	}
}

// Starting sets the poll timer.
func (l *link) Starting(c *actors.Context[linkMessage]) error {
	c.Every("look", linkEvery, linkMessage{})
	return nil
}

// Receive attaches a manager, if m has one, and polls the connection.
func (l *link) Receive(c *actors.Context[linkMessage], m linkMessage) error {
	if err := c.Fence().Check(); errors.Is(err, actors.ErrFenced) {
		return err
	}
	if m.owner != nil {
		if err := l.take(c, m.owner); err != nil {
			return err
		}
	}
	if m.drop != "" && l.line != nil {
		if l.leaving || l.line.Logout() != nil {
			l.drop(m.drop)
		}
		l.leaving = true
	}
	if m.retry && l.state.Load() == linkDown {
		l.due = time.Time{}
	}
	l.poll(c)
	return nil
}

// Stopping logs out, or just disconnects if the actor failed.
func (l *link) Stopping(_ *actors.Context[linkMessage], r actors.Reason) error {
	if l.line == nil {
		return nil
	}
	l.shown.Store(nil)
	if r.Abnormal() || l.line.Logout() != nil {
		l.drop("session ended")
	}
	return nil
}

// take creates a new Line for a manager. The Line starts at the first message missing from the
// journal, so messages in flight to the previous manager are resent.
func (l *link) take(c *actors.Context[linkMessage], s *attachment) error {
	if l.line != nil {
		l.drop("the order manager restarted")
	}
	state := new(atomic.Int32)
	self := c.Self()
	notice := func() { _ = self.Tell(linkMessage{}) } // the poll timer covers a lost notification
	line, err := l.dials(SessionCallbacks{
		NextIn: func(session string) uint64 { return max(1, s.nextIn[session]) },
		Hand: func(in Inbound) error {
			if state.Load() == linkOverflowed {
				return ErrNoLine
			}
			if err := l.hand(s, in); err != nil {
				return err
			}
			if v, ok := in.(Link); ok && linked(state, v.Event) {
				notice()
			}
			return nil
		},
		Broken: func(error) { state.Store(linkOverflowed); notice() },
		Fence:  func() error { return fenced(s.fence) }, Takeover: s.takeover,
	})
	if err != nil {
		return fmt.Errorf("orders: create venue session for %s: %w", l.account.cfg.Parts.Options.Account, err)
	}
	l.manager, l.line, l.state, l.attempt, l.due = s, line, state, 0, time.Time{}
	l.shown.Store(&line)
	return nil
}

// linked updates state for e and reports whether the session actor must poll.
func linked(state *atomic.Int32, e LinkEvent) bool {
	switch e {
	case LinkLogon:
		state.Store(linkUp)
	case LinkLogout:
		state.Store(linkDown)
		return true
	case LinkReplayed:
	}
	return false
}

// fenced returns an error only if the actor has ended. An actor that is not ready yet passes,
// because reconciliation needs status requests and cancels.
func fenced(f actors.Fence) error {
	if f.Check() == actors.ErrFenced { //nolint:errorlint // never wrapped, and errors.Is would prevent inlining
		return actors.ErrFenced
	}
	return nil
}

// poll advances the connection state machine.
func (l *link) poll(c *actors.Context[linkMessage]) {
	if l.manager == nil || fenced(l.manager.fence) != nil {
		return // wait for the next manager to attach
	}
	now := c.Now()
	switch l.state.Load() {
	case linkOverflowed:
		l.reportOverflow(c)
	case linkDialling:
		if !now.Before(l.deadline) {
			l.drop("logon timed out")
			l.state.Store(linkDown)
			l.scheduleLogon(c)
		}
	case linkDown:
		switch {
		case l.due.IsZero():
			l.dial(c)
		case !l.deadline.IsZero(): // the last connection failed or ended
			l.scheduleLogon(c)
		case !now.Before(l.due):
			l.dial(c)
		}
	case linkUp:
		l.attempt = 0
	}
}

// reportOverflow disconnects and notifies the manager, retrying until its mailbox has room.
func (l *link) reportOverflow(c *actors.Context[linkMessage]) {
	l.drop("the order manager's mailbox is full")
	if err := l.hand(l.manager, Link{Event: LinkLogout, Why: "mailbox full"}); err != nil {
		c.After("deaf", tellEvery, linkMessage{})
		return
	}
	l.state.Store(linkDown)
	l.scheduleLogon(c)
}

// dial logs on.
func (l *link) dial(c *actors.Context[linkMessage]) {
	if may := l.account.cfg.MayLogOn; may != nil && !may() {
		l.scheduleLogon(c)
		return
	}
	within := max(logonWithin, l.account.cfg.LogonTimeout+logonWithin/2)
	l.due, l.deadline, l.leaving = c.Now(), c.Now().Add(within), false
	l.state.Store(linkDialling) // set first, because the reply may arrive at once
	if err := l.line.Connect(); err != nil {
		c.Log().Warn("venue logon failed", "err", err)
		l.state.Store(linkDown)
		l.scheduleLogon(c)
		return
	}
	c.After("dial", within, linkMessage{})
}

// scheduleLogon schedules the next logon with backoff.
func (l *link) scheduleLogon(c *actors.Context[linkMessage]) {
	b := l.account.cfg.Redial
	exposed := l.account.isExposed()
	if exposed { // a stop or an exit may be waiting
		b.Cap = b.schedule().Cap / 3
	}
	if l.attempt == 0 {
		b.Base = max(b.Base, l.account.cfg.RedialSpread)
	}
	wait := max(leastDial, b.jitter(l.attempt, c.System().Rand()))
	if least := l.account.cfg.LeastRedial; least != nil && !l.deadline.IsZero() { // it has dialed
		floor := least()
		if exposed {
			floor = min(floor, b.Cap)
		}
		wait = max(wait, floor)
	}
	c.Log().Debug("venue reconnect scheduled", "attempt", l.attempt, "delay", wait)
	l.attempt++
	l.due, l.deadline = c.Now().Add(wait), time.Time{}
	c.After("dial", wait, linkMessage{})
}

// isExposed reports whether the account has a position or an open order.
func (a *Account) isExposed() bool {
	s := a.Status()
	return s.Live > 0 || slices.ContainsFunc(s.Positions, func(p Position) bool { return p.Qty != 0 })
}

func (l *link) drop(why string) { _ = l.line.Disconnect(why) } // it may be disconnected already

// fencedGateway forwards to the account's current Line, unless the calling actor has been replaced.
type fencedGateway struct {
	account *Account
	fence   actors.Fence
}

func (w *fencedGateway) line() (Line, error) {
	if err := fenced(w.fence); err != nil {
		return nil, err
	}
	l := w.account.line.Load()
	if l == nil {
		return nil, ErrNoLine
	}
	return *l, nil
}

func (w *fencedGateway) Place(p risk.Permit, n New) error { return placeWith(w, &p, &n) }

// placeWith calls to.Place. It bypasses the method of a fencedGateway, which would copy the large
// arguments again.
func placeWith(to Gateway, p *risk.Permit, n *New) (err error) {
	if w, ok := to.(*fencedGateway); ok {
		if to, err = w.line(); err != nil {
			return err
		}
	}
	return to.Place(*p, *n)
}

func (w *fencedGateway) Replace(p risk.Permit, r Replace) error {
	return w.with(func(l Line) error { return l.Replace(p, r) })
}

func (w *fencedGateway) Cancel(c Cancel) error {
	return w.with(func(l Line) error { return l.Cancel(c) })
}

func (w *fencedGateway) MassCancel(s Scope) error {
	return w.with(func(l Line) error { return l.MassCancel(s) })
}

func (w *fencedGateway) Ask(q Question) error { return w.with(func(l Line) error { return l.Ask(q) }) }

func (w *fencedGateway) with(f func(Line) error) error {
	l, err := w.line()
	if err != nil {
		return err
	}
	return f(l)
}

var _ Gateway = (*fencedGateway)(nil)
