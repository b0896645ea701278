package hosting

import (
	"sync/atomic"
	"testing"

	"github.com/failshut/failshut/internal/node/charts"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// busyAccount queues recalls, like an order manager that is still starting.
type busyAccount struct {
	Account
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
	s := &hostedStrategy{accounts: []Account{a}, commits: &commitWriter{}, charts: charts.New(nil)}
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
