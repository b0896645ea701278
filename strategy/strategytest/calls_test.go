package strategytest_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// scored holds the position that a call returns on each quote. Its work returns 1.
type scored struct{}

func (*scored) OnQuote(c *strategy.Context, q feeds.Quote) error {
	strategy.Call(c, func(context.Context) (int, error) { return 1, nil }, func(c *strategy.Context, units int, err error) error {
		if err == nil {
			c.Target(q.Instrument, market.Qty(units)*market.Unit)
		}
		return nil
	}, strategy.Named("score"), strategy.Timeout(time.Second))
	return nil
}

func newScored(t testing.TB, lines ...string) *strategytest.W {
	t.Helper()
	w := strategytest.New(t, failshut.World(), strategy.Define("scored", func() *scored { return &scored{} }), strategytest.Setup{})
	w.Feed(strategytest.Lines(lines...))
	return w
}

func TestScriptedResultsReplaceTheWork(t *testing.T) {
	w := newScored(t, "quote ACME 99.99 9 100 9", "quote ACME 99.99 8 100 8", "quote ACME 99.99 7 100 7", "quote ACME 99.99 6 100 6")
	w.Calls("score", 3, errors.New("down"), context.DeadlineExceeded, 2)
	w.ExpectOrder(strategytest.Buy("ACME", "3"))
	w.ExpectOrder(strategytest.Sell("ACME", "1"))
	w.ExpectNoMore()
	results := slices.DeleteFunc(w.Outcome().Journal, func(line string) bool { return !strings.HasPrefix(line, "result ") })
	if want := []string{"result score ok", "result score error", "result score timeout", "result score ok"}; !slices.Equal(results, want) {
		t.Errorf("results = %q, want %q", results, want)
	}
}

func TestResultAfterAKillSwitchPlacesNoOrder(t *testing.T) {
	w := newScored(t, "quote ACME 99.99 9 100 9", "trip")
	if o := w.Outcome(); len(o.Sent) != 0 || !slices.Contains(o.Journal, "result score ok") {
		t.Errorf("want a result and no order:\n%s", strings.Join(o.Journal, "\n"))
	}
}

func TestCrashEachCoversCalls(t *testing.T) {
	w := newScored(t, "quote ACME 99.99 9 100 9")
	w.Invariant(func(o strategy.Outcome) error {
		return strategy.Want(len(o.Applied) <= 1, "%d orders, want at most 1", len(o.Applied))
	})
	w.CrashEach(strategytest.Crashes{})
}

func TestWrongScriptOfCallsFailsTheTest(t *testing.T) {
	for name, want := range map[string]string{"score": "of type string, want int", "scroe": `"scroe" was never made`} {
		n := &noted{TB: t}
		w := newScored(n, "quote ACME 99.99 9 100 9")
		w.Calls(name, "1")
		if w.Outcome(); !strings.Contains(strings.Join(n.said, "\n"), want) {
			t.Errorf("the test failed with %q, want %q", n.said, want)
		}
	}
}

func TestHandlerScriptsACallThatIsUnderWay(t *testing.T) {
	h := strategytest.Handle(t, &scored{})
	if e := h.Tell("quote ACME 99.99 9 100 9"); !slices.Equal(e.Called, []string{"score"}) {
		t.Fatalf("Called = %q, want score", e.Called)
	}
	h.Calls("score", 4)
	if e := h.Wait(99 * time.Millisecond); len(e.Placed) != 0 {
		t.Fatalf("placed %v before the result", e.Placed)
	}
	if e := h.Wait(time.Millisecond); len(e.Placed) != 1 || e.Placed[0].Qty != 4*market.Unit {
		t.Errorf("placed %v, want one order for 4", e.Placed)
	}
}
