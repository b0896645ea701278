package bars

import (
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// This file tracks feed outages and mailbox overflows, which make bars partial.

// barHealth records where trades may be missing, by place; 0 is the whole feed.
type barHealth []dataHealth

// dataHealth is the state of the feed for one place.
type dataHealth struct {
	down  bool             // the feed is not live
	since market.Timestamp // data before this time may be missing
}

// lacks reports whether data from start on may be missing.
func (h dataHealth) lacks(start market.Timestamp) bool { return h.down || h.since > start }

// setState records a feed state change. The caller has taken the bars that are due. A reset for
// place 0 also ends the outages of single instruments.
func (h barHealth) setState(place uint16, state feeds.State, reset bool, at market.Timestamp) {
	// A live feed that stays live has lost nothing, unless it was reset.
	if h[place].down || reset || state != feeds.Live {
		h[place] = dataHealth{state != feeds.Live, at}
	}
	if place != 0 || !reset {
		return
	}
	for n := 1; n < len(h); n++ { // the feed repeats the states of books that are still not live
		if h[n].down {
			h[n] = dataHealth{since: at}
		}
	}
}
