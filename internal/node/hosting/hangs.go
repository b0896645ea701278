package hosting

import (
	"context"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/supervision"
)

// Go cannot end a goroutine, so a hung handler may keep a core busy after its run was abandoned. A
// strategy therefore does not start while maxHungRuns of its runs are still executing. The roster
// never gives up on it because of a hang, so it starts again as soon as one of those handlers
// returns.
const (
	// maxHungRuns leaves room for the run that skips an input on which two runs have failed.
	maxHungRuns = 3
	hungPoll    = 250 * time.Millisecond

	hungCause = "its hung handlers have not returned; the log has their stacks; " +
		"it starts again when one returns, or when the node restarts"
)

// hungRuns counts the abandoned runs that are still executing the strategy's own code.
func (s *hostedStrategy) hungRuns() (count int) {
	for _, z := range s.System.Zombies() {
		if z.Name == s.actor && (slices.Contains(z.Parts, "") || slices.Contains(z.Parts, "start")) {
			count++
		}
	}
	return count
}

// awaitHungRuns blocks the strategy's Start function until it has fewer than maxHungRuns.
func (s *hostedStrategy) awaitHungRuns(ctx context.Context) error {
	if s.hungRuns() < maxHungRuns {
		return nil
	}
	s.Log.Error("strategy is down until one of its hung handlers returns", "event", "abandon", "strategy", s.name)
	out, _ := supervision.OutsideOf(ctx)
	for s.hungRuns() >= maxHungRuns {
		if err := out.Until(ctx, out.Now().Add(hungPoll)); err != nil {
			return err
		}
	}
	return nil
}

// lastHung reports whether the latest failure of a strategy was a hang.
func (h *healthTracker) lastHung(strategy string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.crashes[string(StrategyActor(strategy))].Cause == string(actors.ReasonHung)
}

// lastHung reports whether the latest failure of a strategy was a hang.
func (m *Manager) lastHung(name string) bool { return m.env.health.lastHung(name) }
