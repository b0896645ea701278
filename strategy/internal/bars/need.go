package bars

import (
	"fmt"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/internal/util/lookback"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/coding"
)

// This file decides how many past bars a start asks the venue for.
//
// An indicator gets its period with its first input, so the need shows only during the warm-up,
// when it is too late to deliver older bars. The run then stores the need and exits normally. It
// has made no commit, so the next run repeats the start with a new struct, and with enough bars.
// The stored need only grows and has a limit, which bounds the repetitions.

// maxNeed limits the need to the number of bars that the log keeps for later starts.
const maxNeed = storedDepth

func codeNeed(c *coding.Coder, need *int) { coding.Number(c, need) }

// loadCount returns the number of bars of each series that a start asks the venue for.
func (bs *Set) loadCount() int { return max(bs.depth, bs.store.need, defaultHistory) }

// shownNeed returns the most bars that an unready indicator or a call of History has lacked.
func (bs *Set) shownNeed() (need int) {
	bs.cfg.Indicators.Visit(func(i lookback.Fill, _ string, _ market.Instrument) {
		if i.Have < i.Need {
			need = max(need, i.Need)
		}
	})
	for x, place := range bs.allSeries {
		if x.history != nil {
			need = max(need, x.history[place].wanted)
		}
	}
	return min(need, maxNeed)
}

// mayHaveOlder reports whether the venue may have the bars that a series lacks of need. It has none
// if it has returned fewer than were asked for.
func (bs *Set) mayHaveOlder(need int) bool {
	for x, place := range bs.allSeries {
		s := &x.past[place]
		if len(s.bars) == 0 || len(s.bars) < bs.past.count {
			continue
		}
		if closed := len(s.bars) - int(bit(s.isOpen(bs.past.cutover))); closed < need {
			return true
		}
	}
	return false
}

// reviewNeed follows the warm-up. If that was too short, it stores the need for the next start, and
// returns an error that wraps actors.ErrDone to make that start now. A strategy that has a position
// or an order, or has begun to catch up, keeps running, because its exits must not wait.
func (bs *Set) reviewNeed() error {
	start := &bs.run.Startup
	if !bs.run.RefillsBars() || start.Refilling() || start.SkipsHandledBars() {
		return nil
	}
	need := bs.shownNeed()
	if need <= bs.past.count || !bs.mayHaveOlder(need) {
		return nil
	}
	bs.store.need = need
	bs.put([]commit.Entry{coding.EncodeEntry(barNeedKey, &need, codeNeed)})
	if bs.run.Exposed() || start.ReducesOnly() || !start.BeforeCatchUp() {
		return nil
	}
	bs.run.Log.Info("the strategy starts again, to load more past bars", "event", "warmup", "bars", need)
	return fmt.Errorf("the warm-up needs %d bars: %w", need, actors.ErrDone)
}
