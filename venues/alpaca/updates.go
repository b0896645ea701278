package alpaca

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/coder/websocket"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues"
)

const tradeUpdates = "trade_updates"

// frame is a message of the account's stream. Paper accounts send it as a binary frame.
type frame struct {
	Stream string `json:"stream"`
	Data   struct {
		Status  string   `json:"status"`        // authorization
		Streams []string `json:"streams"`       // listening
		Error   string   `json:"error_message"` // sent before the server disconnects

		Order head `json:"order"` // of a trade update
	} `json:"data"`

	whole []byte
}

// tradeUpdate is the data of a frame about an order.
type tradeUpdate struct {
	Event string           `json:"event"`
	Order order            `json:"order"`
	Time  market.Timestamp `json:"timestamp"`
	Qty   *market.Qty      `json:"qty"`
	Price *market.Price    `json:"price"`
}

func parseFrame(data []byte) (*frame, error) {
	f := frame{whole: data}
	if err := json.Unmarshal(data, &f); err != nil {
		return nil, fmt.Errorf("decode a frame: %w", err)
	}
	if f.Data.Error != "" {
		return nil, fmt.Errorf("server error: %s", f.Data.Error)
	}
	return &f, nil
}

// deliver passes a trade update to the stream, unless it is about the owner's order in another symbol.
func (c *conn) deliver(f *frame) error {
	if f.Stream != tradeUpdates {
		return fmt.Errorf("unexpected frame of stream %q", f.Stream)
	}
	if !c.isNodesOrder(&f.Data.Order) {
		c.others.noteOne()
		return nil
	}
	var whole struct {
		Data tradeUpdate `json:"data"`
	}
	if err := json.Unmarshal(f.whole, &whole); err != nil {
		return fmt.Errorf("decode a frame: %w", err)
	}
	return whole.Data.deliver(c.env, c.stream)
}

func (d *tradeUpdate) deliver(env venues.Env, stream venues.Stream) error {
	o := &d.Order
	switch d.Event {
	case "fill", "partial_fill":
		if d.Qty == nil || d.Price == nil || o.Filled == nil {
			return fmt.Errorf("fill of order %q: qty, price or filled_qty is missing", o.ID)
		}
		e := execution{OrderID: o.ID, Type: d.Event, Symbol: o.Symbol, Side: o.Side, Qty: *d.Qty, Cum: *o.Filled, Price: *d.Price, Time: d.Time}
		fill, err := e.translate(env)
		if err != nil {
			return err
		}
		if o.Replaces == "" { // otherwise the session finds the original order
			fill.ID = market.ClOrdID(o.ClientID)
		}
		stream.Fill(fill)
		return nil
	case "order_cancel_rejected", "order_replace_rejected", "restated":
	default:
		// The other events are named after the status they bring. Any further one may be a bust.
		if statuses[d.Event] == 0 && d.Event != o.Status {
			return fmt.Errorf("unknown event %q for order %q", d.Event, o.ID)
		}
	}
	state, err := o.translate(env)
	if err == nil {
		stream.Update(state)
	}
	return err
}

func (c *conn) receive(ctx context.Context, socket *websocket.Conn) (*frame, error) {
	_, data, err := socket.Read(ctx)
	if err != nil {
		return nil, err
	}
	c.tap.Received(data)
	return parseFrame(data)
}

// call sends a request and returns the next frame that is not a trade update.
func (c *conn) call(ctx context.Context, socket *websocket.Conn, request []byte) (*frame, error) {
	c.tap.Sent(request)
	if err := socket.Write(ctx, websocket.MessageText, request); err != nil {
		return nil, err
	}
	for {
		f, err := c.receive(ctx, socket)
		if err != nil || f.Stream != tradeUpdates {
			return f, err
		}
		if err := c.deliver(f); err != nil {
			return nil, err
		}
	}
}

func (c *conn) handshake(ctx context.Context, socket *websocket.Conn) error {
	f, err := c.call(ctx, socket, c.key.AuthFrame())
	if err != nil {
		return err
	}
	if f.Stream != "authorization" || f.Data.Status != "authorized" {
		return errors.New("not authorized; check key_id, secret_key and environment")
	}
	if f, err = c.call(ctx, socket, []byte(`{"action":"listen","data":{"streams":["trade_updates"]}}`)); err != nil {
		return err
	}
	if f.Stream != "listening" || !slices.Contains(f.Data.Streams, tradeUpdates) {
		return errors.New("the server did not confirm the subscription")
	}
	return nil
}

// read delivers trade updates until the first error.
func (c *conn) read(ctx context.Context) error {
	for {
		f, err := c.receive(ctx, c.socket)
		if err != nil {
			return err
		}
		if err := c.deliver(f); err != nil {
			return err
		}
	}
}
