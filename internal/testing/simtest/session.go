package simtest

import (
	"slices"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

// seat is one account at one process: its owner, and the line to the exchange. It is there for as long as the log grants the account to the process.
type seat struct {
	p       *process
	account market.Account
	taken   uint64 // the takeover by which it came; 0: it is at home, and never was elsewhere
	orders  *orders.Desk
	entry   *sim.Gateway
	wire    *wire
	inbox   []orders.Message
	rounds  orders.Rounds
	asks    int64
	dials   int64 // when a logon that had no answer is repeated
}

// seat returns that of an account, nil where the process has none.
func (p *process) seat(a market.Account) *seat {
	if i := slices.IndexFunc(p.seats, func(s *seat) bool { return s.account == a }); i >= 0 {
		return p.seats[i]
	}
	return nil
}

// sit takes up the accounts that the log has granted, and leaves those that it has given away.
func (p *process) sit() error {
	for _, a := range p.risk.Accounts() {
		s := p.seat(a)
		switch taken, granted := p.risk.Granted(a); {
		case granted && s == nil:
			if err := p.begin(a, taken); err != nil {
				return err
			}
		case s != nil && (!granted || s.taken != taken):
			s.leave()
			p.seats = slices.DeleteFunc(p.seats, func(x *seat) bool { return x == s })
		}
	}
	return nil
}

// begin opens an account and logs on.
func (p *process) begin(a market.Account, taken uint64) error {
	f := p.m.f
	s := &seat{p: p, account: a, taken: taken, wire: &wire{venue: f.venue, session: sim.SessionID(a)}}
	s.wire.taken, s.wire.wrote = func() { f.cut(s.wire) }, p.wrote
	gateway := &door{}
	parts := orders.Parts{
		Options: orders.Options{Account: a}, Gate: p.risk.Gate(a), Gateway: gateway, Log: p.log, Records: p.log.Replay(),
		Risk: func(x risk.Message) { _ = p.risk.Tell(x) }, Closed: s.closed, AnswerAfter: 500 * time.Millisecond, QuietAfter: 2 * time.Second,
		ShortQueue: 8, ShortWait: 50 * time.Millisecond, Crash: p.hook, Takeover: taken, Heir: func(market.Instrument) string { return strategy },
		PositionsEvery: positionsEvery,
		Events: orders.Events{
			Fill:    func(orders.Event) { f.seen["fills"]++ },
			Unknown: func(orders.Event) { f.seen["unknowns"]++ },
		},
	}
	if d := f.cfg.Defect.Parts; d != nil {
		d(&parts)
	}
	var err error
	p.within(func() { s.orders, err = orders.Open(parts, p.reading()) })
	if err != nil || p.ends < 0 {
		return err
	}
	next, heir := s.orders.NextIn(string(a)), s.orders.Status().Heir
	s.entry, err = sim.NewGateway(sim.GatewayConfig{
		Port: s.wire, Session: s.wire.session, Node: p.m.name, Venue: "SIM", NextOut: uint64(p.log.Epoch()) << 32, NextIn: next, Reset: heir && next == 1, Shared: taken > 0, Used: p.used[a],
		Now: p.reading, Hand: s.hand,
	})
	gateway.Gateway = s.entry
	if heir {
		f.seen["takeovers"]++
	}
	p.seats = append(p.seats, s)
	s.connect()
	return err
}

// door is order entry that is there once its owner is.
type door struct{ orders.Gateway }

// leave ends the seat. What it wrote and the exchange has not read may be read yet.
func (s *seat) leave() {
	out, _ := s.entry.Counters()
	s.p.used[s.account] = max(s.p.used[s.account], out)
	s.wire.sever()
	s.p.m.old = append(s.p.m.old, s.wire)
}

// cut ends every other connection of a session, as the exchange does when somebody logs on: what it has not read of them it never will.
func (f *fleet) cut(by *wire) {
	for _, m := range f.members {
		m.old = slices.DeleteFunc(m.old, func(w *wire) bool { return w.session == by.session })
		if m.p == nil {
			continue
		}
		if s := m.p.seat(market.Account(by.session)); s != nil && s.wire != by {
			s.wire.out, s.wire.unread = nil, true
		}
	}
}

// turn lets the owner of the account handle one message.
func (s *seat) turn(x orders.Message) {
	if s.p.ends < 0 {
		return
	}
	s.p.within(func() { s.orders.Handle(s.p.reading(), x) })
	if r, ok := x.(orders.Received); ok {
		if k, ok := r.In.(orders.Link); ok && k.Event == orders.LinkLogout {
			s.connect()
		}
	}
}

// connect logs on, where nobody else can have the account by now. What comes of it is heard; a logon that gets lost is repeated.
func (s *seat) connect() {
	s.dials = s.p.m.f.within(time.Second)
	if s.p.risk.MayLogOn(s.account, s.p.reading()) {
		_ = s.entry.Connect()
	}
}

// handle gives the owner the oldest message of its mailbox.
func (s *seat) handle() bool {
	if len(s.inbox) == 0 {
		return false
	}
	x := s.inbox[0]
	s.inbox = s.inbox[1:]
	s.turn(x)
	return true
}

// hand takes what the exchange says.
func (s *seat) hand(in orders.Inbound) error {
	if d := s.p.m.f.cfg.Defect.Ear; d != nil {
		in = d(in)
	}
	s.inbox = append(s.inbox, orders.Received{In: in})
	return nil
}

// look does what is due by the clocks.
func (s *seat) look(now risk.Reading, tick bool) {
	f := s.p.m.f
	if x := s.orders.Machine().Session(); f.now >= s.dials && (x == "down" || x == "recovering") {
		s.connect()
	}
	if tick {
		s.inbox = append(s.inbox, orders.Tick{})
	}
	if now.Mono >= s.asks {
		x, wait := s.rounds.Next(now.Mono, s.orders.Status(), f.rng.Uint64())
		s.asks = now.Mono + int64(min(wait, 250*time.Millisecond))
		if x != nil {
			s.inbox = append(s.inbox, x)
		}
	}
}

// closed is what a node tells its owner to be held CLOSED.
func (s *seat) closed(now risk.Reading) (out []risk.Scope) {
	if mode, _ := s.p.risk.Mode(s.account, now); mode == risk.Closed {
		return []risk.Scope{risk.AccountScope(s.account)}
	}
	for _, l := range s.p.risk.Latches() {
		if l.Mode == risk.Closed {
			out = append(out, l.Scope)
		}
	}
	return out
}
