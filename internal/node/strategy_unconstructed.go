package node

import (
	"errors"
	"fmt"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/strategy"
)

// Unconstructed returns the definition that replaces one whose constructor ends the process. A node
// without peers stops the strategies that use it, runs their exits, and keeps their saved state.
func Unconstructed(name string) strategy.Def {
	return strategy.Define(name, func() *unconstructed { return &unconstructed{} })
}

var errUnconstructed = errors.New("its constructor has ended the process; fix that, and restart the node")

// unconstructed never runs. Its methods make any entry in the config file valid.
type unconstructed struct{}

func (*unconstructed) AcceptsAnyParams()                            {}
func (*unconstructed) OnQuote(*strategy.Context, feeds.Quote) error { return nil }
func (*unconstructed) OnTrade(*strategy.Context, feeds.Trade) error { return nil }
func (*unconstructed) OnBars(*strategy.Context, []feeds.Bar) error  { return nil }

func isUnconstructed(user any) bool {
	_, is := user.(*unconstructed)
	return is
}

// stopUnconstructed stops the strategies that use Unconstructed.
func (n *Node) stopUnconstructed() {
	for _, p := range n.plan.Strategies {
		if user, _ := p.Fresh(); isUnconstructed(user) { // its start reports an error
			why := fmt.Sprintf("%s (the constructor of %s ends the process)", crashLoopCause(n.plan.Node), p.Use)
			n.log.Error("stopping a strategy because its constructor ends the process", "event", "crash", "strategy", p.Name)
			stopSuspects(n, []*hostedStrategy{n.strategies.named(p.Name)}, why)
		}
	}
}
