package risk

import (
	"sync/atomic"

	"github.com/failshut/failshut/market"
)

// Gate runs the pre-trade controls for one account. Unless noted otherwise, its methods must be
// called from one goroutine at a time, normally the account's order manager. It does not wait for
// I/O, read a clock or allocate for an accepted order.
//
// Controls run cheapest first and stop at the first refusal. An accepted order's exposure stays
// reserved until the order manager reports a change with [Gate.Hold], [Gate.Execute] or
// [Gate.Veto].
type Gate struct {
	engine  *Engine
	account market.Account
	scope   Scope // the whole account

	view   atomic.Pointer[view]         // limits, capacity and mode, published by the holder
	local  atomic.Uint32                // node-local mode and reason; see packLocal
	turn   atomic.Uint64                // seqlock for published exposure; odd during an update
	leaves atomic.Pointer[[]*leaf]      // append-only
	flags  atomic.Pointer[[]*leafFlags] // append-only; grows before leaves
	short  atomic.Bool                  // capacity is exhausted or running low
	lacked atomic.Bool                  // an order was refused for lack of capacity since the last view

	exitsOnly atomic.Pointer[[]*Scope] // by leaf.at; see Engine.AllowOnlyExits

	entitled map[entitledLeaf]*leaf // the first leaves; immutable after NewEngine
	layout   layout                 // guarded by the machine's lock

	lines     map[market.Instrument]*instrumentState
	traders   map[string]*trader
	total     exposure        // the account's exposure, which is also its share of the firm's
	live      market.Notional // notional of all live orders, without netting
	open      int64           // number of live orders
	unpriced  int             // restored positions without a price yet
	broken    atomic.Bool     // a total overflowed; the gate is closed until Restore
	restored  atomic.Bool
	breaks    atomic.Uint32 // severity of the mode set by Break
	ownership atomic.Pointer[ownership]
	inSync    atomic.Pointer[setInSync] // the latest request of ProposeInSync
	withheld  atomic.Int32              // number of quarantined reports; closes the gate while above 0
	activity  activity
	sharing   *sharing // nil unless the account has several strategies
	shown     accountUsage
	pnl       pnlState
	parents   map[parentKey]parentOrder // parent orders that are being executed as child orders
	children  map[parentKey]*slot       // the newest live order of each parent that has any
	inputs    checkInputs               // inputs of the current check
	rule      rule                      // of the latest check

	orders
}

// Check runs the pre-trade controls on the requested order, reserves its exposure and returns a
// permit to send it. A replace reserves exposure for the worse of its old and new terms.
//
// If a control fails, nothing is reserved and the error is a Refusal that matches ErrShut,
// ErrNoPermission, ErrNotEntitled, ErrInvalid, ErrInstrument, ErrStalePrice, ErrOverLimit,
// ErrNoLimit, ErrDuplicate, ErrUnknown, ErrNoCapacity or ErrOverflow.
func (g *Gate) Check(in Intent, now Reading) (p Permit, err error) {
	if g.pnl.unchecked && !g.pnl.outage.down {
		g.Watch(now) // an order must not overtake the first loss check
	}
	g.turn.Add(1)
	if err = g.check(&p, &in, now); err != nil {
		p = Permit{}
	}
	g.turn.Add(1)
	if g.sharing != nil {
		g.noteResult(&in, err, now.Mono)
	}
	if g.engine.events.Checked != nil {
		g.engine.events.Checked(in, err)
	}
	if err != nil && g.engine.events.Ruled != nil {
		g.reportRefusal(in, now, err)
	}
	return p, err
}

// check runs the controls and fills in p. The caller must discard p on error.
func (g *Gate) check(p *Permit, in *Intent, now Reading) error {
	v := g.view.Load()
	g.inputs = checkInputs{view: v, asked: in.Type, short: in.Short}
	if v == nil {
		return Refusal{Code: CodeShut, Why: CodeTermOpening, Scope: AccountScope(g.account)}
	}
	l, r := g.ruleFor(v, in)
	lowers := in.Amends.Order != "" && g.lowers(in)
	exemption := g.exemptionOf(in)
	mode, err := g.mode(v, l, exemption)
	g.inputs.mode = mode
	if err != nil && (!lowers || mode != CancelOnly) {
		return err
	}
	held := g.engine.permission.Load()
	g.inputs.held = held
	if !held.valid(now) || held.Term != g.engine.logTerm.Load() {
		return Refusal{Code: CodeNoPermission, Scope: AccountScope(g.account)}
	}
	if r == nil || !l.entitled && exemption == nil || in.Account != g.account {
		return Refusal{Code: CodeNotEntitled, Value: in.Strategy + " " + in.Instrument.String()}
	}
	if !r.complete {
		return Refusal{Code: CodeNoLimit, Scope: l.scope(int(r.missingIn)), Limit: r.missing.String()}
	}
	g.readQuote(l, in)
	if err := g.checkFields(l, in); err != nil {
		return err
	}
	replaces := in.Amends.Order != ""
	if err := g.checkRate(v, r, l, replaces, now.Mono); err != nil {
		return err
	}
	var reserve int
	if g.sharing != nil {
		if err := g.checkRateReserves(v, l, in, now.Mono); err != nil {
			return err
		}
		reserve = g.venueReserve(l, in, now.Mono)
	}
	rate, claimed := g.claimVenueRate(l, in, reserve, now.Mono)
	g.inputs.venueFull = !claimed
	if g.inputs.venueFull {
		return Refusal{Code: CodeRate, Scope: Firm, Limit: text(int64(rate.perSecond)) + " a second at the venue"}
	}
	p.gate, p.leaf, p.limits, p.turns, p.lowers = g, l, v.limits, l.out.turns.Load(), lowers
	p.term, p.inc, p.until, p.asked = held.Term, held.Incarnation, held.Until, in.Type
	if lowers {
		err = g.lower(p, l, in)
	} else {
		err = g.checkAddedRisk(v, r, p, in, mode, now)
	}
	rate.release(err == nil, now.Mono)
	if err == nil {
		g.sent(v, r, l, replaces, now.Mono)
	}
	return err
}

// checkAddedRisk checks a new order, or a replace that may increase risk.
func (g *Gate) checkAddedRisk(v *view, r *rule, p *Permit, in *Intent, mode Mode, now Reading) error {
	l := p.leaf
	charge, err := g.price(l, r, in, now)
	if err != nil {
		return err
	}
	child := !in.Parent.isZero()
	if child {
		if err := g.checkParent(l, in, now.Mono); err != nil {
			return err
		}
	}
	if in.Amends.Order != "" {
		return g.amend(v, r, p, in, mode, charge)
	}
	key := duplicateKeyOf(l, in)
	if err := g.checkDuplicate(r, l, key, now.Mono); err != nil {
		return err
	}
	exit := l.nextExit(in, p.asked)
	if err = g.capacity(v, r, p, in, mode, charge); err == nil {
		l.exit = exit
		if child {
			g.touchParent(parentKey{in.Strategy, in.Parent}, now.Mono)
		}
		g.activity.duplicates.add(key, now.Mono)
		if in.Marketable && in.Type == market.Limit && g.engine.cfg.Controls.MarketUnpriced {
			p.intent.Type, p.intent.Price = market.Market, 0
		}
	}
	return err
}

// mode returns the strictest mode that applies to an order, with a Refusal if it is CANCEL_ONLY or
// CLOSED. On a tie, the node-local reason is reported. It is safe for concurrent use. l is nil if
// the view does not cover the order, and x if the order has no Exemption.
func (g *Gate) mode(v *view, l *leaf, x *Exemption) (Mode, error) {
	mode, why := g.localMode()
	scope, narrowest := &g.scope, &g.scope
	if x == nil && v.mode.Severity() > mode.Severity() {
		mode, why, scope = v.mode, v.why, &v.scope
	}
	if x != nil && v.exempt.Mode.Severity() > mode.Severity() {
		mode, why, scope = v.exempt.Mode, v.exempt.Code, &v.exempt.Scope
	}
	if l != nil {
		narrowest = l.scopeRef(leafScope)
		if mode == Open && g.restricts(v) {
			if at, code := g.restriction(v, l); at != nil {
				mode, why, scope = ReduceOnly, code, at
			}
		}
	}
	if mode == Open && g.pnl.unvalued.Load() != nil {
		mode = ReduceOnly
	}
	if g.engine.latches.Load() != nil {
		if m, code, at := g.engine.latchedDespite(x, *narrowest); m.Severity() > mode.Severity() {
			mode, why, scope = m, code, &at
		}
	}
	if mode.Severity() >= CancelOnly.Severity() {
		return mode, Refusal{Code: CodeShut, Why: why, Scope: *scope}
	}
	return mode, nil
}

// localMode returns the mode required by node-local conditions, such as journal health, session
// state and shutdown.
func (g *Gate) localMode() (Mode, Code) {
	if g.broken.Load() {
		return Closed, CodeOverflow
	}
	if g.engine.dead.Load() {
		return Closed, CodeDigest
	}
	if g.engine.stopping.Load() {
		return Closed, CodeStopping
	}
	if why := g.engine.fallen.Load(); why != nil {
		return Closed, *why
	}
	if g.withheld.Load() > 0 {
		return Closed, CodeEvidenceWaits
	}
	mode, why := unpackLocal(g.local.Load())
	if x := g.pnl.suspected.strictest.Load(); x != nil && mode == Open {
		mode, why = ReduceOnly, x.control
	}
	if broke := g.breakMode(); broke.Severity() > mode.Severity() {
		return broke, CodeBreak
	}
	return mode, why
}

// checkFields validates the intent against the restricted list, the contract and the trading
// status.
func (g *Gate) checkFields(l *leaf, in *Intent) error {
	c := l.contract
	switch {
	case l.restricted:
		return Refusal{Code: CodeRestricted, Value: in.Instrument.String()}
	case !l.listed:
		return Refusal{Code: CodeUnknownInstrument, Value: in.Instrument.String()}
	case !in.ID.Valid():
		return Refusal{Code: CodeInvalid, Value: "id " + string(in.ID)}
	case !in.Side.Valid(), !in.Type.Valid(), !in.TIF.Valid():
		return Refusal{Code: CodeInvalid, Value: in.Side.String() + " " + in.Type.String() + " " + in.TIF.String()}
	case in.Short && in.Side != market.Sell:
		return Refusal{Code: CodeInvalid, Value: "a buy that is marked as a short sale"}
	case in.TTL < 0:
		return Refusal{Code: CodeInvalid, Value: "ttl " + in.TTL.String()}
	case !g.engine.phases.allow(g.inputs.quote.Status, in.Type) && !g.waitsForOpen(l, in):
		return phaseRefusal(g.inputs.quote.Status, in.Type)
	case in.Qty <= 0 || !c.OnLot(in.Qty):
		return Refusal{Code: CodeLot, Value: in.Qty.String(), Limit: c.Lot.String()}
	case in.Qty < c.MinQty:
		return Refusal{Code: CodeLot, Value: in.Qty.String(), Limit: c.MinQty.String()}
	case in.Qty > c.MaxQty:
		return Refusal{Code: CodeLot, Value: in.Qty.String(), Limit: c.MaxQty.String()}
	case (in.Type == market.Limit || in.Type == market.Stop && in.Price != 0) && (in.Price <= 0 || !c.OnTick(in.Price)):
		return Refusal{Code: CodeTick, Value: in.Price.String(), Limit: c.Tick.String()}
	case in.Type == market.Market && in.Price != 0:
		return Refusal{Code: CodeInvalid, Value: "market order with price " + in.Price.String()}
	case in.Type == market.Stop && (in.StopPrice <= 0 || !c.OnTick(in.StopPrice)):
		return Refusal{Code: CodeTick, Value: in.StopPrice.String(), Limit: c.Tick.String()}
	case in.Type != market.Stop && in.StopPrice != 0:
		return Refusal{Code: CodeInvalid, Value: "stop price " + in.StopPrice.String()}
	}
	return nil
}

// reference returns the price that an order is collared against. An order that adds risk also needs
// a value for every position of the account.
func (g *Gate) reference(l *leaf, r *rule, in *Intent, exit bool, now int64) (market.Price, error) {
	if g.needsNoQuote(l, in, now) {
		return in.StopPrice, nil
	}
	quote := &g.inputs.quote
	if clock := g.engine.clock; quote.Mono > now && clock != nil && quote.Mono <= clock().Mono {
		quote.Mono = now // the price arrived during this check
	}
	ref := quote.reference(g.engine.reference)
	if exit {
		ref = quote.exitReference(g.engine.reference, in.Side)
	}
	if !g.inputs.known || !quote.current(now, g.engine.maxAge) || ref == 0 {
		return 0, Refusal{Code: CodeStalePrice, Scope: l.scope(leafScope), Value: quote.State.String()}
	}
	if exit {
		return r.acrossSpread(quote, in, ref), nil
	}
	return ref, g.requireValued()
}

// price checks the order's size and collar, and returns the price at which its exposure is valued.
// That is the limit price for a limit buy, and the top of the collar for any other order, which
// may fill higher.
func (g *Gate) price(l *leaf, r *rule, in *Intent, now Reading) (market.Price, error) {
	exit := g.isExit(l, in)
	ref, err := g.reference(l, r, in, exit, now.Mono)
	if err != nil {
		return 0, err
	}
	if in.Qty > r.maxQty && !g.exemptFromSize(l, in) {
		return 0, Refusal{Code: CodeOrderQty, Scope: l.scope(leafScope), Value: in.Qty.String(), Limit: r.maxQty.String()}
	}
	if r.soft && in.Qty > r.softQty && !in.Confirm && !g.exemptFromSize(l, in) {
		return 0, Refusal{Code: CodeSoftQty, Scope: l.scope(leafScope), Value: in.Qty.String(), Limit: r.softQty.String()}
	}
	low, top, ok := r.collar(ref)
	if !ok {
		return 0, Refusal{Code: CodeOverflow, Scope: l.scope(leafScope), Value: ref.String()}
	}
	b := band{low, top, top}
	if !exit {
		b.low, b.high = l.line.window.narrow(r, low, top, ref, now.Mono, int64(g.engine.cfg.Controls.CollarWindow))
	}
	switch {
	case in.Type == market.Stop:
		if b, err = g.stopBand(l, r, in, b, ref, exit, now.Mono); err != nil {
			return 0, err
		}
	case in.Type != market.Market:
	case !g.engine.marketAtCollar:
		return 0, Refusal{Code: CodeMarketNoCollar, Scope: l.scope(leafScope)}
	case !g.engine.cfg.Controls.MarketUnpriced && !g.priceMarket(l, in, b, ref):
		return 0, Refusal{Code: CodeMarketNoCollar, Scope: l.scope(leafScope), Value: ref.String()}
	}
	if in.Price != 0 && (in.Price < b.low || in.Price > b.high) {
		return 0, Refusal{Code: CodeCollar, Scope: l.scope(leafScope), Value: in.Price.String(), Limit: b.low.String() + " to " + b.high.String()}
	}
	if in.Side == market.Sell || in.Type != market.Limit {
		return max(in.Price, b.top), nil
	}
	return in.Price, nil
}

// capacity checks a new order's worst-case exposure in all six scopes and reserves it.
func (g *Gate) capacity(v *view, r *rule, p *Permit, in *Intent, mode Mode, at market.Price) error {
	l := p.leaf
	cost, err := market.Worth(at, in.Qty, l.contract.Multiplier, true)
	if err != nil {
		return Refusal{Code: CodeOverflow, Scope: l.scope(leafScope), Value: in.Qty.String()}
	}
	if cost.Cmp(r.maxNotional) > 0 && !g.exemptFromSize(l, in) {
		return Refusal{Code: CodeOrderNotional, Scope: l.scope(leafScope), Value: cost.String(), Limit: r.maxNotional.String()}
	}
	hash := g.ids.hash(in.ID)
	if _, seen := g.probe(in.ID, hash); seen {
		return Refusal{Code: CodeDuplicateID, Value: string(in.ID)}
	}
	after := *l.side(in.Side)
	if !after.change(0, in.Qty, market.Notional{}, cost, at) {
		return Refusal{Code: CodeOverflow, Scope: l.scope(leafScope)}
	}
	by := sideExposure{in.Qty, cost}
	if mode != Open || !g.fitsPlainly(v, r, l, in, cost) {
		if by, err = g.checkExposure(v, r, l, in, mode, &after, cost, 1); err != nil {
			return err
		}
	}
	if g.sharing != nil {
		if err := g.checkExposureReserves(v, r, l, in, &after, cost, by.qty); err != nil {
			return err
		}
	}
	if err := g.checkSelfTrade(l, in); err != nil { // checked last, so resting orders are cancelled only for an otherwise valid order
		return err
	}
	p.intent, p.reduces, p.charge = *in, l.reduces(in.Side, after.qty), cost
	return g.reserve(p, in, hash, &after, &by, at)
}

// checkExposure checks an order against the account and exposure limits, and returns the exposure
// that it adds. after is the order's side with the order included. cost and more are the increases
// in live notional and in the number of open orders.
func (g *Gate) checkExposure(v *view, r *rule, l *leaf, in *Intent, mode Mode, after *flow, cost market.Notional, more int64) (sideExposure, error) {
	if (mode == ReduceOnly || in.ReduceOnly) && !l.reduces(in.Side, after.qty) {
		return sideExposure{}, l.notReducing(mode, in.Qty)
	}
	if err := g.checkAccount(v, l, in, cost, more); err != nil {
		return sideExposure{}, err
	}
	worst, fitsWorst := l.worst(in.Side, after)
	by, fits := worst.since(l.now.of(in.Side))
	if !fitsWorst || !fits {
		return sideExposure{}, Refusal{Code: CodeOverflow, Scope: l.scope(leafScope)}
	}
	if err := g.checkShortSale(l, in, by.qty); err != nil {
		return sideExposure{}, err
	}
	short, err := g.checkLimits(r, l, in.Side, &by)
	if err != nil {
		return sideExposure{}, err
	}
	if err := g.checkCredit(v, r, l, by.cost); err != nil {
		return sideExposure{}, err
	}
	if short >= 0 {
		g.lacked.Store(true)
		g.wantCapacity(l, in.Side, in.Qty, cost)
		return sideExposure{}, Refusal{Code: CodeNoCapacity, Scope: l.scope(short)}
	}
	return by, nil
}

// reducesNow is like book.reduces, but reads the published values and is safe for concurrent use.
func (l *leaf) reducesNow(s market.Side) bool {
	pos, live := l.out.pos.Load(), l.out.sells.Load()
	if s == market.Buy {
		pos, live = -pos, l.out.buys.Load()
	}
	return live <= max(0, pos)
}

// notReducing returns the refusal for an order that violates reduce-only. It is safe for concurrent
// use.
func (l *leaf) notReducing(mode Mode, size market.Qty) error {
	r := Refusal{Code: CodeReduceOnly, Scope: l.scope(leafScope), Value: size.String(), Limit: market.Qty(l.out.pos.Load()).String()}
	if mode == ReduceOnly {
		r.Why = CodeReduceOnly
	}
	return r
}

// Break restricts the account to mode m because its executions disagree with the venue's drop copy
// (a reconciliation break). Pass ReduceOnly while the drop copy shows an extra execution, Closed if
// the mismatch persists, and Open once they agree.
//
// Break does not activate a kill switch, so no operator reset is needed. A stricter mode set for
// another reason still applies.
func (g *Gate) Break(m Mode) { g.breaks.Store(uint32(m.Severity())) }

// breakMode returns the mode set by Break.
func (g *Gate) breakMode() Mode { return Open - Mode(g.breaks.Load()) }

// ruleFor returns the leaf and rule for an intent, or nil for both. The rule is valid until the next
// call.
func (g *Gate) ruleFor(v *view, in *Intent) (*leaf, *rule) {
	l, r := g.find(in.Strategy, in.Instrument), &g.rule
	if l == nil || int(l.at) >= len(v.terms) {
		return nil, nil
	}
	if r.view != v || r.leaf != l {
		at := &v.places[l.at]
		r.terms, r.view, r.leaf = v.terms[l.at], v, l
		for j := range levelCount {
			r.groups[j], r.books[j] = v.groups.at(at.groups[j]), v.books.at(at.books[j])
		}
	}
	return l, r
}
