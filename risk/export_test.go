package risk

import "github.com/failshut/failshut/market"

// Sums shows what a gate has charged: the account's worst cases, its live value and its live orders.
func (g *Gate) Sums() (long, short, live market.Notional, open int64) {
	return g.total.long.cost, g.total.short.cost, g.live, g.open
}

// BookSums shows the worst quantities of one leaf and of the account in its instrument.
func (g *Gate) BookSums(strategy string, i market.Instrument) (leafLong, leafShort, long, short market.Qty) {
	l := g.find(strategy, i)
	s := &l.line.sum
	return l.now.long.qty, l.now.short.qty, s.long.qty, s.short.qty
}

// Standing returns a reader of what a gate publishes of one leaf: its position and its live buys at one moment, or false when the
// gate was inside a call.
func (g *Gate) Standing(strategy string, i market.Instrument) func() (pos, buys market.Qty, ok bool) {
	l := g.find(strategy, i)
	return func() (pos, buys market.Qty, ok bool) {
		all, ok := g.snapshotLeaves()
		for _, s := range all {
			if s.leaf == l {
				return s.pos, s.buys, true
			}
		}
		return 0, 0, ok
	}
}

// Lost tells the holder that a proposal found no room, as its actor does.
func (h *Holder) Lost(p Proposal) { h.lost(p) }

// SetLooked sets the hook that is called when all modes were looked at.
func (e *Engine) SetLooked(f func(Reading)) { e.events.Looked = f }

// KindOf names a command, and says how many amounts a Sync returns.
func KindOf(cmd []byte) (kind string, returns int) {
	_, c, err := decodeCommand(cmd)
	if err != nil {
		return "", 0
	}
	if s, ok := c.(*syncUp); ok {
		returns = len(s.returns)
	}
	return c.kind().String(), returns
}

// HelloOf is what another node says when it begins.
func HelloOf(node string) []byte { return HelloOfBuild(node, 1, CommandVersion) }

// HelloOfBuild is that of one whose build reads commands up to a version.
func HelloOfBuild(node string, epoch uint32, reads uint64) []byte {
	b, err := encodeCommand(header{actor: node}, &hello{node, "g" + node, epoch, 77, []string{"Z"}, "", reads})
	if err != nil {
		panic(err)
	}
	return b
}

// Taken is what the log says when a node is given up and another one has its account.
func Taken(e *Engine, account, by string) (cmds [][]byte) {
	l := e.machine.ledger
	a := l.accounts[account]
	for _, c := range []body{&orphan{node: a.owner, inc: a.inc, seq: l.nodes[a.owner].seq}, &adopt{account, by, l.nodes[by].inc, a.owner}} {
		b, err := encodeCommand(header{actor: by}, c)
		if err != nil {
			panic(err)
		}
		cmds = append(cmds, b)
	}
	return cmds
}

// Orphaned reports whether what former lives had of an account is still charged.
func Orphaned(e *Engine, account string) bool {
	return len(e.machine.ledger.accounts[account].orphans) > 0
}

// Greeted lists the accounts that a hello is for; nil for another command.
func Greeted(cmd []byte) []string {
	_, c, _ := decodeCommand(cmd)
	if h, ok := c.(*hello); ok {
		return h.accounts
	}
	return nil
}

// DayLost reports whether the ledger knows what the day of an account has lost.
func DayLost(e *Engine, account string) bool {
	a := e.machine.ledger.accounts[account]
	return a != nil && a.lost.begun != 0
}

// Lives reports whether the ledger knows a living incarnation of a node.
func Lives(e *Engine, node string) bool {
	n := e.machine.ledger.nodes[node]
	return n != nil && n.inc != 0
}

// SetRuled sets the hook that is told refusals.
func (e *Engine) SetRuled(f func(Refusal, func() Case)) { e.events.Ruled = f }

// CaseNow is what an intent would be judged by now, of which nothing was asked yet.
func (g *Gate) CaseNow(in Intent, now Reading) Case {
	if g.pnl.unchecked {
		g.Watch(now) // as a check does
	}
	if g.unpriced > 0 {
		g.priceRestored() // as a check does
	}
	v := g.view.Load()
	g.inputs = checkInputs{view: v, asked: in.Type, short: in.Short, mode: Closed, held: g.engine.permission.Load()}
	var reserve int
	if v != nil {
		l, _ := g.ruleFor(v, &in)
		g.inputs.mode, _ = g.mode(v, l, g.exemptionOf(&in))
		if l != nil && g.sharing != nil {
			reserve = g.venueReserve(l, &in, now.Mono)
		}
	}
	if g.inputs.venueFull = !g.engine.venueRates.of(in.Instrument).claimLeaving(reserve, now.Mono); !g.inputs.venueFull {
		g.engine.venueRates.of(in.Instrument).release(false, now.Mono)
	}
	return g.caseOf(in, now, Refusal{Code: CodeNoPermission}) // which leaves the term as it is
}

// HelloFor is what a life of a node says that greets some accounts alone.
func HelloFor(node, group string, life uint32, accounts ...string) []byte {
	b, err := encodeCommand(header{actor: node}, &hello{node, group, life, uint64(life), accounts, "", CommandVersion})
	if err != nil {
		panic(err)
	}
	return b
}

// LossAndDrawdown returns the two figures that the loss limits last checked.
func (g *Gate) LossAndDrawdown() string {
	d := g.pnl.day
	return minusSigned(d.From, d.Last).String() + " " + minusSigned(d.Peak, d.Last).String()
}

// HandOverVersion is the command version that a move needs.
const HandOverVersion = handOverVersion

// HandOver returns the command with which an account's current owner would move it.
func HandOver(e *Engine, account, to string) []byte {
	l := e.machine.ledger
	a := l.accounts[account]
	b, err := encodeCommand(header{actor: a.owner}, &handOver{account: account, inc: a.inc, taken: a.taken, to: to, toInc: l.nodes[to].inc})
	if err != nil {
		panic(err)
	}
	return b
}

func mustEncode(actor string, c body) []byte {
	b, err := encodeCommand(header{actor: actor}, c)
	if err != nil {
		panic(err)
	}
	return b
}

// NoOp returns a command that changes nothing.
func NoOp(node string) []byte { return mustEncode(node, &syncUp{node: node}) }

// RenewalOf returns a node's next lease renewal.
func RenewalOf(e *Engine, node string) []byte {
	l := e.machine.ledger
	n := l.nodes[node]
	return mustEncode(node, &syncUp{node: node, inc: n.inc, seq: n.seq + 1, sentTerm: l.term, want: true})
}

// ResetOf returns an operator's reset, as another node proposes it.
func ResetOf(node, who string, k Scope, ids ...string) []byte {
	return mustEncode(operatorAt(node, who), &reset{scope: k, ids: ids, reason: "test"})
}

// SetReopen changes the reopening policy.
func (e *Engine) SetReopen(p Policy) { e.cfg.Reopen = p }

// Eviction returns the command that evicts a node.
func Eviction(e *Engine, node string) []byte {
	n := e.machine.ledger.nodes[node]
	return mustEncode("n2", &orphan{node: node, inc: n.inc, seq: n.seq})
}

// TripCommand is what another node proposes for a kill switch.
func TripCommand(l Latch) []byte {
	b, err := encodeCommand(header{actor: l.Origin}, &trip{l})
	if err != nil {
		panic(err)
	}
	return b
}
