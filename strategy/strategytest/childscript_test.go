package strategytest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/strategytest"
)

func TestCallsScriptsRequestsToAChild(t *testing.T) {
	p := &parent{}
	var ch strategy.Child[word]
	p.start = func(c *strategy.Context) { ch = strategy.Spawn(c, "joiner", joiner) }
	p.trade = func(c *strategy.Context) { p.ask(c, ch, "a") }
	h := strategytest.Handle(t, p)
	h.Calls("joiner", "scripted", errors.New("down"), context.DeadlineExceeded, 1)
	h.Tell(aTrade, aTrade, aTrade)
	p.want(t, "scripted", "down")
	h.Wait(5 * time.Second)
	p.want(t, context.DeadlineExceeded.Error())

	p.trade = func(c *strategy.Context) { p.ask(c, ch, "b", strategy.Named("other")) }
	h.Tell(aTrade)
	p.want(t, "b") // the child received none of the scripted requests
	p.trade = func(c *strategy.Context) { p.ask(c, ch, "c") }
	wantFailure(t, h.Tell(aTrade).Err, "is of type int, want string")
}
