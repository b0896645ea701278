package run

import (
	"maps"

	"github.com/failshut/failshut/market"
)

// Contract returns the contract for i, or the zero Contract if i is not configured.
func (s *State) Contract(i market.Instrument) market.Contract {
	if n, ok := s.Places[i]; ok {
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
// have left the configuration, and keep only their exits.
func (s *State) Configured() []market.Instrument {
	removed := min(max(s.Config.Removed, 0), len(s.Instruments)) // a recording may be damaged
	return s.Instruments[:len(s.Instruments)-removed]
}

// ConfiguredPlaces returns State.Places without the removed instruments. The caller must not modify
// it.
func (s *State) ConfiguredPlaces() map[market.Instrument]int {
	if s.Config.Removed == 0 {
		return s.Places
	}
	places := maps.Clone(s.Places)
	maps.DeleteFunc(places, func(i market.Instrument, _ int) bool { return s.IsRemoved(i) })
	return places
}

// IsRemoved reports whether i is among Config.Removed.
func (s *State) IsRemoved(i market.Instrument) bool {
	return s.Config.Removed > 0 && s.Places[i] >= len(s.Configured())
}
