package simulator

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
)

// The scenarios are written out, so that a change of the generator leaves them as they are.
func TestExitsPassTheirObstacles(t *testing.T) {
	tier.Long(t)
	var (
		buy     = Rule{On: OnTrade, If: []Condition{PriceFell, Flat}, Do: EnterOrder}
		stop    = Rule{On: OnEntryFill, Do: PlaceStop, StopLoss: 200}
		offer   = Rule{On: OnEntryFill, Do: ExitAtLimit, Limit: 500}
		farBid  = Rule{On: OnTrade, If: []Condition{Flat}, Do: EnterOrder, Limit: farLimit}
		protect = Rule{On: OnTrade, If: []Condition{PriceFell}, Do: EnterTarget, StopLoss: 200}
		trail   = Rule{On: OnTrade, If: []Condition{PriceFell, Flat}, Do: EnterOrder, Trail: 100}
	)
	every := func(do Action, stopLoss int64) Rule {
		return Rule{On: OnInterval, Period: 25 * time.Second, If: []Condition{Holding}, Do: do, StopLoss: stopLoss}
	}
	for name, tt := range map[string]struct {
		Scenario
		rules, neighbour []Rule
	}{
		"trailing stop above the order limit": {Scenario{Venue: Alpaca, OrderLimit: tightOrderLimit}, []Rule{trail}, nil},
		"stop moved beyond the market":        {Scenario{Venue: Binance}, []Rule{buy, stop, every(MoveStopsNow, -25)}, nil},
		"stop moved by Replace":               {Scenario{Venue: Alpaca}, []Rule{buy, stop, every(ReplaceStops, 100)}, nil},
		"CancelAll of a stop, then a sale":    {Scenario{Venue: Binance}, []Rule{buy, stop, every(CancelAndExit, 0)}, nil},
		"sale beside another strategy's bid":  {Scenario{Venue: Binance}, []Rule{buy, every(ExitOrder, 0)}, []Rule{farBid}},
		"target beside its own offer":         {Scenario{Venue: Alpaca, ShortSales: true}, []Rule{buy, offer, every(ExitTarget, 0)}, nil},
		"protected target with partial exits": {Scenario{Venue: Alpaca}, []Rule{protect, every(TrimTarget, 0)}, nil},
		"offer through a panic": {
			Scenario{Venue: Alpaca, Faults: []Fault{{Kind: Panics, At: 3 * time.Minute}}},
			[]Rule{buy, offer},
			nil,
		},
		"offer through a redeploy": {
			Scenario{Venue: Alpaca, Faults: []Fault{{Kind: NewSetting, At: 3 * time.Minute, Lasts: 5 * time.Second}}},
			[]Rule{buy, offer},
			nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := tt.Scenario
			s.Seed = 1
			s.BarLength = time.Minute
			s.Programs = []Program{{Name: "s1", Symbols: []int{0}, Rules: tt.rules}}
			if tt.neighbour != nil {
				s.Programs = append(s.Programs, Program{Name: "s2", Symbols: []int{2}, Rules: tt.neighbour})
				s.Sharing = Sharing{Host: 0, Guest: 2}
			}
			r := wantNoViolation(t, s)
			if len(r.Books[0].Fills) == 0 {
				t.Error("the program has never held a position")
			}
		})
	}
}
