package daemon

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"sync"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/glimpse"
	"github.com/failshut/failshut/feeds/itch"
	"github.com/failshut/failshut/feeds/mold"
	"github.com/failshut/failshut/feeds/soup"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/simserver"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

// feedSource holds a feed's addresses and credentials.
type feedSource struct {
	simserver.FeedEndpoints

	user, password string // for the snapshot server
}

// feedSourceOf parses a feed's addresses and reads its credentials.
func feedSourceOf(f config.Feed) (s feedSource, err error) {
	if s.Lines, err = simserver.ParseLines(f.Lines); err != nil {
		return s, err
	}
	s.Snapshot, s.user = f.Snapshot, f.SnapshotLogin.User
	if s.password, err = f.SnapshotLogin.Password.Read(""); err != nil {
		return s, fmt.Errorf("feeds[0].snapshot_login.password: %w", err)
	}
	if err = (soup.Login{User: s.user, Password: s.password}).Validate(); err != nil {
		return s, fmt.Errorf("feeds[0].snapshot_login: %w", err)
	}
	if f.Request != "" { // omitted only for an in-process exchange
		s.Request, err = netip.ParseAddrPort(f.Request)
	}
	return s, err
}

var errSnapshotRate = errors.New("the order book snapshot request would exceed the rate limit set by snapshots.per_second")

// fetcher returns a rate-limited snapshot client, or nil if there is no server. The limit holds
// across restarts of the channel, which retries a refused request with backoff.
func (s feedSource) fetcher(rate config.PerSecondBurst) feeds.Fetch {
	if s.Snapshot == "" {
		return nil
	}
	var mu sync.Mutex // an abandoned incarnation may still be running
	budget := mold.NewBudgets(rate.PerSecond, min(rate.Burst, math.MaxInt32), 1)
	return func(ctx context.Context, out actors.Outside, session feeds.Session) ([]byte, error) {
		mu.Lock()
		allowed := budget.Spend(out.Instant(), netip.AddrPort{})
		mu.Unlock()
		if !allowed {
			return nil, errSnapshotRate
		}
		return glimpse.FetchAs(ctx, out, s.Snapshot, s.user, s.password, session)
	}
}

// feedLimits returns the bounds that f configures.
func feedLimits(f config.Feed) feeds.Limits {
	l, r, q := feeds.DefaultLimits(), f.Recovery, f.Quarantine
	l.Silence, l.Hold, l.HoldFor = f.Staleness.Heartbeats, f.Hold.Datagrams, f.Hold.For
	l.Requests, l.RequestRetry, l.RequestTries, l.RequestFor = r.Requests, r.Retry, r.Tries, r.GiveUp
	l.Ring, l.RingBytes = r.Ring, int(r.RingBytes)
	l.Recoveries, l.RecoverySpan, l.Retry, l.Retries = q.Recoveries, q.Within, q.RetryAfter, q.Retries
	return l
}

// liveFeed returns an Env.Feeds with one MoldUDP64 ITCH channel, which recovers from gaps by
// retransmission or snapshot.
func liveFeed(site feedSource, venue market.Venue, f config.Feed) func(n *node.Node, subscribers node.Subscribers) ([]supervision.Child, error) {
	return func(n *node.Node, subscribers node.Subscribers) ([]supervision.Child, error) {
		strategies, err := subscribers(0)
		if err != nil {
			return nil, err
		}
		service, err := feeds.NewService(feeds.ServiceConfig{
			Feed: feeds.Config{
				Venue: venue, Name: string(venue), Limits: feedLimits(f), Seed: n.System().Rand(),
				Events: n.Monitor.FeedEvents(venue),
			},
			New: func(c feeds.Config) (feeds.Feed, error) {
				return feeds.NewChannel(c, mold.Transport{Heartbeat: f.Heartbeat}, itch.NewCodec(0))
			},
			Lines: site.Lines, Request: site.Request, Ask: mold.AppendAsk, Fetch: site.fetcher(f.Snapshots),
			Board: n.Board, Subscribers: strategies,
		})
		if err != nil {
			return nil, err
		}
		g := n.Plan().Supervision.Groups.Channel
		watch := feeds.Watch{
			Intensity: g.Intensity, Period: g.Period, Backoff: node.BackoffOf(g.Backoff),
			Shutdown: n.Plan().Supervision.Shutdown.Feed, Watchdog: n.Plan().Supervision.Watchdogs.Feed,
		}
		return []supervision.Child{supervision.SubTree(string(venue), service.Spec(watch))}, nil
	}
}
