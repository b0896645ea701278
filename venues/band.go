package venues

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/ordersize"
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
)

// reference is what a line knows of an instrument's reference price. Its times are monotonic.
type reference struct {
	price     market.Price // 0 until it has been read
	readAt    time.Duration
	reading   chan struct{} // closed when the request in progress ends; nil if there is none
	nearUntil time.Duration
}

// mayDropLimit reports whether a queued order may be sent as a market order, which has no price for
// the band to test. It must be an exit whose limit would let it execute at once, at mid.
func (c *connection) mayDropLimit(j *placeJob, t *ordersize.Terms, mid market.Price) bool {
	n := &j.order
	executes := mid > 0 && market.Price(n.Side.Sign())*(n.Price-mid) >= 0
	return executes && n.TIF != market.FOK && j.permit.AllowsMarket() && slices.Contains(c.s.traits.Types, market.Market) && !t.Lacks.Market
}

// fitBand moves the price of a queued order inside the venue's band. If no price there would do, it
// makes an exit a market order. It reports any other order as unsent and returns false, so that it
// does not count as a rejection.
func (c *connection) fitBand(j *placeJob) bool {
	n := &j.order
	terms, _ := c.s.Terms(n.Instrument)
	if terms.Band == (ordersize.Band{}) || n.Price == 0 {
		return true
	}
	near := false
	c.locked(func() { near = c.s.clock.mono() < c.referenceOf(n.Instrument).nearUntil })
	mid := c.s.price(n.Instrument)
	if !near && terms.Band.IsFarFromEdge(n.Side, n.Price, mid) {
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
		var inside bool
		if price, inside = terms.IntoBand(orderOf(n, false), ref, mid); inside {
			err = nil
			break
		}
		err = fmt.Errorf("%w: %s at %s with a reference price of %s", ErrPriceBand, n.Side, n.Price, ref)
	}
	if err != nil && c.mayDropLimit(j, &terms, mid) {
		c.s.log.Warn("sending an exit as a market order", "order", n.ID, "err", err)
		n.Type, err = market.Market, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if price != n.Price && terms.Band.IsFarFromEdge(n.Side, n.Price, mid) {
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
