package hosting

import (
	"errors"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/slab"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// routes returns a route for each account of the strategy.
func (s *hostedStrategy) routes(alive func() error, run *runLog) (out []strategy.Route) {
	for _, a := range s.accounts {
		var router strategy.OrderRouter = &orderRouter{s, a, alive, run, new(atomic.Uint64), nil}
		if s.hooks.WrapOrders != nil {
			router = s.hooks.WrapOrders(s.name, router)
		}
		route := a.Route(s.name, router, alive)
		if run != nil {
			route.SetExits = func(entry risk.Cause, to orders.Exits) error {
				return run.hold(a.ID(), orders.SetExits{Strategy: s.name, Entry: entry, Exits: to})
			}
		}
		out = append(out, route)
	}
	return out
}

// routingOf converts routes to a strategy.Routing, which has the first route in its own fields.
func (s *hostedStrategy) routingOf(routes []strategy.Route) strategy.Routing {
	first := routes[0]
	return strategy.Routing{
		Replace: first.Replace, SetExits: first.SetExits, TIFs: first.TIFs, Others: routes[1:], Unpriced: s.Plan.Risk.Controls.MarketUnpriced,
		NoWashTrades: first.NoWashTrades, NoReversal: first.NoReversal, StopPasses: first.StopPasses,
	}
}

// orderRouter sends a strategy's orders and cancels to the order manager of one account. CancelAll
// and Attach cover all accounts of the strategy.
type orderRouter struct {
	s *hostedStrategy
	a Account
	// alive returns an error once the strategy's incarnation is fenced, so that its late orders are
	// refused.
	alive   func() error
	run     *runLog        // nil if the strategy does not commit
	recalls *atomic.Uint64 // how many of this incarnation have completed
	places  slab.Slab[orders.Place]
}

// Place submits an order intent.
func (d *orderRouter) Place(in risk.Intent) error {
	if f := d.s.hooks.Intent; f != nil {
		f(in)
	}
	if in.Bounds.WhileRunning && !d.s.Backtest {
		d.s.keptExits.noteQuote(in.Instrument)
	}
	if d.run != nil {
		return d.run.holdOrder(d.a.ID(), in)
	}
	if d.s.Backtest { // it has no dumps that name the message's type
		p := d.places.Next()
		p.Intent = in
		p.Alive, p.Submitted = d.alive, d.s.Tracer.Mono()
		return d.a.Tell(p)
	}
	return d.a.Tell(orders.Place{Intent: in, Alive: d.alive, Submitted: d.s.Tracer.Mono()})
}

// Cancel requests cancellation of the order identified by cause.
func (d *orderRouter) Cancel(name string, cause risk.Cause) error {
	held := d.run.takeCancelHold()
	if !d.a.Granted() || d.s.leaving.Load() {
		return nil // it is stopping here, and continues on another node
	}
	if d.fenced() {
		return actors.ErrFenced
	}
	cancel := orders.CancelOrder{Strategy: name, Cause: cause}
	if held {
		return d.run.hold(d.a.ID(), cancel)
	}
	return d.a.Tell(cancel)
}

// CancelAll requests cancellation of all the strategy's orders.
func (d *orderRouter) CancelAll(name string) error {
	held := d.run.takeCancelHold()
	if d.fenced() {
		return actors.ErrFenced
	}
	err := d.s.cancelOrders(held)
	if held && !d.s.movedAway() {
		for _, a := range d.s.accounts {
			err = errors.Join(err, d.run.hold(a.ID(), orders.CancelAll{Scope: orders.Scope{Strategy: name}, Why: "strategy"}))
		}
	}
	return err
}

// fenced reports whether the run has ended. A hung handler that returns must not cancel a stop,
// because it can no longer send the order that was to follow.
func (d *orderRouter) fenced() bool { return errors.Is(d.alive(), actors.ErrFenced) }

func (s *hostedStrategy) cancelOrders(keepStops bool) error {
	return s.cancelFor("strategy", keepStops)
}

// cancelFor cancels the strategy's orders in all its accounts, unless they move to another node.
func (s *hostedStrategy) cancelFor(why string, keepStops bool) (err error) {
	if s.movedAway() {
		return nil
	}
	for _, a := range s.accounts {
		err = errors.Join(err, a.Tell(orders.CancelAll{Scope: orders.Scope{Strategy: s.name}, Why: why, KeepStops: keepStops}))
	}
	return err
}

// Attach asks the order managers to send the strategy its orders and positions. Orders of a
// previous run are cancelled first, unless they are protective stops or kept exits, or the exit
// policy keeps them.
func (d *orderRouter) Attach(_ string, epoch uint64) error {
	if epoch > 1 && d.s.exit.mustCancel(d.s.Now().Mono) {
		if err := d.s.cancelOrders(true); err != nil {
			return err
		}
	}
	if err := d.s.exportState(); err != nil {
		return err
	}
	r := d.s.newRecall(&d.s.stream, d.recalls)
	if d.run != nil {
		r.run = d.run
	}
	return r.ask(r.accounts...)
}
