package simulator

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
)

// New orders time out for 90 seconds, and then all arrive. The account allows short sales, so only
// the node can keep the position from reversing. Each seed gives prices at which several can fill.
func TestExitThatArrivesLateFillsOnce(t *testing.T) {
	tier.Long(t)
	target := []Rule{
		{On: OnTrade, If: []Condition{PriceFell, Flat}, Do: EnterTarget},
		{On: OnHoldTimer, Period: 20 * time.Second, Do: ExitTarget},
	}
	bracket := []Rule{{On: OnTrade, If: []Condition{PriceFell, Flat}, Do: EnterOrder, StopLoss: 50, TakeProfit: 50}}
	for name, tt := range map[string]struct {
		seed      uint64
		direction Direction
		rules     []Rule
	}{
		"long target":   {1, Long, target},
		"short target":  {4, Short, target},
		"long bracket":  {4, Long, bracket},
		"short bracket": {3, Short, bracket},
	} {
		t.Run(name, func(t *testing.T) {
			wantNoViolation(t, Scenario{
				Seed: tt.seed, Venue: Alpaca, ShortSales: true, BarLength: time.Minute, Tail: 2 * time.Second,
				Programs: []Program{{Name: "s1", Direction: tt.direction, Symbols: []int{0}, Rules: tt.rules}},
				Faults:   []Fault{{Kind: LateOrders, At: 140 * time.Second, Lasts: 90 * time.Second, Aim: AtExit, Severe: true}},
			})
		})
	}
}
