package protostrategy_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/scheduler"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/protochild"
	"github.com/failshut/failshut/strategy/protostrategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// received runs a script, and returns the types of the actor's messages in order of first arrival.
func received(t *testing.T, needs protostrategy.Needs, script ...string) (types []string) {
	t.Helper()
	def := define(needs, func(ctx actor.Context) {
		name, c := fmt.Sprintf("%T", ctx.Message()), protostrategy.Context(ctx)
		if slices.Contains(types, name) {
			return
		}
		types = append(types, name)
		switch ctx.Message().(type) {
		case *actor.Started:
			if needs.Signals {
				c.SubscribeSignals("news")
			}
		case feeds.Quote:
			c.After("soon", time.Second)
			c.Buy(acme, market.Unit)
		}
	})
	w := strategytest.New(t, failshut.World(), def, strategytest.Setup{Bars: time.Second})
	w.Feed(strategytest.Lines(script...))
	w.Outcome()
	return types
}

func TestNeedsSelectTheMessages(t *testing.T) {
	always := []string{"*actor.Started", "strategy.Start", "strategy.Gate"}
	last := []string{"strategy.Stop", "*actor.Stopping", "*actor.Stopped"}
	for _, c := range []struct {
		needs protostrategy.Needs
		want  []string
	}{
		{protostrategy.Needs{}, nil},
		{
			protostrategy.Needs{Quotes: true},
			[]string{"feeds.Quote", "strategy.OrderEvent", "strategy.Fill", "strategy.Timer"},
		},
		{protostrategy.Needs{Books: true}, []string{"feeds.BookView"}},
		{protostrategy.Needs{Trades: true}, []string{"feeds.Trade"}},
		{protostrategy.Needs{Bars: true}, []string{"feeds.Bar"}},
		{protostrategy.Needs{Baskets: true}, []string{"[]feeds.Bar"}},
		{protostrategy.Needs{FeedStates: true}, []string{"feeds.StateChange"}},
		{protostrategy.Needs{Statuses: true}, []string{"feeds.StatusChange"}},
		{protostrategy.Needs{Signals: true}, []string{"strategy.Signal"}},
	} {
		got := received(t, c.needs,
			aQuote, "trade ACME 100 1", "signal news up", "wait 2s", "halt ACME", "suspect ACME")
		if want := slices.Concat(always, c.want, last); !slices.Equal(got, want) {
			t.Errorf("with %+v the actor received %q, want %q", c.needs, got, want)
		}
	}
}

type (
	price  struct{ Cents int }
	scored struct{ lots int }
)

// A request from outside starts a call, whose result goes to a child, whose message causes the order.
func TestCallsChildrenAndOutsideMessagesReachReceive(t *testing.T) {
	var child protochild.Child
	double := actor.ReceiveFunc(func(ctx actor.Context) {
		if lots, ok := ctx.Message().(int); ok {
			ctx.Respond(2 * market.Qty(lots) * market.Unit)
		}
	})
	def := define(protostrategy.Needs{}, func(ctx actor.Context) {
		c := protostrategy.Context(ctx)
		switch m := ctx.Message().(type) {
		case *actor.Started:
			strategy.Answer(c, "price", protostrategy.Responder[price, int](ctx))
			sizes := strategy.Inbox(c, "sizes", protostrategy.Handler[market.Qty](ctx))
			child = protochild.Spawn(c, "double", func() actor.Actor { return double }, protochild.Forward(sizes))
		case price:
			ctx.Respond(m.Cents + 1)
			deliver := protostrategy.Handler[scored](ctx)
			strategy.Call(c, func(context.Context) (int, error) { return m.Cents, nil },
				func(c *strategy.Context, lots int, _ error) error { return deliver(c, scored{lots}) })
		case scored:
			child.Tell(c, m.lots)
		case market.Qty:
			c.Buy(acme, m)
		}
	})
	w := strategytest.New(t, failshut.World(), def, strategytest.Setup{})
	w.Feed(strategytest.Lines(aQuote, `send price {"Cents": 3}`, "wait 1s"))
	w.ExpectOrder(strategytest.Buy("ACME", "6"))
	w.ExpectNoMore()
	w.ExpectReplies("price", "4")
}

func TestResponderNeedsOneResponseOfItsType(t *testing.T) {
	cases := map[string][]any{"0 times": nil, "2 times": {1, 2}, "with a string, want a int": {"one"}}
	for want, responses := range cases {
		h := handle(t, func(ctx actor.Context) {
			switch ctx.Message().(type) {
			case *actor.Started:
				strategy.Answer(protostrategy.Context(ctx), "price", protostrategy.Responder[price, int](ctx))
			case price:
				protostrategy.Context(ctx).Buy(acme, market.Unit)
				for _, r := range responses {
					ctx.Respond(r)
				}
			}
		})
		expectFailure(t, h.Tell(aQuote, `send price {"Cents": 3}`), want)
	}
}

// ladder buys on each of its first Steps falling bars. Its behaviour follows from its saved state.
type ladder struct {
	Steps int
	strategy.Saved[struct{ Bought int }]
	mode actor.Behavior
}

func (l *ladder) Receive(ctx actor.Context) {
	if l.State.Bought < l.Steps {
		l.mode.Become(l.buying)
	} else {
		l.mode.Become(func(actor.Context) {})
	}
	l.mode.Receive(ctx)
}

func (l *ladder) buying(ctx actor.Context) {
	if b, ok := ctx.Message().(feeds.Bar); ok && b.Close < b.Open {
		l.State.Bought++
		protostrategy.Context(ctx).Target(b.Instrument, market.Qty(l.State.Bought)*market.Unit)
	}
}

func TestParametersAndSavedStateSurviveCrashesAndLeakNothing(t *testing.T) {
	def := protostrategy.Define("ladder", func() *ladder { return &ladder{Steps: 9} }, protostrategy.Needs{Bars: true})
	t.Run("sweep", func(t *testing.T) {
		for _, steps := range []market.Qty{1, 2, 3} {
			t.Run(fmt.Sprint(int(steps)), func(t *testing.T) {
				t.Parallel()
				setup := strategytest.Setup{Params: fmt.Sprintf("{steps: %d}", int(steps)), Bars: time.Second}
				w := strategytest.New(t, failshut.World(), def, setup)
				w.Feed(strategytest.Lines(slices.Repeat([]string{"bar ACME 11 11 10 10 100"}, 5)...))
				if got := w.Outcome().Positions[acme]; got != steps*market.Unit {
					t.Errorf("the venue holds %v, want %d", got, int(steps))
				}
				w.Twice()
				w.CrashEach(strategytest.Crashes{})
			})
		}
	})
	ids := protostrategy.Registered()
	if slices.Sort(ids); !slices.Equal(ids, []string{"deadletter", "eventstream"}) {
		t.Errorf("the registry holds %q, want only the system's own processes", ids)
	}
}

func TestCrashedActorIsStopped(t *testing.T) {
	var got []string
	h := handle(t, func(ctx actor.Context) {
		got = append(got, fmt.Sprintf("%T", ctx.Message()))
		buyAnd(actor.Context.Stash)(ctx)
	})
	expectFailure(t, h.Tell(aQuote), "stashes")
	want := "feeds.Quote strategy.Stop *actor.Stopping *actor.Stopped"
	if !strings.HasSuffix(strings.Join(got, " "), want) {
		t.Errorf("the actor received %q, want it to end with %s", got, want)
	}
}

func TestStoppedIsTheLastMessage(t *testing.T) {
	var got []string
	h := handle(t, func(ctx actor.Context) {
		got = append(got, fmt.Sprintf("%T", ctx.Message()))
		switch ctx.Message().(type) {
		case feeds.Quote:
			panic("crash")
		case strategy.Stop, *actor.Stopping, *actor.Stopped:
			ctx.Send(ctx.Self(), "flush")
		}
	})
	expectFailure(t, h.Tell(aQuote), "crash")
	want := "strategy.Stop string *actor.Stopping *actor.Stopped"
	if !strings.HasSuffix(strings.Join(got, " "), want) {
		t.Errorf("the actor received %q, want it to end with %s", got, want)
	}
}

type empty struct{}

func (*empty) Receive(actor.Context) {}

type mixed struct{ empty }

func (*mixed) OnBar(*strategy.Context, feeds.Bar) error { return nil }

type timed struct {
	empty
	_ scheduler.CancelFunc
}

type behaving struct{ actor.Behavior }

type keeping struct{ empty }

func (*keeping) Policy() strategy.Policy { return strategy.Policy{OnCrash: strategy.Keep} }

func plain[T any, A interface {
	*T
	actor.Actor
}](a A) strategy.Def {
	return protostrategy.Define("a", func() A { return a }, protostrategy.Needs{})
}

func TestCheck(t *testing.T) {
	for want, def := range map[string]strategy.Def{
		"<nil>":                 plain(&keeping{}),
		"never call OnBar":      plain(&mixed{}),
		"Context.After":         plain(&timed{}),
		"mode actor.Behavior":   plain(&behaving{}),
		"the same value twice":  plain(&scripted{}),
		"a pointer to a struct": plain((*empty)(nil)),
		"protostrategy.Define":  strategy.Define("a", func() *empty { return new(empty) }),
	} {
		if err := def.Check(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("Check returned %v, want %q", err, want)
		}
	}
}

func TestDefinitionsOfOneTypeKeepTheirNeeds(t *testing.T) {
	fresh := func() *empty { return new(empty) }
	bars := protostrategy.Define("bars", fresh, protostrategy.Needs{Bars: true}).Fresh()
	quotes := protostrategy.Define("quotes", fresh, protostrategy.Needs{Quotes: true}).Fresh()
	got := []strategy.Needs{strategy.NeedsOf(bars), strategy.NeedsOf(quotes), strategy.NeedsOf(fresh())}
	if want := []strategy.Needs{{Bars: true}, {Quotes: true}, {}}; !slices.Equal(got, want) {
		t.Errorf("needs are %+v, want %+v", got, want)
	}
}
