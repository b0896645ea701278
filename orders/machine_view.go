package orders

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"maps"
	"slices"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// OrderState is a copy of one order at one moment. Quantities and prices are
// in 1e-9 units.
type OrderState struct {
	New                 // the original terms
	Cause    risk.Cause // idempotency key
	OrderID  string     // the venue's id
	Foreign  bool       // discovered at the venue, with no journalled request
	Status   Status
	Total    market.Qty     // current total quantity
	Limit    market.Price   // current limit price
	Trigger  market.Price   // current stop price
	Cum      market.Qty     // executed quantity, net of busts
	Leaves   market.Qty     // what is still working
	Avg      market.Price   // average price of the live executions
	Held     market.Qty     // worst-case quantity that could still execute
	InForce  market.ClOrdID // last client order ID that the venue accepted
	Next     market.ClOrdID // OrigClOrdID of the next request
	Pending  []PendingRequest
	Closing  bool
	Closed   bool
	Reason   Reason
	DayQty   market.Qty
	DayCum   market.Qty
	Doubts   []string
	Executed []Executed
}

// PendingRequest describes an order request that the venue has not yet accepted or rejected.
type PendingRequest struct {
	Kind     byte // 'N' (new), 'C' (cancel) or 'R' (replace)
	ID       market.ClOrdID
	Evidence string // journalled, sent, acked or unknown
}

// Executed is an execution that has not been busted.
type Executed struct {
	ID    string
	Qty   market.Qty
	Price market.Price
	Fee   market.Notional
	Day   int32
	// Synthetic marks a fill inferred from a status reply or entered by an operator.
	Synthetic bool
}

// Order returns the state of the order that r names.
func (m *Machine) Order(r Ref) (OrderState, bool) {
	o := m.find(r)
	if o == nil {
		return OrderState{}, false
	}
	return m.copyOf(o), true
}

// Orders yields every order in creation order. It omits the placeholder entries for orders that may
// have been sent just before a crash; see [Machine.Reserved].
func (m *Machine) Orders() iter.Seq[OrderState] {
	return func(yield func(OrderState) bool) {
		for o := range m.each(everyPage) {
			if !o.phantom && !yield(m.copyOf(o)) {
				return
			}
		}
	}
}

// idempotencyKey identifies a request. A Cause is unique only within its strategy.
type idempotencyKey struct {
	strategy string
	cause    risk.Cause
}

// ByCause returns the order that the strategy placed or replaced with the idempotency key c.
func (m *Machine) ByCause(strategy string, c risk.Cause) (market.ClOrdID, bool) {
	o := m.byCause(idempotencyKey{strategy, c})
	if o == nil || c == (risk.Cause{}) {
		return "", false
	}
	return o.ID, true
}

// Position returns the signed sum of the executions in i.
func (m *Machine) Position(i market.Instrument) market.Qty { return m.pos[i] }

// Positions returns every position that is not 0, by instrument.
func (m *Machine) Positions() []Position { return sortedPositions(m.pos) }

func sortedPositions(held map[market.Instrument]market.Qty) []Position {
	var out []Position
	for i, q := range held {
		if q != 0 {
			out = append(out, Position{Instrument: i, Qty: q})
		}
	}
	slices.SortFunc(out, func(a, b Position) int { return a.Instrument.Compare(b.Instrument) })
	return out
}

// PositionsOf returns the positions of one strategy, by instrument.
//
// Deprecated: Use the positions of a [Blotter].
func (m *Machine) PositionsOf(strategy string) []Position {
	var out []Position
	for _, h := range m.holdings() {
		if q := h.bought.qty - h.sold.qty; q != 0 && h.strategy == strategy {
			out = append(out, Position{Instrument: h.instrument, Qty: q})
		}
	}
	slices.SortFunc(out, func(a, b Position) int { return a.Instrument.Compare(b.Instrument) })
	return out
}

// Stock is a carried-forward position in one instrument: the total of older executions that are no
// longer stored individually.
type Stock struct {
	Instrument market.Instrument
	Inventory  market.Inventory
	Fees       market.Notional
	// Opened is the time of the latest execution that opened or reversed the position, or 0 if that
	// is unknown. A flat position keeps it.
	Opened market.Timestamp
}

// StocksOf returns a strategy's carried-forward positions, sorted by instrument. Each is the total
// of older executions that are no longer stored individually.
func (m *Machine) StocksOf(strategy string) []Stock {
	var out []Stock
	for key, s := range m.carried {
		if key.strategy == strategy {
			out = append(out, s.stock(key.instrument))
		}
	}
	slices.SortFunc(out, func(a, b Stock) int { return a.Instrument.Compare(b.Instrument) })
	return out
}

// Execution is a strategy's fill after any corrections. Qty is positive for a buy and negative for
// a sell.
type Execution struct {
	Order      market.ClOrdID
	Exec       string // Event.Exec of the original fill
	Instrument market.Instrument
	Qty        market.Qty
	Price      market.Price
	Fee        market.Notional
	Time       market.Timestamp // Event.Time of the original fill
}

// ExecutionsOf returns a strategy's executions in arrival order, except those that were busted or
// are included in the carried-forward positions of [Machine.StocksOf].
func (m *Machine) ExecutionsOf(strategy string) []Execution {
	type numbered struct {
		Execution
		nth uint64
	}
	var all []numbered
	for o := range m.each(hasExecutions) {
		if o.Strategy != strategy {
			continue
		}
		for i := range o.execs {
			if e := &o.execs[i]; e.listed() {
				qty := e.qty * market.Qty(o.Side.Sign())
				all = append(all, numbered{Execution{o.ID, e.id, o.Instrument, qty, e.px, e.fee, e.time}, e.nth})
			}
		}
	}
	slices.SortFunc(all, func(a, b numbered) int { return cmp.Compare(a.nth, b.nth) })
	out := make([]Execution, len(all))
	for i := range all {
		out[i] = all[i].Execution
	}
	return out
}

// Differences returns the text of each open reconciliation break that puts the journal in doubt. An
// order that was placed outside Failshut does not.
func (m *Machine) Differences() []string {
	var out []string
	for _, d := range m.differing(func(o *order) bool { return o.different() && !o.isManual() }) {
		out = append(out, d.Text)
	}
	return out
}

// Asked records that the status of order r was requested from the venue at monotonic time now.
// [Machine.SilentSince] treats this like a venue message about the order.
func (m *Machine) Asked(r Ref, now int64) {
	if o := m.find(r); o != nil {
		o.heard = now
	}
}

// Position is the signed quantity of one instrument.
type Position struct {
	Instrument market.Instrument
	Qty        market.Qty
}

// Unknown returns the number of orders whose state at the venue is unknown.
func (m *Machine) Unknown() int { return m.unknowns }

// Session returns the state of the venue session: "down", "recovering", "reconciling" or "open".
func (m *Machine) Session() string { return sessionNames[m.session] }

// Accepts reports whether the session is open for new orders.
func (m *Machine) Accepts() bool { return m.session == sessionOpen }

func (m *Machine) copyOf(o *order) OrderState { return o.state(m.day, nil) }

// state returns a copy of o on the given trading day. It appends the executions to room.
func (o *order) state(day int32, room []Executed) OrderState {
	held, _ := o.held()
	s := OrderState{
		New: o.New, Cause: o.cause, OrderID: o.oid, Foreign: o.foreign, Status: o.status(), Total: o.qty, Limit: o.px,
		Cum: o.cum, Leaves: o.leaves(), Avg: o.avg(), Held: held, InForce: o.inForce(), Next: o.next(),
		Closed: o.closed(), Reason: o.why, Trigger: o.stopPrice(false), DayCum: o.today(day),
	}
	s.Closing = o.closing && !s.Closed
	s.DayQty = o.qty - (o.cum - s.DayCum)
	for i := range o.reqs {
		if q := &o.reqs[i]; q.ev.open() {
			s.Pending = append(s.Pending, PendingRequest{Kind: " NCR"[q.kind], ID: q.id, Evidence: evidenceNames[q.ev]})
		}
	}
	for i, name := range doubtNames {
		if o.doubts&(1<<i) != 0 {
			s.Doubts = append(s.Doubts, name)
		}
	}
	for i := range o.execs {
		if e := &o.execs[i]; !e.gone {
			room = append(room, Executed{ID: e.id, Qty: e.qty, Price: e.px, Fee: e.fee, Day: e.day, Synthetic: e.synthetic})
			s.Executed = room
		}
	}
	return s
}

// Digest returns a hash of the order state, for checking that a journal replay reproduces it. It
// covers quantities, executions, IDs, final states and positions. It omits the progress of pending
// requests and UNKNOWN status, which a restart changes.
func (m *Machine) Digest() [32]byte { return m.digest(everyPage) }

// digest is like Digest, but omits the packed orders that are not selected.
func (m *Machine) digest(selected func(*page) bool) [32]byte {
	h := sha256.New()
	var b digestInput
	for o := range m.each(selected) {
		if !o.phantom {
			b = b[:0]
			b.order(o)
			h.Write(b)
		}
	}
	b = b[:0]
	for _, p := range m.Positions() {
		b.text(p.Instrument.String())
		b.numbers(int64(p.Qty))
	}
	for _, k := range slices.SortedFunc(maps.Keys(m.carried), positionKey.compare) {
		b.text(k.strategy)
		b.text(k.instrument.String())
		b, _ = m.carried[k].inventory.AppendBinary(b)
		b.fee(m.carried[k].fees)
	}
	h.Write(b)
	return [32]byte(h.Sum(nil))
}

// digestInput collects the bytes to hash. Checkpoints store the hash, so they must not change.
type digestInput []byte

func (b *digestInput) order(o *order) {
	b.text(string(o.ID))
	b.text(o.oid)
	b.text(o.Instrument.String())
	b.numbers(int64(o.Side), int64(o.TIF), int64(o.qty), int64(o.px), int64(o.cum), int64(o.greatest))
	end := int64(0)
	if o.ended() {
		end = int64(o.w)
		b.text(string(o.why))
	}
	b.numbers(end)
	for i := range o.reqs {
		b.text(string(o.reqs[i].id))
	}
	for i := range o.execs {
		if e := &o.execs[i]; !e.gone {
			b.text(e.id)
			b.numbers(int64(e.qty), int64(e.px), int64(e.day))
			b.fee(e.fee)
		}
	}
}

// fee skips a fee of 0, so that checkpoints written without fees keep their digests.
func (b *digestInput) fee(fee market.Notional) {
	if !fee.IsZero() {
		b.text(fee.String())
	}
}

func (b *digestInput) text(s string) {
	b.numbers(int64(len(s)))
	*b = append(*b, s...)
}

func (b *digestInput) numbers(all ...int64) {
	for _, v := range all {
		*b = binary.LittleEndian.AppendUint64(*b, uint64(v))
	}
}
