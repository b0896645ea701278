package node

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node/charts"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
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

// busyAccount queues recalls, like an order manager that is still starting.
type busyAccount struct {
	strategyAccount
	queue []orders.Recall
}

func (*busyAccount) ID() market.Account { return "A1" }

func (a *busyAccount) Tell(m orders.Message) error {
	a.queue = append(a.queue, m.(orders.Recall))
	return nil
}

type countedMessages int

func (n *countedMessages) Tell(strategy.Message) error {
	*n++
	return nil
}

func TestQueuedRecallsOfAStrategyAreAnsweredOnce(t *testing.T) {
	var replies countedMessages
	a := &busyAccount{}
	s := &hostedStrategy{accounts: []strategyAccount{a}, commits: &commitWriter{}, charts: charts.New(nil)}
	s.stream.backlog, s.stream.to = &s.backlog, &replies
	router := orderRouter{s: s, recalls: new(atomic.Uint64)}
	for round := range countedMessages(2) { // a strategy that asks after the reply gets another
		for range 20 {
			if err := router.Attach("s", 1); err != nil {
				t.Fatal(err)
			}
		}
		for _, r := range a.queue {
			if !r.Answered() {
				r.Reply(orders.Recalled{})
			}
		}
		if replies != round+1 {
			t.Fatalf("%d replies, want %d", replies, round+1)
		}
	}
}
