package venues

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// How long an order is tracked after its last use.
const (
	keepEnded = 10 * time.Minute
	keepOpen  = time.Hour // plus Traits.AbsentAfter
)

// tracker is a cache of what a line has seen of recent orders. The order manager has the
// authoritative state, so a missing entry costs only extra requests.
type tracker struct {
	byID      map[market.ClOrdID]*tracked // includes the IDs of cancels, which some venues adopt
	byOrderID map[string]*tracked
}

type tracked struct {
	id          market.ClOrdID
	orderID     string
	successor   string         // the venue's ID of the order that has replaced it, if any
	cumBefore   market.Qty     // executed quantity that the successor's does not include
	beforeSplit market.Qty     // the order's quantity, if its successor is larger
	cancelID    market.ClOrdID // of the last cancel sent
	instrument  market.Instrument
	side        market.Side
	qty         market.Qty          // as placed; 0 if unknown
	removed     market.Qty          // largest Order.Removed delivered
	filled      market.Qty          // sum of fills
	fills       map[string]struct{} // ExecIDs delivered
	final       *Order              // its cancelled, expired or rejected state

	tightenedTo  market.Price // the successor's stop price, if that order stays because of it
	reportedStop market.Price // the last such price that was delivered

	own      bool // the order manager knows the order
	named    bool // the venue was asked for its client order ID
	queued   bool // waiting to be sent
	resend   bool // the queued request is not the order's first
	inFlight bool // Conn.Place has not returned
	acked    bool // the order manager has been told that the venue has it

	attempt  attempt
	misses   int           // lookups for a cancel that did not find it
	lookUpAt time.Duration // monotonic time of the next one

	touched time.Duration    // monotonic time of the last use
	sentAt  time.Duration    // monotonic time at which Conn.Place was called, or 0
	stamp   market.Timestamp // its stamp
}

func newTracker() tracker {
	return tracker{map[market.ClOrdID]*tracked{}, map[string]*tracked{}}
}

// find returns the entry of an order, adding one if necessary. Either ID may be empty.
func (k tracker) find(id market.ClOrdID, orderID string, now time.Duration) *tracked {
	t := k.byID[id]
	if t == nil || orderID != "" && t.orderID != "" && t.orderID != orderID { // others may reuse client IDs
		t = k.byOrderID[orderID]
	}
	if t == nil {
		t = &tracked{}
	}
	t.id, t.orderID, t.touched = cmp.Or(t.id, id), cmp.Or(t.orderID, orderID), now
	if id != "" && k.byID[id] == nil {
		k.byID[id] = t
	}
	if orderID != "" {
		k.byOrderID[orderID] = t
	}
	return t
}

func (k tracker) prune(now, absentAfter time.Duration) {
	old := func(t *tracked) bool {
		return now-t.touched > keepOpen+absentAfter || t.ended() && now-t.touched > keepEnded
	}
	maps.DeleteFunc(k.byID, func(_ market.ClOrdID, t *tracked) bool { return old(t) })
	maps.DeleteFunc(k.byOrderID, func(_ string, t *tracked) bool { return old(t) })
}

// hasManualOrder reports whether an order without a Failshut ID is open in i, or in any instrument
// if i is the zero value.
func (k tracker) hasManualOrder(i market.Instrument) bool {
	for _, t := range k.byOrderID {
		if _, _, _, ours := orders.ParseID(t.id); !ours && t.named && !t.ended() && (!i.Valid() || t.instrument == i) {
			return true
		}
	}
	return false
}

func (t *tracked) ended() bool { return t.final != nil || t.qty > 0 && t.filled >= t.qty-t.removed }

// refused reports whether the only sign of the order's end is a Refused outcome of Conn.Place.
func (t *tracked) refused() bool { return t.final != nil && t.final.OrderID == "" }

// merge records o and returns the newest known state, because a venue's queries can lag behind its
// stream. A stale state would reopen an order that has ended.
func (t *tracked) merge(o Order) Order {
	t.instrument, t.side, t.qty, t.named = o.Instrument, o.Side, cmp.Or(o.Qty, t.qty), true
	if t.refused() && o.OrderID != "" { // the venue has the order after all
		t.final = nil
	}
	if t.final != nil && t.final.Cum >= o.Cum {
		o = *t.final
	} else if o.hasEnded() {
		t.final = new(o)
	}
	if o.Cum < t.filled {
		o.Cum, o.Avg = t.filled, 0
	}
	o.Removed = max(o.Removed, t.removed)
	switch {
	case o.hasEnded():
		o.Removed = t.removed // the order manager keeps the quantity that the order had when it ended
	case o.Qty > 0 && o.Cum >= o.Qty-o.Removed:
		o.Status = orders.StatusFilled
	case o.Status != orders.StatusNew && o.Status != orders.StatusPendingNew:
	case o.Cum > 0:
		o.Status = orders.StatusPartFilled
	default:
		o.Status = orders.StatusNew
	}
	return o
}

// report returns an execution report of the given type for the state o of t.
func (t *tracked) report(kind orders.ExecType, o Order) orders.Report {
	r := orders.Report{
		ID: t.id, OrderID: t.orderID, Type: kind, Status: o.Status, Instrument: o.Instrument, Side: o.Side,
		Qty: o.Qty - o.Removed, Cum: o.Cum, Price: o.Price, Text: o.Text,
	}
	if kind == orders.ExecStatus {
		r.Avg, r.HasAvg, r.StopPrice = o.Avg, o.Avg > 0, o.StopPrice
	}
	if !o.hasEnded() {
		r.Leaves = max(0, r.Qty-r.Cum)
	}
	return r
}

// hasEnded reports whether o ended other than by being filled.
func (o *Order) hasEnded() bool {
	return o.Status == orders.StatusCanceled || o.Status == orders.StatusExpired || o.Status == orders.StatusRejected
}

func (o *Order) validate() error {
	if o.OrderID == "" || !o.Instrument.Valid() || !o.Side.Valid() || o.Status < orders.StatusNew || o.Status > orders.StatusPendingReplace ||
		min(o.Qty, o.Cum, o.Removed) < 0 || o.Removed > o.Qty || min(o.Price, o.StopPrice, o.Avg) < 0 {
		return fmt.Errorf("%w: order %+v", errInvalid, *o)
	}
	return nil
}

func (f *Fill) validate() error {
	if f.ExecID == "" || f.OrderID == "" || !f.Instrument.Valid() || !f.Side.Valid() || f.Qty <= 0 || f.Price <= 0 || f.Cum < 0 {
		return fmt.Errorf("%w: fill %+v", errInvalid, *f)
	}
	return nil
}
