package node_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

func TestStatusWarnsOfFailingCallsAndCrashingChildren(t *testing.T) {
	t.Parallel()
	r := &stopRig{venueRig: stoppedVenueRig(t), s1: &puppetState{}, set: []string{"strategies[0].params.steps=[s1]"}}
	var child strategy.Child[int]
	r.s1.inStart = func(c *strategy.Context) {
		child = strategy.Spawn(c, "model", func() actors.Actor[int] {
			return actors.Func[int](func(*actors.Context[int], int) error { panic("boom") })
		})
	}
	r.boot()
	call := func(times int, err error) {
		r.do(r.s1, func(c *strategy.Context, _ market.Instrument) {
			for range times {
				strategy.Call(c, func(context.Context) (int, error) { return 0, err }, func(*strategy.Context, int, error) error { return nil })
			}
		})
		r.run(1)
	}
	want := func(warning string, gauge string) {
		t.Helper()
		if got := strings.Join(r.node.StrategyWarnings("s1"), "; "); !strings.HasPrefix(got, warning) || warning == "" && got != "" {
			t.Errorf("warnings = %q, want %q", got, warning)
		}
		w := httptest.NewRecorder()
		r.node.Metrics().Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))
		_, rest, _ := strings.Cut(w.Body.String(), `calls_failed_in_a_row{call="call",strategy="s1"} `)
		if got, _, _ := strings.Cut(rest, "\n"); got != gauge {
			t.Errorf("the gauge is %q, want %q", got, gauge)
		}
	}
	down := errors.New("down")
	call(2, down)
	want("", "2")
	call(1, down)
	want(`strategy s1: the last 3 calls named "call" failed: down`, "3")
	call(1, nil)
	want("", "0")
	call(3, down)
	r.crash(r.s1)
	want("", "")

	for range 3 {
		r.do(r.s1, func(c *strategy.Context, _ market.Instrument) { child.Tell(c, 1) })
		r.run(1)
	}
	want("strategy s1: child model has crashed 3 times, last ", "")
	wantContains(t, strings.Join(r.node.StrategyWarnings("s1"), "\n"), "ago: panic: boom")
}
