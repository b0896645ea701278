package run

import (
	"maps"

	"github.com/failshut/failshut/market"
)

// Contract returns the contract for i, or the zero Contract if i is not configured.
func (s *State) Contract(i market.Instrument) market.Contract {
	if n, ok := s.Indexes[i]; ok {
		return s.Config.Contracts[n]
	}
	return market.Contract{}
}

// InstrumentOf returns the instrument with the given 1-based index. Index 0 means the whole channel
// and yields the zero Instrument.
func (s *State) InstrumentOf(place uint16) market.Instrument {
	if place == 0 {
		return market.Instrument{}
	}
	return s.Instruments[place-1]
}

// Configured returns the instruments that the handlers see: all but the last Config.Removed. Those
// have left the configuration, and keep only their exits. Their data would otherwise reach
// indicators that were meant for their replacements.
func (s *State) Configured() []market.Instrument {
	removed := min(max(s.Config.Removed, 0), len(s.Instruments)) // a recording may be damaged
	return s.Instruments[:len(s.Instruments)-removed]
}

// ConfiguredIndexes returns State.Indexes without the removed instruments. The caller must not modify
// it.
func (s *State) ConfiguredIndexes() map[market.Instrument]int {
	if s.Config.Removed == 0 {
		return s.Indexes
	}
	places := maps.Clone(s.Indexes)
	maps.DeleteFunc(places, func(i market.Instrument, _ int) bool { return s.IsRemoved(i) })
	return places
}

// IsRemoved reports whether i is among Config.Removed.
func (s *State) IsRemoved(i market.Instrument) bool {
	return s.Config.Removed > 0 && s.Indexes[i] >= len(s.Configured())
}
