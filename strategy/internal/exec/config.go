package exec

import (
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/bracket"
	"github.com/failshut/failshut/strategy/internal/request"
)

// Config holds the settings of exec. strategy.Config documents the fields of the same names.
type Config struct {
	TTL     time.Duration
	Horizon bool
	Pacing  Pacing
	Margins map[market.Instrument]market.Notional
	Events  request.Hooks

	HasOnOrder, HasOnStop bool // the strategy has that handler
	ReceivesData          bracket.DataFunc
}

// Pacing has the fields of strategy.Pacing.
type Pacing struct {
	// Throttles is risk.Engine.Throttles for the strategy and its account at the venue of i.
	Throttles func(i market.Instrument, now int64) (risk.Throttles, bool)
	// RepeatWindow is that of risk.Controls.
	RepeatWindow time.Duration
	// Fee returns the fee for taking qty at price, in the currency of the contract's multiplier.
	Fee func(c market.Contract, price market.Price, qty market.Qty) (market.Notional, error)
}
