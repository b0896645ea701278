package backtest

import (
	"cmp"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// LooseEnds is what a run skipped, assumed or left unfinished.
type LooseEnds struct {
	OpenOrders []OpenOrder     // oldest first
	Targets    []OpenTarget    // in the order of the strategies' exits
	Missed     []MissedTargets // oldest first
	Ended      []EndedSymbol   // oldest first
	Skipped    []BarCases      // see sim.BarDoubts
	Assumed    []BarCases
	Limited    []BarCases
	OneSided   []OneSided
}

// OpenOrder is an order that was still working at the end of the data.
type OpenOrder struct {
	Instrument  market.Instrument
	Strategy    string
	Order       market.ClOrdID
	Side        market.Side
	Qty         market.Qty   // unfilled
	Price, Stop market.Price // 0 if it has none
	Placed      market.Timestamp
}

// OpenTarget is a strategy's last target in an instrument, which it never reached.
type OpenTarget struct {
	Instrument       market.Instrument
	Strategy         string
	Target, Position market.Qty
}

// MissedTargets counts the targets of a strategy in one instrument that ended unreached for the same
// reason before the end of the data.
type MissedTargets struct {
	Strategy string
	Count    int
	First    strategy.TargetStatus
	At       market.Timestamp // when the first ended
}

type missedKey struct {
	strategy, reason string
	instrument       market.Instrument
}

// BarCases counts the bars of one instrument that were too coarse or too small for a fill.
type BarCases struct {
	Instrument market.Instrument
	sim.BarCount
}

// OneSided counts the handler calls of a strategy that asked to buy one instrument and sell another,
// and got orders on only one side.
type OneSided struct {
	Strategy string
	Count    int
	Reason   string // of the first refusal or reject
}

// openOrders returns the orders that are working now.
func (t *tally) openOrders() []OpenOrder {
	return slices.SortedFunc(t.open.values(), func(a, b OpenOrder) int {
		return cmp.Or(cmp.Compare(a.Placed, b.Placed), cmp.Compare(a.Order, b.Order))
	})
}

func (t *tally) unreached(name string, i market.Instrument, target, position market.Qty) {
	if t.stopping {
		t.summary.Loose.Targets = append(t.summary.Loose.Targets, OpenTarget{i, name, target, position})
	}
}

func (t *tally) target(name string, s strategy.TargetStatus) {
	if s.State != strategy.TargetUnreached || t.stopping {
		return
	}
	all, key := &t.summary.Loose.Missed, missedKey{name, s.Reason, s.Instrument}
	if _, seen := t.missed[key]; !seen {
		t.missed[key] = len(*all)
		*all = append(*all, MissedTargets{Strategy: name, First: s, At: t.now()})
	}
	(*all)[t.missed[key]].Count++
}

// noteLooseEnds adds what the venues know to a result.
func (h *historyChannel) noteLooseEnds(r *Result) {
	for n := range h.series {
		s := &h.series[n]
		i := s.instrument
		if !i.Valid() {
			continue
		}
		doubts := s.venue.Doubts(i)
		if doubts.Skipped.N > 0 {
			r.Loose.Skipped = append(r.Loose.Skipped, BarCases{i, doubts.Skipped})
		}
		if doubts.Assumed.N > 0 {
			r.Loose.Assumed = append(r.Loose.Assumed, BarCases{i, doubts.Assumed})
		}
		if doubts.Limited.N > 0 {
			r.Loose.Limited = append(r.Loose.Limited, BarCases{i, doubts.Limited})
		}
	}
}

// legs follows the orders of one handler call in several instruments.
type legs struct {
	pending  int
	accepted [market.Sell + 1]bool
	refused  [market.Sell + 1]string // the first reason
}

// callOf returns the key that the orders of one handler call share: theirs without the index.
func callOf(k intentKey) intentKey {
	clear(k.cause[len(k.cause)-2:])
	return k
}

// noteLeg is called with each new order, before it becomes t.last.
func (t *tally) noteLeg(in *risk.Intent) {
	previous := t.lastInstrument
	t.lastInstrument = in.Instrument
	call := callOf(intentKey{in.Strategy, in.Cause})
	if call != callOf(t.last) {
		return
	}
	switch l := t.legs[call]; {
	case l != nil:
		l.pending++
	case previous != in.Instrument && t.pending.has(t.last):
		t.legs[call] = &legs{pending: 2}
	}
}

// legEnded takes the outcome of an order. reason is empty if the venue accepted it.
func (t *tally) legEnded(key intentKey, side market.Side, reason string) {
	if len(t.legs) == 0 || !side.Valid() {
		return
	}
	call := callOf(key)
	l := t.legs[call]
	if l == nil {
		return
	}
	l.accepted[side], l.refused[side] = l.accepted[side] || reason == "", cmp.Or(l.refused[side], reason)
	if l.pending--; l.pending > 0 {
		return
	}
	delete(t.legs, call)
	for _, side := range [...]market.Side{market.Buy, market.Sell} {
		if l.refused[side] == "" || l.accepted[side] || !l.accepted[side.Opposite()] {
			continue
		}
		all := &t.summary.Loose.OneSided
		n := slices.IndexFunc(*all, func(o OneSided) bool { return o.Strategy == key.strategy })
		if n < 0 {
			n, *all = len(*all), append(*all, OneSided{Strategy: key.strategy, Reason: l.refused[side]})
		}
		(*all)[n].Count++
	}
}

// noteIgnored adds notices for the settings and the data that a run with a node config file does not
// use. instruments is indexed by series.
func (d *Data) noteIgnored(r *runner, instruments []market.Instrument) {
	f := r.settings.Config
	if f == nil {
		return
	}
	note := func(text string) { r.result.Notices = append(r.result.Notices, text) }
	ignored := []string{"the collar on market orders and targets"}
	if r.plan.Risk.Controls.MaxAge == neverStale {
		ignored = append(ignored, "risk.controls.price.max_age")
	}
	if len(f.Node.Feeds) > 0 {
		ignored = append(ignored, "feeds")
	}
	for _, v := range r.plan.Venues {
		if v.Driver != nil {
			ignored = append(ignored, "the price bands and request limits of venue "+string(v.Venue))
		}
	}
	note("these settings of the node file do not apply to this data: " + strings.Join(ignored, ", "))
	if d.source.Tick != 0 || d.source.Lot != 0 {
		note("--tick and --lot are ignored, because the node file's instruments set both")
	}
	listed := map[market.Instrument]bool{}
	for _, c := range r.plan.Contracts {
		listed[c.Instrument] = true
	}
	if unlisted := slices.DeleteFunc(slices.Clone(instruments), func(i market.Instrument) bool { return !i.Valid() || listed[i] }); len(unlisted) > 0 {
		note("the data of " + r.names(unlisted) + " is not used; add each to instruments in the node file")
	}
}
