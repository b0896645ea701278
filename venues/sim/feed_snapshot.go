package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/glimpse"
	"github.com/failshut/failshut/feeds/mold"
	"github.com/failshut/failshut/feeds/soup"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

// SnapshotConfig configures the server that sends full order books to clients that join late.
type SnapshotConfig struct {
	Listen  string // HOST:PORT; port 0 picks a free port; empty disables the server
	Rate    int    // snapshots per second allowed for each client IP address
	Burst   int    // burst size of that rate limit
	Clients int    // maximum number of clients that the rate limiter tracks
}

// DefaultSnapshots listens on a free loopback port and allows each of 256 clients one snapshot per
// second, with a burst of five.
func DefaultSnapshots() SnapshotConfig {
	return SnapshotConfig{Listen: "127.0.0.1:0", Rate: 1, Burst: 5, Clients: 256}
}

func (c SnapshotConfig) validate() error {
	if c.Listen != "" && (c.Rate < 1 || c.Burst < 1 || c.Clients < 1) {
		return fmt.Errorf("feed: snapshot server limits: rate = %d, burst = %d, clients = %d, want all at least 1", c.Rate, c.Burst, c.Clients)
	}
	return nil
}

// snapshotState is the market state built from all events published so far.
type snapshotState struct {
	system []MarketEvent                 // system events of the day
	listed []MarketEvent                 // in locate code order
	states map[market.Symbol]MarketEvent // latest trading status of each symbol
	orders map[uint64]MarketEvent        // Added events, with the remaining quantity
}

func newSnapshotState() *snapshotState {
	return &snapshotState{states: map[market.Symbol]MarketEvent{}, orders: map[uint64]MarketEvent{}}
}

func (s *snapshotState) take(e MarketEvent) {
	switch e.Kind {
	case Listed:
		s.listed = append(s.listed, e)
	case Trading, Halted, Quoting:
		s.states[e.Symbol] = e
	case Added:
		s.orders[e.Ref] = e
	case Executed, ExecutedAt, Reduced:
		o := s.orders[e.Ref]
		if o.Qty -= e.Qty; o.Qty > 0 {
			s.orders[e.Ref] = o
			return
		}
		delete(s.orders, e.Ref)
	case Deleted:
		delete(s.orders, e.Ref)
	case DayClosed:
		clear(s.orders)
		s.system = append(s.system, e)
	case DayOpened, PreOpenEnded:
		s.system = append(s.system, e)
	case Printed, Broken:
	}
}

// events returns events that rebuild the books. Orders come oldest first to preserve priority.
func (s *snapshotState) events() []MarketEvent {
	out := slices.Concat(s.system, s.listed)
	for _, l := range s.listed {
		if e, ok := s.states[l.Symbol]; ok {
			out = append(out, e)
		}
	}
	for _, ref := range slices.Sorted(maps.Keys(s.orders)) {
		out = append(out, s.orders[ref])
	}
	return out
}

// snapshot encodes the current books. Publish blocks until it returns.
func (f *Feed) snapshot() (*glimpse.Snapshot, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var session feeds.Session
	copy(session[:], f.session[:])
	out := glimpse.NewSnapshot(session)
	for _, e := range f.state.events() {
		var err error
		if f.msg, err = appendITCH(f.msg[:0], e); err != nil {
			return nil, err // unreachable: the event was already encoded once
		}
		out.Add(f.msg)
	}
	out.End(f.packer.Next())
	return out, nil
}

// snapshotWorkers is the number of clients served concurrently.
const snapshotWorkers = 4

// startSnapshots starts the snapshot server. It is ready when its socket is open.
func (f *Feed) startSnapshots(ctx context.Context, b *supervision.StartContext) error {
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", f.cfg.Snapshots.Listen)
	if err != nil {
		return fmt.Errorf("feed: snapshot server: %w", err)
	}
	f.cfg.Snapshots.Listen = l.Addr().String() // reuse the port after a restart
	if h := f.cfg.Hooks.Snapshots; h != nil {
		h(f.cfg.Snapshots.Listen)
	}
	s := &snapshotServer{feed: f, listener: l.(*net.TCPListener), budgets: mold.NewBudgets(f.cfg.Snapshots.Rate, f.cfg.Snapshots.Burst, f.cfg.Snapshots.Clients)} //nolint:forcetypeassert // always TCP
	b.Run(func(ctx context.Context, out actors.Outside) error {
		defer func() { _ = l.Close() }() // also stops the other workers
		return s.serve(ctx, out)
	})
	for range snapshotWorkers - 1 {
		b.Run(s.serve)
	}
	return nil
}

// snapshotServer holds the listener and rate limiter that the workers share.
type snapshotServer struct {
	feed     *Feed
	listener *net.TCPListener

	mu      sync.Mutex
	budgets *mold.Budgets
}

// snapshotPulse is how often an idle worker reports to the watchdog.
const snapshotPulse = 250 * time.Millisecond

// serve answers clients, one after the other.
func (s *snapshotServer) serve(ctx context.Context, out actors.Outside) error {
	for {
		out.Beat()
		if err := errors.Join(ctx.Err(), s.listener.SetDeadline(out.Now().Add(snapshotPulse))); err != nil {
			return err
		}
		conn, err := s.listener.Accept()
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			continue
		case err != nil:
			return fmt.Errorf("feed: snapshot server: %w", err)
		}
		err = glimpse.Serve(ctx, out, conn, func(now int64, _ soup.Login) (*glimpse.Snapshot, soup.Refusal) {
			return s.admit(now, conn.RemoteAddr())
		})
		if err = errors.Join(err, conn.Close()); err != nil {
			out.Log().Debug("failed to serve a snapshot", "event", "snapshot", "client", conn.RemoteAddr(), "err", err)
		}
	}
}

func (s *snapshotServer) admit(now int64, from net.Addr) (*glimpse.Snapshot, soup.Refusal) {
	at, _ := netip.ParseAddrPort(from.String())
	s.mu.Lock()
	ok := s.budgets.Spend(now, netip.AddrPortFrom(at.Addr(), 0))
	s.mu.Unlock()
	if !ok {
		return nil, soup.Refusal{Reason: soup.NoAuthority, Text: "too many snapshots, retry later"}
	}
	out, err := s.feed.snapshot()
	if err != nil {
		return nil, soup.Refusal{Reason: soup.NoSession, Text: err.Error()}
	}
	return out, soup.Refusal{}
}
