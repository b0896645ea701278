package nodeplan

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/util/handlers"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// canSubscribeBars reports whether a strategy may call SubscribeBars. Only its start shows if it
// does.
func canSubscribeBars(user any) bool {
	return handlers.Has[strategy.StartHandler](user) && strategy.NeedsOf(user).Bars
}

// readAllWarmup reads the warm-up files of o. Files whose bars are longer than own, the length of
// the strategy's bars, are read separately, because they may overlap the others.
func (s *StrategyPlan) readAllWarmup(ctx context.Context, o BarOptions, own time.Duration, subscribes bool) error {
	var files []string
	long := map[time.Duration][]string{}
	for n, name := range slices.Concat(o.Warmup, o.LongFiles) {
		isWarmup := n < len(o.Warmup)
		if isWarmup && (own == 0 || !subscribes) {
			files = append(files, name)
			continue
		}
		summary, err := history.Inspect(ctx, []string{name}, o.History)
		if err != nil {
			return err
		}
		switch length := shortestBars(&summary); {
		case isWarmup && length <= own:
			files = append(files, name)
		case !isWarmup && s.contentsOf(&summary) == contents{}:
		case !subscribes && own%length != 0:
			return barLengthErrorf("%s has %s bars of a symbol that also has shorter ones, and strategy %s uses only %s bars; remove one of the files",
				name, barLength(length), s.Use, barLength(own))
		default:
			long[length] = append(long[length], name)
		}
	}
	b := &s.Bars
	if len(o.Warmup) > 0 {
		b.Warmup, b.warmup, b.long = nil, contents{}, nil
	}
	for length, names := range long {
		part := *s
		if err := part.readWarmup(ctx, names, o.History); err != nil {
			return err
		}
		if b.long == nil {
			b.long = map[time.Duration][]feeds.Event{}
		}
		b.long[length] = part.Bars.Warmup
	}
	if len(files) == 0 {
		return nil
	}
	return s.readWarmup(ctx, files, o.History)
}

// shortestBars returns the shortest length of bars in files, or 0 if they have none.
func shortestBars(files *history.Summary) (length time.Duration) {
	for _, x := range files.Symbols {
		length = min(cmp.Or(length, x.Interval), cmp.Or(x.Interval, length))
	}
	return length
}

// addLongWarmup puts the longer bars before the warm-up data. Those of each length are used until
// shorter data begins. data may be nil.
func (b *Bars) addLongWarmup(data *history.Summary) {
	until := market.Timestamp(math.MaxInt64)
	if data != nil {
		until = data.Start
	}
	for _, length := range slices.Sorted(maps.Keys(b.long)) {
		if len(b.Warmup) > 0 {
			until = min(until, startOf(b.Warmup[0]))
		}
		events := slices.DeleteFunc(slices.Clone(b.long[length]), func(e feeds.Event) bool {
			bar, isBar := e.(feeds.Bar)
			return !isBar || bar.End > until
		})
		if len(events) == 0 {
			continue
		}
		last := events[len(events)-1].(feeds.Bar).End
		b.Warmup, b.longRows = append(events, b.Warmup...), b.longRows+len(events)
		b.LongWarmup = slices.Insert(b.LongWarmup, 0, strategy.LongBars{Length: length, Until: last})
	}
}

// removeLongWarmup undoes addLongWarmup.
func (b *Bars) removeLongWarmup() { b.Warmup, b.longRows, b.LongWarmup = b.Warmup[b.longRows:], 0, nil }

// startOf returns the time at which the data of a row begins.
func startOf(e feeds.Event) market.Timestamp {
	switch e := e.(type) {
	case feeds.Bar:
		return e.Start
	case feeds.Trade:
		return e.Recv
	default:
		return e.(feeds.Quote).Recv
	}
}
