package risk

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// Capacity of a shared scope lies with those who may need it soon, and moves to those who do. Each holder keeps free, above what its account uses, about half of what nobody
// holds: the more is in use, the less lies idle. An ask that could not be met stands in the cell, everybody else returns what he has to spare, and the ledger hands it on; what was
// to spare for long is returned by itself.

// headroom is how much of a shared cell a holder wants to have free above its use, where so much of it is held by nobody.
func (e *EscrowConfig) headroom(limit, free market.Notional) market.Notional {
	return fraction(free, 5_000).Max(fraction(limit, e.AskMinBps)).Min(fraction(limit, e.AskMaxBps))
}

// fraction is so many basis points of an amount, rounded down.
func fraction(n market.Notional, bps int64) market.Notional {
	p, err := n.MulBps(bps, false)
	if err != nil {
		return market.Notional{}
	}
	return p
}

// askFor sizes one ask. A scope of the account's own is asked for whole, since nobody else may use it; of a shared one what brings the headroom up, once half of it is used, on
// top of what a refused order wanted. Where nothing is left one account waits at a time, and its ask stands in the cell. Pressing says that the next renewal may be too late.
func (h *Holder) askFor(l *ledger, key row, c *cell, own claim, limit, use, want market.Notional) (ask market.Notional, pressing bool) {
	free := limit // of a cell that is not there yet
	if c != nil {
		free, limit = c.free(), c.limit
	}
	if c != nil && c.over || l.latched(key.scope) == Closed || h.journal.Scarce {
		return market.Notional{}, false
	}
	if key.scope.Account != All {
		return free, free.Sign() > 0
	}
	held, aim := minusSigned(plus(own.granted, own.posted), use), h.desk.cfg.Escrow.headroom(limit, free)
	lacks := minus(want, held)
	switch {
	case c == nil && free.Sign() <= 0: // a limit of nothing, where nobody ever had anything
		return market.Notional{}, false
	case !lacks.IsZero():
		if free.Sign() <= 0 && !c.short.IsZero() && (c.waits != own.account || c.short.Cmp(lacks) >= 0) {
			return market.Notional{}, false
		}
		return plus(lacks, fraction(aim, 40_000)), true // four headrooms more, so that it does not wait again at once
	case held.Cmp(fraction(aim, 5_000)) < 0: // of what there is: nobody goes without for a headroom
		ask = minus(aim, held).Min(free)
		return ask, ask.Sign() > 0 && held.Cmp(fraction(aim, 2_500)) < 0
	}
	return market.Notional{}, false
}

// spare is what a holder returns of a shared cell: whatever it does not use where another account waits or the limit was cut, else what it has not needed for long. It never gives
// away what closing the account's own positions would take. Idle is since when there has been more than is needed, 0 while there is not.
func (h *Holder) spare(c *cell, own claim, use market.Notional, idle *int64) market.Notional {
	allow := plus(own.granted, own.posted)
	held := minus(allow, use).Min(own.granted).Min(allow.Max(market.Notional{}))
	if c.over {
		charge, err := c.charge()
		if err != nil {
			return held
		}
		return held.Min(minus(charge, c.limit))
	}
	if !c.short.IsZero() { // another account's: one that waits itself returns nothing
		return held.Min(c.short)
	}
	e := &h.desk.cfg.Escrow
	keep := e.headroom(c.limit, c.free())
	rest := minus(held, keep)
	switch {
	case rest.Cmp(keep) <= 0:
		*idle = 0
	case *idle == 0:
		*idle = h.now.Mono
	case h.now.Mono-*idle >= int64(e.ReturnAfter):
		return rest
	}
	return market.Notional{}
}

// giveBack takes what a Sync returns out of the gates' hands before it is proposed (I3). An order that was permitted meanwhile has it, and then its account returns nothing.
func (h *Holder) giveBack(l *ledger, s *syncUp) {
	sent := &h.desk.machine.sent
	for _, name := range h.desk.accounts {
		if !slices.ContainsFunc(s.returns, func(m move) bool { return m.account == string(name) }) {
			continue
		}
		*sent = sentSync{inc: s.inc, seq: s.seq, returns: s.returns}
		h.remake(l, name) // a check that begins from here on sees what is left
		if h.fits(l, name) {
			continue
		}
		s.returns = slices.DeleteFunc(slices.Clone(s.returns), func(m move) bool { return m.account == string(name) })
		sent.returns = s.returns
		h.remake(l, name)
	}
}

// fits reports whether what an account uses, with every check that has begun, is within what it keeps.
func (h *Holder) fits(l *ledger, name market.Account) bool {
	p, _, ok := h.planOf(name)
	if !ok {
		return false
	}
	p.look(l)
	for i, back := range h.returning(string(name)) {
		own := p.cells[i].part(string(name))
		if p.use[i].Cmp(minusSigned(plus(own.granted, own.posted), back)) > 0 {
			return false
		}
	}
	return true
}

// returning is what an account has given back and the replica does not show yet, by the number of the cell in its plan, which stays the same for as long as the desk lives; nil:
// nothing.
func (h *Holder) returning(name string) map[int32]market.Notional {
	sent := &h.desk.machine.sent
	if n := h.desk.machine.ledger.nodes[h.desk.cfg.Node]; len(sent.returns) == 0 || n == nil || sent.inc != n.inc || sent.seq <= n.seq {
		return nil
	}
	out := map[int32]market.Notional{}
	for _, m := range sent.returns {
		if m.account == name {
			out[m.cell] = m.amount
		}
	}
	return out
}
