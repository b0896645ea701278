package venuetest_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/venuetest"
)

// driver is a minimal venues.Driver that passes the kit. Its venue is in referencemock_test.go.
type driver struct{ url string }

func (driver) Validate() error { return nil }

func (driver) Traits() venues.Traits {
	return venues.Traits{
		Types: []market.OrderType{market.Limit}, TIFs: []market.TIF{market.GTC, market.IOC},
		Balances: true, AbsentAfter: orderExpires + 15*time.Second,
	}
}

func (d driver) Open(_ context.Context, env venues.Env, stream venues.Stream) (venues.Conn, error) {
	return &conn{url: d.url, env: env, stream: stream, transport: &http.Transport{DialContext: env.Dial}}, nil
}

type conn struct {
	url       string
	env       venues.Env
	stream    venues.Stream
	transport *http.Transport
}

// errRefused marks the answers that are documented to have no effect.
var errRefused = errors.New("refused")

func (c *conn) post(ctx context.Context, path string, q request) (io.ReadCloser, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	switch resp.StatusCode {
	case http.StatusOK:
		return resp.Body, nil
	case http.StatusBadRequest:
		err = errRefused
	case http.StatusNotFound:
		err = errors.Join(errRefused, venues.ErrNotFound)
	case http.StatusRequestTimeout:
		err = errors.Join(errRefused, venues.ErrClock)
	case http.StatusTooManyRequests:
		wait, _ := time.ParseDuration(resp.Header.Get("Wait")) // 0 selects a default
		err = errors.Join(errRefused, &venues.RateLimitError{RetryAfter: wait})
	default:
		err = fmt.Errorf("POST %s: %s", path, resp.Status)
	}
	return nil, errors.Join(err, resp.Body.Close())
}

func call[T any](ctx context.Context, c *conn, path string, q request) (result T, err error) {
	body, err := c.post(ctx, path, q)
	if err != nil {
		return result, err
	}
	err = json.NewDecoder(body).Decode(&result)
	return result, errors.Join(err, body.Close())
}

var statuses = map[string]orders.Status{
	"NEW": orders.StatusNew, "PF": orders.StatusPartFilled, "F": orders.StatusFilled,
	"CXL": orders.StatusCanceled, "EXP": orders.StatusExpired,
}

func (c *conn) decode(o order, err error) (venues.Order, error) {
	if err != nil {
		return venues.Order{}, err
	}
	status, ok := statuses[o.Status]
	if !ok {
		return venues.Order{}, fmt.Errorf("unknown order status %q", o.Status)
	}
	instrument, err := c.env.Instrument(string(o.Symbol))
	return venues.Order{
		ID: market.ClOrdID(o.ClientID), OrderID: strconv.FormatInt(o.OrderID, 10), Instrument: instrument, Side: o.Side,
		Status: status, Qty: o.Qty, Cum: o.Cum, Price: o.Price,
	}, err
}

func (c *conn) decodeFill(w order) (venues.Fill, error) {
	o, err := c.decode(w, nil)
	fee, errFee := market.ParseQty(w.Fill.Fee.String())
	return venues.Fill{
		ExecID: fmt.Sprint(w.Symbol, "/", w.Fill.TradeID), OrderID: o.OrderID, ID: o.ID, Instrument: o.Instrument, Side: o.Side,
		Qty: w.Fill.Qty, Price: w.Fill.Price, Cum: o.Cum, Time: market.StampOf(w.Fill.Time), Fee: fee, FeeAsset: w.Fill.FeeAsset,
	}, errors.Join(err, errFee)
}

func (c *conn) outcome(w order, err error) venues.Outcome {
	switch o, err := c.decode(w, err); {
	case err == nil:
		return venues.Outcome{Result: venues.Taken, Order: o}
	case errors.Is(err, errRefused):
		return venues.Outcome{Result: venues.Refused, Err: err}
	default:
		return venues.Outcome{Result: venues.Unknown, Err: err}
	}
}

func (c *conn) Time(ctx context.Context) (market.Timestamp, error) {
	now, err := call[time.Time](ctx, c, "/time", request{})
	return market.StampOf(now), err
}

func (c *conn) Logon(ctx context.Context) error {
	subscribed := make(chan error, 1)
	c.stream.Go(func(ctx context.Context) error {
		body, err := c.post(ctx, "/events", request{})
		if subscribed <- err; err != nil {
			return err
		}
		for in := json.NewDecoder(body); err == nil; {
			err = c.deliver(in)
		}
		return errors.Join(err, body.Close())
	})
	select {
	case err := <-subscribed:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *conn) deliver(in *json.Decoder) error {
	var w order
	if err := in.Decode(&w); err != nil {
		return err
	}
	if w.Fill != nil {
		f, err := c.decodeFill(w)
		if err == nil {
			c.stream.Fill(f)
		}
		return err
	}
	o, err := c.decode(w, nil)
	if err == nil {
		c.stream.Update(o)
	}
	return err
}

func (c *conn) Instruments(ctx context.Context) ([]venues.Listing, error) {
	all, err := call[[]venuetest.Listing](ctx, c, "/listings", request{})
	return mapped(all, func(l venuetest.Listing) venues.Listing { return venues.Listing{Contract: l.Contract, Base: l.Base} }), err
}

func (c *conn) Place(ctx context.Context, n orders.New, stamp market.Timestamp) venues.Outcome {
	return c.outcome(call[order](ctx, c, "/place", request{
		Symbol: n.Instrument.Symbol(), ClientID: string(n.ID), Side: n.Side, TIF: n.TIF, Qty: n.Qty, Price: n.Price, Time: stamp.Time(),
	}))
}

func ref(id market.ClOrdID, orderID string) request {
	serial, _ := strconv.ParseInt(orderID, 10, 64) // 0 if it is not known yet
	return request{ClientID: string(id), OrderID: serial}
}

func (c *conn) Cancel(ctx context.Context, v orders.Cancel) venues.Outcome {
	return c.outcome(call[order](ctx, c, "/cancel", ref(v.Orig, v.OrderID)))
}

func (*conn) CancelAll(context.Context, market.Instrument) error { return errors.ErrUnsupported }

func (c *conn) Order(ctx context.Context, q orders.Question) (venues.Order, error) {
	return c.decode(call[order](ctx, c, "/order", ref(q.ID, q.OrderID)))
}

func (c *conn) Working(ctx context.Context) ([]venues.Order, error) {
	all, err := call[[]order](ctx, c, "/open", request{})
	return decodeAll(all, err, func(o order) (venues.Order, error) { return c.decode(o, nil) })
}

func (c *conn) Fills(ctx context.Context, since market.Timestamp) ([]venues.Fill, error) {
	for all := []order{}; ; {
		page, err := call[[]order](ctx, c, "/fills", request{Time: since.Time(), Skip: len(all)})
		if all = append(all, page...); err != nil || len(page) < pageSize {
			return decodeAll(all, err, c.decodeFill)
		}
	}
}

func (c *conn) Holdings(ctx context.Context) ([]venues.Holding, error) {
	all, err := call[[]venuetest.Balance](ctx, c, "/balances", request{})
	return decodeAll(all, err, func(b venuetest.Balance) (venues.Holding, error) {
		total, err := market.ParseQty(b.Total.String())
		return venues.Holding{Asset: b.Asset, Qty: total}, err
	})
}

// decodeAll returns the whole list or an error.
func decodeAll[A, B any](in []A, err error, decode func(A) (B, error)) ([]B, error) {
	out := make([]B, len(in))
	for i := 0; i < len(in) && err == nil; i++ {
		out[i], err = decode(in[i])
	}
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *conn) Close() error {
	c.transport.CloseIdleConnections()
	return nil
}
