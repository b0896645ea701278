package feeds

import (
	"context"
	"strings"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/supervision"
)

// Watch holds the restart and watchdog settings for the goroutines that read and process a market
// data feed. Start from DefaultWatch.
type Watch struct {
	Intensity int // restarts allowed within Period
	Period    time.Duration
	Backoff   supervision.Backoff
	Shutdown  time.Duration // time allowed for each child to stop
	Watchdog  time.Duration // time allowed to process one datagram; 0 disables the watchdog
}

// DefaultWatch returns settings that allow 5 restarts a minute, with backoff from 100 ms to 10 s,
// and treat a child as hung after 1 s.
func DefaultWatch() Watch {
	return Watch{
		Intensity: 5, Period: time.Minute, Backoff: supervision.Backoff{Base: 100 * time.Millisecond, Cap: 10 * time.Second, Reset: time.Minute},
		Shutdown: time.Second, Watchdog: time.Second,
	}
}

// Spec returns the specification of the supervisor that runs this market data feed. It has one
// child per UDP socket, followed by the actor that sequences and decodes the packets. The strategy
// is rest-for-one, so a failed socket reader also restarts that actor, which recovers the session
// from sequence number 1. A [Stream] is one child before the actor, and the two restart together.
//
// The actor reports ready, with [supervision.Synced], when the feed is first in sync. It has no
// start timeout, because a restart does not help while the exchange is silent.
func (s *Service) Spec(w Watch) supervision.Spec {
	spec := supervision.Spec{Strategy: supervision.RestForOne, Intensity: w.Intensity, Period: w.Period}
	if s.cfg.Stream != nil {
		c := w.child(streamName, s.startStream)
		c.Watchdog = 0 // reads block; the Stream detects a silent connection itself
		spec.Strategy, spec.Children = supervision.OneForAll, append(spec.Children, c)
	}
	for line, l := range s.cfg.Lines {
		c := w.child(l.Name, s.startLine(line))
		c.Manual = true
		spec.Children = append(spec.Children, c)
	}
	c := w.child(channelName, s.startChannel)
	c.Class, c.StartTimeout = supervision.FeedClass, supervision.Infinity
	spec.Children = append(spec.Children, c)
	return spec
}

func (w Watch) child(name string, start supervision.StartFunc) supervision.Child {
	c := supervision.DefaultChild(name, start)
	c.Backoff, c.Shutdown, c.Watchdog = w.Backoff, w.Shutdown, w.Watchdog
	c.Drain = false // Queued market data is stale, and the next run begins with a snapshot.
	return c
}

// Address returns the address for sending a [Message] to a running feed. The path identifies the
// feed's supervisor, created from [Service.Spec].
func Address(sys *actors.System, path actors.Name) actors.Address[Message] {
	return actors.Follow[Message](sys, path+"/"+channelName)
}

// startLine starts the reader of one line. It is ready when its socket is open.
func (s *Service) startLine(line int) supervision.StartFunc {
	return func(_ context.Context, b *supervision.StartContext) error {
		to := actors.Follow[Message](b.System(), sibling(b.Path(), channelName))
		b.Run(func(ctx context.Context, out actors.Outside) error {
			return s.read(ctx, out, line, to, func() { _ = b.Ready("") })
		})
		return nil
	}
}

// startChannel starts the channel actor and, if configured, the retransmission and snapshot
// workers.
func (s *Service) startChannel(_ context.Context, b *supervision.StartContext) error {
	a := &channelActor{service: s, port: s.port.Load(), fence: b.Fence(), ready: func() { _ = b.Ready(supervision.Synced) }}
	if s.cfg.Request.IsValid() {
		queue, err := actors.NewPipe[Output](b.System(), requestQueueSize)
		if err != nil {
			return err
		}
		a.requests = queue
	}
	if s.cfg.Fetch != nil {
		queue, err := actors.NewPipe[Output](b.System(), fetchQueueSize)
		if err != nil {
			return err
		}
		a.fetches = queue
	}
	ref, err := supervision.Spawn[Message](b, a, actors.WithBox(channelBox))
	if err != nil || a.requests == nil {
		return err
	}
	r := &requester{service: s, queue: a.requests}
	b.Run(func(ctx context.Context, out actors.Outside) error { return r.receive(ctx, out, ref) })
	b.Run(r.send)
	if a.fetches != nil {
		f := &fetcher{service: s, queue: a.fetches}
		b.Run(func(ctx context.Context, out actors.Outside) error { return f.run(ctx, out, ref) })
	}
	return nil
}

// sibling returns path with its last element replaced by name.
func sibling(path actors.Name, name string) actors.Name {
	return path[:strings.LastIndexByte(string(path), '/')+1] + actors.Name(name)
}
