package wholenode

import (
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/hosting"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
)

// On a slow machine, a move can be refused while its strategies are still stopping, and the next one can
// begin while they are still starting.
func TestAbortedMoveKeepsRestingOrders(t *testing.T) {
	tier.Long(t)
	for name, starting := range map[string]bool{"while they stop": false, "while they start": true} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t, 1, nil)
			s.openPositions()
			before := s.orders()
			pause := func() *hosting.Pause { return s.node().PauseStrategies([]market.Account{s.a1.name}) }
			for turns := 0; turns < 90; turns += 3 {
				p := pause()
				if starting {
					s.run(2 * step)
					p.Resume()
				}
				left := turns
				must(t, s.a1.owner().sys.Drive(t.Context(), func() bool { left--; return left < 0 }))
				if starting {
					p = pause()
					s.run(2 * step)
				}
				p.Resume()
				s.note()
				if stops, bids := s.fateOf(before, market.Stop), s.fateOf(before, market.Limit); stops != "stay" || bids != "stay" {
					t.Fatalf("after %d turns, stops: %s; bids: %s; want no change", turns, stops, bids)
				}
			}
			s.wantBooks(openedBooks)
			must(t, s.node().Tree().Inject(string(node.StrategyActor(bidder)), supervision.Panic))
			s.run(time.Second)
			if bids := s.fateOf(before, market.Limit); bids != "cancelled" {
				t.Errorf("bids after a later crash: %s, want them cancelled", bids)
			}
		})
	}
}
