package simtest

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

// wake has a node that slept decide first of all, with what it knew when it fell asleep.
func (m *member) wake() {
	f := m.f
	if m.asleep == 0 || f.now < m.asleep {
		return
	}
	m.asleep = 0
	if m.p == nil || f.calm {
		return
	}
	for _, s := range m.p.seats {
		s.place()
	}
	if !m.p.risk.Gatez(m.p.reading(), "").Permission.Valid {
		f.seen["woke without permission"]++
	}
}

// act has one thing happen that one actor of the node does, or the exchange for it.
func (m *member) act() {
	f := m.f
	if len(m.old) > 0 && f.chance(30) {
		m.old[f.rng.IntN(len(m.old))].toVenue()
		return
	}
	p := m.p
	if p == nil {
		return
	}
	if len(p.seats) == 0 {
		p.commit()
		return
	}
	s, linked := p.seats[f.rng.IntN(len(p.seats))], f.now >= m.linkOut
	if !m.awake() {
		if linked {
			s.wire.toVenue()
		}
		return
	}
	did := false
	switch f.rng.IntN(8) {
	case 0:
		did = linked && s.wire.toVenue()
	case 1:
		did = linked && s.wire.toNode()
	case 2:
		did = p.commit()
	case 3, 4:
		if !f.calm {
			s.decide()
			did = true
		}
	default:
	}
	if !did && !s.handle() && !p.commit() && linked && !s.wire.toNode() {
		s.wire.toVenue()
	}
	m.over()
}

// over ends the process if its owner came to the point at which it ends.
func (m *member) over() {
	if m.p != nil && m.p.ends < 0 {
		m.crash()
	}
}

// within does something in which the process may end.
func (p *process) within(do func()) {
	defer func() {
		if r := recover(); r != nil {
			if _, ok := r.(ended); !ok {
				panic(r)
			}
		}
	}()
	do()
}

// hook ends the process within what its owner is doing.
func (p *process) hook(int) {
	if p.ends == 1 {
		p.ends = -1
		panic(ended{})
	}
	if p.ends > 0 {
		p.ends--
	}
}

func (p *process) commit() bool {
	if p.log.Queued() == 0 || p.ends < 0 {
		return false
	}
	if lsn, err := p.log.Commit(); err == nil {
		for _, s := range p.seats {
			s.inbox = append(s.inbox, orders.Durable{LSN: lsn})
		}
	}
	return true
}

// look does what is due by the clocks of the node, and brings its replica up.
func (m *member) look() error {
	f, p := m.f, m.p
	switch {
	case p == nil && f.now >= m.starts:
		return m.start()
	case !m.awake():
		return nil
	}
	if m.linkOut > 0 && f.now >= m.linkOut { // both notice by now; what was written since is partly lost
		m.linkOut = 0
		for _, s := range p.seats {
			s.wire.breaks(f.rng.IntN(4), f.rng.IntN(4))
		}
	}
	if m.talks() {
		p.follow(f.rng.IntN(3))
	}
	if err := p.sit(); err != nil {
		return err
	}
	now := p.reading()
	if now.Mono >= p.renews {
		p.renews = now.Mono + int64(tickEvery)
		p.queue = append(p.queue, risk.Tick{Clocks: risk.Clocks{Reading: now, Boot: now.Mono}})
	}
	tick := now.Mono >= p.ticks
	if tick {
		p.ticks = now.Mono + int64(tickEvery)
	}
	for _, s := range p.seats {
		s.look(now, tick)
	}
	p.hold()
	f.truth.probe(m)
	m.over()
	return nil
}

// follow applies what the log has, but for the newest few entries.
func (p *process) follow(behind int) {
	l := p.m.f.log
	if leads := l.leader == p.m; p.term != l.term || p.leads != leads {
		p.term, p.leads = l.term, leads
		_ = p.risk.Tell(risk.Leading{Term: p.term, Yes: leads}) // kept, whoever hears it
	}
	for ; p.applied < len(l.entries)-behind; p.applied++ {
		e := l.entries[p.applied]
		p.risk.Machine().Apply(uint64(p.applied)+1, e.term, e.cmd)
		p.heard = p.m.f.now
	}
}

// hold gives the holder its messages, and the log what comes of them, one command after the other.
func (p *process) hold() {
	f := p.m.f
	if len(p.pipe) > 0 && f.now >= p.next {
		x := p.pipe[0]
		p.pipe = p.pipe[1:]
		p.next = f.within(4 * time.Millisecond)
		p.queue = append(p.queue, f.log.propose(p.m, x))
	}
	if wait := p.holder.Wait(); wait > 0 && len(p.queue) == 0 {
		p.queue = append(p.queue, risk.Wake{}) // a step early is no harm
	}
	for len(p.queue) > 0 {
		x := p.queue[0]
		p.queue = p.queue[1:]
		asked := false
		switch x.(type) {
		case risk.SetLimit, risk.Reset:
			asked = true
		}
		for _, y := range p.holder.Step(p.reading(), x) {
			p.pipe = append(p.pipe, proposal{y, asked})
		}
	}
}

// tripped has everything withdrawn that a latch closes, ahead of what waits.
func (p *process) tripped(l risk.Latch) {
	p.m.f.tell("%s is tripped: %+v", p.m.name, l)
	for _, s := range p.seats {
		if l.Mode == risk.Closed && l.Scope.Covers(risk.Scope{Account: string(s.account), Strategy: l.Scope.Strategy, Instrument: l.Scope.Instrument}) {
			s.inbox = append([]orders.Message{orders.CancelAll{Scope: scopeOf(l.Scope), Why: "trip"}}, s.inbox...)
		}
	}
	p.m.f.truth.tripped(p.m, l)
}

// scopeOf is what orders know of a scope of risk.
func scopeOf(k risk.Scope) (s orders.Scope) {
	for _, i := range instruments {
		if k.Instrument == i.String() {
			s.Instrument = i
		}
	}
	return s
}

// wrote holds an order that leaves against what the node can know: without an entry of the log for as long as a permission lives it has
// none, whatever its clocks say.
func (p *process) wrote(r sim.Request) {
	f := p.m.f
	f.truth.wrote(r)
	if silent := time.Duration(f.now - p.heard); r.Kind == sim.NewOrder && silent >= permissionLives {
		f.find("%s sends %s, and has heard nothing of the log for %v", p.m.name, r.ClOrdID, silent)
	}
}

var permissionLives = risk.DefaultConfig().Permission.TTL

// decide is a strategy: mostly an order near the market, else other terms of one, or a cancel.
func (s *seat) decide() {
	p := s.p
	f := p.m.f
	if k := f.rng.IntN(10); k < 4 {
		if live := s.orders.Machine().Live(orders.Scope{}); len(live) > 0 {
			of := live[f.rng.IntN(len(live))]
			if k < 2 || len(live) > 10 {
				s.turn(orders.CancelOrder{ID: of.ID, OrderID: of.OrderID})
				return
			}
			p.amends++
			s.turn(orders.ReplaceOrder{
				ID: of.ID, OrderID: of.OrderID, Qty: market.Qty(1+f.rng.IntN(12)) * market.Unit, Decided: p.reading().Mono,
				Cause: risk.Cause{byte(p.amends), byte(p.amends >> 8), byte(p.m.lives), 2},
			})
			return
		}
	}
	s.place()
}

func (s *seat) place() {
	p := s.p
	f, now := p.m.f, p.reading()
	i := f.rng.IntN(len(instruments))
	side := market.Sell
	if f.chance(f.lean) {
		side = market.Buy
	}
	p.causes++
	s.turn(orders.Place{Intent: risk.Intent{
		Cause:    risk.Cause{byte(p.causes), byte(p.causes >> 8), byte(p.m.lives), 1},
		Strategy: strategy, Instrument: instruments[i], Side: side, Type: market.Limit, TIF: market.Day,
		Qty: market.Qty(1+f.rng.IntN(8)) * market.Unit, Price: mids[i] + market.Price(f.rng.IntN(9)-4)*10_000_000,
		Decided: now.Mono, DecidedWall: market.Timestamp(now.Wall),
	}})
}
