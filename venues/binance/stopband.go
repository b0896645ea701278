package binance

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues"
)

// Binance does not document whether its percent filters bind the stop price of a STOP_LOSS order, and a
// stop that is cancelled to find out may be lost. A connection therefore asks with order.test, which
// applies the filters and places nothing. One symbol answers for all.

const (
	stopBandTimeout = 2 * time.Second // the logon waits for the answer
	belowBandBps    = 9000            // the price of the test order, as a part of the band's lowest price
)

// markStopBand sets BandBindsStops in the listings. Without an answer it leaves them, and the next
// reading asks again.
func (c *conn) markStopBand(ctx context.Context, listings []venues.Listing) {
	n := slices.IndexFunc(listings, func(l venues.Listing) bool {
		return l.Band.SellLow > 0 && !l.NoStopMarket && !l.Halted && l.Forbidden == ""
	})
	if n < 0 {
		return
	}
	binds := c.bandBindsStops.Load()
	if binds == nil {
		err := c.testStopBelowBand(ctx, &listings[n])
		if err != nil && !errors.Is(err, venues.ErrPriceBand) {
			c.env.Log.Warn("cannot test whether the price band binds stops", "instrument", listings[n].Instrument, "err", err)
			return
		}
		binds = new(err != nil)
		c.bandBindsStops.Store(binds)
	}
	for i := range listings {
		listings[i].BandBindsStops = *binds
	}
}

func (c *conn) testStopBelowBand(ctx context.Context, l *venues.Listing) error {
	ctx, cancel := context.WithTimeout(ctx, stopBandTimeout)
	defer cancel()
	if err := c.env.Limiter.Wait(ctx, venues.OpReferencePrice); err != nil {
		return err
	}
	reference, err := c.ReferencePrice(ctx, l.Instrument)
	if err != nil {
		return err
	}
	below, _ := reference.Bps(int64(min(l.Band.SellLow, market.One)*belowBandBps/market.One), false) // a fraction cannot overflow
	stop, err := l.ToTick(below, false)
	if err != nil || stop <= 0 {
		return errors.New("the symbol has no price below its band")
	}
	p := params{
		"symbol": string(l.Instrument.Symbol()), "side": "SELL", "type": "STOP_LOSS",
		"stopPrice": stop.String(), "quantity": smallQty(l, stop).String(),
	}
	_, err = c.call(ctx, "order.test", c.stamped(p, c.env.Now()))
	return err
}
