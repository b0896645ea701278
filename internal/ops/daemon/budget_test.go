package daemon_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckWarnsOfLimitsThatTheConfigWillReach(t *testing.T) {
	const binance = `kind: binance-spot, options: {api_key: "file:key", private_key: "file:key.pem"%s}`
	const alpaca = `kind: alpaca, options: {key_id: "file:id", secret_key: "file:secret"%s}`
	const iex = `format: alpaca, options: {key_id: "file:id", secret_key: "file:secret", source: iex}`
	for name, c := range map[string]struct {
		venue, options, feed, orders string
		venues, symbols              int
		want                         string
	}{
		"binance defaults":  {venue: binance, venues: 1, symbols: 100},
		"binance polls":     {venue: binance, options: ", poll_every: 1s", venues: 1, symbols: 3, want: "can use 3981 of the 6000"},
		"binance positions": {venue: binance, orders: "position_check: 1s", venues: 1, symbols: 2, want: "can use 4061 of the 6000"},
		"binance accounts":  {venue: binance, venues: 2, symbols: 20, want: "checks at V1 can use 3402 of the 6000"},
		"binance logon":     {venue: binance, venues: 1, symbols: 250, want: "logging on to V0 uses 5207"},
		"alpaca defaults":   {venue: alpaca, feed: iex, venues: 2, symbols: 15},
		"alpaca positions":  {venue: alpaca, orders: "position_check: 1s", venues: 1, symbols: 1, want: "of the 200"},
		"alpaca free plan":  {venue: alpaca, feed: iex, venues: 1, symbols: 16, want: "free plan streams at most 15"},
		"alpaca paid plan":  {venue: alpaca, feed: strings.Replace(iex, "iex", "sip", 1), venues: 1, symbols: 100},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRealDaemon(t)
			r.alpacaKey()
			if c.feed == "" {
				c.feed = "format: steady"
			}
			var venues, feeds, instruments string
			for v := range c.venues {
				venues += fmt.Sprintf("\n  - {name: V%d, accounts: [{account: A%[1]d}], %s}", v, fmt.Sprintf(c.venue, c.options))
				feeds += fmt.Sprintf("\n  - {venue: V%d, %s}", v, c.feed)
				for s := range c.symbols {
					instruments += fmt.Sprintf("\n  - {symbol: S%d, venue: V%d, currency: USD, tick: 0.01, lot: 1, multiplier: 1}", s, v)
				}
			}
			r.text = fmt.Sprintf("node: {data: data}\nvenues:%s\nfeeds:%s\ninstruments:%s\norders: {%s}\nstrategies: [{use: remote}]\n"+
				"risk: {preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}}\n", venues, feeds, instruments, c.orders)
			file, _ := r.check()
			if got := file.Warnings.Text(""); !strings.Contains(got, c.want) || c.want == "" && len(file.Warnings) > 0 {
				t.Errorf("warnings %q, want %q", got, c.want)
			}
		})
	}
}
