package node

import (
	"context"

	"github.com/failshut/failshut/internal/risklog"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/supervision"
)

func (n *Node) rulingsOptions() risklog.Options {
	o := n.world.Rulings
	o.Node = n.plan.Node
	o.Dead = func(err error) {
		n.log.Error("what gates refuse is kept no more", "event", "rulings", "err", err)
	}
	o.Lost = func(records uint64) {
		n.log.Warn("refusals are not in the decision log", "event", "rulings", "dropped", records)
	}
	return o
}

// rulingsChild writes the decision log. It starts ahead of the gates and ends after them, and is nobody's condition.
func (n *Node) rulingsChild() supervision.Child {
	return supervision.DefaultChild("rulings", func(_ context.Context, b *supervision.Birth) error {
		b.Run(n.rulings.Run)
		return nil
	})
}

// ruled is risk.Events.Ruled, or nil where nobody wants to know.
func (n *Node) ruled() func(risk.Refusal, func() risk.Case) {
	told := n.hooks.Ruled
	if told == nil && n.rulings == nil {
		return nil
	}
	return func(no risk.Refusal, of func() risk.Case) {
		if told != nil {
			told(no)
		}
		n.rulings.Refused(no, of)
	}
}

// keepMode notes a change of a mode in the decision log.
func (n *Node) keepMode(k risk.Scope, from, to risk.Mode, why risk.Code) {
	n.rulings.Mode(market.Timestamp(n.Now().Wall), k, from, to, why)
}
