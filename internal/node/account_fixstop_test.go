package node

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	ordersfix "github.com/failshut/failshut/orders/fix"
	"github.com/failshut/failshut/risk"
)

// quickfixgo refuses a session ID that is still registered, so the second Begin proves the stop.
func TestFIXEngineStopsWhenItsChildNeverRuns(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := ordersfix.DefaultConfig()
	c.Addr, c.Sender, c.Target, c.Node, c.Venue = "127.0.0.1:1", "NEVERRUN", "SIM", "n1", "SIM"
	c.Now, c.Log = func() risk.Reading { return risk.Reading{} }, slog.New(slog.DiscardHandler)
	engine, err := ordersfix.NewEngine(c)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		life, err := engine.Begin()
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan struct{})
		alwaysRun(ctx, func(ctx context.Context) error {
			defer close(stopped)
			return life.Outward(ctx)
		})
		stop()
		select {
		case <-stopped:
		case <-time.After(time.Minute):
			t.Fatal("the engine was not stopped")
		}
	}
}
