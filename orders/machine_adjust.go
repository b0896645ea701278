package orders

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/market"
)

// adjusted is the journal record of an Adjustment. A trade is listed among the orders under id.
type adjusted struct {
	Adjustment
	id    market.ClOrdID
	owner string // Strategy, or its default
}

func (adjusted) input() {}

func (m *Machine) refusesAdjustment(v *adjusted) Reason {
	_, used := m.adjustments[v.Key]
	switch {
	case !v.valid() || v.id == "":
		return ReasonInvalid
	case used:
		return ReasonDuplicate
	case m.takingOver:
		return ReasonSession
	case !v.isSplit():
		if !m.fits(v) {
			return ReasonOverflow
		}
		return ""
	case m.sought > 0 || len(m.Live(Scope{Instrument: v.Instrument})) > 0:
		return ReasonWorkingOrders // their fills could be in either unit
	}
	if _, _, ok := m.afterSplit(v.Adjustment); !ok {
		return ReasonOverflow
	}
	return ""
}

// mayRepeatUnknownFill reports whether v could be a fill that the venue has yet to report for an
// UNKNOWN order.
func (m *Machine) mayRepeatUnknownFill(v *adjusted) bool {
	return slices.ContainsFunc(m.sweep(), func(o *order) bool {
		return o.uncertain() && o.Instrument == v.Instrument && o.worstCase() > 0 && v.Qty*market.Qty(o.Side.Sign()) > 0
	})
}

// fits reports whether the position and the strategy's turnover can take the trade.
func (m *Machine) fits(v *adjusted) bool {
	_, err := m.pos[v.Instrument].Add(v.Qty)
	return err == nil && !slices.ContainsFunc(m.holdings(), func(h holding) bool {
		total := sumQty(h.bought.qty, v.Qty)
		if v.Qty < 0 {
			total = sumQty(h.sold.qty, -v.Qty)
		}
		return h.strategy == v.owner && h.instrument == v.Instrument && total == math.MaxInt64
	})
}

func (m *Machine) adjust(v *adjusted) {
	if _, used := m.adjustments[v.Key]; used || !v.valid() {
		return
	}
	m.adjustments[v.Key] = v.terms()
	if v.isSplit() {
		m.split(v.Adjustment)
		return
	}
	l := Lot{ID: v.id, Strategy: v.owner, Instrument: v.Instrument, Side: market.Buy, Qty: v.Qty, Price: v.Price}
	if l.Qty < 0 {
		l.Side, l.Qty = market.Sell, -l.Qty
	}
	m.book(l)
	m.out = slices.DeleteFunc(m.out, func(o Output) bool { return o.Kind == OutFlag && o.Flag == FlagSyntheticFill })
	if v.Mark == 0 {
		return
	}
	// The gate books the trade at Mark, also after a restart, so that an old gain cannot hide
	// today's loss.
	m.carriedOf(positionKey{v.owner, v.Instrument}).turned(l.Side).cost.add(l.Qty, v.Mark-v.Price)
	for i := range m.out {
		if m.out[i].Kind == OutExecute {
			m.out[i].Event.LastPx = v.Mark
		}
	}
}

// split moves the instrument's executions into the carried-forward positions and rescales those.
func (m *Machine) split(a Adjustment) {
	stocks, total, ok := m.afterSplit(a)
	if !ok {
		return
	}
	for key, s := range stocks {
		*m.carriedOf(key) = s
	}
	m.pos[a.Instrument] = total
	m.splitProtections(a)
	m.splitBounds(a.Instrument)
	for key, s := range m.stops {
		if s.Instrument == a.Instrument { // its terms are in old units
			s.cancelled = true
			m.stops[key] = s
		}
	}
	m.update(m.orders, hasExecutions, func(o *order) {
		for i := range o.execs {
			o.execs[i].stocked = o.execs[i].stocked || o.Instrument == a.Instrument
		}
	})
}

// splits returns the applied splits, in the order of their keys.
func (m *Machine) splits() (all []market.CorporateAction) {
	for _, key := range slices.Sorted(maps.Keys(m.adjustments)) {
		if a := m.adjustments[key]; a.isSplit() {
			all = append(all, market.CorporateAction{Instrument: a.Instrument, NewShares: a.NewShares, OldShares: a.OldShares})
		}
	}
	return all
}

// afterSplit computes each strategy's carried-forward position and their sum. It changes nothing;
// ok is false on overflow.
func (m *Machine) afterSplit(a Adjustment) (stocks map[positionKey]carried, total market.Qty, ok bool) {
	stocks, ok = map[positionKey]carried{}, true
	rescaled := func(q market.Qty) market.Qty {
		n, fit := scale(int64(q), a.NewShares, a.OldShares)
		ok = ok && fit
		return market.Qty(n)
	}
	var before market.Qty
	for _, h := range m.holdings() {
		if h.instrument != a.Instrument {
			continue
		}
		key, held := positionKey{h.strategy, h.instrument}, h.bought.qty-h.sold.qty
		before = sumQty(before, held)
		after := rescaled(before) - total // rounding the running sum keeps the account's total exact
		total += after
		s, fit := m.carriedForward(key)
		both := min(rescaled(h.bought.qty), rescaled(h.sold.qty))
		s.bought.qty += both + max(after, 0) - h.bought.qty
		s.sold.qty += both + max(-after, 0) - h.sold.qty
		ok = ok && fit && s.inventory.Restate(after-held) == nil
		stocks[key] = s
	}
	return stocks, total, ok
}

// carriedForward returns a copy of the carried-forward position of key with all later executions
// added.
func (m *Machine) carriedForward(key positionKey) (s carried, ok bool) {
	if begun := m.carried[key]; begun != nil {
		s = *begun
	}
	var all []executed
	for o := range m.each(hasExecutions) {
		if o.positionKey() == key {
			all = o.appendExecuted(all, 0, key)
		}
	}
	slices.SortFunc(all, func(a, b executed) int { return cmp.Compare(a.nth, b.nth) })
	lot := lotSizes(m.opt.Lot).of(key.instrument)
	for i := range all {
		if s.take(&all[i], lot) != nil {
			return s, false
		}
	}
	return s, true
}

// manualExit returns how much of unowned, the position in i without a strategy, was traded by hand after
// the strategies' last entry, and its latest price. An earlier sale was one of the owner's holdings. It
// leaves out trades as old as maxAge, because an entry that followed them may have been retired.
func (m *Machine) manualExit(i market.Instrument, unowned market.Qty, maxAge time.Duration) (qty market.Qty, price market.Price) {
	var all []executed
	var entered uint64
	offsets := map[uint64]bool{} // the executions that are not manual trades
	for o := range m.each(hasExecutions) {
		if o.Instrument != i {
			continue
		}
		_, _, _, ours := ParseID(o.ID)
		switch enters := opposing(unowned, o.Side) > 0; {
		case o.Strategy == "" && !ours && o.over != 0 && m.dayStart-o.over >= int64(maxAge):
		case o.Strategy == "" && (enters || !ours):
			all = o.appendExecuted(all, 0, o.positionKey())
			for _, e := range o.execs {
				offsets[e.nth] = ours
			}
		case enters:
			for _, e := range o.execs {
				entered = max(entered, e.nth)
			}
		}
	}
	slices.SortFunc(all, func(a, b executed) int { return cmp.Compare(a.nth, b.nth) })
	for _, x := range all {
		switch {
		case x.nth <= entered:
		case offsets[x.nth]: // any excess is for an older trade, not for a later one
			qty += overlap(x.qty, -qty)
		default:
			qty, price = sumQty(qty, x.qty), max(1, x.px)
		}
	}
	return overlap(qty, unowned), price
}

// repeatsManualExit reports whether v has the quantity of a recent manual order that was moved to the
// strategy of v, or to any if v names none.
func (m *Machine) repeatsManualExit(v *adjusted) bool {
	var reported, moved bool
	for o := range m.each(hasExecutions) {
		if o.Instrument != v.Instrument || o.over != 0 && m.dayStart-o.over >= int64(24*time.Hour) {
			continue
		}
		_, _, _, ours := ParseID(o.ID)
		reported = reported || !ours && o.cum*market.Qty(o.Side.Sign()) == v.Qty
		if a := m.adjustments[string(o.ID)]; overlap(a.Qty, v.Qty) != 0 { // only the Manager uses IDs as keys
			moved = moved || o.Strategy != "" && (v.Strategy == "" || v.Strategy == o.Strategy)
		}
	}
	return reported && moved
}
