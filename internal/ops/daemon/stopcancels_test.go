package daemon_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// stopCancelCase is a handler that cancels a stop and requests its successor.
type stopCancelCase struct {
	short     bool
	level     bool // the first stop is that of Protect
	cancelAll bool
	worker    bool
}

func stopCancelCases() (all []stopCancelCase) {
	for n := range 16 {
		all = append(all, stopCancelCase{short: n&1 != 0, level: n&2 != 0, cancelAll: n&4 != 0, worker: n&8 != 0})
	}
	return all
}

// stopAt returns the price that is the given number of dollars from 100, on the side of a loss.
func (k stopCancelCase) stopAt(distance market.Price) market.Price {
	if k.short {
		return (100 + distance) * dollar
	}
	return (100 - distance) * dollar
}

func (k stopCancelCase) placeStop(c *strategy.Context, distance market.Price) {
	if k.short {
		c.Buy(stock(0), market.Unit, strategy.StopAt(k.stopAt(distance)))
	} else {
		c.Sell(stock(0), market.Unit, strategy.StopAt(k.stopAt(distance)))
	}
}

func (k stopCancelCase) holding(distance market.Price) string {
	if k.short { // Alpaca gives a stop to buy a limit 2.5% above it
		return fmt.Sprintf("holds -1, gtc buy 1 stop %s", k.stopAt(distance)*1025/1000)
	}
	return fmt.Sprintf("holds 1, gtc sell 1 stop %s", k.stopAt(distance))
}

func (k stopCancelCase) onMessage(c *strategy.Context, text string) {
	qty := market.Unit
	if k.short {
		qty = -qty
	}
	switch {
	case text == "enter" && k.level:
		c.Target(stock(0), qty, strategy.Protect(k.stopAt(10)))
	case text == "enter":
		c.Target(stock(0), qty)
	case text == "protect" && !k.level:
		k.placeStop(c, 10)
	case text == "rest":
		c.Buy(stock(1), market.Unit, strategy.Limit(98*dollar))
	case text == "move", text == "move and die":
		if k.cancelAll {
			c.CancelAll()
		} else {
			c.Cancel(c.Working(stock(0))[0].Decision)
		}
		k.placeStop(c, 8)
		if text != "move" {
			panic("death")
		}
	}
}

// protected runs test once the strategy holds a position with a stop ten dollars away.
func (k stopCancelCase) protected(t *testing.T, test func(*trader)) {
	withStocks(t, 2, func(r *trader) {
		on := &scriptedHandlers{fill: func() {}, trade: func() {}, bar: func(feeds.Bar) {}, message: k.onMessage}
		r.defs = []strategy.Def{strategy.Define("scripted", func() *scripted { return &scripted{on} })}
		r.NoPastBars = true
		if k.worker {
			r.Workers = nodetest.AllInDyingWorkers
		}
		r.start()
		r.tellScripted("enter")
		r.tellScripted("protect")
		test(r)
	}, "{use: manual}", "{use: scripted, bars: 10s}", shortSales[0], shortSales[1])
}

func (r *trader) tellScripted(text string) {
	r.must(r.sendToScripted(r.t.Context(), text))
	r.Pass(3 * time.Second)
}

func (r *trader) crashInStopMove() {
	if err := r.sendToScripted(r.t.Context(), "move and die"); !errors.Is(err, outside.ErrCrashed) {
		r.t.Fatalf("the sender got %v, want a crash", err)
	}
}

func TestStopStaysIfTheHandlerThatCancelsItCrashes(t *testing.T) {
	for _, k := range stopCancelCases() {
		t.Run(fmt.Sprintf("%+v", k), func(t *testing.T) {
			k.protected(t, func(r *trader) {
				r.crashInStopMove()
				r.expectToStay(stock(0), 10*time.Second, k.holding(10))
				r.tellScripted("move")
				r.expectToStay(stock(0), 3*time.Second, k.holding(8))
			})
		})
	}
}

// The strategy's policy keeps its orders, so only the CancelAll can end the entry.
func TestCancelAllOfACrashedHandlerEndsEntriesAndLeavesTheStop(t *testing.T) {
	k := stopCancelCase{cancelAll: true, worker: true}
	k.protected(t, func(r *trader) {
		r.tellScripted("rest")
		r.expectToStay(stock(1), time.Second, "holds 0, gtc buy 1 limit 98")
		r.crashInStopMove()
		r.Pass(time.Second)
		r.expectToStay(stock(1), time.Second, "holds 0")
		r.expectToStay(stock(0), 10*time.Second, k.holding(10))
	})
}
