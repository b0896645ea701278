package backtest

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
)

// ErrNoSymbols means that a recording has none of the symbols that the strategies trade.
var ErrNoSymbols = errors.New("the recording contains none of the symbols that the strategies trade")

// checkSymbols warns if some symbols of the strategies are not among the recorded ones, which are
// sorted, and returns ErrNoSymbols if none is.
func checkSymbols(strategies []nodeplan.StrategyPlan, recorded []market.Instrument, log *slog.Logger) error {
	var missing []market.Instrument
	found := false
	for _, s := range strategies {
		for _, c := range s.Contracts {
			if _, ok := slices.BinarySearchFunc(recorded, c.Instrument, market.Instrument.Compare); ok {
				found = true
			} else if !slices.Contains(missing, c.Instrument) {
				missing = append(missing, c.Instrument)
			}
		}
	}
	switch {
	case len(missing) == 0 || len(recorded) == 0: // the verifier reports a recording without data
	case found:
		log.Warn("some configured symbols are not in the recording", "missing", symbolList(missing), "recorded", symbolList(recorded))
	default:
		return fmt.Errorf("%w: they trade %s; the recording has %s", ErrNoSymbols, symbolList(missing), symbolList(recorded))
	}
	return nil
}

func symbolList(instruments []market.Instrument) string {
	const listed = 20
	var names []string
	for _, i := range instruments[:min(len(instruments), listed)] {
		names = append(names, string(i.Symbol()))
	}
	if more := len(instruments) - listed; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}
