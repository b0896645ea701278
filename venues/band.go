package venues

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// PriceBand bounds the limit prices that a venue accepts, as multiples of a reference price that
// the venue computes. A bound of 0 does not apply, and none applies to a market order.
type PriceBand struct {
	BuyLow, BuyHigh   market.Factor
	SellLow, SellHigh market.Factor
}

// ReferencePricer is a [Conn] to a venue with price bands. Without it, a [Session] takes the
// midpoint of the quotes for the reference price.
type ReferencePricer interface {
	// ReferencePrice returns the price that Listing.Band refers to.
	ReferencePrice(ctx context.Context, instrument market.Instrument) (market.Price, error)
}

// ErrPriceBand means that the venue rejected an order because of Listing.Band. The Session then
// checks every order in that instrument against the reference price for a while.
var ErrPriceBand = errors.New("the price is outside the venue's price band")

// reasonPriceBand is the reason of an order that was not sent because of the band.
const reasonPriceBand orders.Reason = "price_band"

const (
	referenceAge = 10 * time.Second // how long a reference price is used to send orders
	refusalAge   = time.Second      // and to refuse them
	nearBandFor  = 5 * time.Minute  // how long every order is checked after one has met the band

	// An order needs no reference price if it is within this fraction of the band from the market.
	uncheckedPart = 4
	// The same for a price past the market. It is smaller, so that a market order, which goes out 2% past
	// the quote, is checked against any band of up to 40%.
	uncheckedPastPart = 20
	// A moved price keeps this fraction of the band from its edge, because the reference drifts.
	marginPart = 10
)

// reference is what a line knows of an instrument's reference price. Its times are monotonic.
type reference struct {
	price     market.Price // 0 until it has been read
	readAt    time.Duration
	reading   chan struct{} // closed when the request in progress ends; nil if there is none
	nearUntil time.Duration
}

// bounds returns the lowest and highest limit price that b allows around ref.
func (b PriceBand) bounds(side market.Side, ref market.Price) (low, high market.Price) {
	const perBps = market.One / 10_000
	down, up := b.BuyLow, b.BuyHigh
	if side == market.Sell {
		down, up = b.SellLow, b.SellHigh
	}
	low, _ = ref.Bps(int64((down-1)/perBps+min(down, 1)), true) // on overflow, the venue decides
	high, err := ref.Bps(int64(up/perBps), false)
	if err != nil || up == 0 {
		high = math.MaxInt64
	}
	return low, high
}

// isFarFromEdge reports whether the price of n stays inside b unless the market, which is at mid,
// has itself moved most of the way to the edge.
func (b PriceBand) isFarFromEdge(n *orders.New, mid market.Price) bool {
	low, high := b.bounds(n.Side, mid)
	below, above := market.Price(uncheckedPart), market.Price(uncheckedPastPart)
	if n.Side == market.Sell {
		below, above = above, below
	}
	return mid > 0 && n.Price >= mid-(mid-low)/below && n.Price <= mid+(high-mid)/above
}

// fit returns the limit price at which n passes the band around ref. It makes a price less
// aggressive if the order then still executes at once, or at its stop price. It never makes one more
// aggressive. mid is the market price, or 0 if that is unknown.
func (l *Listing) fit(n *orders.New, ref, mid market.Price) (market.Price, error) {
	low, high := l.Band.bounds(n.Side, ref)
	edge, sign := high, market.Price(n.Side.Sign())
	if n.Side == market.Sell {
		edge = low
	}
	beyond := func(a, b market.Price) bool { return sign*(a-b) > 0 }
	price, executesAt := n.Price, cmp.Or(n.StopPrice, mid)
	safe := edge + (ref-edge)/marginPart
	if halfway := edge + (executesAt-edge)/2; executesAt > 0 && beyond(halfway, safe) {
		safe = halfway
	}
	movable := executesAt > 0 && !beyond(executesAt, edge) || executesAt == 0 && (n.TIF == market.IOC || n.TIF == market.FOK)
	if onTick, err := l.ToTick(safe, n.Side == market.Sell); err == nil && movable && beyond(price, onTick) {
		price = onTick
	}
	if price < low || price > high {
		return 0, fmt.Errorf("%w: %s at %s with a reference price of %s", ErrPriceBand, n.Side, n.Price, ref)
	}
	return price, nil
}

// mayDropLimit reports whether a queued order may be sent as a market order, which has no price for
// the band to test. It must be an exit whose limit would let it execute at once, at mid.
func (c *connection) mayDropLimit(j *placeJob, mid market.Price) bool {
	n := &j.order
	executes := mid > 0 && market.Price(n.Side.Sign())*(n.Price-mid) >= 0
	return executes && n.TIF != market.FOK && j.permit.AllowsMarket() && slices.Contains(c.s.traits.Types, market.Market)
}

// fitBand moves the price of a queued order inside the venue's band. If no price there would do, it
// makes an exit a market order. It reports any other order as unsent and returns false, so that it
// does not count as a rejection.
func (c *connection) fitBand(j *placeJob) bool {
	n := &j.order
	var listing Listing
	near := false
	c.locked(func() {
		listing = c.terms.listings[n.Instrument]
		near = c.s.clock.mono() < c.referenceOf(n.Instrument).nearUntil
	})
	if listing.Band == (PriceBand{}) || n.Price == 0 {
		return true
	}
	mid := c.s.price(n.Instrument)
	if !near && listing.Band.isFarFromEdge(n, mid) {
		return true
	}
	deadline := j.queuedAt + c.s.orderTTL*2/3
	var price market.Price
	var err error
	for _, age := range []time.Duration{referenceAge, refusalAge} {
		ref := cmp.Or(c.referencePrice(n.Instrument, age, deadline), mid)
		if ref == 0 {
			return true // the venue decides
		}
		if price, err = listing.fit(n, ref, mid); err == nil {
			break
		}
	}
	if err != nil && c.mayDropLimit(j, mid) {
		c.s.log.Warn("sending an exit as a market order", "order", n.ID, "err", err)
		n.Type, err = market.Market, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if price != n.Price && listing.Band.isFarFromEdge(n, mid) {
		c.referenceOf(n.Instrument).nearUntil = c.s.clock.mono() + nearBandFor
	}
	if err == nil {
		n.Price = price
		return true
	}
	if j.tracked.queued {
		c.s.log.Warn("order not sent", "order", n.ID, "err", err)
		c.dropOrder(j.tracked, reasonPriceBand, err)
	}
	return false
}

// noteBand takes the venue's answer to an order in i. The caller holds mu.
func (l *line) noteBand(i market.Instrument, err error) {
	if errors.Is(err, ErrPriceBand) {
		r := l.referenceOf(i)
		r.price, r.nearUntil = 0, l.s.clock.mono()+nearBandFor
	}
}

func (l *line) referenceOf(i market.Instrument) *reference {
	if l.references[i] == nil {
		l.references[i] = &reference{}
	}
	return l.references[i]
}

// referencePrice returns the reference price of i, or 0. It requests a new one if the last is older
// than age, and waits for that until the monotonic deadline. A later answer serves the next order.
func (c *connection) referencePrice(i market.Instrument, age, deadline time.Duration) (price market.Price) {
	venue, ok := c.venue.(ReferencePricer)
	if !ok {
		return 0
	}
	var reading chan struct{}
	c.locked(func() {
		r := c.referenceOf(i)
		if r.price > 0 && c.s.clock.mono()-r.readAt <= age {
			return
		}
		if r.reading == nil {
			r.reading = make(chan struct{})
			c.s.spawn(func() { c.readReference(venue, i, r) })
		}
		reading = r.reading
	})
	if reading != nil {
		pause(c.ctx, deadline-c.s.clock.mono(), reading)
	}
	c.locked(func() {
		if r := c.referenceOf(i); c.s.clock.mono()-r.readAt <= nearBandFor {
			price = r.price
		}
	})
	return price
}

func (c *connection) readReference(venue ReferencePricer, i market.Instrument, r *reference) {
	var price market.Price
	err := c.call(OpReferencePrice, func(ctx context.Context) (err error) {
		price, err = venue.ReferencePrice(ctx, i)
		return err
	})
	c.warn("cannot read the reference price of the venue's price band", err)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil && price > 0 {
		r.price, r.readAt = price, c.s.clock.mono()
	}
	close(r.reading)
	r.reading = nil
}
