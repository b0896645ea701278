package strategy

import (
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// stubs implements the connections of a worker's Config with nodeCalls.
type stubs struct {
	run       *workerRun
	node      *nodeCalls
	world     remoteWorld
	requests  remoteRequests
	signals   remoteSignals
	recording *recordingRelay // nil if the run is not recorded
}

func newStubs(w *workerRun, sys *actors.System) *stubs {
	return &stubs{
		run: w, node: &w.node,
		world:    remoteWorld{node: &w.node, system: sys, views: map[market.Instrument]*instrumentView{}},
		requests: remoteRequests{node: &w.node, waiting: &w.commits},
		signals:  remoteSignals{node: &w.node},
	}
}

func (s *stubs) beginMessage(in *input) {
	s.world.beginMessage(in)
	s.requests.room = in.room
}

// config returns the Config for the shell.
func (s *stubs) config(start *runStart, around *surroundings) Config {
	cfg, has, node := start.header.cfg, &start.header.has, s.node
	cfg.World = &s.world
	cfg.Commits = &s.requests
	cfg.Interest = &Interest{}
	cfg.Outside = &s.run.port
	cfg.Show = node.Show
	cfg.Intervention = node.Intervention
	cfg.Funds.Capital = node.Capital
	cfg.Pacing.Throttles = node.Throttles
	cfg.Pacing.Fee = node.Fee
	cfg.PublishWarmup = node.PublishWarmup
	setIf(has.sizeLimit, &cfg.OrderSizeLimit, s.world.sizeLimit)
	setIf(has.minValue, &cfg.MinOrderValue, s.world.minValue)
	setIf(has.exitTerms, &cfg.ExitTerms, s.world.exitTerms)
	setIf(has.actions, &cfg.Actions, s.actions)
	setIf[SignalRouter](has.signals, &cfg.Signals, &s.signals)
	setIf[backfill.Source](has.backfill, &cfg.Backfill, remoteBars{node})
	setIf[EventAcker](node.Telling != nil, &cfg.Ear, remoteAcker{node})
	if has.books {
		cfg.Books = NewBooks(cfg.Contracts)
		cfg.Books.fetch = node.Book
	}
	s.connectRoute(0, has.routes[0], &cfg.Desk, &cfg.Routing.SetExits, &cfg.Routing.StopPasses)
	for n := range cfg.Routing.Others {
		o := &cfg.Routing.Others[n]
		s.connectRoute(n+1, has.routes[n+1], &o.Desk, &o.SetExits, &o.StopPasses)
	}
	s.connectTelemetry(&cfg)
	cfg.Calls = s.callHost(around.calls)
	cfg.Children = s.childHost(around.children, start.ChildSpans)
	return cfg
}

func (s *stubs) connectRoute(
	route int, has routeConnections,
	desk *OrderRouter, setExits *func(risk.Cause, orders.Exits) error, passes *func(market.Instrument) bool,
) {
	r := remoteRoute{&s.requests, route}
	*desk = r
	setIf(has.setExits, setExits, r.setExits)
	setIf(has.stopPasses, passes, func(i market.Instrument) bool { return s.node.StopPasses(route, i) })
}

func (s *stubs) connectTelemetry(cfg *Config) {
	reports := &s.run.reports
	cfg.Events = s.node.Hooks
	cfg.Events.OutOfTurn = func(string) { reports.OutOfTurn() }
	cfg.Events.ChildLost = func(_, child string, n int) { reports.ChildLost(child, n) }
	if s.node.RegisterMeter != nil {
		cfg.Meters = &Meters{register: s.node.RegisterMeter}
	}
	if s.node.Record != nil {
		s.recording = &recordingRelay{send: s.node.Record}
		cfg.Recorder = s.recording
	}
}

func (s *stubs) actions(all bool) ([]market.CorporateAction, func()) {
	return s.node.Actions(all), s.node.ActionsDone
}

func (s *stubs) callHost(host calls.Host) *calls.Host {
	host.Ended = s.node.CallEnded
	host.Ordered = s.node.CallOrdered
	if s.node.BeginCallSpan != nil {
		host.Span = func(parent calls.Trace, name string) (calls.Trace, func(calls.Outcome)) {
			trace, span := s.node.BeginCallSpan(parent, name)
			return trace, func(outcome calls.Outcome) { s.node.EndCallSpan(span, outcome) }
		}
	}
	return &host
}

func (s *stubs) childHost(host children.Host, spans bool) *children.Host {
	reports := &s.run.reports
	if spans {
		host.Span = func(parent actors.Trace, name, child string) (actors.Trace, func(error)) {
			trace, span := reports.BeginChildSpan(parent, name, child)
			return trace, func(err error) { reports.EndChildSpan(span, err) }
		}
	}
	return &host
}

// viewLifetime is how long a worker uses what it has read of an instrument. It covers the reads for
// one order. An older gate or quote could let an order pass that the node would hold back.
const viewLifetime = int64(time.Millisecond)

// remoteWorld reads instruments from the node. It keeps nothing from one message to the next.
type remoteWorld struct {
	node   *nodeCalls
	system *actors.System
	views  map[market.Instrument]*instrumentView
	input  *input
}

func (w *remoteWorld) beginMessage(in *input) {
	w.input = in
	clear(w.views)
	if in.view.readAt != 0 {
		w.views[in.view.instrument] = &in.view
	}
}

func (w *remoteWorld) view(i market.Instrument) *instrumentView {
	v := w.views[i]
	if v == nil || w.system.Mono()-v.readAt >= viewLifetime {
		v = new(w.node.View(i))
		w.views[i] = v
	}
	return v
}

// Quote implements World.
func (w *remoteWorld) Quote(i market.Instrument) (feeds.Quote, bool) {
	v := w.view(i)
	return v.quote, v.quoted
}

// Gate implements World.
func (w *remoteWorld) Gate(i market.Instrument) Gate { return w.view(i).gate }

func (w *remoteWorld) sizeLimit(i market.Instrument) (market.Qty, bool) {
	v := w.view(i)
	return v.sizeLimit, v.limited
}

func (w *remoteWorld) minValue(i market.Instrument) market.Notional { return w.view(i).minValue }
func (w *remoteWorld) exitTerms(i market.Instrument) ExitTerms      { return w.view(i).terms }

// FeedDelay implements run.DelayedQuotes.
func (w *remoteWorld) FeedDelay(feed int, mono int64, event market.Timestamp) time.Duration {
	if m := &w.input.message; m.hasTick() && feed == int(m.feed) && mono == m.quote.Mono && event == m.quote.Event {
		return w.input.delay
	}
	return w.node.FeedDelay(feed, mono, event)
}

// SilentAt implements run.SilentQuotes.
func (w *remoteWorld) SilentAt(mono int64) []market.Instrument { return w.node.SilentAt(mono) }

// remoteRequests implements commit.Log, and counts the requests that the node holds for it.
type remoteRequests struct {
	node    *nodeCalls
	waiting *numbered[func(error)]
	room    []int // see input.room
	holding bool  // a request has been made since the last Commit or Send
}

// reserve counts a request, and reports whether the node is known to have room for it.
func (r *remoteRequests) reserve(route int) bool {
	r.holding = true
	if route >= len(r.room) {
		return false
	}
	r.room[route]--
	return r.room[route] >= 0
}

func (r *remoteRequests) Commit(changes []commit.Entry, done func(error)) {
	var number uint64
	if done != nil {
		number = r.waiting.add(done)
	}
	r.holding = false
	r.node.Commit(changes, number)
}

func (r *remoteRequests) Send() {
	if !r.holding {
		r.node.SendNothing()
		return
	}
	r.holding = false
	r.node.Send()
}

// HoldCancel takes room in every account, as a cancel of all orders does.
func (r *remoteRequests) HoldCancel() {
	r.holding = true
	for route := range r.room {
		r.reserve(route)
	}
	r.node.HoldCancel()
}

func (r *remoteRequests) Put(changes []commit.Entry)       { r.node.Put(changes) }
func (r *remoteRequests) Suspend(why string, discard bool) { r.node.Suspend(why, discard) }

// remoteRoute implements OrderRouter.
type remoteRoute struct {
	requests *remoteRequests
	route    int
}

func (r remoteRoute) Place(in risk.Intent) error {
	if !r.requests.reserve(r.route) {
		return r.requests.node.Place(r.route, in)
	}
	r.requests.node.HoldOrder(r.route, in)
	return nil
}

func (r remoteRoute) setExits(entry risk.Cause, to orders.Exits) error {
	r.requests.reserve(r.route)
	return r.requests.node.SetExits(r.route, entry, to)
}

func (r remoteRoute) Cancel(_ string, cause risk.Cause) error {
	return r.requests.node.Cancel(r.route, cause)
}

func (r remoteRoute) CancelAll(string) error { return r.requests.node.CancelAll(r.route) }

func (r remoteRoute) Attach(_ string, epoch uint64) error {
	return r.requests.node.Attach(r.route, epoch)
}

// remoteAcker implements EventAcker.
type remoteAcker struct{ node *nodeCalls }

func (a remoteAcker) Telling(n uint64) { a.node.Telling(n) }
func (a remoteAcker) Heard(n uint64)   { a.node.Heard(n) }

// Told is never called, because the commits of a worker acknowledge its events.
func (remoteAcker) Told(uint64) {}

// remoteBars implements backfill.Source and backfill.Monitor.
type remoteBars struct{ node *nodeCalls }

func (b remoteBars) Load(requests []backfill.Request)  { b.node.LoadBars(requests) }
func (b remoteBars) Result() ([]backfill.Series, bool) { return b.node.LoadedBars() }
func (b remoteBars) Overdue() bool                     { return b.node.BarsAreOverdue() }

// remoteSignals implements SignalRouter, pastRouter and datedRouter.
type remoteSignals struct {
	node   *nodeCalls
	past   bool
	handle func(Signal) error // the argument of Next
	delay  time.Duration      // of the signal being handled
}

func (s *remoteSignals) IncludePast()                { s.past = true }
func (s *remoteSignals) Subscribe(topics []string)   { s.node.Subscribe(topics, s.past) }
func (s *remoteSignals) Publish(topic, data string)  { s.PublishAt(topic, data, time.Time{}, 0) }
func (s *remoteSignals) Queued() int                 { return s.node.QueuedSignals() }
func (s *remoteSignals) CurrentDelay() time.Duration { return s.delay }

func (s *remoteSignals) PublishAt(topic, data string, at time.Time, delay time.Duration) {
	s.node.Publish(topic, data, at, delay)
}

func (s *remoteSignals) Next(handle func(Signal) error) error {
	s.handle = handle
	return s.node.NextSignal()
}

func (s *remoteSignals) deliver(x Signal, delay time.Duration) error {
	s.delay = delay
	return s.handle(x)
}
