package strategytest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/examples/protoactor/echo"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/protochild"
	"github.com/failshut/failshut/strategy/strategytest"
	"github.com/failshut/failshut/supervision"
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

func (p *parent) ask(c *strategy.Context, ch strategy.Child[word], text string, opts ...strategy.CallOption) {
	strategy.Ask(c, ch, func(r actors.ReplyTo[string]) word { return word{text, r} }, p.note, opts...)
}

func (p *parent) want(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(p.seen, want) {
		t.Errorf("the strategy received %q, want %q", p.seen, want)
	}
	p.seen = nil
}

type word struct {
	text  string
	reply actors.ReplyTo[string]
}

// joiner replies with all the words of its run.
func joiner() actors.Actor[word] {
	all := ""
	return actors.Func[word](func(_ *actors.Context[word], w word) error {
		switch w.text {
		case "fail":
			return errors.New("no model")
		case "ignore":
			return nil
		}
		all += w.text
		_ = w.reply.Send(all)
		return nil
	})
}

const aTrade = "trade ACME 100 1"

var childExited = strategy.ErrChildExited.Error()

func TestMessagesWaitWhileAChildStartsOrRestarts(t *testing.T) {
	p := &parent{}
	var ch strategy.Child[word]
	p.start = func(c *strategy.Context) {
		c.Supervise(strategy.Restarts{Backoff: supervision.Backoff{Base: time.Second, Cap: time.Second, Reset: time.Hour}})
		ch = strategy.Spawn(c, "joiner", joiner, strategy.MailboxSize(2))
		ch.Tell(c, word{text: "a"})
		p.ask(c, ch, "b")
		p.ask(c, ch, "c")
	}
	h := strategytest.Handle(t, p)
	p.want(t, actors.ErrFull.Error(), "ab")

	p.trade = func(c *strategy.Context) { p.ask(c, ch, "fail"); p.ask(c, ch, "queued") }
	h.Tell(aTrade)
	p.want(t, childExited, childExited)
	p.trade = func(c *strategy.Context) { ch.Tell(c, word{text: "d"}); p.ask(c, ch, "e") }
	h.Tell(aTrade)
	p.want(t)
	h.Wait(time.Second)
	p.want(t, "de")

	p.trade = func(c *strategy.Context) {
		p.ask(c, ch, "ignore")
		p.ask(c, ch, "f", strategy.VirtualDelay(time.Second))
	}
	h.Tell(aTrade)
	h.Wait(time.Second - 1)
	p.want(t)
	h.Wait(1)
	p.want(t, "def")
	h.Wait(4 * time.Second)
	p.want(t, context.DeadlineExceeded.Error())
}

func TestRestartStrategiesOfChildren(t *testing.T) {
	for how, want := range map[supervision.Strategy][]string{
		supervision.OneForOne: {"12", "2", "12"}, supervision.RestForOne: {"12", "2", "2"}, supervision.OneForAll: {"2", "2", "2"},
	} {
		p := &parent{}
		var all []strategy.Child[word]
		p.start = func(c *strategy.Context) {
			c.Supervise(strategy.Restarts{Strategy: how, Intensity: 1})
			for _, name := range []string{"a", "b", "c"} {
				all = append(all, strategy.Spawn(c, name, joiner))
				all[len(all)-1].Tell(c, word{text: "1"})
			}
		}
		h := strategytest.Handle(t, p)
		fail := func(c *strategy.Context) { all[1].Tell(c, word{text: "fail"}) }
		p.trade = fail
		h.Tell(aTrade)
		h.Wait(time.Second)
		for _, ch := range all {
			p.trade = func(c *strategy.Context) { p.ask(c, ch, "2") }
			h.Tell(aTrade)
		}
		p.want(t, want...)
		p.trade = fail
		wantFailure(t, h.Tell(aTrade).Err, "child b exceeded the limit of 1 restarts in 1m0s: no model")
	}
}

func wantFailure(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the strategy's error is %v, want %q", err, want)
	}
}

// running is a strategy that calls start in OnStart and again in its timer.
type running struct{ start func(c *strategy.Context) }

func (r running) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.After("later", time.Second)
	return nil
}

func (r running) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	r.start(c)
	return nil
}

func TestMisuseOfChildrenFailsTheStrategy(t *testing.T) {
	spawn := func(c *strategy.Context) { strategy.Spawn(c, "a", joiner) }
	wantFailure(t, strategytest.Handle(t, &running{spawn}).Wait(time.Second).Err, "Spawn called outside OnStart")
	wantFailure(t, strategytest.Handle(t, &running{func(c *strategy.Context) {
		strategy.Child[word]{}.Tell(c, word{})
	}}).Wait(time.Second).Err, "not spawned by this run")

	for want, start := range map[string]func(c *strategy.Context){
		`invalid name "a/b"`:        func(c *strategy.Context) { strategy.Spawn(c, "a/b", joiner) },
		`already a child named "a"`: func(c *strategy.Context) { spawn(c); spawn(c) },
		"MailboxSize of a is 0":     func(c *strategy.Context) { strategy.Spawn(c, "a", joiner, strategy.MailboxSize(0)) },
		"Watchdog of a is 0s":       func(c *strategy.Context) { strategy.Spawn(c, "a", joiner, strategy.Watchdog(0)) },
		"period, want more than 0":  func(c *strategy.Context) { c.Supervise(strategy.Restarts{Period: -1}) },
		"Forward applies only to protochild.Spawn": func(c *strategy.Context) {
			strategy.Spawn(c, "a", joiner, protochild.Forward(strategy.Address[int]{}))
		},
		"more than 32 children": func(c *strategy.Context) {
			for n := range 33 {
				strategy.Spawn(c, fmt.Sprint("c", n), joiner)
			}
		},
		"child a failed to start: it panicked: no model": func(c *strategy.Context) {
			strategy.Spawn(c, "a", func() actors.Actor[word] { panic("no model") })
		},
	} {
		w := strategytest.Handle(lenient{t}, &parent{start: start})
		wantFailure(t, w.Wait(0).Err, want)
	}
}

// lenient lets Handle continue when it cannot send to a strategy that has failed in OnStart.
type lenient struct{ testing.TB }

func (lenient) Fatalf(string, ...any) {}

func TestCrashEachCoversChildren(t *testing.T) {
	starts := map[string]int{}
	most := map[string]int{}
	def := strategy.Define("parent", func() *parent {
		var native strategy.Child[word]
		var proto protochild.Child
		buy := func(c *strategy.Context, _ string, err error) error {
			if err == nil {
				c.Target(c.Instruments()[0], market.Unit)
			}
			return nil
		}
		return &parent{
			start: func(c *strategy.Context) {
				clear(starts)
				native = strategy.Spawn(c, "native", func() actors.Actor[word] { starts["native"]++; return joiner() })
				proto = echo.Spawn(c, "proto", func(*strategy.Context, echo.Ready) error { starts["proto"]++; return nil })
			},
			trade: func(c *strategy.Context) {
				strategy.Ask(c, native, func(r actors.ReplyTo[string]) word { return word{"a", r} }, buy)
				protochild.Ask(c, proto, 1, func(c *strategy.Context, _ int, err error) error { return buy(c, "", err) })
			},
		}
	})
	w := strategytest.New(t, failshut.World(), def, strategytest.Setup{})
	w.Feed(strategytest.Lines("quote ACME 99 1 101 1", aTrade, "wait 100ms"))
	w.Invariant(func(strategy.Outcome) error {
		for name, n := range starts {
			most[name] += max(n-1, 0)
		}
		return nil
	})
	w.CrashEach(strategytest.Crashes{Stride: 4})
	if most["native"] != 3 || most["proto"] != 3 {
		t.Errorf("restarts of the children: %v, want 3 each: before, after and in their one message", most)
	}
}
