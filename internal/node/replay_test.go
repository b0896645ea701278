package node_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/cross"
)

var recordingFormats = []string{scenario.IEX, scenario.ITCH, scenario.Binance}

// decisionCounter makes one decision for each event.
type decisionCounter struct {
	record func(id strategy.Decision, event string)
	timers int
}

func (d *decisionCounter) decide(c *strategy.Context, event string) error {
	d.record(c.Place(risk.Intent{}), event)
	return nil
}

func (d *decisionCounter) OnQuote(c *strategy.Context, _ feeds.Quote) error {
	return d.decide(c, "quote")
}

func (d *decisionCounter) OnBook(c *strategy.Context, _ feeds.BookView) error {
	return d.decide(c, "book")
}

func (d *decisionCounter) OnTradingStatus(c *strategy.Context, _ feeds.StatusChange) error {
	return d.decide(c, "status")
}

func (d *decisionCounter) OnFeedState(c *strategy.Context, _ feeds.StateChange) error {
	return d.decide(c, "state")
}

func (d *decisionCounter) OnTrade(c *strategy.Context, _ feeds.Trade) error {
	c.After("now", 0)
	return d.decide(c, "trade")
}

func (d *decisionCounter) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	if d.timers++; d.timers < 3 {
		c.After("now", 0)
	}
	return d.decide(c, "timer")
}

func TestDistinctEventsHaveDistinctDecisions(t *testing.T) {
	const text = acmeBook + "1 trade ACME 100 1; 1 trade ACME 100 1; 1.1 trade ACME 100 1; 2 level ACME B 100 1; 103 end; 104 end"
	for _, format := range recordingFormats {
		events := map[strategy.Decision][]string{}
		record := func(id strategy.Decision, event string) { events[id] = append(events[id], event) }
		s := scenario.Scenario{Format: format, Market: text}
		withStrategy(s, func() *decisionCounter { return &decisionCounter{record: record} }).Run(t)
		count := map[string]int{}
		for id, shared := range events {
			if count[shared[0]]++; len(shared) > 1 {
				t.Errorf("%s: %v share decision %s", format, shared, id)
			}
		}
		if count["trade"] != 3 || count["timer"] < 3 || count["quote"] < 2 {
			t.Errorf("%s: events %v, want 3 trades and at least 3 timers and 2 quotes", format, count)
		}
	}
}

func TestCrossTradesOnConsecutiveTrades(t *testing.T) {
	for _, format := range recordingFormats {
		got := withStrategy(scenario.Scenario{
			Format: format, Set: []string{"strategies[0].params={fast: 1, slow: 2}"},
			Market: acmeBook + "0.01 trade ACME 99.99 1; 0.02 trade ACME 100.01 1; 0.05 trade ACME 99.99 1; 1 end",
		}, cross.New).Run(t).Summary
		if got.Intents != 2 || got.Orders != 2 || len(got.Positions) != 0 {
			t.Errorf("%s: %d intents, %d orders, positions %v; want 2, 2, none", format, got.Intents, got.Orders, got.Positions)
		}
	}
}

func TestReplaySummaryAccountsForEveryIntent(t *testing.T) {
	r := scenario.Scenario{
		Set:   []string{"risk.controls.phases.continuous=[limit, stop]"},
		Steps: []string{"1 mixed ACME", "2 buy ACME 11 100 day", "3 buy ACME 0 100 day"},
		Actions: map[string]scenario.Action{"mixed": func(c *strategy.Context, i market.Instrument) error {
			in := buyFive(i)
			c.Place(in, strategy.Once("entry"))
			c.Place(in, strategy.Once("entry"))
			in.Type, in.StopPrice = market.Stop, in.Price // the venue rejects an IOC stop
			c.Place(in)
			c.Cancel(strategy.DecisionOf(risk.Cause{1})) // no such order
			return nil
		}},
	}.Run(t)
	s := r.Summary
	got := fmt.Sprintf("intents %d orders %d refused %v rejected %d repeated %d unanswered %d cancels %d",
		s.Intents, s.Orders, s.Refused, s.Rejected, s.Repeated, s.Unanswered, s.CancelsRefused)
	if want := "intents 5 orders 1 refused map[BAD_INTENT:1 SOFT_QTY:1] rejected 1 repeated 1 unanswered 0 cancels 1"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestReplayFromBuildsBooksFromTheStart(t *testing.T) {
	for _, format := range recordingFormats {
		r := scenario.Scenario{
			Format: format, Market: acmeBook + "89 level ACME B 100 9; 93 end", Steps: []string{"0 target ACME 5"},
			Adjust: func(c *backtest.ReplayConfig) {
				if c.From = scenario.Start + 90e9; format == scenario.ITCH {
					c.From %= 86400e9 // the file has no date
				}
			},
		}.Run(t)
		if !strings.Contains(r.Trace, "15:01:30.001 fill buy ACME 5 at 100.01") {
			t.Errorf("%s: no fill at the start of the window", format)
		}
	}
}

func TestRestartedStrategyGetsCurrentBookInReplay(t *testing.T) {
	failure := errors.New("first run fails")
	r := scenario.Scenario{
		Steps: []string{"1 fail ACME", "2 target ACME 5"}, // the script starts again at its next quote
		Actions: map[string]scenario.Action{"fail": func(*strategy.Context, market.Instrument) (err error) {
			err, failure = failure, nil
			return err
		}},
	}.Run(t)
	scenario.Want(t, r.Fills, "buy ACME 5 at 100.01")
	if f := r.Summary.Failures; len(f) != 1 || f[0].Count != 1 || f[0].GaveUp {
		t.Errorf("failures are %+v, want one that was recovered", f)
	}
}

func TestStrategyKeysChangeBehaviour(t *testing.T) {
	for key, c := range map[string]struct {
		set  []string
		want string
	}{
		"name": {[]string{"strategies[0].name=s2", "risk.controls.entitlements[0].strategies=[s2]"}, "gate A1/s2/* OPEN"},
		"account": {[]string{
			"strategies[0].account=A2",
			`venues[0].accounts[1]={account: A2, addr: "127.0.0.1:24001", sender: A2, target: SIM, home: n1}`,
			"risk.controls.entitlements[1]={account: A2, strategies: [s1], traders: [], venues: [SIM], instruments: [ACME, BOLT]}",
		}, "refused NO_LOCATE"},
		"instruments": {[]string{"strategies[0].instruments=[BOLT]"}, "the strategy has no such instrument"},
		"params":      {[]string{"strategies[0].params.steps=[1 target ACME 3]"}, "fill buy ACME 3"},
	} {
		t.Run(key, func(t *testing.T) {
			r := scenario.Scenario{Set: c.set, Steps: []string{"1 target ACME -5"}}.Run(t)
			if !strings.Contains(r.Trace, c.want) {
				t.Errorf("the trace lacks %q", c.want)
			}
		})
	}
}

func TestStrategyWithoutFeedsReceivesNoMarketEvents(t *testing.T) {
	for list, fills := range map[string][]string{"[sim]": {"buy ACME 5 at 100.01"}, "[]": nil} {
		r := scenario.Scenario{Set: []string{"strategies[0].feeds=" + list}, Steps: []string{"1 target ACME 5"}}.Run(t)
		scenario.Want(t, r.Fills, fills...)
	}
}

func TestReplayKeepsVenueEntitlements(t *testing.T) {
	r := scenario.Scenario{
		Set:   []string{"risk.controls.entitlements[0].venues=[]"},
		Steps: []string{"1 buy ACME 5 100.01 ioc"},
	}.Run(t)
	scenario.Want(t, r.Refusals, "NOT_ENTITLED")
}

func TestPaperVenueConfirmsPositions(t *testing.T) {
	r := scenario.Scenario{
		Set: []string{"orders.position_check=1s"}, Steps: []string{"1 target ACME 5", "2 target BOLT -3"},
	}.Run(t)
	scenario.Want(t, r.Modes, "OPEN")
	if strings.Count(r.Trace, "event=positions") != 1 || !strings.Contains(r.Trace, "code=verified") {
		t.Error("positions were not verified throughout")
	}
}
