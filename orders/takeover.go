package orders

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// A node that takes over an account without a current copy of its journal cancels its orders but the
// stops, and requests the positions from the venue. It then books, as fills, what its own journal lacks
// of the positions in the Ledger. The rest of the venue's positions goes to no strategy. Only then does
// it report the account as reconciled, and let the strategies start.

// Ledger is the replicated record of an account, implemented by *risk.Gate. Its methods must not block.
type Ledger interface {
	// Posted returns each strategy's position as last recorded. ok is false while they are not known.
	Posted() (positions []risk.Position, ok bool)
	// LastPrice returns the latest known price of i, or 0.
	LastPrice(i market.Instrument) (price market.Price, live bool)
	// Shared reports whether several strategies may trade i.
	Shared(i market.Instrument) bool
	// RequireReset makes the account REDUCE_ONLY until an operator resets it, and reports whether that
	// would survive a crash. The Manager repeats the call until it does.
	RequireReset(reason string, now risk.Reading) bool
}

var _ Ledger = (*risk.Gate)(nil)

// takeoverTimeouts is how many reply timeouts a takeover waits for positions and prices.
const takeoverTimeouts = 3

// takeover finds the positions of an account that has no current copy here, and the owners of its
// stops.
type takeover struct {
	*managerState
	host  takeoverHost
	stops stopGuard
	saved savedStops

	request takeoverRequest
	amended uint64 // number of busts and corrections received
}

// takeoverHost is what takeover needs of the Manager.
type takeoverHost interface {
	recordAnyway(in Input)
	requestPositions() (tried bool, err error)
	cancelDue(o *order) bool
	retryCancel(o *order)
	giveStop(o *order, strategy string) (journal.LSN, bool)
	bookLots(lots []Lot) bool
	tookOver(venue venuePositions)
}

// stopGuard is what takeover needs of stops.
type stopGuard interface {
	protective() map[*order]bool
	guardLiveStops()
}

// savedStops is what takeover needs of stopCopies.
type savedStops interface {
	guardSavedLevels(positions map[positionKey]market.Qty, verified bool) bool
}

func newTakeover(state *managerState, host takeoverHost, stops stopGuard, saved savedStops) *takeover {
	return &takeover{managerState: state, host: host, stops: stops, saved: saved}
}

// takeoverRequest is the state of a takeover's position requests since the last logon.
type takeoverRequest struct {
	since    int64          // monotonic time of the first one; 0 if there was none
	rows     venuePositions // nil if no reply is expected
	complete bool           // rows is a whole reply
	moves    uint64         // takeover.moves at the request
	refused  bool           // the venue reports no positions
}

// start begins a takeover that the journal does not know yet, and resets the inbound sequence
// numbers. A cancel-only Manager only resets the numbers; its successor does the rest. The journal's
// number is the higher one if it is the copy of a restored account.
func (t *takeover) start() {
	if n := t.deps.Takeover; n > t.machine.takeover {
		t.noteTakeover(n)
		t.resetInbound()
		if t.partial == nil {
			t.host.recordAnyway(TakeOver{n})
		}
	}
	if t.machine.repeatsTakeover() && t.partial == nil {
		brackets := t.backupBrackets()
		t.host.recordAnyway(takeoverOnce{})
		for _, set := range brackets {
			t.host.recordAnyway(set)
		}
	}
	if t.machine.takingOver {
		t.noteTakeover(t.machine.takeover)
	} else if t.machine.takeover != 0 {
		t.deps.Gate.TakeOver() // the last process may have exited before saving its daily loss baseline
	}
}

// inProgress is like awaitsTakeover, but still holds while the last lots are booked.
func (t *takeover) inProgress() bool { return t.awaitsTakeover() || t.request.since != 0 }

// onLink discards the requests of an earlier logon.
func (t *takeover) onLink() { t.request = takeoverRequest{} }

// onAmendment counts a bust or a correction, which makes an outstanding reply obsolete.
func (t *takeover) onAmendment() { t.amended++ }

// onUnavailable takes the failure of a position request.
func (t *takeover) onUnavailable(v PositionsUnavailable) {
	if t.request.rows != nil && !v.Garbled {
		t.positionsRefused()
	}
}

// onlyStopsLeft reports whether every live order is a stop or a manual order. Without mass status,
// the venue may have others, which only an operator can rule out.
func (t *takeover) onlyStopsLeft() bool {
	listed := t.machine.listWhole && !t.listShort && (!t.deps.Options.NoMassStatus || t.deps.Ledger != nil)
	if !listed || t.machine.session != sessionOpen || t.machine.unknowns > 0 {
		return false
	}
	stops := t.stops.protective()
	return !slices.ContainsFunc(t.machine.sweep(), func(o *order) bool { return !stops[o] && !o.isManual() })
}

// moves counts the executions, busts and corrections so far.
func (t *takeover) moves() uint64 { return t.machine.executed + t.amended }

func (t *takeover) askPositions() {
	q := &t.request
	if !t.machine.takingOver || !t.onlyStopsLeft() || q.complete || q.refused {
		return
	}
	q.since = cmp.Or(q.since, t.now.Mono)
	if t.deps.Ledger != nil && t.deps.PositionsEvery == 0 {
		t.positionsRefused()
		return
	}
	switch tried, err := t.host.requestPositions(); {
	case !tried:
	case errors.Is(err, errors.ErrUnsupported):
		t.positionsRefused()
	case err == nil:
		if q.rows == nil { // otherwise a reply to an earlier request may still arrive
			q.moves = t.moves()
		}
		q.rows = venuePositions{}
	}
}

// positionsRefused makes a takeover continue without the venue's positions, unless the venue is known to
// report them.
func (t *takeover) positionsRefused() {
	t.request.refused = t.deps.Ledger != nil && (t.deps.PositionsWait == 0 || t.deps.PositionsEvery == 0)
	t.finish()
}

// onPosition collects a position report during a takeover. If the reports are inconsistent, the reconciler
// asks again.
func (t *takeover) onPosition(r PositionReport) {
	q := &t.request
	if q.rows == nil || q.complete || r.Total > 0 && !r.Instrument.Valid() {
		return
	}
	if r.Total > 0 {
		q.rows[r.Instrument] = r
	}
	if len(q.rows) > r.Total {
		q.rows = nil
	} else if len(q.rows) == r.Total {
		q.complete = true
		t.addOpeningFees(q.rows)
		t.finish()
	}
}

// finish books the positions once the venue has reported them, or has had time to. After a failure
// it can run again, because it books only what the journal lacks.
func (t *takeover) finish() {
	q := &t.request
	if !t.machine.takingOver || q.since == 0 {
		return
	}
	ready := t.onlyStopsLeft()
	if q.complete && (!ready || q.moves != t.moves()) {
		q.rows, q.complete = nil, false
	}
	late := t.now.Mono-q.since >= takeoverTimeouts*int64(max(t.deps.AnswerAfter, t.deps.PositionsWait))
	if !ready || !q.complete && (t.deps.Ledger == nil || !q.refused && !late) {
		return
	}
	var venue venuePositions
	if q.complete {
		venue = q.rows
	}
	wanted, known := t.positionsToInherit(t.withLockedCoins(venue))
	if !known || t.deps.Ledger != nil && !t.deps.Ledger.RequireReset(t.resetReason(wanted, q.complete), t.now) {
		return
	}
	if _, priced := t.lots(wanted, venue); !priced && !late || !t.assignStops(wanted) || !t.saved.guardSavedLevels(wanted, q.complete) {
		return
	}
	t.settleBrackets()
	if lots, _ := t.lots(wanted, venue); t.host.bookLots(lots) { // assigned stops have taken their fills along
		t.request = takeoverRequest{}
		t.host.tookOver(venue)
	}
}

// positionsToInherit returns each strategy's position after the takeover. venue is nil if the venue has
// reported none.
func (t *takeover) positionsToInherit(venue venuePositions) (wanted map[positionKey]market.Qty, known bool) {
	wanted = map[positionKey]market.Qty{}
	add := func(strategy string, i market.Instrument, qty market.Qty) {
		wanted[positionKey{strategy, i}] = sumQty(wanted[positionKey{strategy, i}], qty)
	}
	for i, r := range venue {
		add(t.ownerOfRest(i), i, r.Qty)
	}
	if t.deps.Ledger == nil {
		return wanted, true
	}
	posted, known := t.deps.Ledger.Posted()
	if venue != nil && t.restoring() {
		posted = t.withJournalled(posted)
	}
	for _, p := range posted {
		if add(p.Strategy, p.Instrument, p.Qty); venue != nil {
			add(t.ownerOfRest(p.Instrument), p.Instrument, -p.Qty)
		}
	}
	if venue == nil {
		for i, qty := range t.machine.takeoverFills {
			add("", i, qty)
		}
	}
	return wanted, known
}

func (t *takeover) restoring() bool { return t.deps.Restoring != nil && t.deps.Restoring() }

// withJournalled replaces posted positions by the journal's. Both come from a backup, but the journal has
// since received the fills of the orders that were open then.
func (t *takeover) withJournalled(posted []risk.Position) (out []risk.Position) {
	journalled := map[positionKey]bool{}
	for _, h := range t.machine.holdings() {
		if h.strategy != "" {
			journalled[positionKey{h.strategy, h.instrument}] = true
			out = append(out, risk.Position{Strategy: h.strategy, Instrument: h.instrument, Qty: h.bought.qty - h.sold.qty})
		}
	}
	for _, p := range posted {
		if !journalled[positionKey{p.Strategy, p.Instrument}] {
			out = append(out, p)
		}
	}
	return out
}

// ownerOfRest returns the strategy that gets what the venue's position in i has beyond the Ledger's, or "".
// A backup can be days old, and the limits of an instrument's only strategy must count its fills since.
func (t *takeover) ownerOfRest(i market.Instrument) string {
	if t.deps.Heir != nil && (t.deps.Ledger == nil || t.restoring() && !t.deps.Ledger.Shared(i)) {
		return t.deps.Heir(i)
	}
	return ""
}

// resetReason says what an operator must check after the takeover.
func (t *takeover) resetReason(wanted map[positionKey]market.Qty, verified bool) string {
	why, unassigned := "this node had no current copy of the account, and has lost its brackets and idempotency keys; "+
		"average prices, realised PnL and the daily loss are estimates", 0
	for key, qty := range wanted {
		if key.strategy == "" && qty != 0 {
			unassigned++
		}
	}
	if unassigned > 0 {
		why += fmt.Sprintf("; positions that belong to no strategy: %d", unassigned)
	}
	if !verified {
		why += "; the venue has not confirmed the positions"
	}
	if t.deps.Options.NoMassStatus {
		why += "; the venue cannot list its open orders"
	}
	return why + "; see docs/operations/takeover.md"
}

// lots returns the wanted positions minus the journal's, without IDs. priced is false if a price is 0.
func (t *takeover) lots(wanted map[positionKey]market.Qty, venue venuePositions) (out []Lot, priced bool) {
	more, average := maps.Clone(wanted), map[market.Instrument]market.Price{}
	for _, h := range t.machine.holdings() {
		key, held, side := positionKey{h.strategy, h.instrument}, h.bought.qty-h.sold.qty, h.bought
		more[key] = sumQty(more[key], -held)
		if held < 0 {
			side = h.sold
		}
		average[h.instrument] = cmp.Or(average[h.instrument], max(0, side.cost.div(side.qty)))
	}
	priced = true
	for _, key := range slices.SortedFunc(maps.Keys(more), positionKey.compare) {
		l := Lot{Strategy: key.strategy, Instrument: key.instrument, Side: market.Buy, Qty: more[key]}
		if l.Qty < 0 {
			l.Side, l.Qty = market.Sell, -l.Qty
		}
		if l.Qty != 0 {
			l.Price = cmp.Or(t.priceOf(l.Instrument, venue), average[l.Instrument])
			out, priced = append(out, l), priced && l.Price != 0
		}
	}
	return out, priced
}

// priceOf prefers a live quote to the venue's price, which may be the previous day's.
func (t *takeover) priceOf(i market.Instrument, venue venuePositions) market.Price {
	var last market.Price
	if t.deps.Ledger != nil {
		var live bool
		if last, live = t.deps.Ledger.LastPrice(i); live {
			return last
		}
	}
	return cmp.Or(max(0, venue[i].Price), last)
}

// A takeover without a copy can leave two questions to an operator: whether the positions are the venue's,
// and whose a stop is. Until they are answered, the stops stay and orders that depend on them are refused.

// Reasons why a request was refused after a takeover without a current copy.
const (
	// ReasonUnverified means that neither the venue nor an operator has confirmed the positions.
	ReasonUnverified Reason = "positions_unverified"
	// ReasonUnassignedStop means that a stop without a strategy may already cover the position; see [AssignStop].
	ReasonUnassignedStop Reason = "unassigned_stop"
)

func (t *takeover) refusesAssignment(o *order, strategy string) Reason {
	if o == nil || !o.isUnassignedStop() || o.closed() || o.closing || t.machine.takingOver {
		return ReasonNoOrder
	}
	room := &stopRoom{t.positions, map[exitKey]market.Qty{}}
	t.stopsToAssign(room)
	switch qty, _ := o.held(); {
	case !t.mayChangeOwner(o):
		return ReasonUnsupported
	case strategy == "" || qty > room.free(exitKey{positionKey{strategy, o.Instrument}, o.Side}):
		return ReasonInvalid
	}
	return ""
}

// positionsUnverified reports whether the positions are the ledger's, which the venue has not confirmed and an
// operator has not accepted with a reset. Any of them may have been closed while no node was trading.
func (t *takeover) positionsUnverified() bool {
	if !t.machine.takeoverOnce || t.machine.takingOver || t.deps.Ledger == nil || t.deps.LacksRecords == nil {
		return false
	}
	compared := t.deps.PositionsEvery > 0 && t.venueReportsPositions() // or else the account does not open
	return !compared && t.deps.LacksRecords()
}

// holdForDoubtfulStops undoes a reset while such a stop is live. Its fill would go to no strategy, and only
// the kill switch keeps the right one from closing the position again.
func (t *takeover) holdForDoubtfulStops() {
	if t.deps.Ledger != nil && t.deps.LacksRecords != nil && !t.deps.LacksRecords() && len(t.doubtfulStops()) > 0 {
		t.deps.Ledger.RequireReset("a stop order still belongs to no strategy; see failshut status", t.now)
	}
}

// refusesOrder returns why an open question forbids a new or larger order, or "". A flatten counts
// the open stops itself.
func (t *takeover) refusesOrder(in *risk.Intent) Reason {
	if t.positionsUnverified() {
		return ReasonUnverified
	}
	key := positionKey{in.Strategy, in.Instrument}
	if !flattens(in) && slices.ContainsFunc(t.doubtfulStops(), func(o *order) bool {
		return o.Instrument == in.Instrument && o.Side == in.Side && !t.machine.hadStop[key]
	}) {
		return ReasonUnassignedStop
	}
	return ""
}
