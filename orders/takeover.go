package orders

import (
	"cmp"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
)

// A node that takes over an account does not have the previous node's journal. It cancels all
// working orders, requests the positions from the venue, and books any difference from its own
// journal as fills. Only then does it report the account as reconciled.

// TakeOver is the [Machine] input that records that this node has taken over the account from
// another node in a failover.
type TakeOver struct {
	Number uint64 // increases with each takeover
}

// Inherit is the input that completes an account's failover from another node. The order state
// machine books the difference between the venue's positions and those in this node's journal.
type Inherit struct{ Lots []Lot }

// Lot is a change in a strategy's position that happened while another node was trading the
// account.
type Lot struct {
	ID         market.ClOrdID // ID of the synthetic order that books the lot
	Strategy   string
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty
	Price      market.Price // the venue's price at the takeover; earlier PnL is not known
}

func (TakeOver) input() {}
func (Inherit) input()  {}

// PositionReport is the venue's position in one instrument (FIX 35=AP). A reply consists of Total
// reports. A flat account gets one report with Total 0 and no instrument.
type PositionReport struct {
	Origin
	Instrument market.Instrument
	Qty        market.Qty   // negative for a short position
	Price      market.Price // the venue's valuation price
	Total      int
	Superseded bool // it answers a request before the latest one
}

func (PositionReport) inbound() {}
func (PositionReport) input()   {}

// AskPositions requests the account's positions from the venue during a failover from another node.
// The request is ignored while any order is live.
type AskPositions struct{}

func (AskPositions) orderMessage() {}

// takeOver starts a takeover that the journal does not know yet, and resets the inbound sequence
// numbers. A cancel-only Manager only resets the numbers; its successor does the rest.
func (d *Manager) takeOver() {
	if n := d.p.Takeover; n != 0 && n != d.m.takeover {
		d.takeover = n
		clear(d.nextIn)
		if d.partial == nil {
			_, _ = d.append(TakeOver{n}) // with a failed journal the account stays closed anyway
			d.step(TakeOver{n})
		}
	}
	if d.m.takingOver {
		d.takeover = max(d.takeover, d.m.takeover)
	} else if d.m.takeover != 0 {
		d.p.Gate.TakeOver() // the last process may have exited before saving its daily loss baseline
	}
}

// flat reports whether a mass status has shown that no order is live. Without mass status, the
// previous node's orders cannot be ruled out.
func (d *Manager) flat() bool {
	return !d.p.Options.NoMassStatus && d.m.session == sessionOpen && d.m.listWhole && !d.listShort && d.m.unknowns == 0 && len(d.m.sweep()) == 0
}

func (d *Manager) askPositions() {
	if d.m.takingOver && d.flat() && d.questions.take(d.now.Mono) &&
		d.p.Gateway.Ask(Question{Positions: true, Account: d.p.Options.Account}) == nil {
		if d.holds == nil { // otherwise a reply to an earlier request may still arrive
			d.holdsAsOf = d.moves()
		}
		d.holds = map[market.Instrument]PositionReport{}
	}
}

// moves counts the executions, busts and corrections so far.
func (d *Manager) moves() uint64 { return d.m.executed + d.amended }

// reported collects a position report during a takeover. The last one completes the takeover,
// unless the reports are inconsistent or there was order activity meanwhile; the reconciler then
// asks again.
func (d *Manager) reported(r PositionReport) {
	if d.holds == nil || r.Total > 0 && (!r.Instrument.Valid() || r.Qty != 0 && r.Price <= 0) {
		return
	}
	if r.Total > 0 {
		d.holds[r.Instrument] = r
	}
	if len(d.holds) < r.Total {
		return
	}
	holds := d.holds
	d.holds = nil
	if len(holds) > r.Total || !d.flat() || d.holdsAsOf != d.moves() {
		return
	}
	end := Inherit{d.lots(holds)}
	if _, err := d.append(end); err == nil {
		d.opened = true // the account can now be reported as reconciled
		d.inheriting = true
		d.step(end)
		d.inheriting = false
		d.positions.request, d.positions.asked = nil, d.now.Mono
		d.comparePositions(&positionRequest{rows: holds})
		d.p.Gate.TakeOver()
	}
}

// lots returns the venue's positions minus the journal's. Each instrument's whole position goes to
// the strategy that Deps.Heir selects.
func (d *Manager) lots(holds map[market.Instrument]PositionReport) (out []Lot) {
	more, average := map[positionKey]market.Qty{}, map[positionKey]market.Price{}
	for _, h := range d.m.holdings() {
		key, side := positionKey{h.strategy, h.instrument}, h.bought
		if more[key] = h.sold.qty - h.bought.qty; more[key] > 0 {
			side = h.sold
		}
		average[key] = side.cost.div(side.qty)
	}
	for i, r := range holds {
		key := positionKey{instrument: i}
		if d.p.Heir != nil {
			key.strategy = d.p.Heir(i)
		}
		more[key] += r.Qty
	}
	for _, key := range slices.SortedFunc(maps.Keys(more), positionKey.compare) {
		l := Lot{Strategy: key.strategy, Instrument: key.instrument, Side: market.Buy, Qty: more[key], Price: holds[key.instrument].Price}
		l.Price = cmp.Or(l.Price, average[key])
		if l.Qty < 0 {
			l.Side, l.Qty = market.Sell, -l.Qty
		}
		if l.Qty != 0 {
			l.ID = d.nextID()
			out = append(out, l)
		}
	}
	return out
}

// impliesEarlierFills reports whether r, the first report seen for an order, refers to earlier
// executions. After a takeover those belong to the previous node, so positions must be loaded
// again.
func (r *Report) impliesEarlierFills() bool {
	return r.amends() || r.Cum > 0 && (r.Type != ExecTrade || r.Cum != r.LastQty)
}

// amends reports whether r is a bust or a correction.
func (r *Report) amends() bool { return r.Type == ExecBust || r.Type == ExecCorrect }

// sequenceRestarted reports whether the logon reply had sequence number 1. After a takeover, the
// previous node may have used the session in between, so positions must be loaded again.
func (l Link) sequenceRestarted() bool { return l.Event != LinkLogout && l.Seq == 1 }

// inherit books what was taken over, each lot as an order that the venue has filled.
func (m *Machine) inherit(v *Inherit) {
	m.takingOver = false
	for _, l := range v.Lots {
		m.book(l)
	}
}

// book enters a lot as a filled order.
func (m *Machine) book(l Lot) {
	o := &order{
		New: New{
			ID: l.ID, Account: m.opt.Account, Strategy: l.Strategy, Instrument: l.Instrument, Side: l.Side,
			Type: market.Limit, TIF: market.Day, Qty: l.Qty, Price: l.Price,
		},
		qty: l.Qty, px: l.Price, w: wWorking, foreign: true, signed: true, round: m.round,
	}
	m.add(o)
	m.ids[l.ID] = o
	m.touch(o)
	m.addSynthetic(o, l.Qty, l.Price)
}
