package strategy_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// bracketWaitRig has a bracket of 10 shares with its stop at the venue, and levels two dollars away.
type bracketWaitRig struct {
	*exitRig
	terms strategy.ExitTerms
	shown string // the remainder and the reason of the bracket's waiting exit, or ""
}

func newBracketWaitRig(t *testing.T, sign market.Qty) *bracketWaitRig {
	r := &bracketWaitRig{}
	r.exitRig = newExitRig(t, sign, func(cfg *strategy.Config) {
		cfg.ExitTerms = func(market.Instrument) strategy.ExitTerms { return r.terms }
		cfg.Events.Target = func(_ string, s strategy.TargetStatus) {
			r.shown = ""
			if s.State == strategy.TargetWaiting && s.Bracket && s.Exit {
				r.shown = fmt.Sprint(-sign*s.Remainder, " ", s.Reason)
			}
		}
	})
	r.trade(10, strategy.StopLoss(r.level(-2)), strategy.TakeProfit(r.level(2)))
	r.filled(r.last())
	accepted := r.of(r.last(), orders.EventAccepted)
	accepted.StopPrice = r.level(-2)
	r.event(accepted)
	return r
}

// moveTo keeps the market for some seconds at the given number of dollars in the position's favour.
func (r *bracketWaitRig) moveTo(dollars market.Price) {
	q := r.board.quotes[acme]
	q.Bid.Price = r.level(dollars) - cent
	q.Ask.Price = r.level(dollars) + cent
	r.board.quotes[acme] = q
	for range 3 {
		r.do(func(*strategy.Context) {})
		r.pass(time.Second)
	}
}

func (r *bracketWaitRig) wantShown(want string) {
	r.t.Helper()
	if r.shown != want {
		r.t.Errorf("the waiting exit is %q, want %q", r.shown, want)
	}
}

func TestBracketExitIsShownAsWaitingWhileItsLevelIsReached(t *testing.T) {
	for reason, obstruct := range map[string]func(*bracketWaitRig){
		"gate":    func(r *bracketWaitRig) { r.block() },
		"blocked": func(r *bracketWaitRig) { r.terms.Blocked = true },
	} {
		for level, dollars := range map[string]market.Price{"take-profit": 3, "stop-loss": -3} {
			longAndShort(t, reason+" "+level, func(t *testing.T, d direction) {
				r := newBracketWaitRig(t, d.sign)
				obstruct(r)
				r.moveTo(1)
				r.wantShown("")
				r.moveTo(dollars)
				r.wantShown("10 " + reason)
				r.moveTo(1)
				r.wantShown("")
				r.moveTo(dollars)
				r.wantShown("10 " + reason)
				r.do(func(c *strategy.Context) { c.CancelAll() })
				r.wantShown("")
			})
		}
	}
}

func TestTakeProfitWaitsForTheCancelOfItsStop(t *testing.T) {
	longAndShort(t, "", func(t *testing.T, d direction) {
		r := newBracketWaitRig(t, d.sign)
		r.moveTo(3)
		r.wantShown("10 closing")
	})
}
