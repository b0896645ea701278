package backtest

import (
	"github.com/failshut/failshut/internal/node/signals"
	"github.com/failshut/failshut/strategy"
)

// connectSignals delivers the script's signals to the current process, and records the strategy's.
func (t *testRun) connectSignals() {
	p := t.testProcess
	p.node.Signals.Forward(func(m signals.Message) {
		if !p.dead && !m.Warmup { // those would repeat after each restart
			t.outcome.Published = append(t.outcome.Published, m.Signal)
			t.note("published %s %q", m.Topic, m.Data)
		}
	})
	t.script.signal = func(s strategy.Signal) {
		s.Strategy, s.Node, s.Time = "(script)", t.plan.Node, p.sys.Now()
		t.note("signal %s %d %q", s.Topic, s.Seq, s.Data)
		p.node.Signals.Deliver(signals.Message{Signal: s})
	}
}
