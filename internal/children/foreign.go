package children

import (
	"context"
	"log/slog"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
	"github.com/failshut/failshut/supervision"
)

// Options holds the settings of one child.
type Options struct {
	Capacity int
	Watchdog time.Duration
	// Foreign, if not nil, defines a child that another actor library runs. It is called once for
	// each run of the strategy, and never in a replay.
	Foreign func(*Siblings) Start
	// Forwards receive what a foreign child sends to its strategy, except for replies.
	Forwards []Forward
}

// Siblings is what the foreign children of one run of a strategy share.
type Siblings struct {
	Log *slog.Logger
	// System belongs to the bridge, which sets it for the first child.
	System any
}

// Forward delivers m to an inbox. It reports false if m is not of the inbox's type.
type Forward func(t actors.Trace, m any) (bool, error)

// Start starts one run of a foreign child with the given mailbox.
type Start func(ctx context.Context, b *supervision.StartContext, box mailbox.Config, r Run) (Send, error)

// Send sends m to a foreign child without blocking. request is 0 if no reply is expected.
type Send func(t actors.Trace, request uint32, m any)

// Run is the strategy's side of one run of a foreign child. It is safe for concurrent use.
type Run interface {
	// Guard calls f, which creates or starts the actor, and records a panic as the cause of its
	// exit.
	Guard(f func())
	// Started reports that the actor accepts messages.
	Started()
	// Handle calls receive, which handles a message that has the trace t.
	Handle(t actors.Trace, receive func(actors.Trace))
	// Stopped reports that the actor is stopping.
	Stopped()
	// Received takes a message from the actor. request is that of the message it answers, or 0.
	Received(t actors.Trace, request uint32, m any)
	// Undelivered reports that a message did not reach the actor.
	Undelivered(request uint32)
	// FailStrategy makes the strategy exit with the given error.
	FailStrategy(text string)
}
