package backtest_test

import (
	"context"
	"errors"
	"regexp"
	"testing"
	"testing/synctest"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/strategy"
)

var inOnBar = regexp.MustCompile(`OnBar at .*backtest_test\.go:\d+$`)

func TestHungHandlerIsAbandonedAfterCancellation(t *testing.T) {
	src := flatBars(t, "10", "11")
	run(t, src, targets(t)) // the first run of a process starts goroutines, which must be outside the bubble
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		release := make(chan struct{})
		defer close(release)
		s := barSettings(t, func(*strategy.Context, int, feeds.Bar) error {
			cancel()
			<-release
			return nil
		})
		_, err := backtest.Run(ctx, backtest.Config{Source: src, Settings: s})
		if _, stuck := errors.AsType[backtest.StuckError](err); !stuck || !errors.Is(err, context.Canceled) {
			t.Fatalf("Run() = %v, want a StuckError that wraps context.Canceled", err)
		}
		if !regexp.MustCompile(`the strategy was in On\w+ at .*\.go:\d+$`).MatchString(err.Error()) {
			t.Errorf("Run() = %v, want it to name the handler", err)
		}
	})
}

func TestPanicNamesItsHandler(t *testing.T) {
	result, _ := run(t, flatBars(t, "10", "11"), barSettings(t, func(*strategy.Context, int, feeds.Bar) error { panic("broken") }))
	if len(result.Failures) != 1 || !inOnBar.MatchString(result.Failures[0].FirstPanic) {
		t.Errorf("failures = %+v, want one that matches %v", result.Failures, inOnBar)
	}
}
