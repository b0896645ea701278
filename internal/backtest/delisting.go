package backtest

import (
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// EndedSymbol is an instrument that had a position or an order when its data ended before the others'.
type EndedSymbol struct {
	Instrument market.Instrument
	Last       market.Timestamp // start of its last bar, or time of its last trade or quote
	Position   market.Qty       // that was closed at the last price
}

// actionDelisting marks the end of a series among the actions that a run plays.
const actionDelisting history.ActionStatus = "delisting"

// delistings returns an action for each series that ends a weekday or a bar before the run does.
// traded is indexed by series.
func (d *Data) delistings(r *runner, traded []bool) (out []*history.Action) {
	var end market.Timestamp
	for n, y := range d.summary.Symbols {
		if traded[n] {
			end = max(end, min(y.End, r.result.End))
		}
	}
	for n, y := range d.summary.Symbols {
		if traded[n] && end.Time().Sub(afterWeekend(y.End.Time())) >= max(24*time.Hour, y.Interval) {
			out = append(out, &history.Action{Symbol: y.Symbol, Series: n, Time: y.End + 1, Status: actionDelisting})
		}
	}
	return out
}

// afterWeekend moves t on by whole days until the day that follows it is a weekday.
func afterWeekend(t time.Time) time.Time {
	for slices.Contains([]time.Weekday{time.Saturday, time.Sunday}, t.Add(12*time.Hour).UTC().Weekday()) {
		t = t.Add(24 * time.Hour)
	}
	return t
}

// delist closes the positions of a series at its last price, and ends its trading at the venue.
func (h *historyChannel) delist(s *series) {
	r := h.run
	ended := EndedSymbol{Instrument: s.instrument, Last: s.quote.Recv}
	if start := r.follower.barStart[s.contract]; start != noTime {
		ended.Last = start
	}
	price, at := s.lastPrice(), len(r.result.Loose.Ended)
	affected := r.tally.hasOrderIn(s.instrument)
	err := r.node.Delist(s.instrument, price, func(account market.Account, held []orders.Entitlement) {
		var closed market.Qty
		for _, e := range held {
			closed += e.Fraction
		}
		h.payForRemainder(s, closed, price)
		s.venue.Delist(r.now(), account, s.instrument, -closed)
		if ended.Position += closed; affected || len(held) > 0 {
			affected = true
			r.result.Loose.Ended = append(r.result.Loose.Ended[:at], ended)
		}
	})
	if err != nil {
		h.ended, h.failed = true, fmt.Errorf("close the position in %s at the end of its data: %w", s.instrument.Symbol(), err)
	}
}

// lastPrice returns the last close or trade, or the middle of a later quote.
func (s *series) lastPrice() market.Price {
	if s.unquoted {
		return s.quote.Last
	}
	return s.marked
}

func (t *tally) hasOrderIn(i market.Instrument) bool {
	for o := range t.open.values() {
		if o.Instrument == i {
			return true
		}
	}
	return false
}
