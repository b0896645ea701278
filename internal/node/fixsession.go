package node

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/orders"
	ordersfix "github.com/failshut/failshut/orders/fix"
	"github.com/failshut/failshut/supervision"
)

// The children of an account that speak FIX, each ahead of the one that logs on by it: the session, and the drop copy's link.
const (
	wireChild     = "fix"
	copyWireChild = "copy_fix"
)

var errNoWire = errors.New("the FIX engine of the account does not run")

// fixSession is the FIX session of an account over all incarnations of its child. The engine is made at the first of them, when the journal is
// open: that says which message numbers are free.
type fixSession struct {
	a      *Account
	name   string // of the child
	sender string // our CompID
	engine atomic.Pointer[ordersfix.Engine]
}

// dial is the Dial of the account.
func (s *fixSession) dial(ear orders.Ear) (orders.Line, error) {
	e := s.engine.Load()
	if e == nil {
		return nil, errNoWire
	}
	return e.Dial(ear)
}

func (s *fixSession) start(ctx context.Context, b *supervision.Birth) error {
	if s.engine.Load() == nil {
		e, err := ordersfix.NewEngine(s.config(b.Log()))
		if err != nil {
			return s.a.n.failed(err)
		}
		s.engine.Store(e)
	}
	life, err := s.engine.Load().Begin()
	if err != nil {
		return err
	}
	for _, turn := range []func(context.Context) error{alwaysRun(ctx, life.Outward), life.Inward, life.Send} {
		b.Run(func(ctx context.Context, _ actors.Outside) error { return turn(ctx) })
	}
	return nil
}

// alwaysRun returns a function that calls run. If ctx ends first, run is called with the ended ctx
// instead, so that it releases its resources. A child that is stopped right after its start never
// begins its Run functions, and would otherwise leave its FIX engine running.
func alwaysRun(ctx context.Context, run func(context.Context) error) func(context.Context) error {
	claim := context.AfterFunc(ctx, func() { _ = run(ctx) })
	return func(runCtx context.Context) error {
		if !claim() {
			return ctx.Err()
		}
		return run(runCtx)
	}
}

// config is the account's session as the node file says.
func (s *fixSession) config(log *slog.Logger) ordersfix.Config {
	n, p := s.a.n, s.a.plan
	c := ordersfix.DefaultConfig()
	c.Addr, c.Sender, c.Target, c.Node, c.Venue = p.Addr, s.sender, p.Target, n.plan.Node, n.plan.Venue
	c.Version, c.Heartbeat, c.LogonWithin = n.plan.Version, n.plan.Link.Heartbeat, n.plan.Link.LogonTimeout
	c.WriteStuck, c.MaxAge = n.plan.Orders.WriteStuck, n.plan.Orders.TTL
	c.Username, c.Password, c.TLS = n.plan.Link.Username, n.plan.FIX.Password, n.plan.FIX.TLS
	c.ResetOnLogon, c.ResetSchedule = n.plan.Link.Reset.OnLogon, n.plan.FIX.Schedule
	c.NextOut, c.Out = n.numbers.first(), n.numbers.used
	c.Now, c.Log = n.Now, log
	return c
}

// child is the engine's place in the account's tree. Its turns wait for sockets, so nothing watches them: the session has timers.
func (s *fixSession) child() supervision.Child {
	c := supervision.DefaultChild(s.name, s.start)
	times := s.a.n.plan.Supervision
	c.Backoff = BackoffOf(times.Groups.Account.Backoff)
	return timed(c, times.Shutdown.Session, 0)
}

// started returns the engine, or nil if s is nil or has never started.
func (s *fixSession) started() *ordersfix.Engine {
	if s == nil {
		return nil
	}
	return s.engine.Load()
}
