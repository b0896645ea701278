package simulator

import (
	"testing"
	"time"
)

func TestSlowStrategyCatchesUpAfterMissingBars(t *testing.T) {
	const slow = 300 * time.Millisecond
	missing := Fault{Kind: MissingBars, At: 278 * time.Second, Lasts: 312 * time.Second}
	s := Scenario{
		Seed: 1, Venue: Binance, BarLength: 15 * time.Second, Tail: 2 * time.Second,
		Programs: []Program{{
			Name: "s1", Symbols: []int{0, 1}, Slow: slow,
			Rules: []Rule{{On: OnBar, If: []Condition{PriceFell}, Do: EnterTarget}},
		}},
		Faults: []Fault{missing, {Kind: Rename, At: 5 * time.Minute, Lasts: 4 * time.Second}},
	}
	r := Run(t, s)
	for _, v := range r.Judge() {
		t.Error(v)
	}

	type input struct {
		trigger Trigger
		symbol  int
		event   time.Duration
	}
	seen := map[input]bool{}
	var first, caughtUp time.Duration
	for _, c := range r.Calls {
		if c.Began < missing.At+missing.Lasts || c.Trigger == OnEntryFill {
			continue
		}
		if len(seen) == 0 {
			first = c.Began
		}
		if c.Trigger == OnTrade && c.Began-c.Event < time.Second {
			caughtUp = c.Began
			break
		}
		in := input{c.Trigger, c.Symbol, c.Event}
		if seen[in] {
			t.Errorf("%+v is handled twice", in)
		}
		seen[in] = true
	}
	if caughtUp == 0 {
		t.Fatalf("the strategy is still behind at %s", clock(r.End))
	}
	took, allowed := caughtUp-first, s.catchUpAfter(missing)
	t.Logf("%d calls from %s took %v of %v; the run ended at %s", len(seen), clock(first), took, allowed, clock(r.End))
	if idle := took - time.Duration(len(seen))*slow; idle > time.Second {
		t.Errorf("no handler ran for %v of the catch-up", idle)
	}
	if took > allowed || took < allowed*3/4 {
		t.Errorf("the catch-up took %v, want a little less than %v", took, allowed)
	}
}
