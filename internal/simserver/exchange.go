// Package simserver runs the simulated exchange and the fault proxy as servers.
package simserver

import (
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

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/fix"
	"github.com/failshut/failshut/venues/sim"
)

// ExchangeConfig is an exchange of a venue file.
type ExchangeConfig struct {
	File   *config.Exchange
	Folder string // that password files are relative to
	Seed   uint64
	Ledger io.Writer // gets a line before the message it speaks of leaves
	Log    *slog.Logger
	// Inside is for a node in the same process: the exchange listens and sends on free ports of the loopback, whatever the file says.
	Inside bool
	Wire   bool // orders come over FIX too, and not by Port alone
	// Archive is the ledger name, without timestamp, of earlier runs whose positions a new day
	// inherits. If it is empty, accounts start flat.
	Archive string

	// Of an exchange that outlives its process.
	Began    market.Timestamp                  // its day, which names the session of its feed; 0: now
	Past     iter.Seq2[sim.Told, error]        // what it was told in earlier lives; nil: nothing
	Inputs   io.Writer                         // gets what it is told now; nil: nobody will ask
	Sessions string                            // directory in which sessions of clients are kept; empty: they end with the process
	Line     func(sim.Line)                    // sees each line of the ledger, those of earlier lives first; may be nil
	Control  func(*Exchange) supervision.Child // up before the exchange; may be nil
	Ends     func() bool                       // whether a stop is to end the day; nil: it does
}

// Exchange is the embedded exchange as it runs: a system and a tree of its own, so that a node's failures are not its.
type Exchange struct {
	cfg      ExchangeConfig
	sys      *actors.System
	tree     *supervision.Tree
	feed     *sim.Feed
	lines    []sim.FeedLine
	request  bound[netip.AddrPort] // where re-requests are answered
	snapshot bound[string]         // where the books are had whole
	fix      bound[net.Addr]       // where orders are taken
	acceptor *fix.Acceptor
	entry    atomic.Pointer[supervision.Birth] // of the child that listens for orders
	ledger   *sim.Ledger
}

const exchangeName = "exchange"

// bound is an address that is known once somebody listens there. A listener that comes back is at the same place.
type bound[A any] chan A

func newBound[A any]() bound[A] { return make(bound[A], 1) }

func (b bound[A]) is(at A) {
	select {
	case b <- at:
	default:
	}
}

// wait gives the address, and keeps it for the next who asks.
func (b bound[A]) wait(ctx context.Context, what string) (at A, err error) {
	select {
	case at = <-b:
		b.is(at)
		return at, nil
	case <-ctx.Done():
		return at, fmt.Errorf("the exchange's %s does not listen: %w", what, context.Cause(ctx))
	}
}

// OpenExchange starts an exchange with a clock of its own. It is open when this returns; its listeners may still be coming up.
func OpenExchange(ctx context.Context, cfg ExchangeConfig) (*Exchange, error) {
	sys, err := actors.New(node.SystemConfig(exchangeName, actors.Real(), actors.Shared(0), cfg.Seed, cfg.Log))
	if err != nil {
		return nil, err
	}
	x := &Exchange{
		cfg: cfg, sys: sys, request: newBound[netip.AddrPort](), snapshot: newBound[string](), fix: newBound[net.Addr](),
		ledger: sim.NewLedger(cfg.Ledger, cfg.File.Ledger.Sync),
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
	out := sim.Outlets{Ledger: x.ledger, Feed: x.feed.Publish, Line: x.cfg.Line}
	if x.cfg.Inputs != nil {
		out.Inputs = sim.NewInputLog(x.cfg.Inputs)
	}
	actor := sim.NewExchange(engine, out)
	actor.EndWhen(x.cfg.Ends)
	if x.cfg.Archive != "" {
		carried, err := carryoverOf(x.cfg.Archive)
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
	// What the exchange says last is still sent, and whoever trades there is logged out before it shuts.
	spec := supervision.DefaultSpec("root", supervision.SubTree("feed", x.feed.Spec()), actor.Child(exchangeName))
	spec.Strategy = supervision.RestForOne
	if x.cfg.Control != nil {
		spec.Children = slices.Insert(spec.Children, 0, x.cfg.Control(x))
	}
	if x.cfg.Wire {
		if x.acceptor, err = x.newAcceptor(); err != nil {
			return err
		}
		spec.Children = append(spec.Children, x.acceptorChild())
	}
	x.tree, err = supervision.Start(ctx, x.sys, spec, supervision.Options{})
	return err
}

// loopback is a free port of this machine, for nobody else.
func loopback() netip.AddrPort { return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), 0) }

// feedConfig is the public feed of the file.
func (x *Exchange) feedConfig() (f sim.FeedConfig, err error) {
	file := x.cfg.File.Feed
	f = sim.DefaultFeed()
	f.Session = file.Session
	if f.Session == "auto" {
		f.Session = sim.FeedSession(x.cfg.Seed, x.cfg.Began)
	}
	f.Heartbeat, f.Packet, f.Flush, f.Hooks.Bound = file.Heartbeat, file.Packet, file.Flush, x.request.is
	f.Hooks.Snapshots, f.Snapshots.Rate, f.Snapshots.Burst = x.snapshot.is, file.Snapshot.PerClient, file.Snapshot.Burst
	f.Answers.Messages, f.Answers.Rate, f.Answers.Burst = file.Request.Messages, file.Request.PerClient, file.Request.Burst
	if x.cfg.Inside {
		for _, l := range file.Lines {
			x.lines = append(x.lines, sim.FeedLine{Name: l.Name, Address: privateLineAddress()})
		}
		x.lines, err = sim.FreePorts(x.lines)
		f.Lines = x.lines
		return f, err
	}
	lines, err := ParseLines(file.Lines)
	for _, l := range lines {
		x.lines = append(x.lines, sim.FeedLine{Name: l.Name, Address: l.Address, Interface: l.Interface})
	}
	request, errRequest := netip.ParseAddrPort(file.Request.Listen)
	if errRequest != nil {
		errRequest = fmt.Errorf("feed.request.listen: %w", errRequest)
	}
	f.Lines, f.Request, f.Snapshots.Listen = x.lines, request, file.Snapshot.Listen
	return f, errors.Join(err, errRequest)
}

// Port is the exchange's entrance, without a wire.
func (x *Exchange) Port() sim.Port {
	return sim.NewEntrance(actors.Follow[sim.ExchangeMessage](x.sys, exchangeName))
}

// Stop ends the day in order, closes the ledger, and leaves nothing running.
func (x *Exchange) Stop(ctx context.Context) error {
	x.tree.Stop()
	select {
	case <-x.tree.Done():
	case <-ctx.Done():
	}
	return x.release(ctx)
}

// release closes what is left of an exchange whose tree has ended.
func (x *Exchange) release(ctx context.Context) error {
	err := errors.Join(x.sys.Stop(ctx), x.ledger.Flush())
	if x.acceptor != nil {
		err = errors.Join(err, x.acceptor.Close())
	}
	return err
}

// System returns the actor system of the exchange.
func (x *Exchange) System() *actors.System { return x.sys }
