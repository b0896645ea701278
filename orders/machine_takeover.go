package orders

import (
	"cmp"
	"crypto/sha256"
	"slices"

	"github.com/failshut/failshut/market"
)

// TakeOver is the [Machine] input that records that this node has taken over the account without a
// current copy of its journal.
type TakeOver struct {
	Number uint64 // increases with each takeover
}

// Inherit is the input that completes a [TakeOver]. The order state machine books the difference between
// the account's positions and those in this node's journal.
type Inherit struct{ Lots []Lot }

// Lot is a change in a strategy's position that happened while another node was trading the
// account.
type Lot struct {
	ID         market.ClOrdID // ID of the synthetic order that books the lot
	Strategy   string
	Instrument market.Instrument
	Side       market.Side
	Qty        market.Qty
	Price      market.Price // the price at the takeover; earlier PnL is not known
}

// takeoverOnce is the journal record that follows a TakeOver. Until it, the takeover repeats whenever the
// venue reports earlier fills or restarts its sequence numbers, as journals of record version 3 expect.
type takeoverOnce struct{}

// lotsBooked is the journal record of lots that do not fit into the Inherit that follows.
type lotsBooked Inherit

func (TakeOver) input()     {}
func (Inherit) input()      {}
func (takeoverOnce) input() {}
func (lotsBooked) input()   {}

// repeatsTakeover reports whether the latest takeover lacks its takeoverOnce record.
func (m *Machine) repeatsTakeover() bool { return m.takeover != 0 && !m.takeoverOnce }

// sequenceRestarted reports whether the logon reply had sequence number 1.
func (l Link) sequenceRestarted() bool { return l.Event != LinkLogout && l.Seq == 1 }

// takeOverOnce applies a takeoverOnce record. A takeover in progress drops the exit levels of an earlier
// ownership, because another node may have closed their positions and opened new ones.
func (m *Machine) takeOverOnce() {
	m.takeoverOnce = true
	if m.takingOver {
		clear(m.brackets)
		clear(m.stops)
		clear(m.stopCancels)
		clear(m.protections)
		clear(m.fallbacks)
		clear(m.hadStop)
		clear(m.takeoverFills)
		m.books.reindex()
	}
}

// noteTakeoverFill notes that r changed the executed quantity of o during a takeover, unless an earlier owner
// may have seen r.
func (m *Machine) noteTakeoverFill(o *order, r *Report, by market.Qty) {
	if by != 0 && m.takeoverOnce && m.replayEnded() && !r.PossDup && !r.PossResend {
		m.takeoverFills[o.Instrument] = sumQty(m.takeoverFills[o.Instrument], by*market.Qty(o.Side.Sign()))
	}
}

// impliesEarlierFills reports whether r, the first report seen for an order, refers to earlier
// executions.
func (r *Report) impliesEarlierFills() bool {
	return r.amends() || r.Cum > 0 && (r.Type != ExecTrade || r.Cum != r.LastQty)
}

// amends reports whether r is a bust or a correction.
func (r *Report) amends() bool { return r.Type == ExecBust || r.Type == ExecCorrect }

// predatesTakeover reports whether r, the first report seen for an order, refers to executions that the
// inherited positions include. An order that still executes is newer, if the takeover could list them all.
func (m *Machine) predatesTakeover(r *Report) bool {
	if !m.takeoverOnce || m.takingOver || !r.impliesEarlierFills() {
		return false
	}
	_, _, _, ours := ParseID(r.ID)
	return r.amends() || ours && (m.opt.NoMassStatus || r.Type != ExecTrade && !r.Status.reportedOpen())
}

// adoptEarlier is like adopt for a report that predates the takeover. Only what r itself changes is booked.
func (m *Machine) adoptEarlier(r *Report) *order {
	o, rest, px := m.adopt(r), r.Cum, cmp.Or(r.Avg, r.LastPx, r.Price)
	if r.amends() && r.ExecRef != "" && r.LastQty > 0 {
		m.addCounted(o, execution{id: r.ExecRef, qty: r.LastQty, px: cmp.Or(r.LastPx, px)})
	}
	if r.Type == ExecTrade || r.Type == ExecCorrect && o.cum > 0 {
		rest -= r.LastQty
	}
	if rest > 0 { // a fill offsets a synthetic execution, as if it were the same
		m.addCounted(o, execution{id: "OLD/" + string(o.ID), qty: rest, px: px, synthetic: r.Type != ExecTrade})
	}
	if r.amends() && r.Leaves == 0 && r.Cum < r.Qty {
		o.w = wCanceled
	}
	return o
}

// inherit books what was taken over, each lot as an order that the venue has filled.
func (m *Machine) inherit(v *Inherit) {
	m.takingOver = false
	clear(m.takeoverFills)
	m.bookAll(v.Lots)
}

func (m *Machine) bookAll(lots []Lot) {
	for _, l := range lots {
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
	m.ids.Set(l.ID, o)
	m.touch(o)
	m.addSynthetic(o, l.Qty, l.Price)
}

// assignedStopPrefix begins the idempotency key that such a stop gets; see bracketStopPrefix.
const assignedStopPrefix = "\xF1INH"

// stopAssigned is the journal record that makes a live order a plain stop of a strategy, or of none.
type stopAssigned struct {
	of        Ref
	strategy  string
	stopPrice market.Price
	tif       market.TIF
}

func (stopAssigned) input() {}

func (m *Machine) assignStop(v *stopAssigned) {
	o := m.find(v.of)
	if o == nil {
		return
	}
	m.touch(o)
	if o.different() {
		m.countForeign(false)
	}
	if o.Type != market.Stop {
		o.Type, o.StopPrice, o.TIF = market.Stop, v.stopPrice, v.tif
	}
	o.Parent = noCause
	if o.Strategy != v.strategy {
		m.dropKeys(o)
		o.Strategy = v.strategy
	}
	o.foreign, o.signed = v.strategy == "", v.strategy == ""
	if o.foreign {
		return
	}
	m.hadStop[o.positionKey()] = true
	if o.first() == nil {
		o.reqs = slices.Insert(o.reqs, 0, request{id: o.ID, kind: kindNew, ev: accepted, qty: o.Qty, px: o.Price})
	}
	if o.cause == noCause {
		sum := sha256.Sum256([]byte(o.ID))
		copy(o.cause[copy(o.cause[:], assignedStopPrefix):], sum[:])
		m.causes.Set(idempotencyKey{o.Strategy, o.cause}, o)
	}
}

// dropKeys removes the idempotency keys of an order that leaves its strategy.
func (m *Machine) dropKeys(o *order) {
	for _, cause := range append(o.replaceCauses, o.cause) {
		if key := (idempotencyKey{o.Strategy, cause}); m.causes.Get(key) == o {
			m.causes.Delete(key)
			m.storeStop(key, guardedStop{})
		}
	}
	o.cause, o.replaceCauses = noCause, nil
}

// isUnassignedStop reports whether o is a stop that a takeover has kept for no strategy.
func (o *order) isUnassignedStop() bool { return o.foreign && o.signed && o.Type == market.Stop }
