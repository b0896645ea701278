package strategy_test

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// targetEach sets the target of each symbol in a handler call of its own.
func (p *portfolio) targetEach(qty market.Qty) {
	p.t.Helper()
	for _, i := range p.all {
		p.do(func(c *strategy.Context) { c.Target(i, qty*market.Unit) })
	}
}

func TestTargetsOfSeparateCallsWaitForALimitAndNameIt(t *testing.T) {
	for code, limit := range map[risk.Code]func(*risk.Throttles) *risk.Throttle{
		risk.CodeRate:            func(t *risk.Throttles) *risk.Throttle { return &t.Rates[0] },
		risk.CodeRepeatExecution: func(t *risk.Throttles) *risk.Throttle { return &t.Executions },
		risk.CodeRepeatReject:    func(t *risk.Throttles) *risk.Throttle { return &t.Rejects },
	} {
		t.Run(string(code), func(t *testing.T) {
			p := newPortfolio(t, 50)
			*limit(&p.limits) = risk.Throttle{Limit: 40, Used: 10}
			p.targetEach(1)
			p.wantSent(20)
			p.pass(5 * time.Second)
			named := 0
			for _, s := range p.statuses {
				if s.State == strategy.TargetWaiting && s.Reason == string(code) {
					named++
				}
			}
			if named != 30 {
				t.Errorf("%d statuses name the limit, want 30", named)
			}
			limit(&p.limits).Used = 0
			for n := range 50 {
				p.filled(n)
				p.pass(time.Second)
			}
			p.wantSent(50)
		})
	}
}

func TestExitsDoNotWaitForTheLimitOnExecutions(t *testing.T) {
	for name, exit := range map[string]func(*portfolio, market.Qty){"one call": (*portfolio).targetAll, "many": (*portfolio).targetEach} {
		t.Run(name, func(t *testing.T) {
			p := newPortfolio(t, 50, slices.Repeat([]market.Qty{5}, 50)...)
			p.limits.Executions = risk.Throttle{Limit: 40, Used: 40}
			exit(p, 0)
			p.wantSent(50)
		})
	}
}

// newBusyPortfolio has just bought and filled a share of each of its first ten symbols, and then
// has no room for an execution. It is short 5 of the last.
func newBusyPortfolio(t *testing.T) *portfolio {
	t.Helper()
	p := newPortfolioWith(t, func(r *rig) { r.cfg.Pacing.RepeatWindow = 10 * time.Second }, 20, -5)
	p.pass(time.Second)
	for n := range 10 {
		p.do(func(c *strategy.Context) { c.Target(p.all[n], market.Unit) })
		p.filled(n)
	}
	p.limits.Executions = risk.Throttle{Limit: 40, Used: 30}
	return p
}

func TestEntryOfAReversalWaitsForTheLimitOnExecutions(t *testing.T) {
	p := newBusyPortfolio(t)
	p.do(func(c *strategy.Context) { c.Target(p.all[19], 3*market.Unit) })
	p.filled(10)
	p.pass(time.Second)
	same(t, p.orders()[10:], []string{"buy 5 S019"})
	p.limits.Executions.Used = 0
	p.pass(time.Second)
	same(t, p.orders()[10:], []string{"buy 5 S019", "buy 3 S019"})
}

func TestTargetThatChurnsMeetsTheGate(t *testing.T) {
	p := newBusyPortfolio(t)
	p.do(func(c *strategy.Context) { c.Target(p.all[10], market.Unit) })
	p.do(func(c *strategy.Context) { c.Target(p.all[0], 2*market.Unit) })
	same(t, p.orders()[10:], []string{"buy 1 S000"})
}
