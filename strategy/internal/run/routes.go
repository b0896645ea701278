package run

import "github.com/failshut/failshut/market"

// Route returns the route of the orders in i.
func (s *State) Route(i market.Instrument) Route {
	for n := range s.Config.Others {
		if s.Config.Others[n].Venue == i.Venue() {
			return s.Config.Others[n]
		}
	}
	return s.Config.Route
}

// RestingTIF returns usual, which is Day or GTC, or the other of the two if i's venue accepts only
// that one.
func (s *State) RestingTIF(i market.Instrument, usual market.TIF) market.TIF {
	r := s.Route(i)
	for _, tif := range [...]market.TIF{usual, market.Day, market.GTC} {
		if r.Accepts(tif) {
			return tif
		}
	}
	return usual
}

func (s *State) ExitTerms(i market.Instrument) ExitTerms {
	if s.Config.ExitTerms == nil {
		return ExitTerms{}
	}
	return s.Config.ExitTerms(i)
}
