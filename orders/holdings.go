package orders

import (
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/market"
)

// This file describes what an account holds, so that a node can compare it with a new binary and
// file.

func init() { holdings.Of = holdingsOf }

func holdingsOf(source any) (out []holdings.Account) {
	switch v := source.(type) {
	case *Checkpoint:
		for _, a := range v.Accounts() {
			out = append(out, v.accounts[a].m.describeHoldings(v.accounts[a].nextIn))
		}
	case *Replayed:
		out = append(out, v.state.m.describeHoldings(v.state.nextIn))
	}
	return out
}

func (m *Machine) describeHoldings(nextIn map[string]uint64) holdings.Account {
	byName := map[string]holdings.Strategy{}
	for name, s := range m.commits.strategies {
		byName[name] = holdings.Strategy{Entries: outline(s.entries), Loss: uint8(s.loss), Missed: s.missed > 0, State: s.entries[commit.State]}
	}
	positions := m.openPositions()
	for _, key := range slices.SortedFunc(maps.Keys(positions), positionKey.compare) {
		s, p := byName[key.strategy], positions[key]
		p.Instrument = key.instrument
		s.Positions = append(s.Positions, p)
		byName[key.strategy] = s
	}
	for strategy, open := range m.describeOrders(positions) {
		s := byName[strategy]
		s.Orders = open
		byName[strategy] = s
	}
	out := holdings.Account{Account: m.opt.Account, VenueAccount: venueAccountIn(nextIn), OpeningFees: openingFeesIn(nextIn)}
	out.HasTraded = len(m.holdingsWith(m.totals().holdings, noPage)) > 0
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		s := byName[name]
		s.Name = name
		out.Strategies = append(out.Strategies, s)
	}
	return out
}

// openPositions returns the positions that are not flat or have an open order.
func (m *Machine) openPositions() map[positionKey]holdings.Position {
	out := map[positionKey]holdings.Position{}
	for _, h := range m.holdingsWith(m.totals().holdings, noPage) {
		if qty := h.bought.qty - h.sold.qty; qty != 0 {
			out[positionKey{h.strategy, h.instrument}] = holdings.Position{Qty: qty}
		}
	}
	add := func(strategy string, n *New, qty market.Qty) {
		key := positionKey{strategy, n.Instrument}
		p := out[key]
		p.Orders++
		if n.Type == market.Stop && opposing(p.Qty, n.Side) > 0 {
			p.Stops = sumQty(p.Stops, qty)
		}
		out[key] = p
	}
	for _, o := range m.live {
		if !o.closed() && !o.phantom {
			add(o.Strategy, &o.New, o.leaves())
		}
	}
	for key, stored := range m.stops {
		if s, o := m.current(stored); !s.cancelled && (o == nil || o.closed() && s.Qty > 0) { // it is placed again
			add(key.strategy, &s.New, s.Qty)
		}
	}
	m.countBrackets(out)
	return out
}

// describeOrders returns the open orders by strategy.
func (m *Machine) describeOrders(positions map[positionKey]holdings.Position) map[string][]holdings.Order {
	closable := func(k exitKey) market.Qty { return opposing(positions[k.positionKey].Qty, k.side) }
	exits, stops := m.restingExits(closable), map[exitKey]market.Qty{}
	out := map[string][]holdings.Order{}
	for _, o := range m.live {
		if o.closed() || o.phantom || o.closing || o.leaves() == 0 {
			continue
		}
		k := o.exitKey()
		d := holdings.Order{
			Instrument: o.Instrument, Side: o.Side, Qty: o.leaves(), Limit: o.px,
			Reduces: o.leaves() <= closable(k), OfBracket: o.Parent != noCause, Stays: exits[o],
		}
		if o.Type == market.Stop {
			d.Stop = o.stopPrice(false)
			d.Stays = sumQty(stops[k], d.Qty) <= closable(k)
		}
		if o.Type == market.Stop && d.Stays {
			stops[k] += d.Qty
		}
		out[o.Strategy] = append(out[o.Strategy], d)
	}
	return out
}

// countBrackets sets Bracketed.
func (m *Machine) countBrackets(positions map[positionKey]holdings.Position) {
	strategies := map[string]bool{}
	for key := range m.brackets {
		strategies[key.strategy] = true
	}
	for strategy := range strategies {
		for _, b := range m.bracketsOf(strategy) {
			open, key := b.Filled, positionKey{strategy, b.Instrument}
			for _, exit := range b.Children {
				open -= exit.Cum
			}
			if p, held := positions[key]; held && open > 0 && b.Exits.StopLoss != 0 {
				p.Bracketed = min(sumQty(p.Bracketed, open), max(p.Qty, -p.Qty))
				positions[key] = p
			}
		}
	}
}

// outline returns the value of holdings.Strategy.Entries.
func outline(entries map[string][]byte) map[string][]byte {
	out := map[string][]byte{}
	for key, value := range entries {
		switch {
		case strings.HasPrefix(key, commit.Node), key == commit.Behind:
			out[key] = value
		case key == commit.State:
			out[key] = []byte{0}
		case strings.HasPrefix(key, commit.BarLogs):
			out[key[:strings.LastIndex(key, "/")+1]] = []byte{0}
		}
	}
	return out
}
