package daemon_test

import (
	"context"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// steady is a feed adapter whose books never change.
type steady struct {
	Bid      market.Price    `yaml:"bid"`
	MinValue market.Notional `yaml:"min_value"` // of a listing

	offline *sync.Map // instruments whose feed is down
}

func (*steady) Validate() error        { return nil }
func (*steady) Profile() feeds.Profile { return feeds.Profile{} }

func (s *steady) Open(env feeds.Env) (feeds.ServiceConfig, error) {
	first := market.MustListed(env.Venue, env.Symbols[0])
	stream := func(ctx context.Context, _ actors.Outside, port *feeds.Port) error {
		for {
			in := feeds.Input{Kind: feeds.LineUp}
			if _, down := s.offline.Load(first); down {
				in.Kind = feeds.LineDown
			}
			if err := port.Deliver(ctx, in); err != nil {
				return err
			}
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(20 * time.Millisecond):
			}
		}
	}
	return feeds.ServiceConfig{Stream: stream, New: func(cfg feeds.Config) (feeds.Feed, error) {
		f := &steadyFeed{feeds.NewBookSet(cfg, feeds.Syncing, true)}
		for _, symbol := range env.Symbols {
			book := feeds.NewBook(1)
			book.Set(market.Buy, s.Bid, 100*market.Unit)
			book.Set(market.Sell, 10_010*cent, 100*market.Unit)
			if _, err := f.books.Seat(market.MustListed(env.Venue, symbol), book, feeds.Live); err != nil {
				return nil, err
			}
		}
		return f, nil
	}}, nil
}

// listing is a steady feed that also lists BTCUSDT.
type listing struct{ steady }

func (l *listing) Instruments(_ context.Context, env feeds.Env) ([]feeds.Listing, error) {
	c := contractOf(market.MustListed(env.Venue, "BTCUSDT"))
	c.Tick *= 5
	return []feeds.Listing{{Contract: c, MinNotional: l.MinValue}}, nil
}

type steadyFeed struct{ books feeds.BookSet }

func (f *steadyFeed) Step(now int64, in feeds.Input) []feeds.Output {
	f.books.Stamp(in.Recv, now)
	if in.Kind == feeds.LineDown {
		f.books.TurnAll(feeds.Down, "offline")
	} else {
		f.books.TurnAll(feeds.Live, "online")
		f.books.ProveAll()
	}
	return nil
}

func (*steadyFeed) Deadline() int64           { return 0 }
func (f *steadyFeed) Desk() *feeds.BookSet    { return &f.books }
func (*steadyFeed) ByType() map[string]uint64 { return nil }
func (*steadyFeed) Detects() feeds.Detection  { return feeds.ByNothing }
