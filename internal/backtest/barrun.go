package backtest

import (
	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/strategy"
)

// maxBarRun is the number of steps after which a run of bars returns to the scheduler, which checks
// for cancellation.
const maxBarRun = 160

// strategyShell is the actor of strategy.NewShell.
type strategyShell interface {
	actors.Actor[strategy.Message]
	actors.Starter[strategy.Message]
	actors.Stopper[strategy.Message]
	actors.InPlaceReceiver[strategy.Message]
	ReceiveBar(c *actors.Context[strategy.Message], b *feeds.Bar) error
}

// barRunner wraps the only strategy of a backtest. After each message it plays the following bars
// in the same turn, for as long as nothing else is due. The order of events does not change, and a
// bar that causes no order bypasses the scheduler and the mailbox.
type barRunner struct {
	strategyShell
	channel *historyChannel
}

func (h *historyChannel) wrapStrategy(_ string, a actors.Actor[strategy.Message]) actors.Actor[strategy.Message] {
	if shell, ok := a.(strategyShell); ok && h.barsOnly {
		return &barRunner{shell, h}
	}
	return a
}

// ReceiveInPlace handles m and then a run of bars.
func (r *barRunner) ReceiveInPlace(c *actors.Context[strategy.Message], m *strategy.Message) error {
	h := r.channel
	err := r.strategyShell.ReceiveInPlace(c, m)
	for n := 0; err == nil && n < maxBarRun && h.started(); n++ {
		h.inRun, h.handed = true, nil
		ran := c.RunAlarm(h.alarm)
		if h.inRun = false; !ran {
			break
		}
		if h.handed != nil {
			err = r.ReceiveBar(c, h.handed)
		}
	}
	return err
}
