package node

import (
	"maps"
	"sync/atomic"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// gateCache holds the gate states last published to a strategy, by instrument. The zero Instrument
// is the key of the strategy-wide gate. publishGates writes it and the strategy reads it
// concurrently.
type gateCache struct {
	published atomic.Pointer[map[market.Instrument]strategy.Gate]

	uniform bool // all instruments match the strategy-wide gate; used only by publishGates
}

func (b *gateCache) all() map[market.Instrument]strategy.Gate {
	if p := b.published.Load(); p != nil {
		return *p
	}
	return nil
}

// gateOf returns a strategy's current gate state for an instrument. Since is carried over from the
// published state if the mode is unchanged. The strategy-wide state is that of its strictest account.
func (n *Node) gateOf(s *nodeplan.StrategyPlan, i market.Instrument, now risk.Reading) strategy.Gate {
	account := n.plan.AccountFor(s, i)
	mode, why := n.Risk.ModeOf(account, s.Name, i, now)
	if !i.Valid() {
		for _, a := range s.Others {
			if m, reasons := n.Risk.ModeOf(a, s.Name, i, now); m.Severity() > mode.Severity() {
				account, mode, why = a, m, reasons
			}
		}
	}
	g := strategy.Gate{Scope: risk.Scope{Account: string(account), Strategy: s.Name, Instrument: risk.All}, Instrument: i, Mode: mode}
	if i.Valid() {
		g.Scope.Instrument = i.String()
	}
	if len(why) > 0 {
		g.Why = why[0].Code
	}
	if before, known := n.gates[s.Name].all()[i]; known && before.Mode == mode {
		g.Since = before.Since
	} else {
		g.Since = n.sys.Now()
	}
	return g
}

// publishGates notifies each strategy of changes to its gate modes. A change that affects all its
// instruments is sent once.
func (n *Node) publishGates(now risk.Reading) {
	for k := range n.plan.Strategies {
		s := &n.plan.Strategies[k]
		book := n.gates[s.Name]
		before := book.all()
		all := n.gateOf(s, market.Instrument{}, now)
		was, known := before[market.Instrument{}]
		if book.uniform && was == all && len(s.Others) == 0 && !n.Risk.ModeVariesByInstrument(s.Account) {
			continue // fast path: this runs on every message to the lease holder
		}
		after := make(map[market.Instrument]strategy.Gate, len(s.Contracts)+1)
		after[market.Instrument{}], book.uniform = all, true
		var tell []strategy.Gate
		if !known || was.Mode != all.Mode {
			tell = append(tell, all)
		}
		for _, c := range s.Contracts {
			g := n.gateOf(s, c.Instrument, now)
			after[c.Instrument] = g
			book.uniform = book.uniform && g.Mode == all.Mode && g.Why == all.Why
			old := before[c.Instrument]
			shared := g.Mode == all.Mode && (!known || old.Mode == was.Mode)
			if !shared && (!known || old.Mode != g.Mode) {
				tell = append(tell, g)
			}
		}
		if maps.Equal(before, after) {
			continue
		}
		book.published.Store(&after) // store first: a notified strategy may read it immediately
		to := actors.Follow[strategy.Message](n.sys, StrategyActor(s.Name))
		for _, g := range tell {
			_ = to.Tell(strategy.GateChanged(g)) // a stopped strategy reads its gate when it starts
		}
	}
}
