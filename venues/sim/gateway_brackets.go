package sim

import (
	"github.com/failshut/failshut/internal/util/stoprule"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// bracketLinks derives Request.Bracket, so that the paper venue applies a stop to the bar in which its
// entry has filled. The zero value is empty.
type bracketLinks struct {
	protected map[protectedPosition]protectedEntry // the latest entry with Intent.Protect
}

type protectedPosition struct {
	strategy   string
	instrument market.Instrument
}

type protectedEntry struct {
	cause risk.Cause
	level market.Price
}

// of returns the key that the new order in shares with its entry or its exit.
func (l *bracketLinks) of(in *risk.Intent) risk.Cause {
	position := protectedPosition{in.Strategy, in.Instrument}
	switch waits := in.TIF == market.GTC || in.TIF == market.Day; {
	case waits && in.ReduceOnly && in.Parent != (risk.Cause{}): // an exit of its parent
		return in.Parent
	case in.Protect != 0:
		if l.protected == nil {
			l.protected = map[protectedPosition]protectedEntry{}
		}
		l.protected[position] = protectedEntry{in.Cause, in.Protect}
	case stoprule.IsPositionKey(in.Cause):
		// A level that has moved since the entry did not exist during its bar.
		if entry, ok := l.protected[position]; ok && entry.level == in.StopPrice {
			return entry.cause
		}
	}
	return in.Cause
}
