package twin

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/failshut/failshut/market"
)

// Split is a stock split in the night before a bar. The zero value is none.
type Split struct {
	Symbol  int
	Bar     int  // the first one with the new prices
	Reverse bool `json:",omitzero"` // 1:2 instead of 2:1
	Late    bool `json:",omitzero"` // the new price is first quoted at the open
	Stopped Stopped
}

// Stopped says when the operator stops the account for a split.
type Stopped string

// The values of Stopped.
const (
	Before Stopped = "before" // the venue's split
	After  Stopped = "after"  // so that resting orders meet it
	Never  Stopped = "never"  // so that exits which wait for the open meet it
)

// The times of a split, from the close before it.
const (
	stoppedAt Beats = 5 // if that is Before
	splitAt   Beats = 10
	quotedAt  Beats = 15                   // unless it is late
	resumedBy Beats = night + timersAt - 2 // because a kill switch refuses the exit of a timer

	enterAfter Beats = 2  // from the first quote
	resetAfter Beats = 3  // from the entry
	quickFence Beats = 20 // of an owner that fails during a split
)

// drawSplit gives one to half of the scenarios with nights. It replaces the troubles near it, and in
// half of the cases adds one between two steps of the operator.
func (s *Scenario) drawSplit() {
	rng := rand.New(rand.NewPCG(s.Seed, 1<<32)) // beyond the streams of Scenario.random
	if s.PerDay == 0 || rng.IntN(2) == 0 {
		return
	}
	s.Split = Split{Symbol: rng.IntN(s.symbols()), Bar: pick(rng, 3, 6), Reverse: rng.IntN(2) == 0, Late: rng.IntN(3) == 0}
	s.Split.Stopped = pick(rng, Before, After)
	switch s.Programs[s.Split.Symbol/legs].Family {
	case "flip": // it trades only its first symbol
		s.Split.Symbol -= s.Split.Symbol % legs
	case "rebalance": // only a backtest settles the fraction that an odd quantity leaves
		s.Split.Reverse = false
	}
	if family := families[s.Programs[s.Split.Symbol/legs].Family]; family.split == nil && !family.rests && s.Split.Stopped == After {
		s.Split.Stopped = Never
	}
	s.Troubles = slices.DeleteFunc(s.Troubles, func(t Trouble) bool {
		return t.At <= s.end(s.Split.Bar) && s.splitNight() < t.At+t.Lasts+recovery
	})
	if rng.IntN(2) == 0 || s.has(Failover) {
		return
	}
	entered := s.splitQuoted() + enterAfter
	t := Trouble{Kind: pick(rng, Kill, Restart, Failover), Lasts: pick[Beats](rng, 2, 15)}
	t.At = pick(rng, s.splitNight()+splitAt-1, entered, entered+resetAfter) + 0.0625
	if s.Split.Late { // too little time is left after the open
		t.At = s.splitNight() + pick(rng, splitAt-1, splitAt+1)
	}
	if t.Kind == Failover {
		t.Lasts = quickFence
		s.Troubles = nil
	}
	s.Troubles = append(s.Troubles, t)
}

func (s Scenario) hasSplit() bool { return s.Split != Split{} }

// splitNight returns the close before the split.
func (s Scenario) splitNight() Beats { return s.end(s.Split.Bar - 1) }

// splitQuoted returns the time of the first quote with the new price.
func (s Scenario) splitQuoted() Beats {
	if s.Split.Late {
		return s.start(s.Split.Bar) + firstTrade
	}
	return s.splitNight() + quotedAt
}

// interruptions returns the troubles, and the time for which a split stops the account.
func (s Scenario) interruptions() []Trouble {
	if !s.hasSplit() {
		return s.Troubles
	}
	return append(slices.Clip(s.Troubles), Trouble{At: s.splitNight() + stoppedAt, Lasts: resumedBy - stoppedAt})
}

// mayDecide reports whether the programs trade on a bar. A kill switch would end what waits for the open.
func (s Scenario) mayDecide(bar int) bool { return !s.precedesSplit(bar) || s.Split.Stopped == Never }

// precedesSplit reports whether a split follows the end of a bar.
func (s Scenario) precedesSplit(bar int) bool { return s.hasSplit() && bar == s.Split.Bar-1 }

func (s Split) shares() (newShares, oldShares int64) {
	if s.Reverse {
		return 1, 2
	}
	return 2, 1
}

// ratio returns NEW:OLD.
func (s Split) ratio() string {
	newShares, oldShares := s.shares()
	return fmt.Sprint(newShares, ":", oldShares)
}

// price converts one from before the split.
func (s Split) price(p market.Price) market.Price {
	newShares, oldShares := s.shares()
	return p * market.Price(oldShares) / market.Price(newShares)
}

// lastOldPrice returns the close before the split.
func (s Scenario) lastOldPrice() (price market.Price) {
	for _, t := range s.trades() {
		if t.at < s.splitNight() {
			price = t.prices[s.Split.Symbol]
		}
	}
	return price
}
