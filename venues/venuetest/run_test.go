package venuetest_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/venuetest"
)

func reference() venuetest.Venue {
	return venuetest.Venue{
		Exchange: spot(), Mock: newMock, PageSize: pageSize,
		Driver: func(url string) venues.Driver { return driver{url} },
	}
}

func TestReferenceDriverPassesTheKit(t *testing.T) {
	tier.Long(t)
	venuetest.Run(t, reference())
}

func declareUniqueIDs(t *venues.Traits) { t.UniqueIDs = true }

// withUniqueIDs returns the reference venue with a driver that declares UniqueIDs.
func withUniqueIDs(atExchange bool, wrap func(*conn) venues.Conn) venuetest.Venue {
	v := reference()
	v.Exchange.UniqueIDs = atExchange
	v.Driver = func(url string) venues.Driver { return flawed{driver{url}, declareUniqueIDs, wrap} }
	return v
}

// Unlike Alpaca's, this venue also has deadlines and an AbsentAfter.
func TestReferenceDriverWithUniqueIDsPassesTheKit(t *testing.T) {
	tier.Long(t)
	venuetest.Run(t, withUniqueIDs(true, nil))
}

func TestFalseClaimOfUniqueIDsFailsTheKit(t *testing.T) {
	freesIDs := withUniqueIDs(false, nil)
	for _, test := range []struct {
		flaw       string
		venue      venuetest.Venue
		name, want string
	}{
		{"frees IDs", freesIDs, "UsedIDStaysRefused", "accepted the ID of a filled order again"},
		{"frees IDs", freesIDs, "UsedIDStaysRefused", "accepted the ID of a cancelled order again"},
		{"frees IDs", freesIDs, "LostExitArrivesBeforeResends", "applied again"},
		{"frees IDs", freesIDs, "LostExitArrivesAfterResends", "applied again"},
		{"refuses duplicates", withUniqueIDs(true, func(c *conn) venues.Conn { return optimistic{c} }), "UsedIDStaysRefused", "returned refused"},
		{"retries", withUniqueIDs(true, func(c *conn) venues.Conn { return resending{conn: c} }), "PlaceSendsOneRequest", "want no retries"},
		{"retries under a new ID", withUniqueIDs(true, func(c *conn) venues.Conn { return resending{c, "b"} }), "UnrecognizedAnswer", "did not issue"},
		{"changes the price", withUniqueIDs(true, func(c *conn) venues.Conn { return &repricing{conn: c} }), "LostEntryIsResent", "other terms"},
	} {
		t.Run(test.flaw+"/"+test.name, func(t *testing.T) {
			if got := failuresOf(t, test.venue, test.name); !strings.Contains(got, test.want) {
				t.Errorf("the kit reported %q, want a failure with %q", got, test.want)
			}
		})
	}
}

// repricing raises the price of each request by one more than that of the last.
type repricing struct {
	*conn
	calls atomic.Int64
}

func (c *repricing) Place(ctx context.Context, n orders.New, stamp market.Timestamp) venues.Outcome {
	n.Price += market.Price(c.calls.Add(1) * 1e9)
	return c.conn.Place(ctx, n, stamp)
}

// flawed is the reference driver with changed traits or a wrapped connection.
type flawed struct {
	driver
	traits func(*venues.Traits)
	wrap   func(*conn) venues.Conn
}

func (f flawed) Traits() venues.Traits {
	t := f.driver.Traits()
	if f.traits != nil {
		f.traits(&t)
	}
	return t
}

func (f flawed) Open(ctx context.Context, env venues.Env, stream venues.Stream) (venues.Conn, error) {
	c, err := f.driver.Open(ctx, env, stream)
	if f.wrap != nil {
		c = f.wrap(c.(*conn))
	}
	return c, err
}

// resending tries an order again if its outcome is unknown.
type resending struct {
	*conn
	suffix market.ClOrdID // added to the second attempt's ID
}

func (c resending) Place(ctx context.Context, n orders.New, stamp market.Timestamp) venues.Outcome {
	first, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if o := c.conn.Place(first, n, stamp); o.Result != venues.Unknown {
		return o
	}
	n.ID += c.suffix
	return c.conn.Place(ctx, n, stamp)
}

// optimistic takes every error for a rejection.
type optimistic struct{ *conn }

func (c optimistic) Place(ctx context.Context, n orders.New, stamp market.Timestamp) venues.Outcome {
	o := c.conn.Place(ctx, n, stamp)
	if o.Result == venues.Unknown {
		o.Result = venues.Refused
	}
	return o
}

// onePage reads only the first page of fills.
type onePage struct{ *conn }

func (c onePage) Fills(ctx context.Context, since market.Timestamp) ([]venues.Fill, error) {
	all, err := c.conn.Fills(ctx, since)
	return all[:min(len(all), pageSize)], err
}

// bareTradeIDs identifies listed fills without their symbol.
type bareTradeIDs struct{ *conn }

func (c bareTradeIDs) Fills(ctx context.Context, since market.Timestamp) ([]venues.Fill, error) {
	all, err := c.conn.Fills(ctx, since)
	for i := range all {
		_, all[i].ExecID, _ = strings.Cut(all[i].ExecID, "/")
	}
	return all, err
}

// impatient ignores the length of a ban.
type impatient struct{ *conn }

func (c impatient) Place(ctx context.Context, n orders.New, stamp market.Timestamp) venues.Outcome {
	o := c.conn.Place(ctx, n, stamp)
	if limit, ok := errors.AsType[*venues.RateLimitError](o.Err); ok {
		limit.RetryAfter = time.Second
	}
	return o
}

func TestFlawedDriversFailTheKit(t *testing.T) {
	resend := flawed{wrap: func(c *conn) venues.Conn { return resending{conn: c} }}
	optimist := flawed{wrap: func(c *conn) venues.Conn { return optimistic{c} }}
	for _, test := range []struct {
		flaw       string
		driver     flawed
		name, want string
	}{
		{"resends", resend, "AnswerLost", "was resent"},
		{"resends", resend, "ServerErrorAfterAcceptance", "applied again"},
		{"resends", resend, "ServerErrorBeforeAcceptance", "was resent"},
		{"resends", resend, "NoResendWithoutUniqueIDs", "was resent"},
		{"resends under a new ID", flawed{wrap: func(c *conn) venues.Conn { return resending{c, "b"} }}, "UnrecognizedAnswer", "was resent"},
		{"takes errors for rejections", optimist, "ServerErrorAfterAcceptance", "want UNKNOWN"},
		{"takes errors for rejections", optimist, "PositionLimit", "worst long"},
		{"reads one page", flawed{wrap: func(c *conn) venues.Conn { return onePage{c} }}, "FillsCrossPageEdge", "did not recover"},
		{"uses bare trade IDs", flawed{wrap: func(c *conn) venues.Conn { return bareTradeIDs{c} }}, "EqualTradeIDsOnTwoSymbols", "order"},
		{"ignores a ban", flawed{wrap: func(c *conn) venues.Conn { return impatient{c} }}, "Ban", "announced a ban"},
		{"trusts absence early", flawed{traits: func(t *venues.Traits) { t.AbsentAfter = time.Second }}, "LaggingReads", "want UNKNOWN"},
		{"claims an exclusive session", flawed{traits: func(t *venues.Traits) { t.Fence = venues.FenceSession }}, "LogonIsFenceOnlyIfExclusive", "FenceSession"},
	} {
		t.Run(test.flaw+"/"+test.name, func(t *testing.T) {
			v := reference()
			v.Driver = func(url string) venues.Driver {
				test.driver.url = url
				return test.driver
			}
			if got := failuresOf(t, v, test.name); !strings.Contains(got, test.want) {
				t.Errorf("the kit reported %q, want a failure with %q", got, test.want)
			}
		})
	}
}

// failuresOf runs one case and returns what it would have failed the test with.
func failuresOf(t *testing.T, v venuetest.Venue, name string) string {
	var failures strings.Builder
	synctest.Test(t, func(t *testing.T) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			venuetest.RunCase(recorder{t, &failures}, v, name)
		}()
		<-done
	})
	return failures.String()
}

// recorder is a testing.TB that writes failures down instead of failing.
type recorder struct {
	testing.TB
	failures *strings.Builder
}

func (recorder) Output() io.Writer                   { return io.Discard }
func (r recorder) Error(args ...any)                 { fmt.Fprintln(r.failures, args...) }
func (r recorder) Errorf(format string, args ...any) { r.Error(fmt.Sprintf(format, args...)) }
func (r recorder) Fatalf(format string, args ...any) { r.Fatal(fmt.Sprintf(format, args...)) }

func (r recorder) Fatal(args ...any) {
	r.Error(args...)
	runtime.Goexit()
}
