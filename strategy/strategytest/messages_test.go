package strategytest_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

// obedient buys what it is told to, and fails on 13.
type obedient struct{ start func(*strategy.Context) }

func (s *obedient) OnStart(c *strategy.Context, _ strategy.Start) error {
	strategy.Accept(c, "buy", func(c *strategy.Context, m struct{ Qty market.Qty }) error {
		if c.Buy(c.Instruments()[0], m.Qty); m.Qty == 13*market.Unit {
			return errors.New("unlucky")
		}
		return nil
	})
	strategy.Answer(c, "echo", func(_ *strategy.Context, text string) (string, error) { return text, nil })
	if s.start != nil {
		s.start(c)
	}
	return nil
}

func TestScriptedMessagesHaveTheSameOutcomesWithAndWithoutANode(t *testing.T) {
	script := []string{"quote ACME 99.99 9 100.01 9", `send buy {"qty": "2"}`, "send echo two  spaces #1", `send buy {"size": 1}`, `send buy {"qty": "13"}`}
	w := strategytest.New(t, failshut.World(), strategy.Define("obedient", func() *obedient { return &obedient{} }), strategytest.Setup{})
	w.Feed(strategytest.Lines(script...))
	w.ExpectReplies("buy", "handled", "bad_payload", "crashed")
	w.ExpectReplies("echo", `"two  spaces #1"`)
	if sent := w.Outcome().Sent; len(sent) != 1 || sent[0].Qty != 2*market.Unit {
		t.Errorf("orders = %+v, want one for 2", sent)
	}

	e := strategytest.Handle(t, &obedient{}).Tell(script...)
	if m := e.Messages; len(e.Placed) != 1 || len(m) != 4 || m[0].Err != nil || m[1].Reply != `"two  spaces #1"` || m[2].Err == nil || m[3].Err == nil {
		t.Errorf("Handle placed %v, with the outcomes %+v", e.Placed, m)
	}
}

func TestMessagesSurviveEachCrash(t *testing.T) {
	w := strategytest.New(t, failshut.World(), strategy.Define("obedient", func() *obedient { return &obedient{} }), strategytest.Setup{})
	w.Feed(strategytest.Lines("quote ACME 99.99 9 100.01 9", `send buy {"qty": "2"}`))
	w.Invariant(func(o strategy.Outcome) error {
		return strategy.Want(len(o.Applied) <= 1, "the message was handled twice")
	})
	w.CrashEach(strategytest.Crashes{})
}

func TestAcceptMisuseStopsTheStrategy(t *testing.T) {
	ignore := func(*strategy.Context, int) error { return nil }
	for want, misuse := range map[string]func(*strategy.Context){
		"already has a handler": func(c *strategy.Context) { strategy.Accept(c, "buy", ignore) },
		"invalid name":          func(c *strategy.Context) { strategy.Accept(c, "a b", ignore) },
		"no exported fields": func(c *strategy.Context) {
			strategy.Accept(c, "t", func(*strategy.Context, obedient) error { return nil })
		},
	} {
		if err := strategytest.Handle(t, &obedient{misuse}).Wait(0).Err; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}
