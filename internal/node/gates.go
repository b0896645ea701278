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

// gateBook is what one strategy was last told of its gates: the one over everything it does, under the zero Instrument, and that of
// each instrument. It is written where risk has looked at all modes, and read in the strategy's turn.
type gateBook struct {
	told atomic.Pointer[map[market.Instrument]strategy.Gate]

	uniform bool // each instrument in told has the strategy's mode and reason; only for gatesLooked
}

func (b *gateBook) all() map[market.Instrument]strategy.Gate {
	if p := b.told.Load(); p != nil {
		return *p
	}
	return nil
}

// gateOf is how things stand now for a strategy in an instrument. Since when is known of a mode that was looked at before.
func (n *Node) gateOf(s *nodeplan.StrategyPlan, i market.Instrument, now risk.Reading) strategy.Gate {
	mode, why := n.Desk.ModeOf(s.Account, s.Name, i, now)
	g := strategy.Gate{Scope: risk.Scope{Account: string(s.Account), Strategy: s.Name, Instrument: risk.All}, Instrument: i, Mode: mode}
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

// gatesLooked tells each strategy which of the modes that touch it have changed. What all of its instruments share is told once.
func (n *Node) gatesLooked(now risk.Reading) {
	for k := range n.plan.Strategies {
		s := &n.plan.Strategies[k]
		book := n.gates[s.Name]
		before := book.all()
		all := n.gateOf(s, market.Instrument{}, now)
		was, known := before[market.Instrument{}]
		if book.uniform && was == all && !n.Desk.ModeVariesByInstrument(s.Account) {
			continue // this runs in every turn of the holder, and nearly always nothing has changed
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
		book.told.Store(&after) // who is told may ask at once
		to := actors.Follow[strategy.Message](n.sys, StrategyActor(s.Name))
		for _, g := range tell {
			_ = to.Tell(strategy.GateChanged(g)) // one that is down reads its gate when it starts
		}
	}
}
