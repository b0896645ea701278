package protostrategy_test

import (
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/ctxext"
	"github.com/asynkron/protoactor-go/scheduler"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/protostrategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

const aQuote = "quote ACME 99 10 100 10"

var acme = market.MustListed("SIM", "ACME")

// scripted is an actor whose Receive is a function.
type scripted struct{ receive actor.ReceiveFunc }

func (s *scripted) Receive(ctx actor.Context) { s.receive(ctx) }

func define(needs protostrategy.Needs, receive actor.ReceiveFunc, middleware ...actor.ReceiverMiddleware) strategy.Def {
	return protostrategy.Define("script", func() *scripted { return &scripted{receive} }, needs, middleware...)
}

func handle(t *testing.T, receive actor.ReceiveFunc, middleware ...actor.ReceiverMiddleware) *strategytest.Handler {
	t.Helper()
	return strategytest.Handle(t, define(protostrategy.Needs{Quotes: true}, receive, middleware...).Fresh())
}

// buyAnd returns an actor that answers a quote with an order, and then calls f.
func buyAnd(f actor.ReceiveFunc) actor.ReceiveFunc {
	return func(ctx actor.Context) {
		if _, ok := ctx.Message().(feeds.Quote); ok {
			protostrategy.Context(ctx).Buy(acme, market.Unit)
			f(ctx)
		}
	}
}

func expectFailure(t *testing.T, e strategytest.Effects, want string) {
	t.Helper()
	if e.Err == nil || !strings.Contains(e.Err.Error(), want) || len(e.Placed) > 0 {
		t.Errorf("placed %d orders and failed with %v, want no order and %q", len(e.Placed), e.Err, want)
	}
}

func recovering(next actor.ReceiverFunc) actor.ReceiverFunc {
	return func(c actor.ReceiverContext, e *actor.MessageEnvelope) {
		defer func() { _ = recover() }()
		next(c, e)
	}
}

func quietSystem() *actor.ActorSystem {
	return actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(slog.DiscardHandler)
	}))
}

var (
	other = actor.NewPID("nonhost", "other")
	idle  = actor.PropsFromFunc(func(actor.Context) {})
)

// refused lists misuses by method, with the alternative that each must name.
var refused = map[string]struct {
	call actor.ReceiveFunc
	want string
}{
	"ActorSystem":       {func(c actor.Context) { c.ActorSystem() }, "ctx.Logger"},
	"Spawn":             {func(c actor.Context) { c.Spawn(idle) }, "protochild.Spawn"},
	"SpawnPrefix":       {func(c actor.Context) { c.SpawnPrefix(idle, "a") }, "protochild.Spawn"},
	"SpawnNamed":        {func(c actor.Context) { _, _ = c.SpawnNamed(idle, "a") }, "protochild.Spawn"},
	"RequestFuture":     {func(c actor.Context) { _ = c.RequestFuture(other, 1, time.Hour).Wait() }, "strategy.Call"},
	"ReenterAfter":      {func(c actor.Context) { c.ReenterAfter(nil, nil) }, "strategy.Call"},
	"SetReceiveTimeout": {func(c actor.Context) { c.SetReceiveTimeout(time.Second) }, "Context.After"},
	"Stash":             {func(c actor.Context) { c.Stash() }, "strategy.Saved"},
	"Watch":             {func(c actor.Context) { c.Watch(other) }, "the runtime supervises"},
	"Unwatch":           {func(c actor.Context) { c.Unwatch(other) }, "the runtime supervises"},
	"Stop":              {func(c actor.Context) { c.Stop(c.Self()) }, "failshut strategy stop"},
	"StopFuture":        {func(c actor.Context) { _ = c.StopFuture(c.Self()).Wait() }, "failshut strategy stop"},
	"Poison":            {func(c actor.Context) { c.Poison(c.Self()) }, "failshut strategy stop"},
	"PoisonFuture":      {func(c actor.Context) { _ = c.PoisonFuture(other).Wait() }, "failshut strategy stop"},
	"Respond":           {func(c actor.Context) { c.Respond(1) }, "protostrategy.Responder"},
	"Send":              {func(c actor.Context) { c.Send(other, 1) }, "Context.Publish"},
	"Request":           {func(c actor.Context) { c.Request(other, 1) }, "Context.Publish"},
	"Forward":           {func(c actor.Context) { c.Forward(other) }, "Context.Publish"},

	"RequestWithCustomSender": {func(c actor.Context) { c.RequestWithCustomSender(other, 1, nil) }, "Context.Publish"},

	"Send/parent": {func(c actor.Context) { c.Send(c.Parent(), 1) }, "nil PID"},
	"Send/pill":   {func(c actor.Context) { c.Send(c.Self(), &actor.PoisonPill{}) }, "failshut strategy stop"},
	"Send/touch":  {func(c actor.Context) { c.Send(c.Self(), &actor.Touch{}) }, "ctx.Respond"},
	"Receive/pill": {
		func(c actor.Context) { c.Receive(actor.WrapEnvelope(&actor.PoisonPill{})) }, "the runtime supervises",
	},
}

type extension struct{ id ctxext.ContextExtensionID }

func (e *extension) ExtensionID() ctxext.ContextExtensionID { return e.id }

var anExtension = &extension{ctxext.NextContextExtensionID()}

func hasExtension(c actor.Context) bool {
	c.Set(anExtension)
	return c.Get(anExtension.id) == anExtension
}

// allowed reports whether each of the other methods works during a quote.
var allowed = map[string]func(actor.Context) bool{
	"Actor":          func(c actor.Context) bool { return reflect.TypeOf(c.Actor()) == reflect.TypeFor[*scripted]() },
	"Children":       func(c actor.Context) bool { return len(c.Children()) == 0 },
	"Get":            hasExtension,
	"Set":            hasExtension,
	"Logger":         func(c actor.Context) bool { return c.Logger() == protostrategy.Context(c).Log() },
	"Message":        func(c actor.Context) bool { return c.Message().(feeds.Quote).Instrument == acme },
	"MessageHeader":  func(c actor.Context) bool { return c.MessageHeader().Length() == 0 },
	"Parent":         func(c actor.Context) bool { return c.Parent() == nil },
	"ReceiveTimeout": func(c actor.Context) bool { return c.ReceiveTimeout() == 0 },
	"Self":           func(c actor.Context) bool { return c.Self().GetId() == "script" },
	"Sender":         func(c actor.Context) bool { return c.Sender() == nil },
	"CancelReceiveTimeout": func(c actor.Context) bool {
		c.CancelReceiveTimeout()
		return c.ReceiveTimeout() == 0
	},
	"Receive": func(c actor.Context) bool {
		c.Receive(actor.WrapEnvelope("ignored"))
		return c.Message() == nil // as in protoactor-go
	},
}

func TestEveryMethodOfTheContextIsClassified(t *testing.T) {
	for m := range reflect.TypeFor[actor.Context]().Methods() {
		if _, refuses := refused[m.Name]; refuses == (allowed[m.Name] != nil) {
			t.Errorf("%s must be either refused or allowed", m.Name)
		}
	}
}

func TestAllowedMethodsWork(t *testing.T) {
	for name, works := range allowed {
		t.Run(name, func(t *testing.T) {
			var worked bool
			e := handle(t, buyAnd(func(c actor.Context) { worked = works(c) })).Tell(aQuote)
			if !worked || e.Err != nil || len(e.Placed) != 1 {
				t.Errorf("worked = %v, effects %+v, want one order", worked, e)
			}
		})
	}
}

func TestRefusalNamesTheAlternativeAndSendsNoOrder(t *testing.T) {
	for name, c := range refused {
		t.Run(name, func(t *testing.T) {
			expectFailure(t, handle(t, buyAnd(c.call)).Tell(aQuote), c.want)
			expectFailure(t, handle(t, buyAnd(c.call), recovering).Tell(aQuote), c.want)
			expectFailure(t, handle(t, buyAnd(func(ctx actor.Context) {
				defer func() { _ = recover() }()
				c.call(ctx)
			})).Tell(aQuote), c.want)
		})
	}
}

// A panic on another goroutine would end the process.
func TestRefusalOutsideReceiveFailsTheNextHandler(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(refused)) {
		t.Run(name, func(t *testing.T) {
			var kept actor.Context
			h := handle(t, func(ctx actor.Context) {
				kept = ctx
				buyAnd(func(actor.Context) {})(ctx)
			})
			refused[name].call(kept)
			expectFailure(t, h.Tell(aQuote), "which a strategy cannot do; ")
		})
	}
}

func TestSchedulerIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := handle(t, func(ctx actor.Context) {
			if _, ok := ctx.Message().(*actor.Started); ok {
				scheduler.NewTimerScheduler(ctx).SendOnce(time.Second, ctx.Self(), "tick")
			}
			buyAnd(func(actor.Context) {})(ctx)
		})
		<-time.After(2 * time.Second)
		expectFailure(t, h.Tell(aQuote), "Context.After")
	})
}

func TestPostsFromAnotherSystemAreRefused(t *testing.T) {
	root := quietSystem().Root
	for want, post := range map[string]func(*actor.PID){
		"strategy.Inbox":         func(pid *actor.PID) { root.Send(pid, "buy") },
		"the runtime supervises": root.Stop,
	} {
		var self *actor.PID
		h := handle(t, func(ctx actor.Context) { self = ctx.Self() })
		post(self)
		expectFailure(t, h.Tell(aQuote), want)
	}
}

func TestPanicSendsNoOrder(t *testing.T) {
	panics := buyAnd(func(actor.Context) { panic("planted") })
	expectFailure(t, handle(t, panics).Tell(aQuote), "planted")
	expectFailure(t, handle(t, panics, recovering).Tell(aQuote), "middleware recovered a panic")
	expectFailure(t, handle(t, func(ctx actor.Context) {
		if ctx.Message() == "later" {
			panic("planted")
		}
		buyAnd(func(ctx actor.Context) { ctx.Send(ctx.Self(), "later") })(ctx)
	}).Tell(aQuote), "planted")
}

func TestRefusalInACallbackSendsNoOrder(t *testing.T) {
	for want, misuse := range map[string]func(actor.Context, *strategy.Context){
		"outside Receive": func(ctx actor.Context, _ *strategy.Context) { ctx.Send(ctx.Self(), 1) },
		"middleware recovered": func(ctx actor.Context, c *strategy.Context) {
			_ = protostrategy.Handler[string](ctx)(c, "panic")
		},
	} {
		h := handle(t, func(ctx actor.Context) {
			switch ctx.Message().(type) {
			case *actor.Started:
				strategy.Accept(protostrategy.Context(ctx), "go", func(c *strategy.Context, _ string) error {
					c.Buy(acme, market.Unit)
					misuse(ctx, c)
					return nil
				})
			case string:
				panic("planted")
			}
		}, recovering)
		expectFailure(t, h.Tell(aQuote, "send go now"), want)
	}
}

type batch []any

func (b batch) GetMessages() []any { return b }

func TestMessagesToItselfFollowWithinTheEvent(t *testing.T) {
	var got []string
	var forwarded bool
	labelled := func(next actor.ReceiverFunc) actor.ReceiverFunc {
		return func(c actor.ReceiverContext, e *actor.MessageEnvelope) {
			e.SetHeader("seen", e.GetHeader("seen")+"x")
			next(c, e)
		}
	}
	h := handle(t, func(ctx actor.Context) {
		switch m := ctx.Message().(type) {
		case feeds.Quote:
			ctx.Send(ctx.Self(), "send")
			ctx.Request(ctx.Self(), "request")
			ctx.Send(ctx.Self(), batch{"part"})
			got = append(got, "quote")
		case string:
			got = append(got, fmt.Sprint(m, ":", ctx.Sender().GetId(), ":", ctx.MessageHeader().Get("seen")))
			switch {
			case m == "request" && !forwarded:
				forwarded = true
				ctx.Forward(ctx.Self())
			case m == "request":
				ctx.Respond("response")
			case m == "response":
				protostrategy.Context(ctx).Buy(acme, market.Unit)
			}
		}
	}, labelled)
	e := h.Tell(aQuote)
	want := []string{"quote", "send::x", "request:script:x", "part::x", "request:script:xx", "response::x"}
	if !slices.Equal(got, want) || e.Err != nil || len(e.Placed) != 1 {
		t.Errorf("received %q with effects %+v, want %q and one order", got, e, want)
	}
}

func TestEndlessMessagesToItselfFail(t *testing.T) {
	h := handle(t, func(ctx actor.Context) {
		if ctx.Message() == "again" {
			ctx.Forward(ctx.Self())
		}
		buyAnd(func(ctx actor.Context) { ctx.Send(ctx.Self(), "again") })(ctx)
	})
	expectFailure(t, h.Tell(aQuote), "more than 1024 messages")
}

func TestHandlerCannotBeCalledFromReceive(t *testing.T) {
	h := handle(t, buyAnd(func(ctx actor.Context) {
		_ = protostrategy.Handler[int](ctx)(protostrategy.Context(ctx), 1)
	}))
	expectFailure(t, h.Tell(aQuote), "ctx.Send(ctx.Self(), m)")
}

func TestContextIsFoundThroughAWrapper(t *testing.T) {
	h := handle(t, func(ctx actor.Context) { buyAnd(func(actor.Context) {})(struct{ actor.Context }{ctx}) })
	if e := h.Tell(aQuote); len(e.Placed) != 1 {
		t.Errorf("effects are %+v, want one order", e)
	}
}

func TestContextOfAnOrdinaryActorPanics(t *testing.T) {
	var got any
	props := actor.PropsFromFunc(func(ctx actor.Context) {
		defer func() { got = recover() }()
		protostrategy.Context(ctx)
	}, actor.WithDispatcher(actor.NewSynchronizedDispatcher(1)))
	quietSystem().Root.Spawn(props)
	if !strings.Contains(fmt.Sprint(got), "protostrategy.Define") {
		t.Errorf("panicked with %v, want the name of Define", got)
	}
}
