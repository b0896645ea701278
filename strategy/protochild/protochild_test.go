package protochild_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/protochild"
	"github.com/failshut/failshut/strategy/strategytest"
)

// parent runs a test's functions in OnStart and OnTrade, and keeps what they note.
type parent struct {
	start, trade func(c *strategy.Context)
	seen         []string
}

func (p *parent) OnStart(c *strategy.Context, _ strategy.Start) error {
	p.start(c)
	return nil
}

func (p *parent) OnTrade(c *strategy.Context, _ feeds.Trade) error {
	p.trade(c)
	return nil
}

func (p *parent) note(_ *strategy.Context, reply string, err error) error {
	for _, known := range []error{strategy.ErrChildExited, actors.ErrFull, context.DeadlineExceeded, err} {
		if err != nil && errors.Is(err, known) {
			reply = known.Error()
			break
		}
	}
	p.seen = append(p.seen, reply)
	return nil
}

func (p *parent) want(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(p.seen, want) {
		t.Errorf("the strategy received %q, want %q", p.seen, want)
	}
	p.seen = nil
}

const aTrade = "trade ACME 100 1"

var childExited = strategy.ErrChildExited.Error()

func wantFailure(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the strategy's error is %v, want %q", err, want)
	}
}

// joiner is an ordinary protoactor actor.
func joiner() actor.Actor {
	all := ""
	return actor.ReceiveFunc(func(c actor.Context) {
		switch m := c.Message().(type) {
		case *actor.Started:
			c.Send(c.Parent(), "started")
		case int:
			c.Respond(m + 1)
		case func(actor.Context):
			m(c)
		case string:
			all += m
			c.Respond(all)
		}
	})
}

func TestProtoactorChild(t *testing.T) {
	p := &parent{}
	var ch protochild.Child
	p.start = func(c *strategy.Context) {
		words := strategy.Inbox(c, "words", func(c *strategy.Context, m string) error { return p.note(c, "inbox "+m, nil) })
		ch = protochild.Spawn(c, "joiner", joiner, protochild.Forward(words))
		ch.Tell(c, "a")
		protochild.Ask(c, ch, "b", p.note)
		protochild.Ask(c, ch, 1, p.note)
	}
	h := strategytest.Handle(t, p)
	p.want(t, "inbox started", "inbox a", "ab", "child joiner replied with a int, want string")

	p.trade = func(c *strategy.Context) {
		protochild.Ask(c, ch, func(actor.Context) { panic("no model") }, p.note)
		protochild.Ask(c, ch, "queued", p.note)
	}
	h.Tell(aTrade)
	p.want(t, childExited, childExited)
	p.trade = func(c *strategy.Context) { protochild.Ask(c, ch, "c", p.note) }
	h.Tell(aTrade)
	h.Wait(time.Second)
	p.want(t, "inbox started", "c")
}

func TestProtoactorChildThatCannotRepeatIsRefused(t *testing.T) {
	for want, do := range map[string]func(actor.Context){
		"spawns an actor":        func(c actor.Context) { c.Spawn(actor.PropsFromProducer(joiner)) },
		"sets a receive timeout": func(c actor.Context) { c.SetReceiveTimeout(time.Second) },
		"uses a future":          func(c actor.Context) { c.RequestFuture(c.Self(), 1, time.Second) },
		"sends from a timer or another goroutine": func(c actor.Context) {
			done := make(chan struct{})
			go func() { c.Send(c.Self(), 1); close(done) }()
			<-done
		},
	} {
		var ch protochild.Child
		h := strategytest.Handle(t, &parent{
			start: func(c *strategy.Context) { ch = protochild.Spawn(c, "p", joiner) },
			trade: func(c *strategy.Context) { ch.Tell(c, do) },
		})
		wantFailure(t, h.Tell(aTrade).Err, "child p "+want+", which a backtest or test cannot repeat")
	}
}

func TestLateReplyReachesNoInbox(t *testing.T) {
	p := &parent{}
	var ch protochild.Child
	var asker *actor.PID
	p.start = func(c *strategy.Context) {
		words := strategy.Inbox(c, "words", func(c *strategy.Context, m string) error { return p.note(c, "inbox "+m, nil) })
		ch = protochild.Spawn(c, "joiner", joiner, protochild.Forward(words))
		protochild.Ask(c, ch, func(c actor.Context) { asker = c.Sender() }, p.note)
	}
	h := strategytest.Handle(t, p)
	h.Wait(5 * time.Second)
	p.want(t, "inbox started", context.DeadlineExceeded.Error())
	p.trade = func(c *strategy.Context) {
		protochild.Ask(c, ch, func(c actor.Context) { c.Send(asker, "late"); c.Respond("timely") }, p.note)
	}
	h.Tell(aTrade)
	p.want(t, "timely")

	p.trade = func(c *strategy.Context) { ch.Tell(c, func(c actor.Context) { asker = c.Sender(); panic("no model") }) }
	h.Tell(aTrade)
	h.Wait(time.Second)
	p.trade = func(c *strategy.Context) { ch.Tell(c, func(c actor.Context) { c.Send(asker, "for the run before") }) }
	h.Tell(aTrade)
	p.want(t, "inbox started")
}
