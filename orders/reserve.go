package orders

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// In horizon mode a crash can lose the record of an order that reached the venue. IDs are therefore
// reserved in blocks, each durable before its first use. After a restart, every reserved ID without
// a record is UNKNOWN and is looked up before trading resumes. The size of such orders is not
// known, so the risk engine keeps the previous run's whole capacity charged until then.

// Reserve is a journal record that sets aside the client order IDs From through To, so that orders
// sent with them can be looked up at the venue after a crash. A later record with Done set ends the
// reservation. Every order that used one of the IDs appears in the journal before that record.
type Reserve struct {
	From, To market.ClOrdID
	Done     bool
}

func (Reserve) input() {}

// block is an open range of reserved IDs.
type block struct {
	group    string
	epoch    uint32
	from, to uint64 // both included
}

// maxBlock is the largest block size. A crash leaves at most two blocks to look up.
const maxBlock = 1 << 16

// blockOf parses r. ok is false if the range is invalid.
func blockOf(r Reserve) (b block, ok bool) {
	group, epoch, from, okFrom := ParseID(r.From)
	groupTo, epochTo, to, okTo := ParseID(r.To)
	ok = okFrom && okTo && group == groupTo && epoch == epochTo && from <= to && to-from < maxBlock
	return block{group: group, epoch: epoch, from: from, to: to}, ok
}

func (m *Machine) reserve(r Reserve) {
	b, ok := blockOf(r)
	switch at := slices.Index(m.blocks, b); {
	case !ok:
	case r.Done && at >= 0:
		m.blocks = slices.Delete(m.blocks, at, at+1)
	case !r.Done && at < 0:
		m.blocks = append(m.blocks, b)
	}
}

// addPlaceholders creates a placeholder for each ID of an earlier epoch or owner that was reserved but has
// no record. The current epoch loses no records, because a restarted manager waits for them.
func (m *Machine) addPlaceholders() {
	m.blocks = slices.DeleteFunc(m.blocks, func(b block) bool {
		if b.epoch == m.epoch && !m.copied {
			return false
		}
		for seq := b.from; seq <= b.to; seq++ {
			id, err := MakeID(b.group, b.epoch, seq)
			if err == nil && m.byID(id) == nil {
				m.phantom(id)
			}
		}
		return true
	})
}

// phantom creates an UNKNOWN placeholder order for id. It emits no events and reserves no exposure
// until the venue confirms that it exists.
func (m *Machine) phantom(id market.ClOrdID) {
	o := &order{New: New{ID: id, Account: m.opt.Account}, w: wSent, round: m.round, phantom: true}
	o.reqs = append(o.reqs, request{id: id, kind: kindNew, ev: unknown})
	m.add(o)
	m.ids.set(id, o)
	m.phantoms++
	m.sought++
	m.touch(o)
}

// recover turns a placeholder into a foreign order with the terms in r, to be cancelled. It returns
// false if r lacks an instrument or side, or is a duplicate-ID reject.
func (m *Machine) recover(o *order, r *Report) bool {
	dup := r.Type == ExecRejected && (r.Status != StatusRejected || r.Reason == ReasonDuplicateID)
	if dup || !r.Instrument.Valid() || !r.Side.Valid() {
		return false
	}
	o.Instrument, o.Side, o.Type, o.TIF = r.Instrument, r.Side, market.Limit, market.GTC
	o.Qty, o.Price, o.qty, o.px, o.paper = r.Qty, r.Price, r.Qty, r.Price, r.Paper
	o.Short = r.Short
	o.phantom, o.foreign, o.recovered = false, true, true
	if r.OrderID != "" && o.oid == "" {
		m.setOrderID(o, r.OrderID)
	}
	m.phantoms--
	if !o.toldClosed {
		m.sought--
	}
	o.toldClosed = false
	if !o.listed {
		o.listed = true
		m.live = append(m.live, o)
	}
	m.addDifference(o)
	if o.toldUnknown {
		m.unknown[market.Instrument{}]--
		m.unknown[o.Instrument]++
	}
	m.flag(FlagForeignOrder, o, r.ID)
	if o.toldUnknown {
		m.event(EventUnknown, o)
	}
	return true
}

// seek adjusts the count of placeholders that are being looked up.
func (m *Machine) seek(again bool) {
	if again {
		m.sought++
		return
	}
	m.sought--
}

// forget drops the placeholders once all are known to be unused. A later report for one creates a
// foreign order.
func (m *Machine) forget() {
	if m.phantoms == 0 || m.sought > 0 {
		return
	}
	m.sweep()
	m.orders = slices.DeleteFunc(m.orders, func(o *order) bool {
		if o.phantom {
			m.ids.drop(o.ID)
		}
		return o.phantom
	})
	m.phantoms = 0
}

// Reserved returns the number of client order IDs that may have been used just before a crash and
// are still being looked up at the venue. The count from [Machine.Unknown] includes them.
func (m *Machine) Reserved() int { return m.sought }
