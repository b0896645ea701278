package risk

import "github.com/failshut/failshut/market"

// Renew returns a permit to send the live order in.ID again, on the exposure that is reserved for
// it. Earlier permits for that order become invalid. It is runtime plumbing for a venue that
// accepts each ID once, so that at most one of the requests can take effect.
//
// The lease, the trading mode and the trading status must allow the order, as in [Gate.Check]. An
// order that adds risk must also be inside the collar, under the limits that first admitted it. An
// exit keeps its price wherever the market is, but a stop-market order that the market has passed
// is refused with CodeStopReached. The caller may renew that order as a market order.
func (g *Gate) Renew(in Intent, now Reading) (Permit, error) {
	v, held := g.view.Load(), g.engine.permission.Load()
	if v == nil || !held.valid(now) {
		return Permit{}, Refusal{Code: CodeNoPermission, Scope: g.scope}
	}
	l, r := g.ruleFor(v, &in)
	if r == nil || !r.complete || !l.entitled && g.exemptionOf(&in) == nil {
		return Permit{}, Refusal{Code: CodeNotEntitled, Value: in.Strategy + " " + in.Instrument.String()}
	}
	n, known := g.slotOf(in.ID)
	s := &g.slots[n]
	if !known || !s.live || s.leaf != l || s.side != in.Side || s.leaves < in.Qty {
		return Permit{}, Refusal{Code: CodeInvalid, Value: "no reservation for order " + string(in.ID)}
	}
	reduces := l.reduces(in.Side, l.side(in.Side).qty)
	if !reduces && s.limits != v.limits {
		return Permit{}, ErrPermitExpired // only a full check could tell whether it still fits
	}
	if err := g.checkRenewal(l, r, in, reduces, now); err != nil {
		return Permit{}, err
	}
	g.tickets += 2
	s.ticket.Store(g.tickets)
	p := Permit{
		gate: g, intent: in, ticket: g.tickets, slot: n, leaf: l, limits: v.limits, asked: in.Type, reduces: reduces, renewed: true,
		turns: l.out.turns.Load(), term: held.Term, inc: held.Incarnation, until: held.Until, charge: s.cost,
	}
	if err := p.test(now); err != nil {
		return Permit{}, err
	}
	return p, nil
}

// checkRenewal runs the controls that depend on the market and on the account's other orders.
func (g *Gate) checkRenewal(l *leaf, r *rule, in Intent, reduces bool, now Reading) error {
	// The controls add the order to the live ones, which already include it.
	flow := l.side(in.Side)
	flow.qty -= in.Qty
	defer func() { flow.qty += in.Qty }()
	g.readQuote(l, &in)

	if err := first(g.checkFields(l, &in), g.checkSelfTrade(l, &in)); err != nil {
		return err
	}
	if !reduces {
		in.Confirm = true // it has passed the soft size limit
		_, err := g.price(l, r, &in, now)
		return err
	}
	if in.Type != market.Stop || in.Price != 0 || g.needsNoQuote(l, &in, now.Mono) {
		return nil
	}
	ref, err := g.reference(l, r, &in, true, now.Mono)
	if err != nil {
		return err
	}
	at, _ := g.inputs.quote.behindStub(ref, l.last, in.Side == market.Sell)
	if (in.StopPrice-at)*market.Price(in.Side.Sign()) <= 0 {
		return Refusal{Code: CodeStopReached, Scope: l.scope(leafScope), Value: in.StopPrice.String(), Limit: at.String()}
	}
	return nil
}
