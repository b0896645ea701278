// Package simserver runs the simulated exchange and the fault proxy as servers.
package simserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/feedrun"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/fix"
	"github.com/failshut/failshut/venues/sim"
)

// ExchangeConfig configures a simulated exchange.
type ExchangeConfig struct {
	File   *config.Exchange
	Folder string // base directory for password files
	Seed   uint64
	Ledger io.Writer // each line is written before the message it describes is sent; may be nil
	Log    *slog.Logger
	// Embedded makes the exchange use free loopback ports instead of the configured addresses, for
	// a node in the same process.
	Embedded bool
	ServeFIX bool // accept orders over FIX as well as through Port
	// Archive is the ledger name, without timestamp, of earlier runs whose positions a new day
	// inherits. If it is empty, accounts start flat.
	Archive string

	// The remaining fields are for an exchange that can resume after a restart.
	Began    market.Timestamp                  // start of the day, which names the feed session; 0 means now
	Past     iter.Seq2[sim.Told, error]        // inputs of earlier runs; may be nil
	Inputs   io.Writer                         // receives this run's inputs; may be nil
	Sessions string                            // directory for FIX session state; empty keeps it in memory
	Line     func(sim.Line)                    // called for each ledger line, including replayed ones; may be nil
	Control  func(*Exchange) supervision.Child // started before the exchange; may be nil
	Ends     func() bool                       // reports whether stopping ends the day; nil means it does

	Resends int // how many replies each session keeps for resending; 0 means the default
}

// Exchange is a running simulated exchange. It has its own actor system and supervision tree, which
// isolates it from failures of a node in the same process.
type Exchange struct {
	cfg      ExchangeConfig
	sys      *actors.System
	tree     *supervision.Tree
	feed     *sim.Feed
	lines    []sim.FeedLine
	request  bound[netip.AddrPort] // retransmission server
	snapshot bound[string]         // snapshot server
	fix      bound[net.Addr]       // FIX acceptor
	acceptor *fix.Acceptor
	entry    atomic.Pointer[supervision.StartContext] // start context of the acceptor's child
	silence  atomic.Int64                             // monotonic time until which the feed sends nothing
}

const exchangeName = "exchange"

// bound holds a listener's address once it is known. The address does not change on restart.
type bound[A any] chan A

func newBound[A any]() bound[A] { return make(bound[A], 1) }

func (b bound[A]) set(at A) {
	select {
	case b <- at:
	default:
	}
}

// wait blocks until the address is known and returns it. It may be called repeatedly.
func (b bound[A]) wait(ctx context.Context, what string) (at A, err error) {
	select {
	case at = <-b:
		b.set(at)
		return at, nil
	case <-ctx.Done():
		return at, fmt.Errorf("the exchange's %s is not listening: %w", what, context.Cause(ctx))
	}
}

// OpenExchange starts an exchange on the real clock. Its listeners may still be starting when it
// returns.
func OpenExchange(ctx context.Context, cfg ExchangeConfig) (*Exchange, error) {
	sys, err := actors.New(node.SystemConfig(exchangeName, actors.Real(), actors.Shared(0), cfg.Seed, cfg.Log))
	if err != nil {
		return nil, err
	}
	x := &Exchange{
		cfg: cfg, sys: sys, request: newBound[netip.AddrPort](), snapshot: newBound[string](), fix: newBound[net.Addr](),
	}
	if err := x.start(ctx); err != nil {
		err = errors.Join(err, sys.Stop(context.WithoutCancel(ctx)))
		if x.acceptor != nil {
			err = errors.Join(err, x.acceptor.Close())
		}
		return nil, err
	}
	return x, nil
}

func (x *Exchange) start(ctx context.Context) error {
	if x.cfg.Began == 0 {
		x.cfg.Began = market.StampOf(x.sys.Now())
	}
	cfg, err := x.cfg.File.Sim(x.cfg.Seed)
	if err != nil {
		return err
	}
	cfg.Store = cmp.Or(x.cfg.Resends, cfg.Store)
	engine, err := sim.NewEngine(cfg)
	if err != nil {
		return err
	}
	feed, err := x.feedConfig()
	if err != nil {
		return err
	}
	if x.feed, err = sim.NewFeed(cfg.Listings, feed); err != nil {
		return err
	}
	out := sim.Outlets{Feed: x.feed.Publish, Line: x.cfg.Line}
	if x.cfg.Ledger != nil {
		out.Ledger = sim.NewLedger(x.cfg.Ledger, x.cfg.File.Ledger.Sync)
	}
	if x.cfg.Inputs != nil {
		out.Inputs = sim.NewInputLog(x.cfg.Inputs)
	}
	actor := sim.NewExchange(engine, out)
	actor.EndWhen(x.cfg.Ends)
	if x.cfg.Archive != "" {
		carried, err := CarryoverOf(x.cfg.Archive)
		if err != nil {
			return err
		}
		actor.Inherit(carried)
	}
	if x.cfg.Past != nil {
		if _, err := actor.Resume(x.cfg.Past); err != nil {
			return err
		}
		x.feed.Forget()
	}
	// Children stop in reverse order, so clients are logged out before the exchange closes and the
	// feed can still publish its final messages.
	spec := supervision.DefaultSpec("root", supervision.SubTree("feed", x.feed.Spec()), actor.Child(exchangeName))
	spec.Strategy = supervision.RestForOne
	if x.cfg.Control != nil {
		spec.Children = slices.Insert(spec.Children, 0, x.cfg.Control(x))
	}
	if x.cfg.ServeFIX {
		if x.acceptor, err = x.newAcceptor(); err != nil {
			return err
		}
		spec.Children = append(spec.Children, x.acceptorChild())
	}
	x.tree, err = supervision.Start(ctx, x.sys, spec, supervision.Options{})
	return err
}

// loopback returns 127.0.0.1 with port 0, which selects a free port.
func loopback() netip.AddrPort { return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), 0) }

// feedConfig builds the market data settings from the venue file.
func (x *Exchange) feedConfig() (f sim.FeedConfig, err error) {
	file := x.cfg.File.Feed
	f = sim.DefaultFeed()
	f.Session = file.Session
	if f.Session == "auto" {
		f.Session = sim.FeedSession(x.cfg.Seed, x.cfg.Began)
	}
	f.Heartbeat, f.Packet, f.Flush, f.Hooks.Bound = file.Heartbeat, file.Packet, file.Flush, x.request.set
	f.Hooks.Withhold = func(string, []byte) bool {
		until := x.silence.Load()
		return until != 0 && x.sys.Mono() < until
	}
	f.Hooks.Snapshots, f.Snapshots.Rate, f.Snapshots.Burst = x.snapshot.set, file.Snapshot.PerClient, file.Snapshot.Burst
	f.Answers.Messages, f.Answers.Rate, f.Answers.Burst = file.Request.Messages, file.Request.PerClient, file.Request.Burst
	if x.cfg.Embedded {
		for _, l := range file.Lines {
			x.lines = append(x.lines, sim.FeedLine{Name: l.Name, Address: privateLineAddress()})
		}
		x.lines, err = sim.FreePorts(x.lines)
		f.Lines = x.lines
		return f, err
	}
	lines, err := feedrun.ParseLines(file.Lines)
	for _, l := range lines {
		x.lines = append(x.lines, sim.FeedLine{Name: l.Name, Address: l.Address, Interface: l.Interface})
	}
	request, errRequest := netip.ParseAddrPort(file.Request.Listen)
	if errRequest != nil {
		errRequest = fmt.Errorf("feed.request.listen: %w", errRequest)
	}
	if err := errors.Join(err, errRequest); err != nil {
		return f, err
	}
	x.lines, err = sim.FreePorts(x.lines)
	f.Lines, f.Request, f.Snapshots.Listen = x.lines, request, file.Snapshot.Listen
	return f, err
}

// Port returns the exchange's in-process order entry.
func (x *Exchange) Port() sim.Port {
	return sim.NewEntrance(actors.Follow[sim.ExchangeMessage](x.sys, exchangeName))
}

// CutFeed drops all market data packets, including heartbeats, for the next d.
func (x *Exchange) CutFeed(d time.Duration) { x.silence.Store(x.sys.Mono() + int64(d)) }

// Arm replaces the exchange's fault plan and waits until it is in effect.
func (x *Exchange) Arm(ctx context.Context, faults []sim.Fault) error {
	return x.command(ctx, "set the faults for the simulated exchange to inject", func(e *sim.Entrance, done func(error)) error {
		return e.Arm(faults, done)
	})
}

// Halt halts trading in all symbols and waits until that is in effect.
func (x *Exchange) Halt(ctx context.Context) error {
	return x.command(ctx, "halt the simulated exchange", func(e *sim.Entrance, done func(error)) error {
		return e.Operate(sim.SetPhase{Phase: sim.PhaseHalt}, done)
	})
}

// command sends a command to the exchange and waits for its result.
func (x *Exchange) command(ctx context.Context, what string, send func(e *sim.Entrance, done func(error)) error) error {
	done := make(chan error, 1)
	entrance := sim.NewEntrance(actors.Follow[sim.ExchangeMessage](x.sys, exchangeName))
	if err := send(entrance, func(err error) { done <- err }); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", what, ctx.Err())
	}
}

// Stop shuts the exchange down gracefully and releases all resources.
func (x *Exchange) Stop(ctx context.Context) error {
	x.tree.Stop()
	select {
	case <-x.tree.Done():
	case <-ctx.Done():
	}
	return x.release(ctx)
}

// release frees the exchange's resources after its tree has stopped. It must not flush the ledger:
// the actor does so after each input, and may have been abandoned in the middle of a slow write.
func (x *Exchange) release(ctx context.Context) error {
	err := x.sys.Stop(ctx)
	if x.acceptor != nil {
		err = errors.Join(err, x.acceptor.Close())
	}
	return err
}

// System returns the actor system of the exchange.
func (x *Exchange) System() *actors.System { return x.sys }
