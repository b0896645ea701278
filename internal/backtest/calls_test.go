package backtest_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/model"
)

// modelSettings runs the model example against a server that is long above 100, and fails at 99.
// Its real latency is random.
func modelSettings(t *testing.T) backtest.Settings {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-time.After(rand.N(3 * time.Millisecond))
		switch price := r.FormValue("price"); price {
		case "99":
			http.Error(w, "7", http.StatusServiceUnavailable)
		case "101", "102":
			_, _ = fmt.Fprint(w, 2)
		default:
			_, _ = fmt.Fprint(w, 0)
		}
	}))
	t.Cleanup(server.Close)
	return settings(t, "model", fmt.Sprintf("{url: %q}", server.URL), strategy.Define("model", func() *model.Model { return &model.Model{} }))
}

func modelBars(t *testing.T) backtest.Source {
	t.Helper()
	return file(t, barHeader,
		"2024-01-02T10:00:00Z,100,101,100,101,500", "2024-01-02T10:01:00Z,103,103,99,99,500", "2024-01-02T10:02:00Z,97,98,97,98,500",
		"2024-01-02T10:03:00Z,96,102,96,102,500", "2024-01-02T10:04:00Z,104,104,102,102,500")
}

func TestTenBacktestsOfTheModelAgree(t *testing.T) {
	t.Parallel()
	src, s := modelBars(t), modelSettings(t)
	first, fills := run(t, src, s)
	wantLines(t, "fills", fills.texts(), "2024-01-02T10:01 buy 2 at 103", "2024-01-02T10:03 sell 2 at 96", "2024-01-02T10:04 buy 2 at 104")
	wantLines(t, "notices", first.Notices, `the results of "call" reach model after a virtual delay of 100ms`)
	wantLines(t, "warnings", first.Warnings, `Strategy model: 1 of 5 calls named "call" failed, the first with: status 503 Service Unavailable.`)
	var others sync.WaitGroup
	for range 9 { // in parallel, like a sweep
		others.Go(func() {
			s, played := s, &tape{}
			s.Observer = played
			again, err := backtest.Run(t.Context(), backtest.Config{Source: src, Settings: s})
			if err != nil || !reflect.DeepEqual(again, first) || !reflect.DeepEqual(played.fills, fills.fills) {
				t.Errorf("got %+v, %v; want %+v", again, err, first)
			}
		})
	}
	others.Wait()
}

func TestCallDelayMovesFillsAndLeavesTheLastCallUnfinished(t *testing.T) {
	t.Parallel()
	s := modelSettings(t)
	s.CallDelay = new(4 * time.Second)
	result, fills := run(t, modelBars(t), s)
	if got := fills.texts(); len(got) == 0 || got[0] != "2024-01-02T10:02 buy 2 at 97" {
		t.Errorf("fills = %q, want the first one bar later", got)
	}
	if c := result.Calls[0]; c.Calls != 5 || c.Unfinished != 1 || *c.Delay != 4*time.Second {
		t.Errorf("calls = %+v, want 5, of which 1 is unfinished, with a delay of 4s", c)
	}
}

func TestBacktestMakesNoCallsBeforeFrom(t *testing.T) {
	t.Parallel()
	s := modelSettings(t)
	s.From = 1704189720e9 // 10:02
	result, fills := run(t, modelBars(t), s)
	if wantLines(t, "fills", fills.texts(), "2024-01-02T10:04 buy 2 at 104"); result.Calls[0].Calls > 4 {
		t.Errorf("calls = %+v, want none for the first bar", result.Calls)
	}
}

// stalled makes a call that never returns in time on the bar with the number At.
type stalled struct{ At, bars int }

func (s *stalled) OnBar(c *strategy.Context, _ feeds.Bar) error {
	if s.bars++; s.bars == s.At {
		strategy.Call(c, func(ctx context.Context) (int, error) { <-ctx.Done(); return 1, nil },
			func(*strategy.Context, int, error) error { return nil }, strategy.Timeout(time.Millisecond), strategy.VirtualDelay(0))
	}
	return nil
}

func TestBacktestFailsIfWorkExceedsItsDeadlineInRealTime(t *testing.T) {
	t.Parallel()
	for _, params := range []string{"{at: 1}", "{at: 5}"} {
		s := settings(t, "stalled", params, strategy.Define("stalled", func() *stalled { return &stalled{} }))
		_, err := backtest.Run(t.Context(), backtest.Config{Source: modelBars(t), Settings: s})
		if err == nil || strings.Count(err.Error(), `the call "call" took more than its timeout of 1ms in real time`) != 1 {
			t.Errorf("%s: got %v, want an error that names the call", params, err)
		}
	}
}

func TestReplayOfARecordingSimulatesCalls(t *testing.T) {
	t.Parallel()
	s := modelSettings(t)
	got := scenario.Scenario{
		Market:     "0 book ACME 100.99 100 101.01 100; 1 trade ACME 101 1; 5 end",
		Strategies: []strategy.Def{strategy.Define("model", func() *model.Model { return &model.Model{} })},
		Set: []string{
			"risk.controls.entitlements[0].strategies=[s1, m]",
			"strategies[1]={name: m, use: model, account: A1, feeds: [sim], instruments: [ACME], bars: 1s, params: " + s.Params + "}",
		},
	}.Run(t).Summary
	if got.Fills != 1 || len(got.Calls) != 1 || got.Calls[0].Calls != 1 || *got.Calls[0].Delay != 100*time.Millisecond {
		t.Errorf("%d fills and the calls %+v, want one of each", got.Fills, got.Calls)
	}
}
