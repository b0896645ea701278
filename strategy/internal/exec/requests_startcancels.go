package exec

import (
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/blotter"
)

// startCancels holds OnStart's cancels of exits and protective stops until the catch-up begins.
// No handler can place a successor before that, and the run may yet fail or wait long for its bars.
// Nothing leaves during a catch-up, so the cancels take effect with the run's first commit or never.
type startCancels struct {
	exits []risk.Cause
	all   bool // also the stops that wait in the order manager, which the blotter lacks
}

// waitsForCatchUp reports whether the cancel of w belongs in startCancels.
func (x *Executor) waitsForCatchUp(w *blotter.Working) bool {
	return defersStartCancels(x.run) && x.run.Blotter.Reduces(w) && !x.brackets.Manages(w)
}

// sendStartCancels sends and forgets the cancels that have waited for the catch-up.
func (x *Executor) sendStartCancels() {
	waited := x.startCancels
	x.startCancels = startCancels{}
	if waited.all {
		x.holdStopCancel()
		x.sendCancelAll()
	}
	for _, d := range waited.exits {
		// The one message cancels an order with an ID; see CancelAll.
		if w := x.run.Blotter.Order(d); w != nil && (!waited.all || w.Order == "") {
			x.Cancel(d)
		}
	}
}
