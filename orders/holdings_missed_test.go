package orders_test

import (
	"testing"

	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/orders"
)

func TestHoldingsShowThatTheLastManagerDidNotMaintainTheEntries(t *testing.T) {
	var shown holdings.Account
	b := newCommitting(t, func(d *orders.Deps) { d.Commits[0].Holdings = func(a holdings.Account) { shown = a } })
	b.push(batchOf([]byte("1")))
	b.settle()
	wrap := b.wrap
	b.wrap = nil // like an older release
	b.restart()
	b.settle()
	b.wrap = wrap
	for _, want := range []bool{true, false} {
		b.restart()
		b.settle()
		if len(shown.Strategies) != 1 || shown.Strategies[0].Missed != want {
			t.Errorf("got %+v, want one strategy with Missed %t", shown.Strategies, want)
		}
	}
}
