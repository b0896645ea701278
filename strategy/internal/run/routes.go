package run

import (
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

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

// OrderRouter sends requests to an account's order manager. Calls do not wait; an error means that
// the request could not be queued.
type OrderRouter interface {
	Place(in risk.Intent) error
	Cancel(strategy string, cause risk.Cause) error
	CancelAll(strategy string) error
}

// Route is one account of a strategy, and what its venue supports. strategy.Routing documents the
// fields.
type Route struct {
	Venue   market.Venue // zero for the first account
	Account market.Account
	Desk    OrderRouter
	Replace bool // the venue supports replace
	// SetExits journals the levels of a bracket. It may be nil.
	SetExits func(entry risk.Cause, to orders.Exits) error
	TIFs     []market.TIF // those that the venue accepts; empty means all

	// NoWashTrades forbids most stop orders beside an opposite order, and NoReversal orders that
	// could take the position through zero; see orders.VenueRules.
	NoWashTrades, NoReversal bool
	// StopPasses, if not nil, reports whether a bracket's stop-loss may pass a closed gate.
	StopPasses func(market.Instrument) bool
}

// Accepts reports whether the venue has the time in force.
func (r *Route) Accepts(tif market.TIF) bool { return len(r.TIFs) == 0 || slices.Contains(r.TIFs, tif) }
