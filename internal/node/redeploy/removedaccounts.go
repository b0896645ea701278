package redeploy

import (
	"cmp"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// An account that leaves the file leaves all its positions behind, and no node learns when they are
// closed. An operator says so by one start without the gain that waits for them. The gaining account's
// manifest then lists the removed one as gone. So it does if no position is known, and nothing waits.

// Instruments returns those in which a strategy has an order, or a position that an order could close.
func (h *Held) Instruments() (out []market.Instrument) {
	for _, name := range h.names() {
		for _, p := range h.tradable(name) {
			out = append(out, p.Instrument)
		}
	}
	return out
}

// LastUsageRecord is Deployment.UsageRecord for a removed account.
func LastUsageRecord(a market.Account, held []market.Instrument, limit int) string {
	return Deployment{assigned: map[market.Account]assignment{a: {}}}.UsageRecord(a, held, limit)
}

// removedIn returns the value of Others.Removed for a start on h.
func (d Deployment) removedIn(h Holdings) map[market.Account]Others {
	all := map[market.Account]Others{}
	for a, record := range h.Usage {
		o := Others{Unknown: record == ""}
		o.AddUsage(d, a, record)
		all[a] = o
	}
	for _, held := range h.Accounts {
		// Its owner may be another node, which still has the old file.
		all[held.Account] = Others{LeftBehind: held.Instruments(), Losing: all[held.Account].LeftBehind}
	}
	maps.DeleteFunc(all, func(a market.Account, _ Others) bool { return d.has(a) })
	return all
}

func (d Deployment) has(a market.Account) bool {
	_, inFile := d.Elsewhere[a]
	return inFile || d.Accounts[a] != nil
}

// gone returns m.Gone. m may be nil.
func (m *Manifest) gone() []market.Account {
	if m == nil {
		return nil
	}
	return m.Gone
}

// withRemoved returns o together with the removed accounts that m does not list as gone.
func (o Others) withRemoved(m *Manifest) Others {
	for a, removed := range o.Removed {
		if !slices.Contains(m.gone(), a) {
			o.LeftBehind = slices.Concat(o.LeftBehind, removed.LeftBehind)
			o.Losing = slices.Concat(o.Losing, removed.Losing)
			o.Unknown = o.Unknown || removed.Unknown
			o.Stale = o.Stale || removed.Stale
			o.Silent = o.Silent || removed.Silent
		}
	}
	return o
}

// removedWith returns the value of Outcome.Awaits.
func (o Others) removedWith(blocked []market.Instrument, m *Manifest) (out []market.Account) {
	for _, a := range slices.Sorted(maps.Keys(o.Removed)) {
		r := o.Removed[a]
		held := setOf(r.LeftBehind)
		mayHold := func(i market.Instrument) bool { return held[i] || r.Unknown || r.Stale || r.Silent }
		if !slices.Contains(m.gone(), a) && slices.ContainsFunc(blocked, mayHold) {
			out = append(out, a)
		}
	}
	return out
}

// noteRemovedAccounts sets m.Gone and m.Awaited after the comparison p. last may be nil.
func (m *Manifest) noteRemovedAccounts(last *Manifest, d Deployment, p Plan) {
	last = cmp.Or(last, &Manifest{})
	gone, awaited, waits := slices.Clone(last.Gone), slices.Clone(last.Awaited), false
	for n := range p.Strategies {
		awaited = append(awaited, p.Strategies[n].Awaits...)
		waits = waits || len(p.Strategies[n].Blocked) > 0
	}
	switch {
	case waits:
		m.Awaited = d.lacking(awaited)
	case m.withdrawsGain(last):
		gone = append(gone, awaited...)
	}
	for a, removed := range d.Others.Removed {
		if !waits && !d.Others.provisional() && len(removed.LeftBehind) == 0 {
			gone = append(gone, a)
		}
	}
	m.Gone = d.lacking(gone)
}

// withdrawsGain reports whether m takes an instrument from a strategy that waited for it in last.
func (m *Manifest) withdrawsGain(last *Manifest) bool {
	return slices.ContainsFunc(last.Strategies, func(old Strategy) bool {
		s, _ := m.Strategy(old.Name)
		return slices.ContainsFunc(old.Blocked, func(i market.Instrument) bool { return !slices.Contains(s.Instruments, i) })
	})
}

// lacking returns those of the accounts that the file does not have, sorted, or nil.
func (d Deployment) lacking(accounts []market.Account) []market.Account {
	return slices.Compact(slices.Sorted(slices.Values(slices.DeleteFunc(accounts, d.has))))
}
