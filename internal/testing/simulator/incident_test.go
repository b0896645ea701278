package simulator

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/tier"
)

// busyScenario has a program with plain stops and one with brackets, which at Alpaca is short.
func busyScenario(venue Traits, f Fault) Scenario {
	entry := Rule{On: OnInterval, Period: 21 * time.Second, If: []Condition{Flat}, Do: EnterOrder}
	bracket := entry
	bracket.StopLoss = 200
	bracket.TakeProfit = 100
	s := Scenario{Seed: uint64(f.Incident), Venue: venue, BarLength: time.Minute, Faults: []Fault{f}, Programs: []Program{
		{Name: "s1", Symbols: []int{0}, Saved: true, Rules: []Rule{
			entry, {On: OnEntryFill, Do: PlaceStop, StopLoss: 250}, {On: OnHoldTimer, Period: 70 * time.Second, Do: ExitTarget},
		}},
		{Name: "s2", Symbols: []int{2}, Rules: []Rule{bracket, {On: OnInterval, Period: 50 * time.Second, Do: ExitTarget}}},
	}}
	if venue == Binance && f.Incident.isOfAccount() {
		s.Account.Coins = ownerCoins
	}
	if venue == Alpaca {
		s.ShortSales = true
		s.Programs[1].Direction = Short
	}
	return s
}

func TestIncidentsWithAnOrderUnderWay(t *testing.T) {
	tier.Long(t)
	for x := NoIncident + 1; x < incidentCount; x++ {
		for venue := range venues.All() {
			f := Fault{Incident: x, At: 20 * time.Second, Aim: AtEntry}
			if !incidentKinds[x].instant {
				f.Lasts = 80 * time.Second
			}
			if x == Halt {
				f.Aim = AtTime
				f.At *= 2
			}
			s := busyScenario(venue, f)
			if x == LossLimit && venue == Binance {
				s.Seed = 3 // both programs are long, so the prices must fall to reach the upper level
			}
			if !x.fits(s) {
				continue
			}
			t.Run(fmt.Sprint(x, " at ", venue), func(t *testing.T) {
				if r := wantNoViolation(t, s); !r.tookEffect(r.Troubles[0]) {
					t.Errorf("it had no effect: %v", r.Troubles[0].Err)
				}
			})
		}
	}
}
