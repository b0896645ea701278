// Package openingrange is an example strategy: an intraday breakout with a trailing stop. It needs a
// trading calendar:
//
//	failshut backtest examples/backtest/ACME-5m.csv --strategy openingrange --calendar XNYS
package openingrange
