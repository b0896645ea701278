package strategy

import (
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
	"github.com/failshut/failshut/strategy/internal/bracket"
	"github.com/failshut/failshut/strategy/internal/request"
)

// This file converts between the public types and those of the internal packages, which cannot import them.

// convertAll returns nil for a nil slice.
func convertAll[From, To any](all []From, convert func(From) To) []To {
	if all == nil {
		return nil
	}
	out := make([]To, len(all))
	for n := range all {
		out[n] = convert(all[n])
	}
	return out
}

// recoveredOf returns the positions and orders of state.
func recoveredOf(state *State) blotter.Recovered {
	return blotter.Recovered{
		Positions:  convertAll(state.Positions, func(p Position) blotter.Position { return blotter.Position(p) }),
		Stocks:     state.Stocks,
		Executions: convertAll(state.Executions, func(e Execution) blotter.Execution { return blotter.Execution(e) }),
		Working:    convertAll(state.Working, Working.internal),
	}
}

func internalUntold(all []Untold) []blotter.Unprocessed {
	return convertAll(all, func(u Untold) blotter.Unprocessed { return blotter.Unprocessed(u) })
}

func placedOf(state *State) map[risk.Cause]market.Account {
	placed := make(map[risk.Cause]market.Account, len(state.Placed))
	for d, account := range state.Placed {
		placed[d.cause] = account
	}
	return placed
}

func (w Working) internal() blotter.Working {
	return blotter.Working{
		Order: w.Order, Key: w.Decision.cause, Instrument: w.Instrument, Side: w.Side, Qty: w.Qty, Leaves: w.Leaves,
		Price: w.Price, Unknown: w.Unknown, Closing: w.Closing, StopPrice: w.StopPrice, Replacing: w.Replacing,
	}
}

func workingOf(w blotter.Working) Working {
	return Working{
		Order: w.Order, Decision: DecisionOf(w.Key), Instrument: w.Instrument, Side: w.Side, Qty: w.Qty, Leaves: w.Leaves,
		Price: w.Price, Unknown: w.Unknown, Closing: w.Closing, StopPrice: w.StopPrice, Replacing: w.Replacing,
	}
}

// fillOf returns the fill, bust or correction in e. A bust has a negative quantity.
func fillOf(e *orders.Event) Fill {
	kind := Filled
	switch e.Kind {
	case orders.EventBusted:
		kind = Busted
	case orders.EventCorrected:
		kind = Corrected
	default:
	}
	return Fill{
		Instrument: e.Instrument, Side: e.Side, Qty: e.LastQty, Price: e.LastPx, Fee: e.Fee, Exec: e.Exec, Order: e.Order,
		Decision: DecisionOf(e.Cause), Kind: kind, Replay: e.Replay, Paper: e.Paper, Time: e.Time,
	}
}

func orderEventOf(e *request.Event) OrderEvent {
	return OrderEvent{
		Kind: e.Kind, Order: e.Order, Decision: DecisionOf(e.Key), Instrument: e.Instrument, Side: e.Side, Qty: e.Qty,
		Cum: e.Cum, Leaves: e.Leaves, Price: e.Price, Reason: e.Reason, Count: e.Count, Replay: e.Replay, Paper: e.Paper,
	}
}

func bracketOf(b bracket.View) Bracket {
	return Bracket{
		Entry: DecisionOf(b.Entry), Instrument: b.Instrument, Side: b.Side, StopLoss: b.StopLoss, TakeProfit: b.TakeProfit,
		Open: b.Open, Exit: DecisionOf(b.Exit), Trail: b.Trail,
	}
}

func targetStatusOf(t *request.Status) TargetStatus {
	return TargetStatus{
		Instrument: t.Instrument, State: TargetState(t.State), Qty: t.Qty, Remainder: t.Remainder, Weight: t.Weight,
		Reason: t.Reason, Text: t.Text, Since: t.Since, Deadline: t.Deadline, Exit: t.Exit, Hedge: t.Hedge,
		Unbalanced: t.Unbalanced, Unhedged: t.Unhedged, Bracket: t.Bracket,
	}
}
