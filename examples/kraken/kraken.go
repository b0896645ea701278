// Package kraken is a Failshut feed adapter for the order books and trades of Kraken's Spot
// WebSocket API, version 2. It is an example of an adapter that uses only public packages.
package kraken

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/wsfeed"
	"github.com/failshut/failshut/market"
)

// Adapter returns the feed adapter "kraken". Its options are an [*Options].
func Adapter() feeds.Adapter {
	return feeds.Adapter{
		Name:   "kraken",
		New:    func() feeds.Driver { return &Options{URL: "wss://ws.kraken.com/v2", Depth: checkedLevels} },
		Replay: newFeed,
	}
}

// Options configures the feed. It implements feeds.Driver and feeds.Lister.
type Options struct {
	URL string `yaml:"url"`
	// Depth is the number of levels on each side. Checksums cover only the best 10.
	Depth  int           `yaml:"depth"`
	Timing wsfeed.Timing `yaml:"timing"`
}

var depths = []int{10, 25, 100, 500, 1000}

// Validate returns an error that lists every invalid option.
func (o *Options) Validate() error {
	errs := []error{wsfeed.CheckURL("url", o.URL, "wss", "ws"), o.Timing.Validate()}
	if !slices.Contains(depths, o.Depth) {
		errs = append(errs, fmt.Errorf("depth is %d, want one of %v", o.Depth, depths))
	}
	return errors.Join(errs...)
}

// Profile names the venue. Its market data is public.
func (*Options) Profile() feeds.Profile { return feeds.Profile{Venue: "KRAKEN"} }

// Open describes the protocol to wsfeed. Kraken sends a snapshot for each new subscription, so the
// default way to recover a book, by reconnecting, is enough.
func (o *Options) Open(env feeds.Env) (feeds.ServiceConfig, error) {
	return wsfeed.Open(env, wsfeed.Protocol{
		New: newFeed, Timing: o.Timing,
		// The result reaches the feed before any frame, and is part of a recording.
		Prepare: func(ctx context.Context, _ *wsfeed.Client, _ *slog.Logger) ([]byte, error) {
			pairs, err := o.loadPairs(ctx, env.Symbols)
			if err != nil {
				return nil, err
			}
			return json.Marshal(setup{Depth: o.Depth, Pairs: pairs})
		},
		Sockets: []wsfeed.Socket{{
			URL: o.URL, Inspect: refusal,
			Silence: time.Minute, // Kraken sends a heartbeat in each second without data
			Subscribe: func(ctx context.Context, c *wsfeed.Conn) error {
				if err := c.Send(ctx, subscribe(params{Channel: "book", Symbol: env.Symbols, Depth: o.Depth, Snapshot: true})); err != nil {
					return err
				}
				return c.Send(ctx, subscribe(params{Channel: "trade", Symbol: env.Symbols}))
			},
		}},
	})
}

// params are the parameters of a subscription.
type params struct {
	Channel  string          `json:"channel"`
	Symbol   []market.Symbol `json:"symbol,omitempty"`
	Depth    int             `json:"depth,omitempty"`
	Snapshot bool            `json:"snapshot"`
}

func subscribe(p params) []byte {
	b, _ := json.Marshal(map[string]any{"method": "subscribe", "params": p}) // cannot fail for these types
	return b
}

// refusal returns an error if frame is the answer to a request that failed.
func refusal(frame []byte) error {
	var m message
	if bytes.Contains(frame, []byte(`"error"`)) && json.Unmarshal(frame, &m) == nil && m.Error != "" {
		return fmt.Errorf("kraken refused a subscription: %.200q", m.Error)
	}
	return nil
}
