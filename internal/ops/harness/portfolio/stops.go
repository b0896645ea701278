package portfolio

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/sim"
)

// gap is a period in which stop orders did not cover a position. to is zero until it ends.
type gap struct {
	line     uint64
	from, to time.Time
}

// uncovered returns the part of the position that has no stop. It is negative if the stops are
// larger than the position.
func (p *position) uncovered() market.Qty {
	if p.qty < 0 {
		return -p.qty - p.stops[market.Buy]
	}
	return p.qty - p.stops[market.Sell]
}

// trackGap begins or ends a gap after a line has changed the position or its orders.
func (p *position) trackGap(line sim.Line) {
	last := len(p.gaps) - 1
	switch within, bare := last >= 0 && p.gaps[last].to.IsZero(), p.uncovered() > 0; {
	case bare && !within:
		p.gaps = append(p.gaps, gap{line: line.At().N, from: timeOf(line)})
	case within && !bare:
		p.gaps[last].to = timeOf(line)
	}
}

func cancelledByNode(l *sim.OrderLine) bool { return l.Why == "cancel" || l.Why == "mass_cancel" }

// restoredBy reports whether o is a stop that the exchange has ended, and a new order takes its
// place. That order has the same key. It closes the position if the market has passed the stop.
func (o *order) restoredBy(l *sim.OrderLine) bool {
	return o.guards && o.Leaves == 0 && !cancelledByNode(o.OrderLine) && l.Side == o.Side && l.Leaves <= o.Qty-o.Cum
}

// enlargedBy reports whether o is a stop that the node has cancelled for a larger one, because its entry
// has filled in parts. That stop has the same key; see docs/reference/stops.md.
func (o *order) enlargedBy(l *sim.OrderLine) bool {
	held := -o.position.qty * market.Qty(l.Side.Sign())
	larger := l.Type == market.Stop && l.Side == o.Side && l.Leaves > o.Qty-o.Cum && l.Leaves <= held
	return o.guards && cancelledByNode(o.OrderLine) && larger
}

// checkCancel finds a node's cancel of a stop that its strategy wanted to keep. A stop of the wrong
// size may be cancelled to make way for another.
func (c *checker) checkCancel(o *order, l *sim.OrderLine) {
	p, at := o.position, timeOf(l)
	protective := o.Type == market.Stop && p.qty*market.Qty(o.Side.Sign()) < 0 && p.uncovered() == 0
	if cancelledByNode(l) && protective && protectionOf(p.Strategy) == kept && at.Before(c.End) && !o.account.planned(at, at) {
		c.find(RuleStops, l.N, "%s/%s holds %v, and the node cancelled its stop %s at %v (%s)", o.Account, p.Strategy, p.qty, o.Cl0, c.offset(at), l.Why)
	}
}

// checkKept finds the cancel of a resting order that only faults which must keep it can explain.
func (c *checker) checkKept(o *order, l *sim.OrderLine) {
	at := timeOf(l)
	if !cancelledByNode(l) || !rests(o.position.Strategy) || !at.Before(c.End) || !o.account.attributed(at) {
		return
	}
	recent := slices.DeleteFunc(slices.Clone(o.account.Faults), func(f Fault) bool { return at.Before(f.From) || at.After(f.To.Add(c.Reopen)) })
	if len(recent) > 0 && !slices.ContainsFunc(recent, func(f Fault) bool { return !f.KeepsOrders }) {
		c.find(RuleCancels, l.N, "%s/%s: the node cancelled order %s at %v (%s)", o.Account, o.position.Strategy, o.Cl0, c.offset(at), l.Why)
	}
}

// planned reports whether a planned fault overlaps the period.
func (a *account) planned(from, to time.Time) bool {
	return slices.ContainsFunc(a.Faults, func(f Fault) bool { return f.Planned && !from.After(f.To) && !to.Before(f.From) })
}

// outages returns the account's faults, each extended until its next order.
func (c *checker) outages(a *account) []Fault {
	outages := slices.Clone(a.Faults)
	for i := range outages {
		next, _ := slices.BinarySearchFunc(a.traded, outages[i].To, time.Time.Compare)
		if outages[i].To = c.End; next < len(a.traded) {
			outages[i].To = a.traded[next]
		}
	}
	return outages
}

// checkGaps finds the positions that stayed without a stop while the account could trade.
func (c *checker) checkGaps(a *account) {
	for _, p := range a.positions {
		outages := slices.Concat(c.outages(a), a.lostOrders(p.Strategy))
		slices.SortFunc(outages, func(x, y Fault) int { return x.From.Compare(y.From) })
		for _, g := range p.gaps {
			if g.to.IsZero() || g.to.After(c.End) {
				g.to = c.End
			}
			if UsesStops(p.Strategy) && longestCalm(g.from, a.whileWhole(g.to), outages) > c.Grace && !a.planned(g.from, g.to) {
				c.find(RuleStops, g.line, "%s/%s had a position without a stop from %v to %v", a.name, p.Strategy, c.offset(g.from), c.offset(g.to))
			}
		}
	}
}

// lostOrders returns the periods in which a strategy waited for the proof that its order was lost.
func (a *account) lostOrders(strategy string) (out []Fault) {
	if a.Book != nil {
		for _, p := range a.Book.Lost[strategy] {
			out = append(out, Fault{From: p.From, To: p.To})
		}
	}
	return out
}

// stampLag is how far a ledger line's time may precede its cause. The exchange reads its clock once
// for a batch of messages, so the cancels of a disconnect can appear to precede the fault.
const stampLag = 20 * time.Millisecond

// countProtected counts the protected positions of the accounts in which a fault began before now.
func (c *checker) countProtected(now time.Time) {
	for _, a := range c.accounts {
		for ; a.begun < len(a.Faults) && !a.Faults[a.begun].From.After(now.Add(stampLag)); a.begun++ {
			for _, p := range a.positions {
				if p.qty != 0 && p.uncovered() == 0 && UsesStops(p.Strategy) {
					c.Protected++
				}
				if a.Faults[a.begun].KeepsOrders && rests(p.Strategy) && p.stops[market.Buy] > 0 {
					c.Resting++
				}
			}
		}
	}
}
