package strategytest_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// BuyBelow buys Qty once the ask is below Level.
type BuyBelow struct {
	Level market.Price
	Qty   market.Qty
}

func (s *BuyBelow) OnQuote(c *strategy.Context, q feeds.Quote) error {
	if q.Ask.Price < s.Level {
		c.Target(q.Instrument, s.Qty)
	}
	return nil
}

// New runs the strategy in a simulated node, whose venue fills orders against the scripted quotes.
func Example() {
	t := new(exampleT) // in a test, use its *testing.T
	defer t.finish()
	def := failshut.Strategy("buy-below", func() *BuyBelow { return &BuyBelow{} })
	w := strategytest.New(t, failshut.World(), def, strategytest.Setup{Params: "{level: 100, qty: 10}"})
	w.Feed(strategytest.Lines(
		"quote ACME 100.00 500 100.02 500",
		"quote ACME  99.96 500  99.98 500",
		"quote ACME  99.95 500  99.97 500",
	))

	w.ExpectOrder(strategytest.Buy("ACME", "10"))
	w.ExpectNoMore()
	for instrument, qty := range w.Outcome().Positions {
		fmt.Println("the venue holds", qty, instrument)
	}
	// Output: the venue holds 10 ACME@SIM
}

// Handle calls the handlers without a node. The test supplies each order's result.
func ExampleHandle() {
	t := new(exampleT) // in a test, use its *testing.T
	defer t.finish()
	level, err := market.ParsePrice("100")
	if err != nil {
		panic(err)
	}
	h := strategytest.Handle(t, &BuyBelow{Level: level, Qty: 10 * market.Unit})

	order := h.Tell("quote ACME 99.96 500 99.98 500").Placed[0]
	fmt.Println(order.Side, order.Qty, order.Instrument)

	h.Fill(order, 0, order.Qty)
	fmt.Println("orders after the fill:", len(h.Tell("quote ACME 99.95 500 99.97 500").Placed))
	// Output:
	// buy 10 ACME@SIM
	// orders after the fill: 0
}

// exampleT replaces the *testing.T that an example lacks. A failure panics.
type exampleT struct {
	testing.TB
	cleanups []func()
}

func (*exampleT) Helper()                           {}
func (*exampleT) Failed() bool                      { return false }
func (*exampleT) Errorf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
func (*exampleT) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
func (t *exampleT) Cleanup(f func())                { t.cleanups = append(t.cleanups, f) }

func (t *exampleT) finish() {
	for _, f := range slices.Backward(t.cleanups) {
		f()
	}
}
