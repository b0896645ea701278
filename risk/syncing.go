package risk

import (
	"slices"

	"github.com/failshut/failshut/market"
)

// maxMoves bounds one Sync: with names of ordinary length it stays below the 64 KiB of a command.
const maxMoves = 300

// sync renews, posts and asks: one Sync under way at a time, repeated with the same content under the same number until the replica
// shows it applied, by whichever holder lives: the log may bring what a former one sent, and a permission runs from then.
func (h *Holder) sync(l *ledger) {
	n := l.nodes[h.desk.cfg.Node]
	renew, urgent := int64(h.desk.cfg.Permission.Renew), int64(h.desk.cfg.Escrow.Urgent)
	if sent := &h.desk.machine.sent; sent.command != nil && sent.inc == h.inc && sent.seq > n.seq {
		h.repeat(sent.command, urgent)
		return
	}
	if h.busy["sync"] {
		return // it was repeated and is here by now: behind it the next one would only wait, and its outcome be taken for that of the next
	}
	elapsed := h.now.Mono - h.lastSync
	due := !h.synced || elapsed >= renew-renew/10 || n.term != l.opened // a timer may come a little early
	if !due && h.seen.moved == l.moved && !h.runsShort() {
		return
	}
	if h.synced && h.now.Mono-h.planned < urgent && !h.more && n.term == l.opened {
		h.at(h.planned + urgent) // nothing is planned before it may be sent, so that no plan is lost
		return
	}
	h.planned, h.pressing = h.now.Mono, false
	moves, more := h.moves(l)
	h.more = more
	if !due && !h.pressing && !more {
		h.planAnew() // the rest waits for the renewal
		return
	}
	moves.node, moves.inc, moves.seq, moves.sentTerm, moves.want = h.desk.cfg.Node, h.inc, n.seq+1, h.log.Term(), true
	moves.absolute = true // so that a Reconcile on its way beside it counts nothing twice
	h.giveBack(l, &moves)
	b, err := encodeCommand(header{h.desk.cfg.Node, "sync", h.now.Wall}, &moves)
	if err != nil {
		h.desk.machine.sent = sentSync{}
		clear(h.seen.views) // nothing is given back
		return
	}
	h.desk.machine.sent = sentSync{h.inc, moves.seq, h.now, b, moves.returns}
	h.lastSync, h.synced = h.now.Mono, true
	h.lastTry, h.tried = h.now.Mono, true
	h.send("sync", b)
}

// planAnew has the next Sync look at every account, also at one that has done nothing since.
func (h *Holder) planAnew() {
	for _, p := range h.trades {
		p.fresh = false
	}
}

// repeat sends the Sync under way again, at most once in an interval. While one is with the log there is nothing to look at before
// its outcome.
func (h *Holder) repeat(command []byte, interval int64) {
	switch {
	case h.busy["sync"]:
	case !h.tried || h.now.Mono-h.lastTry >= interval:
		h.tried, h.lastTry = true, h.now.Mono
		h.send("sync", command)
	default:
		h.at(h.lastTry + interval)
	}
}

// runsShort reports whether a gate was refused capacity, or soon will be.
func (h *Holder) runsShort() bool {
	for _, name := range h.desk.accounts {
		if h.desk.gates[name].short.Load() {
			return true
		}
	}
	return false
}

// moves collects what every account that is reconciled in this life posts, asks for and returns. More says that some was left for the next Sync.
func (h *Holder) moves(l *ledger) (s syncUp, more bool) {
	for _, name := range h.desk.accounts {
		g, a := h.desk.gates[name], l.accounts[string(name)]
		if a == nil || a.inc != h.inc || a.matched == "" {
			continue
		}
		turn, short := g.turn.Load(), g.short.Load()
		if p := h.trades[name]; p != nil && p.fresh && p.turn == turn && !short && h.seen.moved == l.moved && (p.due == 0 || h.now.Mono < p.due) {
			continue
		}
		g.short.Store(false)
		p, all, ok := h.planOf(name)
		if !ok {
			g.short.Store(true) // look again
			h.at(h.now.Mono + int64(h.desk.cfg.Escrow.Urgent))
			continue
		}
		h.wanted(g, p)
		before := s.moves()
		full := h.movesOf(l, string(name), p, p.positions(all), &s)
		p.turn, p.fresh = turn, !full
		more = more || full && s.moves() > before
	}
	h.seen.moved = l.moved
	return s, more
}

func (h *Holder) movesOf(l *ledger, name string, p *plan, posted []market.Notional, s *syncUp) (full bool) {
	p.look(l)
	p.due = 0
	if h.journal.Scarce {
		clear(p.want) // nobody is to wait behind an account that will not ask
	}
	mayAsk := l.opened == l.term && l.accounts[name].reconciled == l.opened && len(l.accounts[name].orphans) == 0
	for i, key := range p.keys {
		if s.moves() >= maxMoves {
			return true
		}
		c := p.cells[i]
		part := c.part(name)
		if posted[i] != part.posted {
			s.posts = append(s.posts, move{account: name, scope: key.scope, measure: key.measure, amount: posted[i]})
		}
		if !mayAsk {
			continue
		}
		if ask, pressing := h.askFor(l, key, c, part, p.limits[i], p.use[i], p.want[i]); ask.Sign() > 0 {
			h.pressing = h.pressing || pressing
			s.asks = append(s.asks, move{account: name, scope: key.scope, measure: key.measure, amount: ask})
		} else if c != nil && c.waits == name {
			s.asks = h.withdraw(s.asks, p, i, name)
		} else if c != nil && (key.scope.Account == All || c.over) && p.want[i].IsZero() {
			if back := h.spare(c, part, p.use[i], &p.idle[i]); back.Sign() > 0 {
				h.pressing = h.pressing || !c.short.IsZero()
				s.returns = append(s.returns, move{name, key.scope, key.measure, back, int32(i)})
			}
			p.wait(i, int64(h.desk.cfg.Escrow.ReturnAfter))
		}
		p.want[i] = market.Notional{}
	}
	return false
}

// withdraw says that an account waits for capacity no more, when no order has wanted it for as long as one may wait: an ask of nothing, so that others are served.
func (h *Holder) withdraw(asks []move, p *plan, cell int, name string) []move {
	long := int64(h.desk.cfg.Permission.Renew)
	switch since := &p.idle[cell]; {
	case !p.want[cell].IsZero():
		*since = 0
	case *since == 0:
		*since = h.now.Mono
	case h.now.Mono-*since >= long:
		*since = 0
		h.pressing = true
		return append(asks, move{account: name, scope: p.keys[cell].scope, measure: p.keys[cell].measure})
	}
	p.wait(cell, long)
	return asks
}

func (s *syncUp) moves() int { return len(s.posts) + len(s.asks) + len(s.returns) }

// wait has a cell that lies idle looked at again when it has done so for long enough.
func (p *plan) wait(cell int, long int64) {
	if at := p.idle[cell]; at != 0 && (p.due == 0 || at+long < p.due) {
		p.due = at + long
	}
}

// wanted brings what refused orders would have needed into the plan, once.
func (h *Holder) wanted(g *Gate, p *plan) {
	for i, l := range *g.leaves.Load() {
		if i >= p.leaves {
			return
		}
		long, short := get(&l.out.wantLongNotional), get(&l.out.wantShortNotional)
		if long.IsZero() && short.IsZero() {
			continue
		}
		gross := plus(long, short)
		at := &p.at[i]
		for j, n := range []market.Notional{long, short, gross} {
			for k := 0; k < 9; k += 3 {
				p.want[at[k+j]] = p.want[at[k+j]].Max(n)
			}
		}
		qtys := []market.Notional{amount(market.Qty(l.out.wantLong.Load())), amount(market.Qty(l.out.wantShort.Load()))}
		for j, n := range qtys {
			for k := 9; k < 15; k += 2 {
				p.want[at[k+j]] = p.want[at[k+j]].Max(n)
			}
		}
		if slices.Max([]int{long.Sign(), short.Sign()}) > 0 {
			l.forgetWant(long, short)
		}
	}
}

// forgetWant clears a want that was taken over, unless the gate has put another in its place meanwhile.
func (l *leaf) forgetWant(long, short market.Notional) {
	if get(&l.out.wantLongNotional) == long {
		put(&l.out.wantLongNotional, market.Notional{})
	}
	if get(&l.out.wantShortNotional) == short {
		put(&l.out.wantShortNotional, market.Notional{})
	}
}
