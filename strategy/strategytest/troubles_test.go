package strategytest_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

func TestCrashOfAChildFailsTheTestUnlessAllowed(t *testing.T) {
	def := strategy.Define("parent", func() *parent {
		var ch strategy.Child[word]
		return &parent{
			start: func(c *strategy.Context) { ch = strategy.Spawn(c, "joiner", joiner) },
			trade: func(c *strategy.Context) { ch.Tell(c, word{text: "fail"}) },
		}
	})
	harness := func(tb testing.TB, allow bool) *strategytest.W {
		w := strategytest.New(tb, failshut.World(), def, strategytest.Setup{AllowChildCrashes: allow})
		w.Feed(strategytest.Lines(aTrade, "wait 1s", aTrade))
		return w
	}
	for _, run := range []func(testing.TB){
		func(tb testing.TB) { harness(tb, false).ExpectNoMore() },
		func(tb testing.TB) { harness(tb, false).CrashEach(strategytest.Crashes{}) },
	} {
		if got, want := failed(t, run), "crashes of children: 2, the first of joiner: no model"; !strings.Contains(got, want) {
			t.Errorf("the test failed with %q, want %q", got, want)
		}
	}
	if got := harness(t, true).Outcome().ChildCrashes; len(got) != 2 {
		t.Errorf("ChildCrashes = %q, want 2", got)
	}
}

func TestFailureMessagesNameFailedCallsOnce(t *testing.T) {
	for want, result := range map[string]any{
		`2 of 2 calls named "score" failed, the first with: down`: errors.New("down"), "of type string, want int": "1",
	} {
		got := failed(t, func(tb testing.TB) {
			w := newScored(tb, "quote ACME 99.99 9 100 9", "wait 200ms", "quote ACME 99.99 8 100 8")
			w.Calls("score", result)
			w.ExpectOrder(strategytest.Buy("ACME", "1"))
		})
		if strings.Count(got, want) != 1 {
			t.Errorf("the test failed with %q, want %q once", got, want)
		}
	}
}
