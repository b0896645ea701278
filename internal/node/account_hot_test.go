package node

import (
	"log/slog"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/orders"
)

func TestHotStateIsDiscardedOnAnyDoubt(t *testing.T) {
	open := func() *journal.Log {
		log, _, err := journal.Open(journal.NewMemFS(1<<30), "journal", journal.Options{
			Node: "n1", Group: "10", Segment: 1 << 20, Floor: 2 << 20, Wall: func() int64 { return 1 },
		})
		if err != nil {
			t.Fatal(err)
		}
		return log
	}
	log, ctx, out := open(), t.Context(), actors.Outside{}
	for doubt, cause := range map[string]func(*hotState){
		"none":                func(*hotState) {},
		"a record of its own": func(h *hotState) { h.wrote(log, 9) },
		"another journal":     func(h *hotState) { h.follow(open(), func() bool { return true }) },
		"an earlier start":    func(h *hotState) { h.promote(log) },
		"an invalid record":   func(h *hotState) { h.received(log, journal.Record{LSN: 9, Kind: orders.KindIntent, Version: 255}) },
		"a full queue": func(h *hotState) {
			h.current.queued = maxUnapplied + 1
			h.received(log, journal.Record{})
		},
	} {
		h := &hotState{options: orders.Options{Account: "A1"}, log: slog.New(slog.DiscardHandler), now: time.Now}
		h.follow(log, func() bool { return true })
		h.catchUp(ctx, out)
		cause(h)
		h.promote(log)
		if hot := h.take(ctx, out) != nil; hot != (doubt == "none") {
			t.Errorf("doubt: %s; the state was used: %t", doubt, hot)
		}
	}
}
