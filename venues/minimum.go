package venues

import "github.com/failshut/failshut/market"

// MinNotional returns the smallest value of an order that the venue accepts in i. It returns 0 if
// there is no minimum, or before the first logon.
func (s *Session) MinNotional(i market.Instrument) market.Notional {
	s.mu.Lock()
	l := s.line
	s.mu.Unlock()
	if l == nil {
		return market.Notional{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.terms.listings[i].MinNotional
}
