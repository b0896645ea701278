package bars

import (
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/util/lookback"
	"github.com/failshut/failshut/market"
)

// The defaults that package strategy documents.
const (
	defaultBarInterval = time.Minute
	defaultHistory     = 500
)

// Config holds the settings of the bars. strategy.Config documents the fields of the same names.
type Config struct {
	Interval    time.Duration // of the strategy's own bars; 0 takes the feed's
	MidBars     bool
	Series      map[market.Instrument]FileSeries
	Warmup      []feeds.Event
	LongWarmup  []LongBars
	WarmupUntil market.Timestamp
	Actions     func(all bool) (actions []market.CorporateAction, done func())
	Backfill    backfill.Source

	Wants     func(kind feeds.Kinds, of market.Instrument) bool // the strategy is subscribed to that data
	LacksBars func(name, text string)                           // see strategy.Events; may be nil

	HasOnBar, HasOnBars bool // the strategy has that handler
	Indicators          Indicators
}

// Indicators are those in the strategy's struct. They show how many bars it needs.
type Indicators interface {
	// Visit calls f for each, with the name of its field, and its instrument if it has one.
	Visit(f func(fill lookback.Fill, field string, of market.Instrument))
	// MayExist reports whether the struct has a place for one.
	MayExist() bool
}

// FileSeries describes the history files of one instrument.
type FileSeries struct {
	Length time.Duration  // of its bars; 0 for trades or quotes
	Zone   *time.Location // in which days and weeks begin if it has no calendar; nil means UTC
}

// LongBars says that the warm-up bars that end by Until are longer than the strategy's own.
type LongBars struct {
	Length time.Duration
	Until  market.Timestamp
}
