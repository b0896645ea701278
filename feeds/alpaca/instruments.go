package alpaca

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/alpacaapi"
	"github.com/failshut/failshut/market"
)

const (
	maxBody        = 8 << 20
	requestTimeout = 30 * time.Second
)

// Instruments returns contracts in whole shares. The market data API has no list of instruments, so
// a symbol counts as listed if it has ever been quoted, and its latest quote decides its tick.
func (o *Options) Instruments(ctx context.Context, env feeds.Env) ([]feeds.Listing, error) {
	key, err := o.prepare(env)
	if err != nil {
		return nil, err
	}
	quotes, err := o.latestQuotes(ctx, key, env.Symbols)
	if err != nil {
		return nil, key.Redact(fmt.Errorf("GET %s/stocks/quotes/latest: %w", o.restURL(), err))
	}
	var list []feeds.Listing
	for _, s := range env.Symbols {
		q, ok := quotes[s]
		if !ok {
			return nil, fmt.Errorf("symbol %s has no quote in Alpaca's source %s", s, o.Source)
		}
		c := market.Contract{Currency: "USD", Lot: market.Unit, MinQty: market.Unit, MaxQty: 1_000_000 * market.Unit, Multiplier: market.One}
		if c.Instrument, err = market.Listed(env.Venue, s); err != nil {
			return nil, err
		}
		// Cents are valid at any price, so they are the choice in doubt.
		c.Tick = alpacaapi.Tick(market.Price(market.Unit))
		if _, ask, err := q.quote(); err == nil && ask.Price > 0 {
			c.Tick = alpacaapi.Tick(ask.Price)
		}
		list = append(list, feeds.Listing{Contract: c})
	}
	return list, nil
}

func (o *Options) latestQuotes(ctx context.Context, key alpacaapi.Key, symbols []market.Symbol) (map[market.Symbol]message, error) {
	names := make([]string, len(symbols))
	for i, s := range symbols {
		names[i] = string(s)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	query := url.Values{"symbols": {strings.Join(names, ",")}, "feed": {o.Source}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, o.restURL()+"/stocks/quotes/latest?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	key.Authenticate(req.Header)
	// A bare transport follows no redirect, which would carry the key to another host.
	resp, err := (&http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }() // read-only
	var answer struct {
		Quotes  map[market.Symbol]message `json:"quotes"`
		Message string                    `json:"message"`
	}
	err = json.NewDecoder(io.LimitReader(resp.Body, maxBody)).Decode(&answer)
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s; check the symbols, the API key and source", strings.TrimSpace(resp.Status+" "+answer.Message))
	}
	return answer.Quotes, err
}
