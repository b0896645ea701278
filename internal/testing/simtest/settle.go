package simtest

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// settle ends every trouble, waits until all is open again, has everything cancelled, and holds what each node believes against the ledger.
func (f *fleet) settle() error {
	f.calm = true
	for _, m := range f.members {
		m.asleep, m.cutOff, m.skew, m.starts = min(m.asleep, f.now), min(m.cutOff, f.now), 0, min(m.starts, f.now)
		if m.p != nil {
			m.p.ends = min(m.p.ends, 0)
		}
	}
	if ok, err := f.until(fleetOpens, f.isOpen); err != nil || !ok {
		for _, m := range f.members {
			for _, s := range m.seats() {
				if !ok {
					f.find("%s of %s is not open within %v: session %s, %d UNKNOWN, heir %v, %+v", s.account, m.name, fleetOpens, s.orders.Status().Session, s.orders.Machine().Unknown(),
						s.orders.Status().Heir, m.p.risk.Gatez(m.reading(), "").Why)
				}
			}
		}
		if !ok && len(f.findings) == 0 {
			f.find("an account is nobody's after %v", fleetOpens)
		}
		return err
	}
	for _, m := range f.members {
		for _, s := range m.seats() {
			s.turn(orders.CancelAll{Why: "end"})
		}
	}
	if ok, err := f.until(fleetOpens, f.isQuiet); err != nil || !ok {
		if !ok {
			f.find("not all is cancelled within %v", fleetOpens)
		}
		return err
	}
	if _, err := f.until(100*time.Millisecond, func() bool { return false }); err != nil { // reports that a fault holds back
		return err
	}
	if ok, err := f.until(fleetOpens, f.isQuiet); err != nil || !ok {
		return err
	}
	return f.audit()
}

// until lets the fleet work until something holds, and reports whether it came to.
func (f *fleet) until(within time.Duration, holds func() bool) (bool, error) {
	for end := f.now + int64(within); f.now < end && len(f.findings) == 0; {
		if holds() {
			return true, nil
		}
		if err := f.step(); err != nil {
			return false, err
		}
	}
	return false, nil
}

// seats are those of the node's process, none while it has none.
func (m *member) seats() []*seat {
	if m.p == nil {
		return nil
	}
	return m.p.seats
}

// isOpen reports whether every account trades. Whoever is in charge clears the latches meanwhile.
func (f *fleet) isOpen() bool {
	open, seats := true, 0
	for _, m := range f.members {
		if m.p == nil {
			open = false
			continue
		}
		if len(m.p.risk.Latches()) > 0 && f.chance(5) {
			f.reset(m)
		}
		for _, s := range m.seats() {
			mode, _ := m.p.risk.Mode(s.account, m.reading())
			open, seats = open && s.orders.Machine().Unknown() == 0 && mode == risk.Open, seats+1
		}
	}
	return open && seats == fleetSize
}

// isQuiet reports whether nothing is live or under way.
func (f *fleet) isQuiet() bool {
	for _, m := range f.members {
		for _, s := range m.seats() {
			if x := s.orders.Status(); x.Live > 0 || x.Unknown > 0 || len(s.inbox) > 0 || len(s.wire.in) > 0 || len(s.wire.out) > 0 {
				return false
			}
		}
	}
	return true
}

// audit judges by the whole of the ledger: every order applied once, every execution counted once, nothing left open; and all replicas say the same.
func (f *fleet) audit() error {
	l, err := ledger.Kept(f.kept.Kept())
	if err != nil {
		return err
	}
	found := ledger.J1(l)
	for _, m := range f.members {
		for _, s := range m.seats() {
			held, known, execs := books(s.orders.Machine())
			found = append(found, ledger.J2(l, s.account, held)...)
			found = append(found, ledger.J6(l, s.account)...)
			if s.taken == 0 { // else others have heard of some orders, and executed them
				found = append(found, ledger.J4(l, s.account, execs)...)
				found = append(found, ledger.J7(l, s.account, known)...)
			}
		}
		m.p.follow(0)
		if m.p.risk.Machine().Digest() != f.log.witness.Machine().Digest() {
			f.find("the replica of %s differs from the log", m.name)
		}
	}
	for _, x := range found {
		f.find("%v", x)
	}
	return nil
}

// books is what a node believes of its account: positions, which orders have ended, and the executions that it counts.
func books(m *orders.Machine) (held map[market.Symbol]market.Qty, known []ledger.NodeOrder, execs []string) {
	held = map[market.Symbol]market.Qty{}
	for _, p := range m.Positions() {
		held[p.Instrument.Symbol()] += p.Qty
	}
	for o := range m.Orders() {
		known = append(known, ledger.NodeOrder{ID: o.ID, Ended: o.Leaves == 0 && o.Status != orders.StatusUnknown})
		for _, e := range o.Executed {
			execs = append(execs, e.ID)
		}
	}
	return held, known, execs
}
