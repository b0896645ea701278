package risk

import "github.com/failshut/failshut/market"

// Obstacle returns the Refusal that any limit order with x would now meet in a position, whatever its
// price and size, or nil if it finds none. It is safe for concurrent use.
func (x *Exemption) Obstacle(a market.Account, strategy string, i market.Instrument, now Reading) error {
	g := issuingGate(x, a)
	if g == nil {
		return Refusal{Code: CodeNotEntitled, Value: string(a)}
	}
	e := g.engine
	v, l := g.view.Load(), g.lookUp(strategy, i)
	if v == nil || l == nil || int(l.at) >= len(v.terms) {
		return Refusal{Code: CodeShut, Why: CodeTermOpening, Scope: AccountScope(a)}
	}
	if _, err := g.mode(v, l, x); err != nil {
		return err
	}
	switch quote, known := e.prices.Price(i); {
	case !e.permission.Load().valid(now):
		return Refusal{Code: CodeNoPermission, Scope: AccountScope(a)}
	case l.restricted:
		return Refusal{Code: CodeRestricted, Value: i.String()}
	case !l.listed:
		return Refusal{Code: CodeUnknownInstrument, Value: i.String()}
	case !e.phases.allow(quote.Status, market.Limit):
		return phaseRefusal(quote.Status, market.Limit)
	case !known || !quote.current(max(now.Mono, quote.Mono), e.maxAge):
		return Refusal{Code: CodeStalePrice, Scope: l.scope(leafScope), Value: quote.State.String()}
	}
	return nil
}
