package strategy

import "github.com/failshut/failshut/market"

// dateCall dates the handler call for the current bars, which end at the given time.
func (bs *bars) dateCall(end market.Timestamp) { bs.run.DateBars(bs.current, end) }
