package orders

import (
	"cmp"

	"github.com/failshut/failshut/internal/util/feenote"
	"github.com/failshut/failshut/market"
)

// Some venues resend nothing and list their fills instead. The Manager turns what their sessions
// deliver into ordinary reports before journalling it, so replay needs no rules of its own.

// Fill is an execution from a venue that lists its fills. Unlike a [Report], it needs no order
// totals, and it may be delivered any number of times: the Manager books it once.
type Fill struct {
	// Report needs OrderID, ExecID, Instrument, Side, LastQty and LastPx, and also ID unless the
	// order's OrderID has been delivered before. Qty, Cum and the fee are optional.
	Report Report

	// FeeQty is a fee taken from the holding of FeeInstrument. It is booked as a sale at FeePrice,
	// so Report.Fee must include its value. Under VenueRules.Balances, the opening balance pays
	// what the position cannot.
	FeeInstrument market.Instrument
	FeeQty        market.Qty
	FeePrice      market.Price
}

// Cursor stores a session's progress in the journal, after the messages delivered before it. From
// then on, SessionCallbacks.NextIn returns Seq + 1 for Session. A takeover clears the sessions'
// cursors.
type Cursor struct{ Origin }

func (Fill) inbound()   {}
func (Fill) input()     {}
func (Cursor) inbound() {}
func (Cursor) input()   {}

// complete returns the message to journal for in, or nil to drop it.
func (m *Manager) complete(in Inbound) Inbound {
	switch v := in.(type) {
	case Fill:
		return m.completeFill(&v)
	case Answer:
		if v.kind == found && m.awaitsFills(&v.report) {
			return Garbled(v.id).About(v.id, v.oid)
		}
		if v.kind == found && v.report.Status.endsDay() {
			return m.machine.normalizeAnswer(v)
		}
	case Report:
		if v.needsNormalizing() {
			return m.machine.normalize(v)
		}
	}
	return in
}

// completeFill adds the order's totals to f. It returns nil if f has been booked.
func (m *Manager) completeFill(f *Fill) Inbound {
	r := f.Report
	r.Type, r.Status = ExecTrade, StatusPartFilled
	o := m.machine.byID(r.ID)
	if o == nil || o.oid != "" && o.oid != r.OrderID {
		o = m.machine.byOrderID(r.OrderID)
	}
	var owner string
	if o == nil {
		if m.machine.isSpent(r.ID) {
			return nil
		}
		r.Cum = max(r.Cum, r.LastQty)
		r.Qty = max(r.Qty, r.Cum)
		r.Leaves = r.Qty - r.Cum
		if r.Leaves == 0 {
			r.Status = StatusFilled
		}
	} else {
		if _, booked := m.machine.seenCum(o, &r); booked {
			return nil
		}
		delete(m.fillsDue, o.serial)
		o.addTotals(&r)
		owner = o.Strategy
	}
	if f.FeeInstrument != r.Instrument && m.deps.Heir != nil && f.FeeQty != 0 {
		owner = cmp.Or(m.deps.Heir(f.FeeInstrument), owner)
	}
	r.charge = m.feeLot(f, owner)
	m.capFee(&r, o)
	return r
}

// addTotals sets the totals and status that o will have after the fill r.
func (o *order) addTotals(r *Report) {
	after := *o
	after.cum = max(o.cum, sumQty(o.cum-o.synthetic, r.LastQty))
	if o.w == wSent || o.w == wRejected { // a fill proves that the venue has the order
		after.w = wWorking
	}
	r.ID, r.Qty, r.Status = o.ID, o.qty, after.plain()
	r.Cum = max(r.Cum, after.cum, o.greatest)
	after.cum = r.Cum
	r.Leaves = after.leaves()
}

// feeLot returns the trade that takes f's fee out of a holding, or nil if there is none.
func (m *Manager) feeLot(f *Fill, owner string) *Lot {
	l := Lot{Strategy: owner, Instrument: f.FeeInstrument, Side: market.Sell, Qty: f.FeeQty, Price: f.FeePrice}
	if l.Qty < 0 {
		l.Side, l.Qty = market.Buy, -l.Qty
	}
	if l.Qty <= 0 || l.Price <= 0 || !l.Instrument.Valid() {
		return nil
	}
	l.ID = m.nextID()
	return &l
}

// awaitsFills reports whether the status r must be ignored because it includes fills that the
// session has yet to deliver. Booking it would mean guessing their prices and fees. A takeover
// without a copy does not wait, because the session delivers no fill from before it.
func (m *Manager) awaitsFills(r *Report) bool {
	if m.deps.FillsWait <= 0 || m.machine.takingOver {
		return false
	}
	o := m.machine.byID(r.ID)
	if o == nil || o.foreign || o.phantom {
		return false
	}
	due, waiting := m.fillsDue[o.serial]
	switch {
	case r.Cum <= o.cum, waiting && m.now.Mono >= due:
		delete(m.fillsDue, o.serial)
		return false
	case !waiting:
		m.fillsDue[o.serial] = m.now.Mono + int64(m.deps.FillsWait)
	}
	return true
}

// The Manager settles a report's fee before journalling it, so a replay does not depend on the
// configured rates.

// settled returns a venue message with its fee and time in the form that is journalled.
func (m *Manager) settled(in Inbound) Inbound {
	switch v := in.(type) {
	case Report:
		if m.settle(&v) {
			return v
		}
	case Answer:
		if v.kind == found && m.settle(&v.report) {
			return v
		}
	}
	return in
}

// settle gives r the fee and time that are journalled, and reports whether r changed.
func (m *Manager) settle(r *Report) bool {
	feeChanged := m.settleFee(r)
	return m.settleTime(r) || feeChanged
}

// settleFee converts the fee of r to an amount in the contract's currency, or replaces it with an
// estimate if that is impossible. It reports whether r changed. The fee of a status report covers
// the order's whole executed quantity.
func (m *Manager) settleFee(r *Report) bool {
	px, qty := r.LastPx, r.LastQty
	if r.Type == ExecStatus {
		px, qty = cmp.Or(r.Avg, r.Price), r.Cum
	}
	if settled := r.HasFee && r.Fee.Sign() >= 0 && r.FeeRate == 0 && r.FeeCurrency == "" && !r.NoCommission; settled || !r.HasFee && qty <= 0 {
		return false
	}
	fees := m.deps.Fees
	if m.deps.FeesOf != nil {
		fees = m.deps.FeesOf(r.Instrument)
	}
	if !r.HasFee && fees == (market.Fees{}) {
		return false
	}
	var c market.Contract
	if m.deps.Contract != nil {
		c, _ = m.deps.Contract(r.Instrument)
	}
	fee, known := r.reportedFee(c, px, qty)
	if f := m.deps.Events.FeeIgnored; f != nil && r.HasFee && !known {
		f(*r)
	}
	if r.statesAssetFee(c) {
		r.Text = feenote.Add(r.Text, r.Fee, r.FeeCurrency)
	}
	r.feeEstimated = r.feeEstimated || !known || r.NoCommission
	if !known && r.Type != ExecCorrect && fees != (market.Fees{}) { // a correction scales the fill's fee instead
		var err error
		fee, err = r.estimateFee(fees, c, px, qty)
		known = err == nil
	} else if known && r.NoCommission {
		all, errAll := r.estimateFee(fees, c, px, qty)
		byRate, errRate := market.Fees{Maker: fees.Maker, Taker: fees.Taker}.On(c, px, qty, r.Maker)
		if errAll == nil && errRate == nil {
			fee = addFee(fee, subFee(all, byRate))
		}
	}
	changed := known != r.HasFee || fee != r.Fee || r.FeeRate != 0 || r.FeeCurrency != "" || r.NoCommission
	r.Fee, r.HasFee, r.FeeRate, r.FeeCurrency, r.NoCommission = fee, known, 0, "", false
	return changed
}

// statesFee reports whether the journal shows that the fee of a settled report is the venue's own.
func (r *Report) statesFee() bool { return r.HasFee && !r.feeEstimated && r.Time != 0 }

func (r *Report) feeIsForeign(c market.Contract) bool {
	return r.FeeCurrency != "" && c.Currency != "" && r.FeeCurrency != c.Currency
}

// statesAssetFee reports whether Fee is all that the venue reported, and in another currency.
func (r *Report) statesAssetFee(c market.Contract) bool {
	return r.HasFee && r.feeIsForeign(c) && !r.Fee.IsZero() && (r.FeeRate == 0 || r.NoCommission)
}

// estimateFee returns what a fill of qty at px adds to the fee of its order. The minimum is charged
// once, and earlier fills count towards it at this fill's price.
func (r *Report) estimateFee(fees market.Fees, c market.Contract, px market.Price, qty market.Qty) (market.Notional, error) {
	if fees.Min.IsZero() || r.Cum <= qty {
		return fees.On(c, px, qty, r.Maker)
	}
	total, err := fees.On(c, px, r.Cum, r.Maker)
	earlier, errEarlier := fees.On(c, px, r.Cum-qty, r.Maker)
	return subFee(total, earlier), cmp.Or(err, errEarlier)
}

// reportedFee returns the fee that r states for qty at px. It returns false for a fee in another
// currency, and for a rebate of over a tenth of the value, which would hide losses.
func (r *Report) reportedFee(c market.Contract, px market.Price, qty market.Qty) (market.Notional, bool) {
	if !r.HasFee || r.feeIsForeign(c) {
		return market.Notional{}, false
	}
	if r.FeeRate == 0 && r.Fee.Sign() >= 0 {
		return r.Fee, true
	}
	value, err := market.Worth(px, qty, cmp.Or(c.Multiplier, market.One), true)
	share, errShare := r.FeeRate.Of(value)
	fee, fits := r.Fee.Plus(share)
	least, errLeast := (-10 * market.Percent).Of(value)
	if cmp.Or(err, errShare, errLeast) != nil || !fits || fee.Cmp(least) < 0 {
		return market.Notional{}, false
	}
	return fee, true
}

// addFee returns a + b. An overflow gives the largest amount, which stops trading.
func addFee(a, b market.Notional) market.Notional {
	if sum, fits := a.Plus(b); fits {
		return sum
	}
	return market.MaxNotional()
}

// subFee returns a - b, with the overflow of addFee.
func subFee(a, b market.Notional) market.Notional {
	if diff, fits := a.Minus(b); fits {
		return diff
	}
	return market.MaxNotional()
}

// feeShare returns the part of fee, which was charged on whole, that belongs to part.
func feeShare(fee market.Notional, part, whole market.Qty) market.Notional {
	if share, err := fee.Share(part, whole, false); err == nil {
		return share
	}
	return fee
}

// feeAfter returns the fee of e once c has changed its quantity to q.
func (c *correction) feeAfter(e *execution, q market.Qty) market.Notional {
	switch {
	case q == 0:
		return market.Notional{}
	case c.hasFee:
		return c.fee
	}
	return feeShare(e.fee, q, e.qty)
}

// spotCash estimates the balance that pays for purchases under VenueRules.CashOnly: the venue's last
// figure, plus the fills since. It only lowers limit prices, so an overflow or an error is harmless.
type spotCash struct {
	currency string // empty until the venue has reported
	amount   market.Notional
}

// report takes the venue's figure. One that may lack recent fills serves only as the first.
func (s *spotCash) report(b *Balance, doubtful bool) {
	if b.Err == nil && (!doubtful || s.currency == "") {
		s.currency, s.amount = b.Currency, b.Cash
	}
}

// pay deducts the value of qty, which is negative for a sale, and a fee.
func (s *spotCash) pay(c market.Contract, price market.Price, qty market.Qty, fee market.Notional) {
	if c.Currency == s.currency {
		cost, _ := c.Worth(price, qty, true)
		cost, _ = cost.Plus(fee)
		s.amount, _ = s.amount.Minus(cost)
	}
}

// affordableLimit returns the limit price with which n is sent. The venue needs the cash for a purchase
// at its limit, which for a market order is far above the ask. If the cash covers only a lower price,
// the limit is halfway between that and the ask, which leaves room for errors of the estimate.
func (m *Manager) affordableLimit(n *New) market.Price {
	if m.cash.currency == "" || n.Side != market.Buy || n.Type != market.Limit || !immediate(n.TIF) {
		return n.Price
	}
	free := m.cash
	for _, o := range m.machine.sweep() {
		if o.Side != market.Buy || o.ID == n.ID {
			continue
		}
		price := max(o.px, o.stopPrice(true))
		if _, ask, ok := m.deps.Quote(o.Instrument); ok && ask > 0 && immediate(o.TIF) {
			price = min(price, ask)
		}
		c, _ := m.deps.Contract(o.Instrument)
		free.pay(c, price, o.leaves(), market.Notional{})
	}
	c, _ := m.deps.Contract(n.Instrument)
	_, ask, ok := m.deps.Quote(n.Instrument)
	most, err := market.AvgPrice(free.amount, n.Qty, c.Multiplier)
	if err != nil || !ok || c.Currency != free.currency || ask <= 0 || most < ask || most >= n.Price {
		return n.Price
	}
	price := ask + (most-ask)/2
	return price - price%c.Tick
}

// takeBalance updates the cash estimate and calls Events.Balance; see BalanceCheck.Doubt.
func (m *Manager) takeBalance(b *Balance, doubt map[market.Instrument]market.Qty) {
	if m.deps.Rules.CashOnly && m.deps.Quote != nil && m.deps.Contract != nil {
		m.cash.report(b, len(doubt) > 0)
	}
	if f := m.deps.Events.Balance; f != nil {
		f(BalanceCheck{Balance: *b, Own: m.Blotter().Positions, Doubt: doubt})
	}
}
