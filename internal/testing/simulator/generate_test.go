package simulator

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

func TestSeedsAvoidKnownFaultsAndStillUseEveryTrait(t *testing.T) {
	var used Traits
	shortest, longest := time.Hour, time.Duration(0)
	for seed := range uint64(2000) {
		s := Generate(seed, KnownFaults)
		if again := Generate(seed, KnownFaults); !reflect.DeepEqual(s, again) {
			t.Fatalf("seed %d gives\n%s\nand then\n%s", seed, s, again)
		}
		for _, k := range KnownFaults {
			if k.metIn(s) {
				t.Fatalf("seed %d can meet %q:\n%s", seed, k.Behaviour, s)
			}
		}
		used |= s.Traits()
		for _, f := range s.Faults {
			if f.Lasts > 0 {
				shortest = min(shortest, f.Lasts)
				longest = max(longest, f.Lasts)
			}
		}
	}
	if used != allTraits {
		t.Errorf("no seed has %s", allTraits&^used)
	}
	if shortest != time.Second || longest < 9*time.Minute || longest > 10*time.Minute {
		t.Errorf("faults last from %v to %v, want from a second to ten minutes", shortest, longest)
	}
}

func TestOnlyAccountsThatAllowItSellShort(t *testing.T) {
	var longOnly int
	for seed := range uint64(500) {
		s := Generate(seed, nil)
		short := s.Traits().Has(ShortPositions)
		if s.ShortSales && s.Venue != Alpaca || short && (!s.ShortSales || s.NoShorting) {
			t.Fatalf("seed %d gives\n%s", seed, s)
		}
		if s.ShortSales && !short && !s.NoShorting {
			longOnly++
		}
	}
	if longOnly == 0 {
		t.Error("no seed lets a long program sell too much")
	}
}

func TestSeedOfEachKnownFaultCanMeetIt(t *testing.T) {
	for _, k := range KnownFaults {
		if s := Generate(k.Seed, nil); !k.metIn(s) {
			t.Errorf("seed %d cannot meet %q:\n%s", k.Seed, k.Behaviour, s)
		}
	}
}

func TestShrinkKeepsOnlyWhatTheFailureNeeds(t *testing.T) {
	fails := func(s Scenario) bool {
		banned := slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Kind == Ban && f.Lasts >= 5*time.Second })
		return banned && s.Traits().Has(StopInOnFill)
	}
	var shrunk int
	for seed := range uint64(300) {
		s := Generate(seed, nil)
		if !fails(s) {
			continue
		}
		shrunk++
		got := Shrink(s, 200, fails)
		p := got.Programs[0]
		if !fails(got) || len(got.Faults) != 1 || got.Faults[0].Lasts >= 10*time.Second ||
			len(got.Programs) != 1 || len(p.Symbols) != 1 || len(p.Rules) != 2 || p.Saved || p.Slow > 0 {
			t.Fatalf("seed %d shrinks to\n%s", seed, got)
		}
		if !reflect.DeepEqual(s, Generate(seed, nil)) {
			t.Fatalf("shrinking has changed the scenario of seed %d", seed)
		}
	}
	if shrunk == 0 {
		t.Fatal("no seed fails")
	}
}

func TestCoverageNamesTraitsWithoutEffect(t *testing.T) {
	var c Coverage
	c.Add(&Record{
		Scenario: Scenario{Faults: []Fault{{Kind: Ban}, {Kind: Rejections}}},
		Troubles: []trouble{{Fault: Fault{Kind: Ban}, Hits: 1}, {Fault: Fault{Kind: Rejections}}},
	})
	idle := c.Idle([]KnownFault{{Needs: []Traits{Nights}}, {Needs: []Traits{Panics, Bars}}})
	if want := allTraits &^ Ban &^ Nights; idle != want {
		t.Errorf("idle traits differ in: %s", idle^want)
	}
}
