package strategy_test

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
)

// overdueVenue is the venue of a restartRig whose slow answers count as overdue.
type overdueVenue struct{ *restartRig }

func (v overdueVenue) Overdue() bool { return v.slow }

func TestOverdueBarsLetAFillReachItsHandler(t *testing.T) {
	withAndWithoutState(t, time.Minute, func(t *testing.T, r *restartRig) {
		r.cfg.Backfill = overdueVenue{r}
		r.trades = append(r.trades, r.tradeOf(-90, acme, 51))
		r.slow = true
		r.hold(10)
		r.state.Brackets = []orders.Bracket{{Entry: [24]byte{1}, Exits: orders.Exits{StopLoss: 45e9}, Instrument: acme, Side: market.Buy, Filled: 10 * market.Unit}}
		r.up(0)
		r.until(2)
		r.filled(0)
		r.want("fill 10")
		r.print(10, acme, 44)
		r.until(70)
		r.slow = false
		r.until(71)
		r.wantOpens("51 44")
		r.stop()
		wantSame(t, r.runs[0].replay(t, r.fresh()))
	})
}

func TestOverdueBarsOutlastMoreTradesThanCanBeHeld(t *testing.T) {
	tier.Long(t)
	r := newRestartRig(t, time.Minute, false)
	r.cfg.Backfill = overdueVenue{r}
	r.trades = append(r.trades, r.tradeOf(-90, acme, 51))
	r.slow = true
	r.up(0)
	r.print(10, acme, 52)
	for range 1 << 19 {
		r.trade(20, acme, 52)
	}
	r.print(70, acme, 53)
	r.print(130, acme, 54)
	r.until(135)
	if len(r.user.Calls) > 0 {
		t.Fatalf("the strategy got %q before the venue's bars", r.user.Calls)
	}
	r.slow = false
	r.print(140, acme, 55)
	r.print(190, acme, 56)
	r.until(241)
	r.wantOpens("51 52 53 54 56")
	r.wantSuspensions()
}

// A ban delays both the past bars and the feed, so only the venue has the trades of the wait.
func TestPastBarsCoverTheTimeUntilTheFeedBegins(t *testing.T) {
	for name, feedFirst := range map[string]bool{"the load ends first": false, "the feed begins first": true} {
		t.Run(name, func(t *testing.T) {
			r := newRestartRig(t, time.Minute, false)
			r.cfg.Backfill = overdueVenue{r}
			r.trades = append(r.trades, r.tradeOf(-90, acme, 51))
			r.slow = true
			r.up(0)
			r.trades = append(r.trades, r.tradeOf(10, acme, 52), r.tradeOf(70, acme, 53))
			r.until(125)
			r.slow = feedFirst
			r.print(130, acme, 54)
			r.slow = false
			r.print(190, acme, 55)
			r.until(241)
			r.wantOpens("51 52 53 54 55")
			r.wantSuspensions()
			r.stop()
			wantSame(t, r.runs[0].replay(t, r.fresh()))
		})
	}
}
