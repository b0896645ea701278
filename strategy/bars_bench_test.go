//go:build !race

package strategy_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/sma"
)

// fallingMarket starts the sma strategy on n instruments. The function it returns delivers count
// falling bars, on each of which the strategy confirms that it is flat.
func fallingMarket(t testing.TB, n int) func(count int) {
	t.Helper()
	strategy.InProduction(t)
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	sys, err := actors.New(actors.Config{Name: "bars", Clock: actors.Virtual(time.Unix(1e9, 0)), Dispatch: actors.Deterministic(), AskMax: time.Second})
	must(err)
	t.Cleanup(func() { must(sys.Stop(context.Background())) })
	contracts := make([]market.Contract, n)
	for i := range contracts {
		contracts[i] = contract(market.MustListed("SIM", market.Symbol(fmt.Sprint("S", i))))
	}
	user := sma.New()
	shell := strategy.NewShell(strategy.Config{
		Name: "s", Account: "A1", Contracts: contracts, TTL: time.Second, Desk: &desk{}, World: &board{mode: risk.Open},
	}, user, strategy.WhyFirst, func(string) error { return nil })
	spec, err := actors.Spec[strategy.Message]{Name: "s", Class: "strategy", Actor: shell}.With(strategy.Options(strategy.Box(n, 1))...)
	must(err)
	ref, err := actors.Spawn(sys, spec)
	must(err)
	ctx := t.Context()
	must(sys.Advance(ctx, 0))
	must(ref.Tell(strategy.Restored(strategy.State{})))
	feed := strategy.Inlet(actors.Follow[strategy.Message](sys, "s"), 0, contracts, strategy.NeedsOf(user))
	feed.State(feeds.StateChange{State: feeds.Live, Reset: true})
	for _, c := range contracts {
		must(sys.Advance(ctx, 0))
		feed.State(feeds.StateChange{Instrument: c.Instrument, State: feeds.Live})
	}
	sent := 0
	return func(count int) {
		for range count {
			sent++
			feeds.SendBar(feed, feeds.Bar{Instrument: contracts[sent%n].Instrument, End: market.Timestamp(sent), Close: market.Price(1e15 - sent)})
			if sent%100 == 0 {
				must(sys.Advance(ctx, 0))
			}
		}
	}
}

func TestBarDeliveryDoesNotAllocate(t *testing.T) {
	play := fallingMarket(t, 2)
	if n := testing.AllocsPerRun(5, func() { play(100) }); n > 20 { // advancing the clock allocates
		t.Errorf("%v allocations for 100 bars, want none for each bar", n)
	}
}

func BenchmarkBar(b *testing.B) {
	for _, n := range []int{1, 8000} {
		b.Run(fmt.Sprint(n, " instruments"), func(b *testing.B) {
			play := fallingMarket(b, n)
			play(40 * n)
			b.ReportAllocs()
			for b.Loop() {
				play(1)
			}
		})
	}
}

func BenchmarkStartWithManyInstruments(b *testing.B) {
	for _, n := range []int{1000, 8000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				fallingMarket(b, n)(n)
			}
		})
	}
}
