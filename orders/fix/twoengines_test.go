package fix

import (
	"context"
	"log/slog"
	"testing"

	"github.com/failshut/failshut/risk"
)

// Two nodes in one process may configure the same session. Neither engine connects here.
func TestTwoEnginesShareCompIDs(t *testing.T) {
	cfg := DefaultConfig()
	cfg.Addr, cfg.Sender, cfg.Target, cfg.Venue = "127.0.0.1:1", "A1", "SIM", "SIM"
	cfg.Now, cfg.Log = func() risk.Reading { return risk.Reading{} }, slog.New(slog.DiscardHandler)
	for range 2 {
		e, err := NewEngine(cfg)
		if err != nil {
			t.Fatal(err)
		}
		life, err := e.Begin()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			_ = life.Outward(ctx) // stops quickfixgo
		})
	}
}
