package orders

import (
	"cmp"
	"maps"
	"math"
	"math/bits"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// trade books a fill.
func (m *Machine) trade(o *order, r *Report) outcome {
	m.prove(o)
	if o.w == wSent {
		o.w = wWorking
	}
	if o.ended() {
		m.flag(FlagFillAfterClose, o, r.ID)
	}
	q, px := r.LastQty, r.LastPx
	if q <= 0 {
		return fits
	}
	i, late := len(o.execs), false
	m.executed++
	o.execs = append(o.execs, execution{
		id: r.ExecID, nth: m.executed, qty: q, px: px, fee: r.Fee, time: r.Time, day: m.day, feeStated: r.statesFee(),
	})
	if len(o.parked) > 0 {
		late = m.parkedFor(o, i)
	}
	e := &o.execs[i]
	if !e.gone && e.qty > math.MaxInt64-max(0, o.cum) {
		m.flag(FlagOverfill, o, r.ID)
		m.doubt(o, doubtMismatch)
		m.ask(o)
		o.execs = o.execs[:i]
		return stopped
	}
	if !e.gone {
		net, estimated := m.useSynthetic(o, e.qty)
		o.cost.add(e.qty, e.px)
		kind, fee := EventFill, subFee(e.fee, estimated)
		if net == 0 && !fee.IsZero() { // the quantity was already counted, with another fee
			kind = EventCorrected
		}
		fill := m.moved(o, net, e.px, fee, r.ExecID, kind)
		if r.charge.takesFrom(o) {
			fill.FeeQty = r.charge.Qty
		}
		if r.charge != nil {
			m.bookFee(r, m.bracketPaying(r.charge, o))
		}
	}
	if o.cum > o.qty {
		m.flag(FlagOverfill, o, r.ID)
	}
	if late {
		return isLate
	}
	return fits
}

// dateEvents gives the time of a report to its fills, busts and corrections, which are in out.
func (m *Machine) dateEvents(out []Output, at market.Timestamp) {
	m.dated = true
	for i := range out {
		if o := &out[i]; o.Kind == OutEvent && o.Event.changesExecution() {
			o.Event.Time = at
		}
	}
}

// useSynthetic offsets q against the order's synthetic fills. It returns the part that is new, and
// the fee that was booked for the rest.
func (m *Machine) useSynthetic(o *order, q market.Qty) (net market.Qty, fee market.Notional) {
	for i := range o.execs {
		if o.synthetic == 0 || q == 0 {
			break
		}
		e := &o.execs[i]
		if !e.synthetic || e.gone {
			continue
		}
		o.edited = m.watched
		m.uncarry(o, e)
		use := min(e.qty, q)
		o.cost.add(-use, e.px)
		share := feeShare(e.fee, use, e.qty)
		e.fee, fee = subFee(e.fee, share), addFee(fee, share)
		e.qty -= use
		e.gone = e.qty == 0
		o.synthetic -= use
		q -= use
	}
	return q, fee
}

// moved books a change in executed quantity and fees, and emits and returns its event. The caller
// updates the cost.
func (m *Machine) moved(o *order, net market.Qty, px market.Price, fee market.Notional, exec string, k EventKind) *Event {
	o.cum += net
	if net != 0 {
		m.pos[o.Instrument] = sumQty(m.pos[o.Instrument], net*market.Qty(o.Side.Sign()))
	}
	if net == 0 && k == EventFill {
		return &Event{} // already counted, so no event is emitted
	}
	x := &m.output(OutExecute).Event
	m.describeIn(x, k, o)
	x.Exec, x.LastQty, x.LastPx, x.Fee = exec, net, px, fee
	if k == EventRestated {
		return x
	}
	e := m.event(k, o)
	e.Exec, e.LastQty, e.LastPx, e.Fee = exec, net, px, fee
	return e
}

// correct applies a bust or correction, or parks it until its execution arrives.
func (m *Machine) correct(o *order, r *Report) outcome {
	c := correction{id: r.ExecID, ref: r.ExecRef, qty: r.LastQty, px: r.LastPx, bust: r.Type == ExecBust, fee: r.Fee, hasFee: r.HasFee}
	i := o.execIndex(r.ExecRef)
	if i < 0 || r.ExecRef == "" {
		m.flag(FlagUnknownRef, o, r.ID)
		o.parked = append(o.parked, c)
		if o.synthetic > 0 && r.Cum < o.cum { // it may refer to a synthetic fill; a status request will show
			o.greatest = r.Cum
			m.doubt(o, doubtCumBehind)
			m.ask(o)
		}
		return stopped
	}
	if o.execs[i].gone {
		m.flag(FlagDupBust, o, r.ID)
		return stopped
	}
	o.greatest = r.Cum
	m.amend(o, i, c)
	if e := &o.execs[i]; r.statesFee() && e.fee == r.Fee {
		e.feeStated = true
	}
	late := false
	for j := m.parkedOf(o, i); j >= 0 && !o.execs[i].gone; j = m.parkedOf(o, i) {
		p := o.parked[j]
		o.parked = append(o.parked[:j], o.parked[j+1:]...)
		m.amend(o, i, p)
		late = true
	}
	if o.cum > o.qty {
		m.flag(FlagOverfill, o, r.ID)
	}
	if late {
		return isLate
	}
	return fits
}

// amend carries out a bust or correction on execution i, which is live.
func (m *Machine) amend(o *order, i int, c correction) {
	e := &o.execs[i]
	o.edited = m.watched
	m.uncarry(o, e)
	was, wasPx := e.qty, e.px
	if c.bust {
		e.gone = true
		o.cost.add(-was, wasPx)
		m.moved(o, -was, wasPx, subFee(market.Notional{}, e.fee), c.ref, EventBusted).Ref = e.id
		return
	}
	px := c.px
	px = cmp.Or(px, wasPx)
	q := max(0, c.qty)
	if q > math.MaxInt64-max(0, o.cum-was) {
		m.flag(FlagOverfill, o, "")
		m.doubt(o, doubtMismatch)
		m.ask(o)
		return
	}
	o.cost.add(-was, wasPx)
	o.cost.add(q, px)
	wasFee := e.fee
	e.qty, e.px, e.fee = q, px, c.feeAfter(e, q)
	e.feeStated = false
	o.aliases = append(o.aliases, alias{id: c.id, idx: i})
	m.moved(o, q-was, px, subFee(e.fee, wasFee), c.id, EventCorrected).Ref = e.id
	posted := &m.out[len(m.out)-2].Event // the gate needs both the old and the new price
	posted.Was, posted.WasPx = was, wasPx
}

// parkedOf returns the index of a parked correction of execution i, or -1.
func (m *Machine) parkedOf(o *order, i int) int {
	for j := range o.parked {
		if o.execIndex(o.parked[j].ref) == i {
			return j
		}
	}
	return -1
}

// parkedFor applies parked busts and corrections to execution i before it is booked, and reports
// whether there were any.
func (m *Machine) parkedFor(o *order, i int) bool {
	found := false
	for j := m.parkedOf(o, i); j >= 0; j = m.parkedOf(o, i) {
		c := o.parked[j]
		o.parked = append(o.parked[:j], o.parked[j+1:]...)
		found = true
		e := &o.execs[i]
		if c.bust {
			e.gone = true
			continue
		}
		e.fee = c.feeAfter(e, max(0, c.qty))
		e.feeStated = false
		e.qty = max(0, c.qty)
		if c.px != 0 {
			e.px = c.px
		}
		o.aliases = append(o.aliases, alias{id: c.id, idx: i})
	}
	return found
}

// synthesise books the executed quantity that a status reply shows but no fill has reported.
func (m *Machine) synthesise(o *order, r *Report) {
	q := r.Cum - o.cum
	px := o.px
	if r.HasAvg && r.Avg != 0 {
		px = impliedPrice(o, r, q)
	}
	m.addSyntheticWithFee(o, q, px, feeShare(r.Fee, q, r.Cum))
}

// addSynthetic books a synthetic fill without a fee.
func (m *Machine) addSynthetic(o *order, q market.Qty, px market.Price) {
	m.addSyntheticWithFee(o, q, px, market.Notional{})
}

// addSyntheticWithFee books a synthetic fill under a deterministic ID.
func (m *Machine) addSyntheticWithFee(o *order, q market.Qty, px market.Price, fee market.Notional) {
	cum := (o.cum + q).String()
	id := "SYN/" + string(o.ID) + "/" + cum
	if o.ID == "" {
		id = "SYN/@" + o.oid + "/" + cum
	}
	m.flag(FlagSyntheticFill, o, "")
	m.executed++
	o.execs = append(o.execs, execution{id: id, nth: m.executed, qty: q, px: px, fee: fee, day: m.day, synthetic: true})
	o.synthetic += q
	o.cost.add(q, px)
	m.moved(o, q, px, fee, id, EventFill)
}

// reduceSynthetic shrinks synthetic fills until the executed quantity is cum. A bust or correction
// must have reported the same figure, because a status reply alone may be stale.
func (m *Machine) reduceSynthetic(o *order, cum market.Qty) bool {
	over := o.cum - cum
	if cum < 0 || cum != o.greatest || over > o.synthetic {
		return false
	}
	for i := len(o.execs) - 1; i >= 0 && over > 0; i-- {
		e := &o.execs[i]
		if !e.synthetic || e.gone {
			continue
		}
		use := min(e.qty, over)
		o.synthetic -= use
		over -= use
		m.amend(o, i, correction{id: e.id, ref: e.id, qty: e.qty - use, bust: use == e.qty})
	}
	return true
}

// impliedPrice returns the price for the missing quantity q that makes our average price equal
// r.Avg.
func impliedPrice(o *order, r *Report, q market.Qty) market.Price {
	rest := product{}
	rest.add(r.Cum, r.Avg)
	for i := range o.execs {
		if e := &o.execs[i]; !e.gone {
			rest.add(-e.qty, e.px)
		}
	}
	if px := rest.div(q); px > 0 {
		return px
	}
	return r.Avg
}

// rescale applies a corporate action restatement. It scales execution quantities to the new CumQty
// and prices inversely, and updates the position.
func (m *Machine) rescale(o *order, r *Report) {
	was := o.cum
	o.greatest = r.Cum
	if was <= 0 || r.Cum < 0 {
		return
	}
	o.edited = m.watched
	left := r.Cum
	last := -1
	o.cost = product{}
	for i := range o.execs {
		e := &o.execs[i]
		if e.gone || e.qty == 0 {
			continue
		}
		m.uncarry(o, e)
		q, okQ := scale(int64(e.qty), int64(r.Cum), int64(was))
		p, okP := scale(int64(e.px), int64(was), int64(r.Cum))
		if okQ {
			e.qty = market.Qty(q)
		}
		if okP {
			e.px = market.Price(p)
		}
		left -= e.qty
		last = i
	}
	if last >= 0 {
		o.execs[last].qty += left // the last execution absorbs rounding, so the sum matches the venue's
	}
	o.synthetic = 0
	for i := range o.execs {
		if e := &o.execs[i]; !e.gone {
			o.cost.add(e.qty, e.px)
			if e.synthetic {
				o.synthetic += e.qty
			}
		}
	}
	m.moved(o, r.Cum-was, 0, market.Notional{}, "RST/"+r.ExecID, EventRestated)
}

// bookFee enters the fee of the fill r as a filled order of ours, which retires like any other.
// parent is the entry of the bracket that pays it, or noCause.
func (m *Machine) bookFee(r *Report, parent risk.Cause) {
	l, exec := r.charge, r.ExecID
	o := &order{
		New: New{
			ID: l.ID, Account: m.opt.Account, Strategy: l.Strategy, Instrument: l.Instrument, Side: l.Side,
			Type: market.Limit, TIF: market.IOC, Qty: l.Qty, Price: l.Price, Parent: parent,
		},
		qty: l.Qty, px: l.Price, w: wWorking, round: m.round, arrived: true, greatest: l.Qty,
		reqs: []request{{id: l.ID, kind: kindNew, ev: accepted, qty: l.Qty, px: l.Price}},
	}
	m.add(o)
	m.ids.Set(l.ID, o)
	m.touch(o)
	m.executed++
	o.execs = []execution{{id: feeExec + exec, nth: m.executed, qty: l.Qty, px: l.Price, time: r.Time, day: m.day}}
	o.cost.add(l.Qty, l.Price)
	m.moved(o, l.Qty, l.Price, market.Notional{}, feeExec+exec, EventFill)
}

// holding is what one strategy executed in one instrument.
type holding struct {
	strategy     string
	instrument   market.Instrument
	bought, sold turnover
	fees         market.Notional
}

type turnover struct {
	qty  market.Qty
	cost product
}

// holdings returns the totals for each strategy and instrument: those with a carried-forward
// position first, then the rest in order of appearance.
func (m *Machine) holdings() []holding { return m.holdingsWith(nil, everyPage) }

// holdingsWith is like holdings, given the totals of the pages that are not selected.
func (m *Machine) holdingsWith(packed map[positionKey]holding, selected func(*page) bool) (out []holding) {
	at := map[positionKey]int{}
	of := func(k positionKey) *holding {
		n, ok := at[k]
		if !ok {
			n = len(out)
			at[k], out = n, append(out, holding{strategy: k.strategy, instrument: k.instrument})
		}
		return &out[n]
	}
	for _, k := range slices.SortedFunc(maps.Keys(m.carried), positionKey.compare) {
		h, s := of(k), m.carried[k]
		h.bought, h.sold, h.fees = s.bought, s.sold, s.fees
	}
	for _, k := range slices.SortedFunc(maps.Keys(packed), positionKey.compare) {
		h, p := of(k), packed[k]
		h.bought, h.sold, h.fees = h.bought.plus(p.bought), h.sold.plus(p.sold), addFee(h.fees, p.fees)
	}
	for o := range m.each(selected) {
		if o.cum != 0 {
			of(o.positionKey()).count(o, 1)
		}
	}
	return out
}

// count adds an order, or removes it if sign is -1.
func (h *holding) count(o *order, sign market.Qty) {
	t, charge := &h.bought, addFee
	if o.Side == market.Sell {
		t = &h.sold
	}
	if sign < 0 {
		charge = subFee
	}
	t.count(o, sign)
	for i := range o.execs {
		if e := &o.execs[i]; e.listed() {
			h.fees = charge(h.fees, e.fee)
		}
	}
}

// cash returns sale proceeds minus purchase costs, truncated to 1e-9.
func (h *holding) cash() market.Notional {
	got := market.NotionalFromWords(h.sold.cost.hi, h.sold.cost.lo)
	got, err := got.Sub(market.NotionalFromWords(h.bought.cost.hi, h.bought.cost.lo))
	if err == nil {
		got, err = got.Share(1, market.Unit, false)
	}
	if err != nil {
		return market.Notional{} // 128-bit overflow, unreachable in practice
	}
	return got
}

func (t turnover) plus(u turnover) turnover {
	lo, carry := bits.Add64(t.cost.lo, u.cost.lo, 0)
	return turnover{sumQty(t.qty, u.qty), product{hi: t.cost.hi + u.cost.hi + int64(carry), lo: lo}}
}

func (t *turnover) count(o *order, sign market.Qty) {
	t.qty = sumQty(t.qty, sign*o.cum)
	for i := range o.execs {
		if e := &o.execs[i]; !e.gone {
			t.cost.add(sign*e.qty, e.px)
		}
	}
}

// Restored returns the positions and open orders to pass to [risk.Gate.Restore] after a restart.
// Each strategy's position is priced at the average of its executions on the position's side. Each
// order has the largest quantity that could still execute.
func (m *Machine) Restored() ([]risk.Position, []risk.Held) { return m.restored(nil, nil, everyPage) }

// restored is like Restored, given the totals and orders of the pages that are not selected.
func (m *Machine) restored(packed map[positionKey]holding, held []risk.Held, selected func(*page) bool) ([]risk.Position, []risk.Held) {
	var positions []risk.Position
	for _, h := range m.holdingsWith(packed, selected) {
		p := risk.Position{Strategy: h.strategy, Instrument: h.instrument, Qty: h.bought.qty - h.sold.qty, Fees: h.fees}
		t := h.bought
		if p.Qty < 0 {
			t = h.sold
		}
		p.Price, p.Cash = t.cost.div(t.qty), h.cash()
		if p.Qty != 0 || !p.Cash.IsZero() || !p.Fees.IsZero() {
			positions = append(positions, p)
		}
	}
	for o := range m.each(selected) {
		if h := o.heldNow(); !o.phantom && (h.Qty > 0 || h.Unknown || h.Parent != (risk.Cause{})) {
			held = append(held, h)
		}
	}
	return positions, held
}
