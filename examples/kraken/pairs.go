package kraken

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/coder/websocket"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// pair is an entry of the instrument channel.
type pair struct {
	Symbol         market.Symbol `json:"symbol"`
	Base           string        `json:"base"`
	Quote          string        `json:"quote"`
	Status         string        `json:"status"`
	PricePrecision int           `json:"price_precision"`
	QtyPrecision   int           `json:"qty_precision"`
	PriceIncrement json.Number   `json:"price_increment"`
	QtyIncrement   json.Number   `json:"qty_increment"`
	QtyMin         json.Number   `json:"qty_min"`
}

// setup is what the feed must know before the first frame of a connection.
type setup struct {
	Depth int    `json:"depth"`
	Pairs []pair `json:"pairs"`
}

// Instruments loads the trading terms of env.Symbols.
func (o *Options) Instruments(ctx context.Context, env feeds.Env) (out []feeds.Listing, err error) {
	pairs, err := o.loadPairs(ctx, env.Symbols)
	if err != nil {
		return nil, err
	}
	for _, p := range pairs {
		c, err := p.contract(env.Venue)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.Symbol, err)
		}
		out = append(out, feeds.Listing{Contract: c, Base: p.Base, Status: statusOf(p.Status)})
	}
	return out, nil
}

func (p pair) contract(venue market.Venue) (market.Contract, error) {
	c := market.Contract{Currency: p.Quote, MaxQty: math.MaxInt64, Multiplier: market.One}
	var errs [5]error
	c.Instrument, errs[0] = market.Listed(venue, p.Symbol)
	c.Tick, errs[1] = fixed[market.Price](p.PriceIncrement)
	c.Lot, errs[2] = fixed[market.Qty](p.QtyIncrement)
	c.MinQty, errs[3] = fixed[market.Qty](p.QtyMin)
	errs[4] = p.checkPrecision()
	if err := errors.Join(errs[:]...); err != nil {
		return c, err
	}
	return c, c.Validate()
}

func (p pair) checkPrecision() error {
	if min(p.PricePrecision, p.QtyPrecision) < 0 || max(p.PricePrecision, p.QtyPrecision) > decimals {
		return fmt.Errorf("prices have %d decimals and quantities %d, want 0 to %d", p.PricePrecision, p.QtyPrecision, decimals)
	}
	return nil
}

// statusOf converts the status of a pair or of the exchange. In every other state, orders that take
// liquidity are restricted.
func statusOf(status string) market.TradingStatus {
	if status == "online" {
		return market.StatusUnreported
	}
	return market.StatusHalted
}

// loadPairs returns the pair of each symbol. It uses a connection of its own, because the REST API
// has other names for some assets.
func (o *Options) loadPairs(ctx context.Context, symbols []market.Symbol) (out []pair, err error) {
	all, err := o.readInstruments(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the instrument channel: %w", err)
	}
	for _, s := range symbols {
		n := slices.IndexFunc(all, func(p pair) bool { return p.Symbol == s })
		if n < 0 {
			return nil, fmt.Errorf("kraken does not list %s; want a pair such as BTC/USD", s)
		}
		out = append(out, all[n])
	}
	return out, nil
}

func (o *Options) readInstruments(ctx context.Context) ([]pair, error) {
	conn, _, err := websocket.Dial(ctx, o.URL, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.CloseNow() }() // nothing more is needed from it
	conn.SetReadLimit(32 << 20)
	if err := conn.Write(ctx, websocket.MessageText, subscribe(params{Channel: "instrument", Snapshot: true})); err != nil {
		return nil, err
	}
	for {
		_, frame, err := conn.Read(ctx)
		if err != nil {
			return nil, err
		}
		var m message
		if err := errors.Join(json.Unmarshal(frame, &m), refusal(frame)); err != nil {
			return nil, err
		}
		if m.Channel == "instrument" && m.Type == "snapshot" {
			var data struct{ Pairs []pair }
			err := json.Unmarshal(m.Data, &data)
			return data.Pairs, err
		}
	}
}
