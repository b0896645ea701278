package feeds

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/market"
)

// Message is a message for the actor that runs a feed: a received datagram, a timer tick, or the
// result of [Show] or [Lift]. The zero Message is ignored.
type Message struct {
	kind   InputKind
	show   string // subscriber to send the current state to
	line   int
	symbol string // see Input.Symbol
	packet *buffer
	recv   market.Timestamp
	mono   int64 // monotonic time at which packet was read
}

// Show returns a message that makes the feed send its current states and books to the named
// subscriber. A subscriber that starts after the feed is already live should send this message as
// soon as it is ready for events.
func Show(name string) Message { return Message{show: name} }

// Lift returns the message with which an operator restarts a feed that was taken out of service
// after errors (state [Quarantined]). It also applies to individual order books in that state. The
// books are rebuilt before their prices are published again.
func Lift() Message { return Message{kind: Retry} }

// channelBox configures the channel actor's mailbox. A single queue keeps messages in order. A
// datagram that finds it full is dropped and later detected as a sequence gap.
var channelBox = mailbox.One(8192, mailbox.Reject)

// channelActor owns one Feed. After a restart it creates a new Feed, which recovers the session
// from the beginning.
type channelActor struct {
	service  *Service
	port     *Port // nil without a Stream
	fence    actors.Fence
	ready    func()
	requests *actors.Pipe[Output] // nil without a retransmission server
	fetches  *actors.Pipe[Output] // nil without a snapshot server

	feed   Feed
	fanout *Fanout
	sink   fencedSink
	armed  int64 // monotonic time of the pending tick; 0 if none
	live   bool  // the feed has been Live at least once
}

// Starting invalidates the books that subscribers received before a restart, and creates the Feed.
func (a *channelActor) Starting(c *actors.Context[Message]) error {
	a.fanout = a.service.fanout.guarded(a.fenced)
	defer a.fanout.leave()
	a.sink = fencedSink{service: a.service, page: a.service.page.Turn(a.fenced, a.fanout), over: a.fenced, log: c.Log()}
	doubts, memory := a.service.takeOver(a.sink.page)
	a.sink.startOver(memory.pos(), doubts, c.Instant())
	cfg := a.service.cfg.Feed
	cfg.Sink, cfg.Memory = &a.sink, memory
	cfg.Offline, cfg.Requests, cfg.Snapshots = false, a.requests != nil, a.fetches != nil
	var err error
	if a.feed, err = a.service.cfg.New(cfg); err != nil {
		return err
	}
	for line := range a.service.cfg.Lines {
		a.step(c, c.Instant(), Input{Kind: LineUp, Line: line})
	}
	if a.port != nil {
		c.After("connect", 0, Message{}) // the mailbox rejects senders until the start is complete
	}
	return nil
}

// fenced reports whether this actor has stopped or was abandoned by its supervisor. It is safe for
// concurrent use.
func (a *channelActor) fenced() bool { return errors.Is(a.fence.Check(), actors.ErrFenced) }

// Receive handles one message. A datagram is processed with the time at which it was read, so that
// one that waited in the mailbox does not make the books look fresher than they are.
func (a *channelActor) Receive(c *actors.Context[Message], m Message) error {
	defer a.fanout.leave() // releases a subscriber that panicked
	switch {
	case m.show != "":
		if to, ok := a.fanout.only(m.show); ok {
			a.feed.Desk().Show(to)
		}
	case m.packet != nil:
		a.step(c, m.mono, Input{Kind: m.kind, Line: m.line, Data: m.packet.data, Symbol: m.symbol, Recv: m.recv})
		if a.port != nil {
			a.port.release(len(m.packet.data))
		}
		m.packet.release()
	case m.kind == Tick:
		a.armed = 0
		a.step(c, c.Instant(), Input{Kind: Tick})
	case m.kind != 0:
		a.step(c, c.Instant(), Input{Kind: m.kind, Line: m.line, Symbol: m.symbol, Recv: m.recv})
	case a.port != nil:
		a.port.connect(c.Self())
	}
	return nil
}

// Stopping notifies subscribers that the feed is Down.
func (a *channelActor) Stopping(c *actors.Context[Message], r actors.Reason) error {
	defer a.fanout.leave()
	a.sink.State(StateChange{State: Down, Why: "feed stopped: " + string(r), Mono: c.Instant()})
	return nil
}

func (a *channelActor) step(c *actors.Context[Message], now int64, in Input) {
	if f := a.service.cfg.Hooks.Input; f != nil && in.Kind != Tick {
		f(in)
	}
	for _, o := range a.feed.Step(now, in) {
		if a.port != nil {
			a.port.ask(o)
		} else if queue := a.pipeFor(o); queue != nil && queue.Offer(o) != nil {
			a.service.unasked() // the Channel repeats unanswered requests
		}
	}
	a.fanout.catchUp(a.feed.Desk().Show)
	a.arm(c)
	if !a.live && a.feed.Desk().State() == Live {
		a.live = true
		a.ready()
	}
}

// pipeFor returns the queue of the worker that handles o, or nil if there is none. Snapshots of a
// single instrument are not supported.
func (a *channelActor) pipeFor(o Output) *actors.Pipe[Output] {
	switch {
	case o.Kind == Request:
		return a.requests
	case o.Kind == NeedSnapshot && !o.Instrument.Valid():
		return a.fetches
	default:
		return nil
	}
}

// arm schedules a tick for the feed's deadline. If an earlier tick is pending, that one schedules
// the next. The deadline moves with every packet, and this avoids resetting the timer each time.
func (a *channelActor) arm(c *actors.Context[Message]) {
	at := a.feed.Deadline()
	if at == 0 || a.armed != 0 && a.armed <= at {
		return
	}
	a.armed = at
	c.After("deadline", time.Duration(max(0, at-c.Instant())), Message{kind: Tick})
}

// fencedSink passes a feed's events to subscribers until its actor stops or is abandoned. It
// records which individual books are not Live, so that a restarted actor can reset their states.
type fencedSink struct {
	service *Service
	page    *Page
	over    func() bool
	log     *slog.Logger
}

// startOver makes subscribers discard their books and resets the states of the given instruments.
// Subscribers have already received the events before pos.
func (g *fencedSink) startOver(pos Pos, notLive []market.Instrument, mono int64) {
	g.State(StateChange{Pos: pos, State: Down, Reset: true, Why: "feed starts", Mono: mono})
	for _, i := range notLive {
		g.State(StateChange{Pos: pos, Instrument: i, State: Live, Why: "feed starts", Mono: mono}) // the channel's Down state still applies
	}
}

// Quote implements Sink.
func (g *fencedSink) Quote(q Quote) {
	if !g.over() {
		g.page.Quote(q)
	}
}

// Depth implements Sink.
func (g *fencedSink) Depth(d Depth) {
	if !g.over() {
		g.page.Depth(d)
	}
}

// Trade implements Sink.
func (g *fencedSink) Trade(t Trade) {
	if !g.over() {
		g.page.Trade(t)
	}
}

// Status implements StatusSink.
func (g *fencedSink) Status(c StatusChange) {
	if !g.over() {
		g.page.Status(c)
	}
}

// State logs c and passes it on.
func (g *fencedSink) State(c StateChange) {
	if g.over() {
		return
	}
	level := slog.LevelInfo
	switch {
	case !c.Instrument.Valid():
		if c.State == Suspect || c.State == Quarantined {
			level = slog.LevelWarn
		}
	case c.State == Live:
		g.service.setNotLive(g.page, c.Instrument, false)
	default:
		level = slog.LevelWarn
		g.service.setNotLive(g.page, c.Instrument, true)
	}
	attrs := []slog.Attr{slog.String("feed", g.service.cfg.Feed.Name), slog.String("state", c.State.String()), slog.String("why", c.Why)}
	if c.Instrument.Valid() {
		attrs = append(attrs, slog.String("instrument", c.Instrument.String()))
	}
	g.log.LogAttrs(context.Background(), level, "feed", attrs...)
	g.page.State(c)
}

// Proven implements Prover.
func (g *fencedSink) Proven(mono int64) {
	if !g.over() {
		g.page.Proven(mono)
	}
}

// ProvenBook implements Prover.
func (g *fencedSink) ProvenBook(i market.Instrument, mono int64) {
	if !g.over() {
		g.page.ProvenBook(i, mono)
	}
}
