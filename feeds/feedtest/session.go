package feedtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/supervision"
)

// session is one run of an adapter against a Server.
type session struct {
	*observer
	server  *Server
	config  feeds.Config
	newFeed func(feeds.Config) (feeds.Feed, error)
	detects feeds.Detection
	faultAt int // the frame that got the fault, or would have; 0 if the run did not get there
	before  int // length of published at that point
}

// driver returns the adapter's options for the server.
func (s Suite) driver(server *Server) (feeds.Driver, feeds.Env, error) {
	d := s.Adapter.New()
	s.Configure(d, server)
	if err := d.Validate(); err != nil {
		return nil, feeds.Env{}, fmt.Errorf("invalid options: %w", err)
	}
	env := feeds.Env{Venue: d.Profile().Venue, Symbols: s.symbols(), Snapshots: feeds.Rate{PerSecond: 100, Burst: 100}}
	if !env.Venue.Valid() {
		return nil, env, fmt.Errorf("the adapter's Profile names the invalid venue %q", env.Venue)
	}
	return d, env, nil
}

// play runs the adapter as a node would, and serves it the recording. The adapter has stopped when
// play returns. The session is nil if it did not start.
func (s Suite) play(t testing.TB, c scenario) (_ *session, err error) {
	run := &session{observer: newObserver(s.symbols()), server: NewServer(t, s.Venue())}
	service, err := run.open(s)
	if err != nil {
		return nil, err
	}
	sys, err := actors.New(actors.Config{
		Name: "feedtest", Clock: actors.Real(), Dispatch: actors.Shared(0), Log: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	if err != nil {
		return nil, err
	}
	ctx := t.Context()
	watch := feeds.DefaultWatch()
	watch.Watchdog, watch.Shutdown = 0, timeout
	stop := func() error { return sys.Stop(context.WithoutCancel(ctx)) }
	// A roster lets Start return before the books are live.
	children := []supervision.Child{supervision.SubTree("feed", service.Spec(watch))}
	roster := supervision.NewRoster(supervision.RosterOptions{Children: func() []supervision.Child { return children }})
	tree, err := supervision.Start(ctx, sys, supervision.DefaultSpec("root", supervision.RosterChild(roster)), supervision.Options{})
	if err != nil {
		return nil, errors.Join(err, stop())
	}
	err = run.serve(ctx, s, c)
	tree.Stop()
	<-tree.Done()
	return run, errors.Join(err, stop(), run.violation)
}

func (r *session) open(s Suite) (*feeds.Service, error) {
	driver, env, err := s.driver(r.server)
	if err != nil {
		return nil, err
	}
	cfg, err := driver.Open(env)
	if err != nil {
		return nil, err
	}
	r.config, r.newFeed = feeds.Config{Venue: env.Venue, Name: s.Adapter.Name, Limits: feeds.DefaultLimits()}, cfg.New
	cfg.Feed, cfg.Board, cfg.Hooks.Input = r.config, new(feeds.Board), r.input
	cfg.Subscribers = []feeds.Subscriber{{Name: "feedtest", Kinds: feeds.AllKinds, Sink: r.observer}}
	service, err := feeds.NewService(cfg)
	if err != nil {
		return nil, err
	}
	feed, err := cfg.New(r.config)
	if err != nil {
		return nil, err
	}
	r.detects = feed.Detects()
	return service, nil
}

func (r *session) serve(ctx context.Context, s Suite, c scenario) error {
	synced, books := func() bool { return r.synced(ctx) }, s.bookFrames()
	at := 0
	for _, next := range books[len(books)/3 : len(books)*2/3] {
		if err := r.server.Play(ctx, Playback{Frames: s.Frames[at:next], Synced: synced, IsBook: s.IsBook}); err != nil {
			return err
		}
		if at = next; at >= c.earliest && r.await(ctx, time.Second, r.live) {
			r.update(func() { r.faultAt, r.before = at, len(r.published) })
			break
		}
	}
	if r.faultAt == 0 {
		return fmt.Errorf("the books are not live after %d frames", at)
	}
	if c.failHTTP {
		r.server.FailRequests(1)
	}
	if err := r.server.Play(ctx, Playback{Frames: s.Frames[at:], Faults: map[int]Fault{0: c.fault}, Synced: synced, IsBook: s.IsBook}); err != nil {
		return err
	}
	// The feed processes the disconnect after all frames, so it marks the end of the run.
	r.update(func() { r.ending = true })
	r.server.Cut()
	if !r.await(ctx, timeout, func() bool { return r.dropped }) {
		return errors.New("the books stayed live after the connection was cut")
	}
	return r.checkFinal(s, c)
}

// synced reports whether the books are live, once the feed has caught up with the server.
func (r *session) synced(ctx context.Context) (live bool) {
	last := r.server.lastSent()
	r.await(ctx, time.Second, func() bool {
		live = r.live()
		return !live || bytes.Equal(r.lastFrame, last)
	})
	return live
}

func (r *session) checkFinal(s Suite, c scenario) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for symbol, want := range s.Want {
		switch got := r.final[symbol]; {
		case !got.live:
			return fmt.Errorf("the book of %s is not live at the end of the recording", symbol)
		case got.top != want:
			return fmt.Errorf("the final bid and ask of %s are %v, want %v", symbol, got.top, want)
		}
	}
	if c.fault == 0 && r.outages > 0 {
		return errors.New("a book left state Live although there was no fault")
	}
	return nil
}
