package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/node/childspec"
	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/orders"
	ordersfix "github.com/failshut/failshut/orders/fix"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues"
)

// Names of an account's FIX engine children, for order entry and drop copy. Each starts before the
// actor that logs on through it.
const (
	wireChild     = "fix"
	copyWireChild = "copy_fix"
)

var errNoWire = errors.New("the account's FIX engine is not running")

// fixConnector connects an account over FIX.
type fixConnector struct {
	connectorDefaults
	entry    *fixSession
	dropCopy *fixSession // nil if there is none
}

func newFIXConnector(a *Account) *fixConnector {
	c := &fixConnector{entry: &fixSession{a: a, name: wireChild, sender: a.plan.Session}}
	if a.plan.Copy != "" {
		c.dropCopy = &fixSession{a: a, name: copyWireChild, sender: a.plan.Copy}
	}
	return c
}

func (c *fixConnector) configure(cfg *orders.AccountConfig) error {
	a := c.entry.a
	cfg.Dial = c.entry.dial
	if c.dropCopy != nil {
		cfg.DropCopy = c.dropCopy.dial
	}
	cfg.MayLogOn = func() bool {
		e := c.entry.started()
		return (e == nil || e.InHours()) && a.mayLogOn()
	}
	if a.venue.Rules.Fence == venues.FenceOperator { // a previous owner may still be logged on
		cfg.Parts.Trip = a.tripOnForeignOrder
	}
	return nil
}

func (c *fixConnector) children() (first, beforeDropCopy []supervision.Child) {
	if c.dropCopy != nil {
		beforeDropCopy = append(beforeDropCopy, c.dropCopy.child())
	}
	return []supervision.Child{c.entry.child()}, beforeDropCopy
}

// warnings explains each session that cannot log on or recover, and the orders that need an operator.
func (c *fixConnector) warnings() (out []string) {
	account := c.entry.a.plan.Account
	args := advice.Args{"account": string(account)}
	warn := func(e *ordersfix.Engine, ofSequence string) {
		if e == nil {
			return
		}
		problem := e.Problem()
		cause := problem
		if strings.Contains(problem, "sequence-reset.md") {
			cause = ofSequence
		}
		if problem != "" {
			text := fmt.Sprintf("account %s, FIX session %s: %s", account, e.Session(), problem)
			out = append(out, advice.Attach(text, advice.For(advice.SessionLost, cause, args)))
		}
	}
	warn(c.entry.started(), advice.Sequence)
	warn(c.dropCopy.started(), advice.DropCopySequence)
	if s := c.entry.a.Status(); s.Heir && !s.ListWhole && s.Session == "reconciling" {
		out = append(out, fmt.Sprintf("account %s: the takeover waits for a mass status; if the venue has none, set dialect.mass_status to false", s.Account))
	}
	if warning, _ := c.entry.a.OppositeTickets(); warning != "" {
		out = append(out, warning)
	}
	if ids := c.entry.a.Status().Unsettled; len(ids) > 0 {
		text := fmt.Sprintf("account %s: the venue has no order status requests, and no cancel has settled these UNKNOWN orders, "+
			"which may have filled: %q (%d in all)", account, ids[:min(len(ids), 10)], len(ids))
		out = append(out, advice.Warning(advice.UnsettledOrders, text, args))
	}
	return out
}

func (*fixConnector) reservesNumbers() bool { return true }

// checkIDFormats returns an error if an account could send no order from a journal with the given epoch.
func checkIDFormats(accounts []*Account, epoch uint32) error {
	for _, a := range accounts {
		if err := a.venue.FIX.Dialect.CheckEpoch(epoch); err != nil {
			return fmt.Errorf("account %s: %w", a.plan.Account, err)
		}
	}
	return nil
}

// fixSessions returns the account's FIX sessions for order entry and drop copy, as far as it has them.
func (a *Account) fixSessions() []*fixSession {
	c, ok := a.connector.(*fixConnector)
	switch {
	case !ok:
		return nil
	case c.dropCopy == nil:
		return []*fixSession{c.entry}
	}
	return []*fixSession{c.entry, c.dropCopy}
}

// fixEngine returns the engine of the FIX session with the given child name, or nil if none has started.
func (a *Account) fixEngine(name string) *ordersfix.Engine {
	for _, s := range a.fixSessions() {
		if s.name == name {
			return s.started()
		}
	}
	return nil
}

// fixSession is an account's FIX session and survives restarts of its child. The engine is created
// at the first start, because the initial sequence number comes from the open journal.
type fixSession struct {
	a      *Account
	name   string // child name
	sender string // our CompID
	engine atomic.Pointer[ordersfix.Engine]
	spare  atomic.Pointer[ordersfix.Spare] // set while this node is a standby
}

// dial implements orders.AccountConfig.Dial.
func (s *fixSession) dial(callbacks orders.SessionCallbacks) (orders.Line, error) {
	e := s.engine.Load()
	if e == nil {
		return nil, errNoWire
	}
	line, err := e.Dial(callbacks)
	if f := s.a.n.hooks.Sending; f != nil && err == nil {
		line = observedLine{line, f}
	}
	return line, err
}

// observedLine calls Hooks.Sending before each new order.
type observedLine struct {
	orders.Line
	sending func()
}

// Place implements orders.Gateway.
func (l observedLine) Place(p risk.Permit, n orders.New) error {
	l.sending()
	return l.Line.Place(p, n)
}

func (s *fixSession) start(ctx context.Context, b *supervision.StartContext) error {
	life, err := s.begin(b.Log())
	if err != nil {
		return err
	}
	for _, turn := range []func(context.Context) error{alwaysRun(ctx, life.Outward), life.Inward, life.Send} {
		b.Run(func(ctx context.Context, _ actors.Outside) error { return turn(ctx) })
	}
	return nil
}

// alwaysRun returns a function that calls run. If ctx ends first, run is called with the ended ctx
// instead, so that it stops the FIX engine even if the child's Run functions never begin.
func alwaysRun(ctx context.Context, run func(context.Context) error) func(context.Context) error {
	claim := context.AfterFunc(ctx, func() { _ = run(ctx) })
	return func(runCtx context.Context) error {
		if !claim() {
			return ctx.Err()
		}
		return run(runCtx)
	}
}

// config builds the session's settings from the plan.
func (s *fixSession) config(log *slog.Logger) ordersfix.Config {
	n, p, v, f := s.a.n, s.a.plan, s.a.venue, s.a.venue.FIX
	c := ordersfix.DefaultConfig()
	c.Addr, c.Sender, c.Target, c.Node, c.Venue = p.Addr, s.sender, p.Target, f.SenderSub, v.Venue
	c.Version, c.Heartbeat, c.LogonWithin = v.Dialect.Version, v.Link.Heartbeat, v.Link.LogonTimeout
	c.WriteStuck, c.MaxAge = n.plan.Orders.WriteStuck, n.plan.Orders.TTL
	c.Username, c.Password, c.TLS, c.Secrets, c.Sign = f.Username, f.Password, f.TLS, f.Secrets, f.Sign
	c.TargetSubID, c.Tags, c.Symbols, c.InHours, c.Fees = f.TargetSub, f.Tags, f.Symbols, f.InHours, v.Fees
	c.Dialect = f.Dialect
	c.ResetOnLogon, c.ResetSchedule = v.Link.Reset.OnLogon, v.FIX.Schedule
	c.EmptyMassStatus = v.Dialect.EmptyMassStatus
	c.NextOut, c.Out = n.numbers.first(), n.numbers.used
	c.LastMove, c.NoMassStatus, c.NoResend = s.a.lastMove, !v.Dialect.MassStatus, !v.Dialect.Resend
	c.Now, c.Log = n.Now, log
	return c
}

// child returns the engine's child spec. It has no watchdog, because it blocks on sockets and the
// session has its own timeouts.
func (s *fixSession) child() supervision.Child {
	c := supervision.DefaultChild(s.name, s.start)
	times := s.a.n.plan.Supervision
	c.Backoff = childspec.Backoff(times.Groups.Account.Backoff)
	return childspec.WithTimeouts(c, times.Shutdown.Session, 0)
}

// started returns the engine, or nil if s is nil or has never started.
func (s *fixSession) started() *ordersfix.Engine {
	if s == nil {
		return nil
	}
	return s.engine.Load()
}

// standBy drops the engine, whose numbers predate the owner's, and prepares one for a takeover.
func (s *fixSession) standBy() {
	if s.engine.Store(nil); s.spare.Load() != nil {
		return
	}
	// Without a spare, the takeover starts an engine itself and reports the error.
	if spare, err := ordersfix.NewSpare(s.config(s.a.n.log.With("actor", ActorPath(VenuesPath, string(s.a.plan.Account), s.name)))); err == nil {
		s.spare.Store(spare)
	}
}

// begin starts a run of the session's engine, which it creates if there is none.
func (s *fixSession) begin(log *slog.Logger) (life *ordersfix.Life, err error) {
	n, e := s.a.n, s.engine.Load()
	if e != nil {
		return e.Begin()
	}
	defer n.numbers.used(n.numbers.first()) // after a takeover, this node has not reserved it
	if spare := s.spare.Swap(nil); spare != nil {
		e, life = spare.Use(n.numbers.first())
		s.engine.Store(e)
		return life, nil
	}
	if e, err = ordersfix.NewEngine(s.config(log)); err != nil {
		return nil, n.failed(err)
	}
	s.engine.Store(e)
	return e.Begin()
}

// closeSpares stops the engines that no takeover has used.
func (n *Node) closeSpares() {
	for _, r := range n.replicas {
		for _, s := range r.a.fixSessions() {
			if spare := s.spare.Swap(nil); spare != nil {
				spare.Close()
			}
		}
	}
}
