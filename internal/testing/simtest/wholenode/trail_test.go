package wholenode

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// The bid rises to 100.29 on the first owner, falls back, and rises to 100.49 on the second.
func TestTrailingStopContinuesAfterAFailover(t *testing.T) {
	s := newScript(t, 1, nil)
	want := func(bracket string, stop float64) {
		t.Helper()
		s.run(2 * time.Second)
		all := s.orders()
		if got, last := s.brackets(), all[len(all)-1]; got != bracket || len(all) != 2 || last.Px != dollars(stop) || last.Leaves != 4*market.Unit {
			t.Fatalf("the bracket is %q and the last of %d orders %+v; want %q and one stop at %v", got, len(all), last, bracket, stop)
		}
	}
	s.place(bracketed, 4, strategy.Trail(dollars(1)))
	s.quoteAt(100.3)
	want("4 between 99.29 and 0", 99.29)
	s.quoteAt(100)
	s.await("a standby is in sync", func() bool { return len(s.node().Risk.Standbys(s.a1.name, nil).InSync) > 0 })
	first := s.a1.owner()
	hit(crash.lasting(4 * time.Second))(s)
	s.await("a standby has taken over", func() bool { return s.a1.owner() != nil && s.a1.owner() != first && s.mode() == risk.Open })
	want("4 between 99.29 and 0", 99.29)
	s.quoteAt(100.5)
	want("4 between 99.49 and 0", 99.49)
}
