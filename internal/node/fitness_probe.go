package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/fitness"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues"
)

// An urgent probe must fail within fitness.YieldAfter, or an outage of the whole venue would move accounts.
const (
	probeEvery       = 15 * time.Second
	urgentProbeEvery = time.Second
	urgentProbes     = 10
	failedProbeEvery = 2 * time.Second
	probeTimeout     = 1500 * time.Millisecond
	probeLinger      = 200 * time.Millisecond
)

// venueProbe tests the route to an account's venue. It opens a TCP connection and sends nothing,
// because a logon would end the owner's session.
type venueProbe struct {
	m      *fitnessMonitor
	failed atomic.Bool
	wake   *actors.Pipe[bool] // whether the owner has no session

	last   time.Duration // monotonic; 0 if a probe is due
	state  probeState
	urgent int // probes left
}

// probeState holds the conditions whose change makes probes urgent. It is zero while all is well.
type probeState struct {
	failed, vacant bool
	ownerLacks     int // venues
	better         bool
}

// reachFunc tests one address.
type reachFunc func(ctx context.Context, network, address string) error

func (p *venueProbe) start(b *supervision.StartContext) error {
	wake, err := actors.NewPipe[bool](b.System(), 1)
	if err != nil {
		return err
	}
	p.wake = wake
	b.Run(func(ctx context.Context, out actors.Outside) error {
		for {
			linger, err := wake.Next(ctx, out)
			if err != nil {
				return err
			}
			a := p.m.a
			err = a.connector.probe(ctx, func(ctx context.Context, network, address string) error {
				return reach(ctx, a.n.env.Dial, network, address, linger)
			})
			if ctx.Err() == nil && !p.failed.Swap(err != nil) && err != nil {
				a.n.log.Warn("this node cannot connect to the venue", "event", "standby", "account", a.ID(), "err", err)
			}
		}
	})
	return nil
}

// schedule starts a probe if one is due. Probes are frequent while the account may be about to come here.
func (p *venueProbe) schedule(now time.Duration, owner string) {
	m, n := p.m, p.m.a.n
	_, adapter := m.a.connector.(*sessionConnector) // its session can outlast the route of its requests
	if m.a.granted() && !m.report.Offline() && !adapter || !m.open() {
		p.failed.Store(false)
		p.last = now - urgentProbeEvery // an owner that yields at once must not look like a fit standby
		return
	}
	if p.last != 0 && now-p.last < urgentProbeEvery {
		return
	}
	owners, _ := fitness.Read(n.Risk.Records(), owner, n.Risk.MovingTogether(m.a.ID())...)
	state := probeState{p.failed.Load(), !n.Risk.Machine().Registration(owner).Live, len(owners.Venues), m.report.Better(owners)}
	if state != p.state {
		p.state, p.urgent = state, urgentProbes
	}
	every := probeEvery * time.Duration(max(1, len(m.a.venue.Accounts))) // venues limit the connections of an IP address
	switch {
	case p.urgent > 0 && state != probeState{}:
		every = urgentProbeEvery
	case state.failed:
		every = failedProbeEvery
	}
	if p.last == 0 || now-p.last >= every {
		p.last = now
		p.urgent--
		_ = p.wake.Offer(owners.Offline()) // if the pipe is full, a probe is already due
	}
}

// reach connects to an address. With linger, the connection must also stay open briefly, because a proxy
// accepts it even if the venue is down. Otherwise it need not: a venue may close a second connection.
func reach(ctx context.Context, dial DialFunc, network, address string, linger bool) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	c, err := dial(ctx, network, address)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if linger && c.SetReadDeadline(time.Now().Add(probeLinger)) == nil {
		if _, err := c.Read(make([]byte, 1)); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("%s closed the connection: %w", address, err)
		}
	}
	return nil
}

func (connectorDefaults) probe(context.Context, reachFunc) error { return nil }

func (c *fixConnector) probe(ctx context.Context, reach reachFunc) error {
	return reach(ctx, "tcp", c.entry.a.plan.Addr)
}

func (c *inProcessConnector) probe(context.Context, reachFunc) error {
	if port, ok := c.port.(interface{ Reachable() bool }); ok && !port.Reachable() {
		return net.ErrClosed
	}
	return nil
}

var errReached = errors.New("the probe has reached the venue")

func (c *sessionConnector) probe(ctx context.Context, reach reachFunc) error {
	return probeAdapter(ctx, c.driver, c.a.adapterEnv(), reach)
}

// probeAdapter tests the first address that an adapter dials. The adapter gets no connection, so it spends
// none of the account's rate limit.
func probeAdapter(ctx context.Context, driver venues.Driver, env venues.Env, reach reachFunc) (err error) {
	ctx, stop := context.WithTimeout(ctx, probeTimeout+probeLinger)
	defer stop()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("the adapter panicked: %v", v)
		} else if errors.Is(context.Cause(ctx), errReached) {
			err = nil
		}
	}()
	env.Log = slog.New(slog.DiscardHandler)
	env.Dial = func(_ context.Context, network, address string) (net.Conn, error) {
		if err := reach(ctx, network, address); err != nil {
			end(err)
		}
		end(errReached)
		return nil, context.Cause(ctx)
	}
	conn, err := driver.Open(ctx, env, noStream{})
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if ctx.Err() == nil {
		_, err = conn.Time(ctx)
	}
	return cmp.Or(context.Cause(ctx), err)
}

// noStream is the venues.Stream of a probe.
type noStream struct{}

func (noStream) Update(venues.Order)            {}
func (noStream) Fill(venues.Fill)               {}
func (noStream) Fail(error)                     {}
func (noStream) Go(func(context.Context) error) {}
