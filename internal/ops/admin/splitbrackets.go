package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// ownedBracket is a bracket and its strategy.
type ownedBracket struct {
	orders.Bracket
	strategy string
}

func (b ownedBracket) String() string {
	text := fmt.Sprintf("bracket %s of strategy %s", strategy.DecisionOf(b.Entry), b.strategy)
	if b.Exits.StopLoss != 0 {
		text += fmt.Sprintf(", stop-loss %s", b.Exits.StopLoss)
	}
	if b.Exits.TakeProfit != 0 {
		text += fmt.Sprintf(", take-profit %s", b.Exits.TakeProfit)
	}
	return text
}

// requireNoBrackets refuses a split while i has brackets, unless the request ends them. A split
// does not convert them, so they would resume with their old prices and quantities.
func (svc *Service) requireNoBrackets(ctx context.Context, a *node.Account, i market.Instrument, r control.AdjustRequest) error {
	brackets, working, err := svc.bracketsIn(ctx, a, i, r.ID, true)
	if err != nil || len(brackets) == 0 {
		return err
	}
	if working { // the split would be refused, so the brackets must stay
		return adjustmentRefused(r, orders.ReasonWorkingOrders)
	}
	if r.EndBrackets {
		for _, b := range brackets {
			if err := a.Tell(orders.SetExits{Strategy: b.strategy, Entry: b.Entry}); err != nil {
				return bracketsUnavailable(err)
			}
		}
		if brackets, _, err = svc.bracketsIn(ctx, a, i, r.ID, false); err != nil || len(brackets) == 0 {
			return err
		}
	}
	names := make([]string, len(brackets))
	for n, b := range brackets {
		names[n] = b.String()
	}
	return control.Precondition("OPEN_BRACKETS",
		"%s has brackets, which a split does not convert (%s); repeat the command with --end-brackets, which leaves the position without their exits",
		r.Symbol, strings.Join(names, "; "))
}

// bracketsIn returns the account's brackets in i, and whether a strategy has an order there. For
// ahead, see orders.Recall. It returns none if the split id was applied: they are then in new
// shares.
func (svc *Service) bracketsIn(ctx context.Context, a *node.Account, i market.Instrument, id string, ahead bool) (brackets []ownedBracket, working bool, err error) {
	for _, s := range svc.n.Plan().Strategies {
		if !s.Trades(a.ID()) {
			continue
		}
		answer := make(chan orders.Recalled, 1)
		if err := a.Tell(orders.Recall{Strategy: s.Name, Ahead: ahead, Adjustment: id, Reply: func(r orders.Recalled) { answer <- r }}); err != nil {
			return nil, false, bracketsUnavailable(err)
		}
		select {
		case r := <-answer:
			if r.Adjusted {
				return nil, false, nil
			}
			for _, b := range r.Brackets {
				if b.Instrument == i {
					brackets = append(brackets, ownedBracket{b, s.Name})
				}
			}
			for n := range r.Orders {
				working = working || r.Orders[n].Instrument == i && r.Orders[n].ID != "" // a waiting stop has no ID
			}
		case <-ctx.Done():
			return nil, false, bracketsUnavailable(ctx.Err())
		}
	}
	return brackets, working, nil
}

func bracketsUnavailable(err error) error {
	return &control.Problem{
		Status: http.StatusServiceUnavailable, Code: "busy", Exit: 6, Message: "the order manager is unavailable; the split was not entered: " + err.Error(),
	}
}
