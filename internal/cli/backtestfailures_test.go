package cli

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// advised sells short if both its call and its child answer, and so loses on rising prices.
type advised struct {
	Broken string
	child  strategy.Child[actors.ReplyTo[int]]
}

func (s *advised) OnStart(c *strategy.Context, _ strategy.Start) error {
	s.child = strategy.Spawn(c, "watcher", func() actors.Actor[actors.ReplyTo[int]] {
		return actors.Func[actors.ReplyTo[int]](func(_ *actors.Context[actors.ReplyTo[int]], r actors.ReplyTo[int]) error {
			if s.Broken == "child" {
				panic("boom")
			}
			return r.Send(1)
		})
	})
	return nil
}

func (s *advised) OnBar(c *strategy.Context, b feeds.Bar) error {
	sell := func(c *strategy.Context, _ int, err error) error {
		if err == nil {
			c.Target(b.Instrument, -market.Unit)
		}
		return nil
	}
	strategy.Call(c, func(context.Context) (int, error) {
		if s.Broken == "call" {
			return 0, errors.New("down")
		}
		return 1, nil
	}, func(c *strategy.Context, _ int, err error) error {
		if err == nil {
			strategy.Ask(c, s.child, func(r actors.ReplyTo[int]) actors.ReplyTo[int] { return r }, sell)
		}
		return nil
	}, strategy.Named("score"))
	return nil
}

func TestBacktestFailsIfAChildCrashesOrEveryCallFails(t *testing.T) {
	defs := []strategy.Def{strategy.Define("advised", func() *advised { return &advised{} })}
	prices := priceFile(t, "X.csv", "2024-01-08", "2024-01-09", "2024-01-10")
	for args, wants := range map[string][]string{
		`--params {"broken":"none"} --output table`: {"^exit 0", `advised/watcher: 0 failed\n`},
		`--params {"broken":"call"} --output table`: {
			"^exit 70", "Failed run: every call", `No trades: every call named "score" of strategy advised failed\.`, `failed \(3 calls\), first at .*: down`,
		},
		`--params {"broken":"child"} --output table`:    {"^exit 70", "No trades: child watcher", "Child watcher of strategy advised failed 3 times, first at .*: panic: boom"},
		`--params {"broken":"child"} --output json`:     {"^exit 70", `"failures":\[\{"strategy":"advised","child":"watcher","count":3,[^}]*"first_error":"panic: boom"`},
		"--sweep broken=call,child,none --output table": {"^exit 70", `\n1 +none +-\d`, `\n2 \(failed\) +call`, `\n3 \(failed\) +child`},
	} {
		got := runWith(defs, strings.Fields("backtest "+prices+" "+args)...)
		for _, want := range wants {
			if !regexp.MustCompile(want).MatchString(got) || strings.Contains(got, "delay of 0s") {
				t.Errorf("%s: want %s in %s", args, want, got)
			}
		}
	}
}

func TestBacktestSaysWhyAStrategyNameCannotRun(t *testing.T) {
	for _, name := range []string{"S&P500", "a:b"} {
		file := strings.Replace(twoMarkets, "{use: timed}", `{use: timed, name: "`+name+`"}`, 1)
		inDirWith(t, "ACME.csv", barsAt("2024-07-02", "2024-07-03"), "node.yaml", file)
		wantFromTimedBuyer(t, "backtest ACME.csv --config node.yaml", "",
			name+": name, want 1 to 64 letters, digits, '_', '-', '.'", "!is not ready", "exit 1")
	}
}
