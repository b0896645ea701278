package venues_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
)

// fakeVenue is a Driver and its Conn without a protocol. Like Binance, it lists fills without
// client order IDs or running totals.
type fakeVenue struct {
	traits venues.Traits

	sync.Mutex
	stream   venues.Stream
	listings []venues.Listing
	orders   []*venues.Order
	fills    []venues.Fill
	balances map[string]market.Qty
	calls    map[venues.Op]int
	stamps   []market.Timestamp
	skew     time.Duration
	silent   bool                            // stream events are lost
	hideFill bool                            // the list of fills lags
	stale    []venues.Order                  // answers queries instead of orders, if not nil
	fail     map[venues.Op]error             // results of queries
	onPlace  func(orders.New) venues.Outcome // called without the lock
}

func (v *fakeVenue) Validate() error       { return nil }
func (v *fakeVenue) Traits() venues.Traits { return v.traits }
func (v *fakeVenue) Close() error          { return nil }

func (v *fakeVenue) with(f func()) {
	v.Lock()
	defer v.Unlock()
	f()
}

// serve counts a request and runs f unless the request must fail.
func (v *fakeVenue) serve(op venues.Op, f func()) error {
	v.Lock()
	defer v.Unlock()
	if v.calls[op]++; v.fail[op] == nil {
		f()
	}
	return v.fail[op]
}

func (v *fakeVenue) count(op venues.Op) (n int) {
	v.with(func() { n = v.calls[op] })
	return n
}

func (v *fakeVenue) now() market.Timestamp { return market.StampOf(time.Now().Add(v.skew)) }

func (v *fakeVenue) Open(_ context.Context, _ venues.Env, s venues.Stream) (venues.Conn, error) {
	return v, v.serve(venues.OpOpen, func() { v.stream = s })
}

func (v *fakeVenue) Time(context.Context) (now market.Timestamp, err error) {
	err = v.serve(venues.OpTime, func() { now = v.now() })
	return now, err
}

func (v *fakeVenue) Logon(context.Context) error { return v.serve(venues.OpLogon, func() {}) }

func (v *fakeVenue) Instruments(context.Context) (out []venues.Listing, err error) {
	err = v.serve(venues.OpInstruments, func() { out = slices.Clone(v.listings) })
	return out, err
}

func (v *fakeVenue) Place(_ context.Context, n orders.New, stamp market.Timestamp) venues.Outcome {
	place := v.accept
	v.with(func() {
		v.calls[venues.OpPlace]++
		if v.stamps = append(v.stamps, stamp); v.onPlace != nil {
			place = v.onPlace
		}
	})
	return place(n)
}

func (v *fakeVenue) accept(n orders.New) venues.Outcome {
	v.Lock()
	defer v.Unlock()
	o := &venues.Order{
		ID: n.ID, OrderID: fmt.Sprint("V", len(v.orders)), Instrument: n.Instrument, Side: n.Side, Status: orders.StatusNew,
		Qty: n.Qty, Price: n.Price,
	}
	v.orders = append(v.orders, o)
	v.publish(o)
	return venues.Outcome{Result: venues.Taken, Order: *o}
}

func (v *fakeVenue) publish(o *venues.Order) {
	if !v.silent {
		v.stream.Update(*o)
	}
}

// execute fills qty of the nth order at its limit.
func (v *fakeVenue) execute(nth int, qty, fee market.Qty, asset string) {
	v.Lock()
	defer v.Unlock()
	o := v.orders[nth]
	if o.Cum += qty; o.Cum == o.Qty-o.Removed {
		o.Status = orders.StatusFilled
	} else {
		o.Status = orders.StatusPartFilled
	}
	f := venues.Fill{
		ExecID: fmt.Sprint("T", len(v.fills)), OrderID: o.OrderID, Instrument: o.Instrument, Side: o.Side, Qty: qty, Price: o.Price,
		Time: v.now(), Fee: fee, FeeAsset: asset,
	}
	v.fills = append(v.fills, f)
	v.balances["BTC"] += qty * market.Qty(o.Side.Sign())
	if asset != "" {
		v.balances[asset] -= fee
	}
	if f.ID, f.Cum = o.ID, o.Cum; !v.silent {
		v.stream.Fill(f)
	}
}

func isOpen(o *venues.Order) bool {
	return o.Status == orders.StatusNew || o.Status == orders.StatusPartFilled
}

func (v *fakeVenue) Cancel(_ context.Context, c orders.Cancel) venues.Outcome {
	out := venues.Outcome{Result: venues.Refused, Err: venues.ErrNotFound}
	if err := v.serve(venues.OpCancel, func() {
		for _, o := range v.orders {
			if isOpen(o) && (o.OrderID == c.OrderID || o.ID == c.Orig && !v.traits.CancelByOrderID) {
				o.Status = orders.StatusCanceled
				v.publish(o)
				out = venues.Outcome{Result: venues.Taken, Order: *o}
				o.ID = c.ID
			}
		}
	}); err != nil {
		out.Err = err
	}
	return out
}

func (v *fakeVenue) CancelAll(context.Context, market.Instrument) error {
	return v.serve(venues.OpCancelAll, func() {
		for _, o := range v.orders {
			if isOpen(o) {
				o.Status = orders.StatusCanceled
				v.publish(o)
			}
		}
	})
}

func (v *fakeVenue) visible() (out []venues.Order) {
	if v.stale != nil {
		return slices.Clone(v.stale)
	}
	for _, o := range v.orders {
		out = append(out, *o)
	}
	return out
}

func (v *fakeVenue) Order(_ context.Context, q orders.Question) (venues.Order, error) {
	var all []venues.Order
	if err := v.serve(venues.OpOrder, func() { all = v.visible() }); err != nil {
		return venues.Order{}, err
	}
	for _, o := range all {
		if o.OrderID == q.OrderID || q.OrderID == "" && o.ID == q.ID {
			return o, nil
		}
	}
	return venues.Order{}, venues.ErrNotFound
}

func (v *fakeVenue) Working(context.Context) (out []venues.Order, err error) {
	err = v.serve(venues.OpWorking, func() {
		out = slices.DeleteFunc(v.visible(), func(o venues.Order) bool { return !isOpen(&o) })
	})
	return out, err
}

func (v *fakeVenue) Fills(_ context.Context, since market.Timestamp) (out []venues.Fill, err error) {
	err = v.serve(venues.OpFills, func() {
		out = slices.DeleteFunc(slices.Clone(v.fills), func(f venues.Fill) bool { return f.Time < since || v.hideFill })
	})
	return out, err
}

func (v *fakeVenue) Holdings(context.Context) (out []venues.Holding, err error) {
	err = v.serve(venues.OpHoldings, func() {
		for asset, qty := range v.balances {
			out = append(out, venues.Holding{Asset: asset, Qty: qty})
		}
	})
	return out, err
}
