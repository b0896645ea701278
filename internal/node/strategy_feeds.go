package node

import (
	"fmt"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// Subscribers returns the strategies' subscriptions to the feed with the given index.
type Subscribers func(feed uint8) ([]feeds.Subscriber, error)

func (ss *strategies) subscribers(feed uint8) (out []feeds.Subscriber, _ error) {
	ss.shared.feeds = max(ss.shared.feeds, int(feed)+1)
	for _, s := range ss.all {
		contracts, reads := s.carried(feed)
		if !reads {
			continue
		}
		sub, err := s.subscriber(feed, contracts)
		if err != nil {
			return nil, err
		}
		out = append(out, sub)
	}
	return out, nil
}

// carried returns the strategy's contracts with the zero Contract in place of each one that the
// feed does not carry, and reports whether the strategy reads the feed.
func (s *hostedStrategy) carried(feed uint8) (out []market.Contract, reads bool) {
	if len(s.plan.Feeds) <= 1 {
		return s.spec.Contracts, true
	}
	out = make([]market.Contract, len(s.spec.Contracts))
	for i, c := range s.spec.Contracts {
		if s.plan.Feeds[feed].Carries(c.Instrument) {
			out[i], reads = c, true
		}
	}
	return out, reads
}

// subscriber returns a strategy's subscription to the given feed.
func (s *hostedStrategy) subscriber(feed uint8, contracts []market.Contract) (feeds.Subscriber, error) {
	user, err := s.spec.Fresh()
	if err != nil {
		return feeds.Subscriber{}, fmt.Errorf("strategy %s: %w", s.name, err)
	}
	needs := strategy.NeedsOf(user)
	needs.Interest, needs.Books, needs.MidBars = &s.interest, s.books, s.spec.Bars.Mid
	var kinds feeds.Kinds
	if needs.Quotes || needs.Bars && needs.MidBars {
		kinds |= feeds.Quotes
	}
	if needs.Trades || needs.Bars {
		kinds |= feeds.Trades
	}
	if needs.Depths {
		kinds |= feeds.Depths | feeds.Quotes // quotes indicate how much of the book is known
	}
	var instruments []market.Instrument
	for _, c := range contracts {
		if c.Instrument.Valid() {
			instruments = append(instruments, c.Instrument)
		}
	}
	to := actors.Follow[strategy.Message](s.sys, s.actor)
	sink := strategy.Inlet(to, feed, contracts, needs)
	if s.hooks.Delivered != nil {
		sink = both{s.hooks.Delivered, sink}
	}
	if s.spec.NoFeeds {
		sink = feeds.Discard{}
	}
	return feeds.Subscriber{Name: s.id, Kinds: kinds, Instruments: instruments, Sink: sink}, nil
}

// bookRequester returns a function that requests the current books for a strategy, or nil if
// Env.Show is nil.
func (s *hostedStrategy) bookRequester() func() error {
	if s.env.Show == nil {
		return nil
	}
	return func() error { return s.env.Show(s.id) }
}

// both forwards market events to two sinks in order.
type both struct{ first, second feeds.Sink }

// Quote forwards to both sinks.
func (b both) Quote(q feeds.Quote) { b.first.Quote(q); b.second.Quote(q) }

// Depth forwards to both sinks.
func (b both) Depth(d feeds.Depth) { b.first.Depth(d); b.second.Depth(d) }

// Trade forwards to both sinks.
func (b both) Trade(t feeds.Trade) { b.first.Trade(t); b.second.Trade(t) }

// Bar forwards to both sinks.
func (b both) Bar(x feeds.Bar) { feeds.SendBar(b.first, x); feeds.SendBar(b.second, x) }

// State forwards to both sinks.
func (b both) State(s feeds.StateChange) { b.first.State(s); b.second.State(s) }

// Status forwards to both sinks.
func (b both) Status(c feeds.StatusChange) {
	feeds.SendStatus(b.first, c)
	feeds.SendStatus(b.second, c)
}

// marketView gives a strategy read access to quotes and gate states.
type marketView struct{ s *hostedStrategy }

// Quote returns the latest quote for i.
func (w marketView) Quote(i market.Instrument) (feeds.Quote, bool) { return w.s.host.quote(i) }

// Gate returns the strategy's gate state for i.
func (w marketView) Gate(i market.Instrument) strategy.Gate { return w.s.gateOf(i, w.s.now()) }
