package nodeplan

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// Bars holds a strategy's settings for bars and warm-up. The fields are described in
// [strategy.Config].
type Bars struct {
	Interval    time.Duration
	Mid         bool
	Warmup      []feeds.Event
	WarmupUntil market.Timestamp
}
