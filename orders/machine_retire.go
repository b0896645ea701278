package orders

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/internal/util/holdtime"
	"github.com/failshut/failshut/market"
)

// Closed orders are kept for a while to match late reports, and then retired from memory and
// checkpoints. A NewDay record triggers this, so every replay retires the same orders at the same
// point.
//
// Their executions are carried forward into the positions. IDs are issued in order, so keeping the
// highest retired ID is enough to recognize old reports and to prevent reuse.

// carried is a strategy's carried-forward position in one instrument.
type carried struct {
	inventory    market.Inventory // built from the executions in arrival order
	executions   int
	opened       market.Timestamp // see Stock.Opened
	fees         market.Notional  // of the executions in inventory
	bought, sold turnover         // totals of the retired orders
}

// take adds an execution, or changes nothing if it would overflow. lot is the instrument's lot size.
func (s *carried) take(x *executed, lot market.Qty) error {
	before := s.inventory.Qty()
	if err := s.inventory.Take(x.px, x.qty); err != nil {
		return err
	}
	if holdtime.Opens(before, s.inventory.Qty(), lot) {
		s.opened = x.time
	}
	s.executions++
	s.fees = addFee(s.fees, x.fee)
	return nil
}

func (s *carried) stock(i market.Instrument) Stock { return Stock{i, s.inventory, s.fees, s.opened} }

// lotSizes is the type of Options.Lot.
type lotSizes func(market.Instrument) market.Qty

func (f lotSizes) of(i market.Instrument) market.Qty {
	if f == nil {
		return 0
	}
	return f(i)
}

// idRank orders the client order IDs of one group.
type idRank struct {
	epoch uint32
	seq   uint64
}

func (n idRank) compare(other idRank) int {
	return cmp.Or(cmp.Compare(n.epoch, other.epoch), cmp.Compare(n.seq, other.seq))
}

// retire removes the orders that have been closed for at least keep. Each call ages an order by at
// most one day, because a longer gap may be a clock correction.
func (m *Machine) retire(last, now int64, keep time.Duration) {
	leap := max(0, now-last-int64(longestDay))
	age := func(over int64) int64 {
		switch {
		case over == 0 || over > now: // it ended or was renewed since the last day began, or the clock was set back
			return now
		case last > 0:
			return over + leap
		}
		return over
	}
	old := func(over int64) bool { return now-over >= int64(keep) }
	mayLeave := func(o *order) bool { return o.settled() && !m.inOpenBlock(o) && !m.inBracket(o) && !m.isGuarded(o) }
	leaving := 0
	for _, o := range m.orders {
		if !o.toldClosed || o.phantom {
			continue
		}
		o.over = age(o.over)
		o.leaving = old(o.over) && mayLeave(o)
		if o.leaving {
			leaving++
		}
	}
	c := carry{positions: cyclemap.New[positionKey, carriedPosition](min(leaving, len(m.carried)))}
	for _, o := range m.orders {
		if o.leaving {
			c.include(o)
		}
	}
	m.archive.age(age)
	due := func(p *page) bool { return slices.ContainsFunc(p.overs, old) }
	leaves := func(o *order) bool { return o.leaving || o.packed && old(o.over) && mayLeave(o) }
	for o := range m.among(nil, due) {
		if leaves(o) {
			c.include(o)
		}
	}
	if c.orders > 0 {
		m.remove(&c, due, leaves)
	}
}

// remove drops the orders for which leaves is true, and carries forward the executions that c
// selects. Packed orders that leave are in the due pages.
func (m *Machine) remove(c *carry, due func(*page) bool, leaves func(*order) bool) {
	ordinary := make([]*order, 0, c.orders)
	for _, o := range m.orders {
		if o.leaving || len(o.execs) > 0 && o.execs[0].nth <= c.newest {
			ordinary = append(ordinary, o)
		}
	}
	affected := func(p *page) bool { return due(p) || p.firstExec <= c.newest }
	m.carryForward(c, m.among(ordinary, affected))
	var last market.ClOrdID // the highest retired ID that is not in m.spent yet
	m.update(ordinary, affected, func(o *order) {
		p := c.positions.Of(o.positionKey())
		if p.broken {
			o.leaving = false
			return
		}
		for i := range o.execs {
			o.execs[i].stocked = o.execs[i].stocked || o.execs[i].nth <= p.last
		}
		o.leaving = leaves(o)
		if !o.leaving {
			return
		}
		for i := range o.reqs {
			id := o.reqs[i].id
			if last != "" && (id[:groupLen] != last[:groupLen] || id < last) {
				m.spend(last)
			}
			last = id
		}
		m.leave(o, p.to)
	})
	m.spend(last)
	m.orders = withoutLeaving(m.orders)
	listed := m.listsOrders && slices.ContainsFunc(m.live, func(o *order) bool { return o.leaving && o.inBook })
	m.live = withoutLeaving(m.live) // do not wait for the next sweep
	if listed {
		m.books.index()
	}
	m.retired = m.watched
}

// withoutLeaving removes the orders that are leaving, in place. It runs daily over all retained
// orders, where slices.DeleteFunc would make a call for each.
func withoutLeaving(orders []*order) []*order {
	left := orders[:0]
	for _, o := range orders {
		if !o.leaving {
			left = append(left, o)
		}
	}
	clear(orders[len(left):])
	return left
}

// longestDay is the length of the day on which daylight saving time ends.
const longestDay = 25 * time.Hour

// inOpenBlock reports whether one of o's IDs is in an open reserved block. Retiring o would make
// crash recovery treat that ID as UNKNOWN.
func (m *Machine) inOpenBlock(o *order) bool {
	return len(m.blocks) > 0 && slices.ContainsFunc(o.reqs, func(q request) bool {
		group, epoch, seq, _ := ParseID(q.id)
		return slices.ContainsFunc(m.blocks, func(b block) bool { return b.group == group && b.epoch == epoch && b.from <= seq && seq <= b.to })
	})
}

// settled reports whether a closed order is safe to retire. The venue must have confirmed its end,
// unless it was never sent, and all its IDs must be ours so that late reports are recognized.
func (o *order) settled() bool {
	if o.foreign && !o.recovered || o.why == ReasonAbsent || o.why == ReasonOperator || len(o.parked) > 0 {
		return false
	}
	group, _, _, _ := ParseID(o.ID)
	return group != "" && !slices.ContainsFunc(o.reqs, func(q request) bool {
		if q.id == o.ID {
			return false
		}
		of, _, _, _ := ParseID(q.id)
		return of != group
	})
}

// spend extends the retired range to id.
func (m *Machine) spend(id market.ClOrdID) {
	group, epoch, seq, _ := ParseID(id)
	if n := (idRank{epoch, seq}); n.compare(m.spent[group]) > 0 {
		m.spent[group], m.lastSpent = n, id
	}
}

// leave adds the turnover of an order that is being retired to its position s, which it looks up if
// s is nil.
func (m *Machine) leave(o *order, s *carried) {
	if !o.packed {
		m.unregister(o)
	}
	if o.cum == 0 {
		return
	}
	if s == nil {
		s = m.carried[o.positionKey()]
	}
	s.turned(o.Side).count(o, 1)
	s.net()
}

// net offsets purchases against sales, at their average prices, before the totals can overflow.
func (s *carried) net() {
	const most = math.MaxInt64 / 4
	if both := min(s.bought.qty, s.sold.qty); max(s.bought.qty, s.sold.qty) > most {
		s.bought.less(both)
		s.sold.less(both)
	}
}

func (t *turnover) less(qty market.Qty) {
	if t.qty == 0 {
		return
	}
	avg := t.cost.div(t.qty)
	t.qty -= qty
	t.cost = product{}
	t.cost.add(t.qty, avg)
}

// taken reports whether id belongs to a current or retired order.
func (m *Machine) taken(id market.ClOrdID) bool { return m.byID(id) != nil || m.isSpent(id) }

// isSpent reports whether id is in the retired range. IDs in open reserved blocks are excluded,
// because they may still be used.
func (m *Machine) isSpent(id market.ClOrdID) bool {
	if len(m.spent) == 0 || m.partial {
		return false
	}
	if last := m.lastSpent; len(last) == idLen && len(id) == idLen && id[:groupLen] == last[:groupLen] && id > last {
		return false // the IDs of a group sort as text
	}
	group, epoch, seq, ok := ParseID(id)
	last, known := m.spent[group]
	return ok && known && (idRank{epoch, seq}).compare(last) <= 0 &&
		!slices.ContainsFunc(m.blocks, func(b block) bool {
			return b.group == group && b.epoch == epoch && b.from <= seq && seq <= b.to
		})
}

// reportOnRetired flags a report for a retired order without booking it. If the report shows the
// order as working, a mass status is requested.
func (m *Machine) reportOnRetired(r *Report) {
	f := FlagLate
	if r.Type == ExecCorrect || r.Type == ExecBust {
		f = FlagUnknownRef
	}
	m.flag(f, nil, r.ID)
	if r.Status.reportedOpen() && m.replayEnded() && !m.listing {
		m.startList()
	}
}

// answerOnRetired handles a status reply for a retired order. If the order is working, it becomes a
// foreign order. Its executed quantity was already counted, so that moves from the carried-forward
// position into a synthetic fill.
func (m *Machine) answerOnRetired(r *Report) *order {
	if !m.replayEnded() || !r.Status.reportedOpen() {
		if m.listing {
			m.answers++
		}
		return nil
	}
	o := m.adopt(r)
	if r.Cum > 0 {
		m.addCounted(o, execution{id: "OLD/" + string(o.ID), qty: r.Cum, px: cmp.Or(r.Avg, r.Price), synthetic: true})
	}
	return o
}

// addCounted gives o an execution that the account's position already includes, by taking it out of the
// carried-forward position.
func (m *Machine) addCounted(o *order, e execution) {
	m.executed++
	e.nth, e.day = m.executed, m.day
	o.execs, o.cum, o.edited = append(o.execs, e), sumQty(o.cum, e.qty), m.watched
	if e.synthetic {
		o.synthetic += e.qty
	}
	o.cost.add(e.qty, e.px)
	s := m.carriedOf(o.positionKey())
	s.remove(o, &e)
	t := s.turned(o.Side)
	t.qty = sumQty(t.qty, -e.qty)
	t.cost.add(-e.qty, e.px)
}

// carry selects the executions to carry forward: those of retiring orders and, because cost depends
// on execution order, the earlier ones of the same positions.
type carry struct {
	positions cyclemap.Map[positionKey, carriedPosition]
	newest    uint64 // arrival number of the last execution in any position
	orders    int    // number of retiring orders
}

type carriedPosition struct {
	last   uint64   // arrival number of the last execution to carry forward
	to     *carried // nil until one has been
	before *carried // a copy of to, if there are several to carry forward
	lot    market.Qty
	broken bool // it would overflow, so it is unchanged and its orders are not retired
}

func (c *carry) include(o *order) {
	c.orders++
	for i := range o.execs {
		p, nth := c.positions.Of(o.positionKey()), o.execs[i].nth
		p.last, c.newest = max(p.last, nth), max(c.newest, nth)
	}
}

// carryForward adds the executions that c selects to the carried-forward positions.
func (m *Machine) carryForward(c *carry, orders iter.Seq[*order]) {
	type selected struct {
		in *carriedPosition
		executed
	}
	all := make([]selected, 0, c.orders)
	for o := range orders {
		p := c.positions.Of(o.positionKey())
		for i := range o.execs {
			e := &o.execs[i]
			if !e.listed() || e.nth > p.last {
				continue
			}
			if p.to == nil {
				p.to = m.carriedOf(o.positionKey())
				p.lot = lotSizes(m.opt.Lot).of(o.Instrument)
			} else if p.before == nil {
				p.before = new(*p.to)
			}
			all = append(all, selected{p, o.executed(e, o.positionKey())})
		}
	}
	slices.SortFunc(all, func(a, b selected) int { return cmp.Compare(a.nth, b.nth) })
	for i := range all {
		p := all[i].in
		if p.broken || p.to.take(&all[i].executed, p.lot) == nil {
			continue
		}
		p.broken = true
		if p.before != nil {
			*p.to = *p.before
		}
	}
}

func (m *Machine) carriedOf(key positionKey) *carried {
	s := m.carried[key]
	if s == nil {
		s = &carried{}
		m.carried[key] = s
	}
	return s
}

func (o *order) positionKey() positionKey { return positionKey{o.Strategy, o.Instrument} }

func (s *carried) turned(side market.Side) *turnover {
	if side == market.Sell {
		return &s.sold
	}
	return &s.bought
}

// remove takes an execution out of the carried-forward position.
func (s *carried) remove(o *order, e *execution) {
	_ = s.inventory.Take(e.px, -e.qty*market.Qty(o.Side.Sign())) // overflow affects only the cost; quantities are tracked separately
	s.executions--
	s.fees = subFee(s.fees, e.fee)
}

// uncarry removes an execution from the carried-forward position before it is amended.
func (m *Machine) uncarry(o *order, e *execution) {
	if e.stocked && !e.gone && e.qty != 0 {
		m.carried[o.positionKey()].remove(o, e)
	}
	e.stocked = false
}
