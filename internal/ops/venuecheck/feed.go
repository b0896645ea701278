package venuecheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node/feedrun"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

const (
	quoteWithin = 5 * time.Second
	quotePoll   = 50 * time.Millisecond
	pastPeriod  = 6 * 24 * time.Hour // spans a long weekend, and is one page at Alpaca and Binance
)

// checkFeeds reads quotes and past bars from each feed that has an adapter. With Options.Account,
// it checks only the feeds of that account's venue. Its findings are warnings. inUse is true if
// a node may be connected to them.
func checkFeeds(ctx context.Context, f *config.File, targets []target, inUse bool, o Options) (all []Step) {
	for i, symbols := range f.Node.FeedSymbols() {
		feed, s := f.Node.Feeds[i], steps{}
		if at := slices.IndexFunc(targets, func(t target) bool { return t.venue.Name == feed.Venue }); at >= 0 {
			s.account = targets[at].account.Account
		}
		if feed.Driver == nil || len(symbols) == 0 || o.Account != "" && s.account == "" || ctx.Err() != nil {
			continue
		}
		env := feeds.Env{
			Venue: feed.Venue, Symbols: symbols, Dir: filepath.Dir(f.Name), Snapshots: feeds.Rate(feed.Snapshots),
			Dial: o.Dial,
		}
		if check := "quotes " + feed.Name; inUse {
			s.add(check, Skipped, "a second connection could end that of a running node; see failshut status")
		} else if quote, err := readQuotes(ctx, feed, env, o); err != nil {
			s.add(check, Warning, "%v", err)
		} else {
			s.add(check, OK, "%s %s to %s", quote.Instrument.Symbol(), quote.Bid.Price, quote.Ask.Price)
		}
		if reader, ok := feed.Driver.(feeds.BarReader); ok {
			s.checkPastBars(ctx, "past bars "+feed.Name, reader, env)
		}
		all = append(all, s.list...)
	}
	return all
}

// readQuotes runs a feed, without its recording, until each symbol has a quote. It returns the
// first one's.
func readQuotes(ctx context.Context, feed config.Feed, env feeds.Env, o Options) (feeds.Quote, error) {
	source, err := feedrun.NewSource(feed.Format, feed.Driver, env)
	if err != nil {
		return feeds.Quote{}, err
	}
	var failure atomic.Pointer[error]
	board := new(feeds.Board)
	child, err := source.Child(feedrun.Wiring{Board: board, Connection: func(err error) { failure.Store(&err) }})
	if err != nil {
		return feeds.Quote{}, err
	}
	stop, err := startAlone(context.WithoutCancel(ctx), child)
	if err != nil {
		return feeds.Quote{}, err
	}
	defer stop()
	first, missing := quotesOf(board, env)
	for end := time.Now().Add(quoteWithin); len(missing) > 0 && ctx.Err() == nil && time.Now().Before(end); {
		<-time.After(quotePoll)
		first, missing = quotesOf(board, env)
	}
	if len(missing) == 0 {
		return first, nil
	}
	cause := errors.New("the market may be closed")
	if last := failure.Load(); last != nil {
		cause = cmp.Or(*last, cause)
	}
	return feeds.Quote{}, fmt.Errorf("no quote of %s within %v: %w", summarize(missing), quoteWithin, cause)
}

// quotesOf returns the quote of the first symbol, and the symbols whose quote could price no order.
func quotesOf(board *feeds.Board, env feeds.Env) (first feeds.Quote, missing []string) {
	for n, symbol := range env.Symbols {
		q, _ := board.Read(market.MustListed(env.Venue, symbol)) // the file is valid
		if n == 0 {
			first = q
		}
		if q.Tradable() != nil {
			missing = append(missing, string(symbol))
		}
	}
	return first, missing
}

// startAlone runs child in an actor system of its own. It does not wait until the child is ready.
func startAlone(ctx context.Context, child supervision.Child) (stop func(), _ error) {
	sys, err := actors.New(actors.Config{
		Name: "check", Clock: actors.Real(), Dispatch: actors.Shared(1), PoisonAfter: -1,
	})
	if err != nil {
		return nil, err
	}
	children := func() []supervision.Child { return []supervision.Child{child} }
	roster := supervision.RosterChild(supervision.NewRoster(supervision.RosterOptions{Children: children}))
	tree, err := supervision.Start(ctx, sys, supervision.DefaultSpec("root", roster), supervision.Options{})
	if err != nil {
		return nil, errors.Join(err, sys.Stop(ctx))
	}
	return func() {
		tree.Stop()
		<-tree.Done()
		_ = sys.Stop(ctx) // the result is already known
	}, nil
}

func (s *steps) checkPastBars(ctx context.Context, check string, reader feeds.BarReader, env feeds.Env) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	now, symbol, count := time.Now(), env.Symbols[0], 0
	q := feeds.BarQuery{
		Symbol: symbol, Length: time.Hour, From: market.StampOf(now.Add(-pastPeriod)), Until: market.StampOf(now),
	}
	for _, err := range reader.Bars(ctx, env, q) {
		if err != nil {
			s.add(check, Warning, "a strategy on bars cannot warm up: %v", err)
			return
		}
		count++
	}
	result := OK
	if count == 0 {
		result = Warning
	}
	s.add(check, result, "%d hourly bars of %s in the last %d days", count, symbol, pastPeriod/(24*time.Hour))
}
