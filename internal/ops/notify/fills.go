package notify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/util/records"
	"github.com/failshut/failshut/market"
)

const (
	// mergeFor is how long the fills of an open order wait for the rest.
	mergeFor = time.Minute
	// digestAbove is the number of waiting orders beyond which similar ones are merged.
	digestAbove = 10
	// maxGroups bounds the groups that wait. The oldest are dropped.
	maxGroups = 100
	// fillsRoom bounds the packed record when fills are added. The rest is kept for a claim.
	fillsRoom = records.MaxValue - 512
)

// fillsOutbox passes fills from the owners of accounts to the node that delivers them.
type fillsOutbox struct {
	store    *stream
	receiver string
	source   tradeSource
	started  time.Time
}

func (o *fillsOutbox) key() string { return fillsKey + o.receiver }

func (o *fillsOutbox) collect(ctx context.Context, now time.Time) error {
	var current fillsRecord
	o.store.read(o.key(), &current)
	news, err := o.source.recent(current.Cursors)
	if err != nil || len(news.tails) == 0 {
		return err
	}
	return edit(ctx, o.store, o.key(), func(r *fillsRecord) { r.add(news, o.started, now) })
}

func (o *fillsOutbox) claim(ctx context.Context, blank message) (m *message, err error) {
	err = edit(ctx, o.store, o.key(), func(r *fillsRecord) { m = r.take(blank) })
	return m, err
}

func (o *fillsOutbox) confirm(ctx context.Context, id string) error {
	return edit(ctx, o.store, o.key(), func(r *fillsRecord) { r.Tally.confirm(id) })
}

// fillsRecord is the state of a fillsOutbox. A fill joins it in the write that moves its cursor.
type fillsRecord struct {
	Cursors  map[market.Account]fillCursor `json:"cursors,omitempty"`
	Waiting  []waitingFills                `json:"waiting,omitempty"` // oldest first
	Inferred inferredFills                 `json:"inferred,omitempty"`
	Tally    tally                         `json:"tally,omitzero"`
}

// fillCursor is how far the executions of an account have been collected.
type fillCursor struct {
	Takeover uint64           `json:"takeover,omitempty"`
	Executed uint64           `json:"executed,omitempty"`
	Latest   market.Timestamp `json:"latest,omitempty"` // the venue's time of the latest one
	// Floor is Latest as it was before the last takeover without a copy. The venue then reports old
	// fills again, and they get new numbers.
	Floor market.Timestamp `json:"floor,omitempty"`
}

func (c fillCursor) point() tradelog.Point {
	return tradelog.Point{Takeover: c.Takeover, Executed: c.Executed}
}

// isTrade excludes busts, manual adjustments, fees in coins and the lots of a takeover.
func isTrade(f *tradelog.Fill) bool {
	return f.Qty != 0 && (f.Origin == tradelog.Reported || f.Origin == tradelog.Inferred)
}

// advance moves c to the end of t, and returns the fills that are new.
func (c *fillCursor) advance(t tradelog.Tail) (fills []tradelog.Execution) {
	if t.Head.Takeover != c.Takeover {
		c.Floor = c.Latest
	}
	c.Takeover = t.Head.Takeover
	c.Executed = t.Head.Executed
	seen := map[[2]string]bool{}
	for _, x := range t.Executions {
		if !isTrade(&x.Fill) {
			continue
		}
		x.Time = cmp.Or(x.Time, x.At)
		c.Latest = max(c.Latest, x.Time)
		id := [2]string{string(x.Order), x.Exec}
		if x.Time > c.Floor && !seen[id] {
			fills = append(fills, x)
		}
		seen[id] = true
	}
	return fills
}

// add queues the new fills. An account without a cursor begins with those booked since started.
func (r *fillsRecord) add(news recentFills, started, now time.Time) {
	if r.Cursors == nil {
		r.Cursors = map[market.Account]fillCursor{}
	}
	for _, account := range slices.Sorted(maps.Keys(news.tails)) {
		tail := news.tails[account]
		cursor, known := r.Cursors[account]
		if cursor.point() != tail.After { // another owner has collected meanwhile
			continue
		}
		for _, x := range r.Inferred.news(cursor.advance(tail)) {
			if known || !x.Listed && x.At >= market.StampOf(started) {
				r.Waiting = append(r.Waiting, waitingOf(x, news.aliases, now))
			}
		}
		if known {
			r.Tally.Dropped += tail.Missing
		}
		r.Cursors[account] = cursor
	}
	r.Waiting = mergeFills(r.Waiting, false)
	if len(r.Waiting) > digestAbove {
		r.Waiting = mergeFills(r.Waiting, true)
	}
	r.dropOldest(len(r.Waiting) - maxGroups)
	for i, w := range r.Waiting {
		if _, owned := news.tails[w.Account]; owned && w.Order != "" {
			r.Waiting[i].Leaves = news.leaves(w.Account, w.Order)
		}
	}
	for len(r.Waiting) > 0 && len(pack(encode(r))) > fillsRoom {
		r.dropOldest(1 + len(r.Waiting)/10)
	}
}

func (r *fillsRecord) dropOldest(groups int) {
	for range groups {
		r.Tally.Dropped += r.Waiting[0].Fills
		r.Waiting = r.Waiting[1:]
	}
}

// take completes m with the oldest groups that are due and fit, and removes them. If there are none,
// it returns the notice of missed fills, or nil.
func (r *fillsRecord) take(m message) *message {
	m.ID += "-fills"
	m.Incident = "Fills"
	empty := m
	m.addMissed(r.Tally.missed(), "fills")
	var rest []waitingFills
	var count uint64
	full := false
	for _, w := range r.Waiting {
		if full || w.Leaves > 0 && m.At.Sub(w.Collected).Abs() < mergeFor {
			rest = append(rest, w)
			continue
		}
		full = !m.addLine(line{Name: "Fill", Summary: w.text(), Account: string(w.Account)})
		if full {
			rest = append(rest, w)
			continue
		}
		m.Fills = append(m.Fills, w.fillGroup)
		count += w.Fills
	}
	if count == 0 {
		return r.Tally.claimNotice(empty, "fills")
	}
	m.Since = m.Fills[0].First.Time().UTC()
	m.Title = fmt.Sprintf("%d fills", count)
	if len(m.Fills) == 1 {
		m.Title = m.Fills[0].text() // which the text then omits as a line
	}
	r.Waiting = rest
	r.Tally.claim(m.ID, count)
	return &m
}
