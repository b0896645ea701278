package feeds

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/failshut/failshut/market"
)

// Kinds selects the market data events that a Subscriber receives. The zero value selects none.
// State changes are always delivered.
type Kinds uint8

// The kinds of events.
const (
	Quotes Kinds = 1 << iota
	Depths
	Trades
	AllKinds = Quotes | Depths | Trades
)

// Subscriber is a consumer of a market data feed. It receives the selected Kinds of events for its
// Instruments, and every state change of those instruments and of the feed as a whole. Its Sink
// must not block. A Sink that drops events must count them and notify its own consumer.
type Subscriber struct {
	Name        string
	Kinds       Kinds
	Instruments []market.Instrument // empty means all
	Sink        Sink
}

// Fanout is a [Sink] that distributes market data events to subscribers. It calls each matching
// subscriber synchronously, in the order given to [NewFanout]. It is not safe for concurrent use.
type Fanout struct {
	subscriptions []*subscription
	provers       []*subscription
	routes        routes
	last          market.Instrument
	lastRoute     *route         // of last; nil before the first event
	guard         *deliveryGuard // nil unless a Service runs the feed
}

// subscription is the state of a subscriber that is shared across restarts of the feed.
type subscription struct {
	Subscriber
	prover Prover // Sink, if it implements Prover
	number int
	busy   atomic.Bool // a call to Sink is in progress
}

// route lists the subscribers of an instrument by event kind.
type route struct{ quotes, depths, trades, states []*subscription }

// routes holds the route of every instrument. It is immutable.
type routes struct {
	named  map[market.Instrument]*route // of the instruments that a subscriber lists
	others *route
}

// NewFanout returns a Fanout to the subscribers. The error lists every missing or duplicate name,
// nil Sink and invalid instrument.
func NewFanout(subscribers ...Subscriber) (*Fanout, error) {
	f := &Fanout{}
	names := map[string]bool{}
	var errs []error
	for n, s := range subscribers {
		switch {
		case s.Name == "":
			errs = append(errs, fmt.Errorf("feeds: subscriber %d has no name", n))
		case names[s.Name]:
			errs = append(errs, fmt.Errorf("feeds: duplicate subscriber name %q", s.Name))
		}
		names[s.Name] = true
		if s.Sink == nil {
			errs = append(errs, fmt.Errorf("feeds: subscriber %q has no sink to deliver market data to", s.Name))
		}
		for _, i := range s.Instruments {
			if !i.Valid() {
				errs = append(errs, fmt.Errorf("feeds: subscriber %q lists an invalid instrument", s.Name))
			}
		}
		prover, _ := s.Sink.(Prover)
		f.subscriptions = append(f.subscriptions, &subscription{Subscriber: s, prover: prover, number: n})
	}
	f.findProvers()
	f.routes = planRoutes(f.subscriptions)
	return f, errors.Join(errs...)
}

func (f *Fanout) findProvers() {
	for _, s := range f.subscriptions {
		if s.prover != nil {
			f.provers = append(f.provers, s)
		}
	}
}

// Quote passes q to the matching subscribers.
func (f *Fanout) Quote(q Quote) {
	for _, s := range f.route(q.Instrument).quotes {
		if f.enter(s) {
			s.Sink.Quote(q)
			f.leave()
		}
	}
}

// Depth passes d to the matching subscribers.
func (f *Fanout) Depth(d Depth) {
	for _, s := range f.route(d.Instrument).depths {
		if f.enter(s) {
			s.Sink.Depth(d)
			f.leave()
		}
	}
}

// Trade passes t to the matching subscribers.
func (f *Fanout) Trade(t Trade) {
	for _, s := range f.route(t.Instrument).trades {
		if f.enter(s) {
			s.Sink.Trade(t)
			f.leave()
		}
	}
}

// State forwards the state change c to the subscribers of its instrument, or to all subscribers if
// it applies to the whole feed.
func (f *Fanout) State(c StateChange) {
	to := f.subscriptions
	if c.Instrument.Valid() {
		to = f.route(c.Instrument).states
	}
	for _, s := range to {
		if f.enter(s) {
			s.Sink.State(c)
			f.leave()
		}
	}
}

// Status forwards the trading status change c to those subscribers of its instrument that implement
// [StatusSink].
func (f *Fanout) Status(c StatusChange) {
	for _, s := range f.route(c.Instrument).states {
		if f.enter(s) {
			SendStatus(s.Sink, c)
			f.leave()
		}
	}
}

// Proven notifies the subscribers that implement [Prover] that all live books were up to date at
// monotonic time mono.
func (f *Fanout) Proven(mono int64) {
	for _, s := range f.provers {
		if f.enter(s) {
			s.prover.Proven(mono)
			f.leave()
		}
	}
}

// ProvenBook notifies the subscribers that implement [Prover] that the book of i was up to date at
// monotonic time mono.
func (f *Fanout) ProvenBook(i market.Instrument, mono int64) {
	for _, s := range f.provers {
		if f.enter(s) {
			s.prover.ProvenBook(i, mono)
			f.leave()
		}
	}
}

// route returns the subscribers of i.
func (f *Fanout) route(i market.Instrument) *route {
	if f.lastRoute == nil || f.last != i {
		f.last, f.lastRoute = i, cmp.Or(f.routes.named[i], f.routes.others)
	}
	return f.lastRoute
}

func planRoutes(subscriptions []*subscription) routes {
	all := routes{named: map[market.Instrument]*route{}, others: &route{}}
	for _, s := range subscriptions {
		for _, i := range s.Instruments {
			if all.named[i] == nil {
				all.named[i] = &route{}
			}
		}
	}
	for _, s := range subscriptions {
		for _, i := range s.Instruments {
			all.named[i].add(s)
		}
		if len(s.Instruments) == 0 {
			all.others.add(s)
			for _, r := range all.named {
				r.add(s)
			}
		}
	}
	return all
}

// add appends s, unless it has listed the instrument twice.
func (r *route) add(s *subscription) {
	if n := len(r.states); n > 0 && r.states[n-1] == s {
		return
	}
	r.states = append(r.states, s)
	if s.Kinds&Quotes != 0 {
		r.quotes = append(r.quotes, s)
	}
	if s.Kinds&Depths != 0 {
		r.depths = append(r.depths, s)
	}
	if s.Kinds&Trades != 0 {
		r.trades = append(r.trades, s)
	}
}

// only returns a Sink that delivers to the named subscriber alone, applying its usual filters.
func (f *Fanout) only(name string) (Sink, bool) {
	for _, s := range f.subscriptions {
		if s.Name == name {
			return f.onlyTo(s), true
		}
	}
	return nil, false
}

func (f *Fanout) onlyTo(s *subscription) *Fanout {
	if f.guard != nil {
		f.guard.skipped[s.number] = false
	}
	listed := &route{}
	listed.add(s)
	only := routes{others: listed}
	if len(s.Instruments) > 0 {
		only = routes{named: make(map[market.Instrument]*route, len(s.Instruments)), others: &route{}}
		for _, i := range s.Instruments {
			only.named[i] = listed
		}
	}
	return &Fanout{subscriptions: []*subscription{s}, routes: only, guard: f.guard}
}
