package simtest

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

// wake resumes a paused node and makes it place orders immediately, while its state is still stale.
func (m *member) wake() {
	f := m.f
	if m.asleep == 0 || f.now < m.asleep {
		return
	}
	m.asleep = 0
	if m.p == nil || f.calm {
		return
	}
	for _, s := range m.p.sessions {
		s.place()
	}
	if !m.p.risk.Gatez(m.p.reading(), "").Permission.Valid {
		f.seen["woke without permission"]++
	}
}

// act performs one random action of the node, or delivers one of its messages to the exchange.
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
	if len(p.sessions) == 0 {
		p.commit()
		return
	}
	s, linked := p.sessions[f.rng.IntN(len(p.sessions))], f.now >= m.linkOut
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
	m.finishCrash()
}

// finishCrash kills the process if the order manager reached its crash hook.
func (m *member) finishCrash() {
	if m.p != nil && m.p.ends < 0 {
		m.crash()
	}
}

// catchCrash runs do and recovers from a simulated crash.
func (p *process) catchCrash(do func()) {
	defer func() {
		if r := recover(); r != nil {
			if _, ok := r.(crashPanic); !ok {
				panic(r)
			}
		}
	}()
	do()
}

// hook counts down to a crash inside the order manager.
func (p *process) hook(int) {
	if p.ends == 1 {
		p.ends = -1
		panic(crashPanic{})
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
		for _, s := range p.sessions {
			s.inbox = append(s.inbox, orders.Durable{LSN: lsn})
		}
	}
	return true
}

// runTimers applies new log entries and runs the node's periodic work.
func (m *member) runTimers() error {
	f, p := m.f, m.p
	switch {
	case p == nil && f.now >= m.starts:
		return m.start()
	case !m.awake():
		return nil
	}
	if m.linkOut > 0 && f.now >= m.linkOut { // the outage ends with a disconnect that loses some messages
		m.linkOut = 0
		for _, s := range p.sessions {
			s.wire.disconnect(f.rng.IntN(4), f.rng.IntN(4))
		}
	}
	if m.connected() {
		p.follow(f.rng.IntN(3))
	}
	if err := p.syncSessions(); err != nil {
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
	for _, s := range p.sessions {
		s.runTimers(now, tick)
	}
	p.runHolder()
	f.oracle.probe(m)
	m.finishCrash()
	return nil
}

// follow applies the log, leaving the replica the given number of entries behind.
func (p *process) follow(behind int) {
	l := p.m.f.log
	if leads := l.leader == p.m; p.term != l.term || p.leads != leads {
		p.term, p.leads = l.term, leads
		_ = p.risk.Tell(risk.Leading{Term: p.term, Yes: leads}) // the engine retains the message
	}
	for ; p.applied < len(l.entries)-behind; p.applied++ {
		e := l.entries[p.applied]
		p.risk.Machine().Apply(uint64(p.applied)+1, e.term, e.cmd)
		p.heard = p.m.f.now
	}
}

// runHolder submits the next queued proposal and delivers messages to the lease holder.
func (p *process) runHolder() {
	f := p.m.f
	if len(p.pipe) > 0 && f.now >= p.next {
		x := p.pipe[0]
		p.pipe = p.pipe[1:]
		p.next = f.within(4 * time.Millisecond)
		p.queue = append(p.queue, f.log.propose(p.m, x))
	}
	if wait := p.holder.Wait(); wait > 0 && len(p.queue) == 0 {
		p.queue = append(p.queue, risk.Wake{}) // waking early is harmless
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

// tripped puts a cancel-all at the front of the queue of each account that the latch closes.
func (p *process) tripped(l risk.Latch) {
	p.m.f.trace("%s is tripped: %+v", p.m.name, l)
	for _, s := range p.sessions {
		if l.Mode == risk.Closed && l.Scope.Covers(risk.Scope{Account: string(s.account), Strategy: l.Scope.Strategy, Instrument: l.Scope.Instrument}) {
			s.inbox = append([]orders.Message{orders.CancelAll{Scope: scopeOf(l.Scope), Why: "trip"}}, s.inbox...)
		}
	}
	p.m.f.oracle.tripped(p.m, l)
}

// scopeOf converts a risk scope to an order scope.
func scopeOf(k risk.Scope) (s orders.Scope) {
	for _, i := range instruments {
		if k.Instrument == i.String() {
			s.Instrument = i
		}
	}
	return s
}

// wrote checks an outgoing order. A node that has applied no log entry for a whole lease period
// cannot hold a valid trading lease, whatever its clocks show.
func (p *process) wrote(r sim.Request) {
	f := p.m.f
	f.oracle.wrote(r)
	if silent := time.Duration(f.now - p.heard); r.Kind == sim.NewOrder && silent >= permissionLives {
		f.find("%s sent %s without having applied a log entry for %v", p.m.name, r.ClOrdID, silent)
	}
}

var permissionLives = risk.DefaultConfig().Permission.TTL

// decide acts as a strategy: it usually places an order, and sometimes replaces or cancels one.
func (s *accountSession) decide() {
	p := s.p
	f := p.m.f
	if k := f.rng.IntN(10); k < 4 {
		if live := s.orders.Machine().Live(orders.Scope{}); len(live) > 0 {
			of := live[f.rng.IntN(len(live))]
			if k < 2 || len(live) > 10 {
				s.dispatch(orders.CancelOrder{ID: of.ID, OrderID: of.OrderID})
				return
			}
			p.amends++
			s.dispatch(orders.ReplaceOrder{
				ID: of.ID, OrderID: of.OrderID, Qty: market.Qty(1+f.rng.IntN(12)) * market.Unit, Decided: p.reading().Mono,
				Cause: risk.Cause{byte(p.amends), byte(p.amends >> 8), byte(p.m.lives), 2},
			})
			return
		}
	}
	s.place()
}

func (s *accountSession) place() {
	p := s.p
	f, now := p.m.f, p.reading()
	i := f.rng.IntN(len(instruments))
	side := market.Sell
	if f.chance(f.lean) {
		side = market.Buy
	}
	p.causes++
	s.dispatch(orders.Place{Intent: risk.Intent{
		Cause:    risk.Cause{byte(p.causes), byte(p.causes >> 8), byte(p.m.lives), 1},
		Strategy: strategy, Instrument: instruments[i], Side: side, Type: market.Limit, TIF: market.Day,
		Qty: market.Qty(1+f.rng.IntN(8)) * market.Unit, Price: mids[i] + market.Price(f.rng.IntN(9)-4)*10_000_000,
		Decided: now.Mono, DecidedWall: market.Timestamp(now.Wall),
	}})
}
