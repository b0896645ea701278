package notify

import (
	"context"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/market"
)

const (
	// summaryAfter lets the members record the last fills and prices of a day.
	summaryAfter = time.Minute
	// summaryTries is how often an incomplete history is queried, as during a failover, before the
	// summary goes out as it is. The tries are tradesRetry apart.
	summaryTries   = 5
	summaryTimeout = time.Minute
	maxMissedDays  = 1000
)

// summaryOutbox sends the summary of each trading day that has ended. It stores no content, because
// any node can query the day.
type summaryOutbox struct {
	store    *stream
	receiver string
	source   tradeSource

	tries   int
	triedAt time.Time
}

// summaryRecord is the state of a summaryOutbox.
type summaryRecord struct {
	Through market.Timestamp `json:"through,omitempty"` // the end of the last day that was claimed
	Tally   tally            `json:"tally,omitzero"`
}

func (o *summaryOutbox) key() string { return summaryKey + o.receiver }

// collect makes the current day the first one, for a new receiver or after a clock that was far ahead.
func (o *summaryOutbox) collect(ctx context.Context, now time.Time) error {
	return edit(ctx, o.store, o.key(), func(r *summaryRecord) {
		if r.Through == 0 || r.Through > market.StampOf(now.Add(24*time.Hour)) {
			r.Through = o.source.dayStart(market.StampOf(now))
		}
	})
}

func (o *summaryOutbox) claim(ctx context.Context, blank message) (m *message, err error) {
	blank.ID += "-summary"
	blank.Incident = "DailySummary"
	end := o.source.dayStart(market.StampOf(blank.At.Add(-summaryAfter)))
	isDue := func(r *summaryRecord) bool { return r.Through != 0 && r.Through < end }
	var current summaryRecord
	o.store.read(o.key(), &current)
	if !isDue(&current) {
		o.tries = 0
		err = edit(ctx, o.store, o.key(), func(r *summaryRecord) { m = r.Tally.claimNotice(blank, "summaries") })
		return m, err
	}
	day := o.query(ctx, end, blank.At)
	if day == nil {
		return nil, nil
	}
	err = edit(ctx, o.store, o.key(), func(r *summaryRecord) {
		m = nil
		if !isDue(r) {
			return
		}
		r.Tally.Dropped += o.daysBetween(r.Through, day.From)
		r.Through = end
		m = day.message(blank, r.Tally.missed())
		r.Tally.claim(m.ID, 1)
	})
	return m, err
}

func (o *summaryOutbox) confirm(ctx context.Context, id string) error {
	return edit(ctx, o.store, o.key(), func(r *summaryRecord) { r.Tally.confirm(id) })
}

// query returns the day that ends at end, or nil if it should be queried again later.
func (o *summaryOutbox) query(ctx context.Context, end market.Timestamp, now time.Time) *daySummary {
	if now.Sub(o.triedAt).Abs() < tradesRetry {
		return nil
	}
	o.tries++
	o.triedAt = now
	ctx, cancel := context.WithTimeout(ctx, summaryTimeout)
	defer cancel()
	start := o.source.dayStart(end - 1)
	h, err := o.source.TradeHistory(ctx, tradelog.Query{From: start, To: end})
	lacksEnd := err != nil || slices.ContainsFunc(h.Gaps, func(g tradelog.Gap) bool { return g.To >= end })
	if lacksEnd && o.tries < summaryTries {
		return nil
	}
	day := &daySummary{
		Date: o.source.TradingDate(start), From: start, Until: end, PnL: []dayPnL{}, Positions: []dayPosition{},
	}
	if err != nil {
		day.Error = err.Error()
	} else {
		day.fill(h, o.source.aliases())
	}
	return day
}

// daysBetween counts the trading days in [from, to).
func (o *summaryOutbox) daysBetween(from, to market.Timestamp) (days uint64) {
	for ; to > from && days < maxMissedDays; days++ {
		to = o.source.dayStart(to - 1)
	}
	return days
}
