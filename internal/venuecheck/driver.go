package venuecheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues"
)

const (
	defaultTimeout = 10 * time.Second
	largeOffset    = time.Second // of the venue's clock from ours
	mostListed     = 10          // holdings or orders named in one step
)

// driverCheck checks one account through a venues.Driver. It is the connection's Stream.
type driverCheck struct {
	steps
	traits   venues.Traits
	env      venues.Env
	conn     venues.Conn
	listings []venues.Listing
	offset   atomic.Int64 // the venue's clock minus ours

	ctx     context.Context // ends with the connection
	fail    context.CancelCauseFunc
	running sync.WaitGroup
	events  chan venues.Order
}

// Driver checks an account's connection, clock, credentials, instruments, holdings and open orders.
// If order is not nil and those pass, it places and cancels that order. A contract in env without a
// tick is not compared with the venue's terms. env.Log and env.Dial must be set.
func Driver(ctx context.Context, driver venues.Driver, env venues.Env, order *Order) []Step {
	c := &driverCheck{steps: steps{account: env.Account}, traits: driver.Traits(), env: env, events: make(chan venues.Order, 256)}
	c.env.Now = func() market.Timestamp { return market.StampOf(time.Now()) + market.Timestamp(c.offset.Load()) }
	// An interrupt must not close the connection before the test order is cancelled.
	c.ctx, c.fail = context.WithCancelCause(context.WithoutCancel(ctx))
	defer c.close()
	err := c.call(ctx, func(ctx context.Context) (err error) {
		c.conn, err = driver.Open(ctx, c.env, c)
		return err
	})
	if !c.passed("connection", err) {
		c.conn = nil
		return c.list
	}
	system := "test system"
	if c.traits.Production {
		system = "production"
	}
	c.add("connection", OK, "%s, %s", env.Venue, system)
	if !c.passed("clock", c.call(ctx, c.checkClock)) || !c.passed("credentials", c.call(ctx, c.conn.Logon)) {
		return c.list
	}
	c.add("credentials", OK, "logged on")
	c.passed("instruments", c.call(ctx, c.checkInstruments))
	c.passed("holdings", c.call(ctx, c.checkHoldings))
	c.passed("open orders", c.call(ctx, c.checkOpenOrders))
	switch {
	case order == nil:
	case failed(c.list) || ctx.Err() != nil:
		c.add("place", Skipped, "an earlier check failed")
	default:
		c.placeAndCancel(*order)
	}
	return c.list
}

// call runs one request with the venue's timeout. It converts a panic in the driver to an error.
func (c *driverCheck) call(ctx context.Context, request func(context.Context) error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the adapter panicked: %v", p)
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.traits.Timeout, defaultTimeout))
	defer cancel()
	if err = request(ctx); err != nil && c.ctx.Err() != nil {
		err = fmt.Errorf("%w (the connection ended: %w)", err, context.Cause(c.ctx))
	}
	return err
}

func (c *driverCheck) close() {
	c.fail(errors.New("the check is over"))
	if c.conn != nil {
		_ = c.conn.Close() // the result is already known
	}
	c.running.Wait()
}

// Update implements venues.Stream.
func (c *driverCheck) Update(o venues.Order) {
	select {
	case c.events <- o:
	default: // a busy account; the test order's events then count as missing
	}
}

// Fill implements venues.Stream. A fill of the test order shows in the order's state.
func (*driverCheck) Fill(venues.Fill) {}

// Fail implements venues.Stream.
func (c *driverCheck) Fail(err error) { c.fail(err) }

// Go implements venues.Stream.
func (c *driverCheck) Go(f func(context.Context) error) {
	c.running.Go(func() {
		defer func() {
			if p := recover(); p != nil {
				c.fail(fmt.Errorf("the adapter panicked: %v", p))
			}
		}()
		if err := f(c.ctx); err != nil {
			c.fail(err)
		}
	})
}

func (c *driverCheck) checkClock(ctx context.Context) error {
	asked := time.Now()
	theirs, err := c.conn.Time(ctx)
	if err != nil {
		return err
	}
	trip := time.Since(asked)
	c.offset.Store(int64(theirs.Time().Sub(asked.Add(trip)))) // late rather than early, as a node does
	offset := theirs.Time().Sub(asked.Add(trip / 2))
	result, advice := OK, ""
	if offset.Abs() > largeOffset+trip/2 {
		result, advice = Warning, "; a node corrects for this, but check the machine's time synchronisation"
	}
	c.add("clock", result, "the venue's clock differs from ours by %v, with a round trip of %v%s", offset.Round(time.Millisecond), trip.Round(time.Millisecond), advice)
	return nil
}

func (c *driverCheck) checkInstruments(ctx context.Context) (err error) {
	if c.listings, err = c.conn.Instruments(ctx); err != nil {
		return err
	}
	for _, own := range c.env.Contracts {
		check := "instrument " + string(own.Instrument.Symbol())
		l, listed := c.listing(own.Instrument.Symbol())
		switch {
		case !listed:
			c.add(check, Failed, "the venue does not list it")
		case own.Tick != 0 && !c.passed(check, l.Check(own)):
		case l.Halted:
			c.add(check, Warning, "the venue accepts no orders in it now; %s", termsOf(l))
		default:
			c.add(check, OK, "%s", termsOf(l))
		}
	}
	return nil
}

func (c *driverCheck) listing(symbol market.Symbol) (venues.Listing, bool) {
	at := slices.IndexFunc(c.listings, func(l venues.Listing) bool { return l.Instrument.Symbol() == symbol })
	if at < 0 {
		return venues.Listing{}, false
	}
	return c.listings[at], true
}

func termsOf(l venues.Listing) string {
	text := fmt.Sprintf("tick %s, lot %s", l.Tick, l.Lot)
	if l.MinNotional.Sign() > 0 {
		text += fmt.Sprintf(", minimum order %s %s", l.MinNotional, l.Currency)
	}
	return text
}

func (c *driverCheck) checkHoldings(ctx context.Context) error {
	holdings, err := c.conn.Holdings(ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, h := range holdings {
		names = append(names, h.Qty.String()+" "+h.Asset)
	}
	c.add("holdings", OK, "%s", summarize(names))
	return nil
}

func (c *driverCheck) checkOpenOrders(ctx context.Context) error {
	open, err := c.conn.Working(ctx)
	if err != nil {
		return err
	}
	var ids []string
	for _, o := range open {
		ids = append(ids, o.OrderID)
	}
	if len(ids) > 0 {
		c.add("open orders", Warning, "%s; a node stops the account if it finds an order that it did not send", summarize(ids))
	} else {
		c.add("open orders", OK, "none")
	}
	return nil
}

func summarize(items []string) string {
	if len(items) > mostListed {
		return fmt.Sprintf("%s and %d more", strings.Join(items[:mostListed], ", "), len(items)-mostListed)
	}
	return cmp.Or(strings.Join(items, ", "), "none")
}
