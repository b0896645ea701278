package strategy

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/market"
)

// The defaults that package strategy documents.
const (
	defaultBarInterval = time.Minute
	defaultHistory     = 500
)

// barsConfig holds the settings of the bars. strategy.Config documents the fields of the same names.
type barsConfig struct {
	Interval    time.Duration // of the strategy's own bars; 0 takes the feed's
	MidBars     bool
	Series      map[market.Instrument]barSeries
	Warmup      []feeds.Event
	LongWarmup  []longBars
	WarmupUntil market.Timestamp
	Actions     func(all bool) (actions []market.CorporateAction, done func())
	Backfill    backfill.Source

	Wants     func(kind feeds.Kinds, of market.Instrument) bool // the strategy is subscribed to that data
	LacksBars func(name, text string)                           // see strategy.Events; may be nil

	HasOnBar, HasOnBars bool // the strategy has that handler
	User                any  // the strategy's struct, whose indicators show how many bars it needs
}

// barSeries describes the history files of one instrument.
type barSeries struct {
	Length time.Duration  // of its bars; 0 for trades or quotes
	Zone   *time.Location // in which days and weeks begin if it has no calendar; nil means UTC
}

// longBars says that the warm-up bars that end by Until are longer than the strategy's own.
type longBars struct {
	Length time.Duration
	Until  market.Timestamp
}
