package backtest

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/failshut/failshut/market"
)

// ErrNoSymbols means that the data has none of the symbols that the strategies trade.
var ErrNoSymbols = errors.New("the data contains none of the symbols that the strategies trade")

// checkSymbols warns if some symbols of the strategies are not among the recorded ones, which are
// sorted, and returns ErrNoSymbols if none is.
func (r *runner) checkSymbols(recorded []market.Instrument, log *slog.Logger) error {
	var missing []market.Instrument
	found := false
	for _, s := range r.plan.Strategies {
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
	case found && r.priceFiles:
		r.result.Notices = append(r.result.Notices, "the data has no prices for "+r.names(missing)+", which the node file lists")
	case found:
		log.Warn("some configured symbols are not in the recording", "missing", r.names(missing), "recorded", r.names(recorded))
	case r.priceFiles && len(recorded) > 1:
		return fmt.Errorf("%w: they trade %s; the data has %s; edit instruments in the config file",
			ErrNoSymbols, r.names(missing), r.names(recorded))
	case r.priceFiles:
		return fmt.Errorf("%w: they trade %s; the data has %s; name the file's symbol with --symbol, or edit instruments in the config file",
			ErrNoSymbols, r.names(missing), r.names(recorded))
	default:
		return fmt.Errorf("%w: they trade %s; the recording has %s", ErrNoSymbols, r.names(missing), r.names(recorded))
	}
	return nil
}

// selectSymbols returns those of the sorted contracts that have one of the symbols, or all if there
// are no symbols. A symbol that is not among them is ErrNoSymbols.
func selectSymbols(contracts []market.Contract, symbols []market.Symbol) ([]market.Contract, error) {
	if len(symbols) == 0 {
		return contracts, nil
	}
	out := slices.DeleteFunc(slices.Clone(contracts), func(c market.Contract) bool { return !slices.Contains(symbols, c.Instrument.Symbol()) })
	for _, s := range symbols {
		if !slices.ContainsFunc(out, func(c market.Contract) bool { return c.Instrument.Symbol() == s }) {
			return nil, MissingSymbolError{"--symbols", s, symbolList(instrumentsOf(contracts))}
		}
	}
	return out, nil
}

// MissingSymbolError means that the data lacks a symbol of Source.Symbols.
type MissingSymbolError struct {
	Flag   string // that named the symbol
	symbol market.Symbol
	found  string
}

// Error names the symbols that the data has.
func (e MissingSymbolError) Error() string {
	return fmt.Sprintf("%s: the data has no symbol %q; it has %s", e.Flag, e.symbol, e.found)
}

// Unwrap returns ErrNoSymbols.
func (MissingSymbolError) Unwrap() error { return ErrNoSymbols }

func instrumentsOf(contracts []market.Contract) []market.Instrument {
	out := make([]market.Instrument, len(contracts))
	for n, c := range contracts {
		out[n] = c.Instrument
	}
	return out
}

// names lists instruments as the results of r name them.
func (r *runner) names(instruments []market.Instrument) string {
	return nameList(instruments, Namer(r.plan.Contracts))
}

func symbolList(instruments []market.Instrument) string { return nameList(instruments, Namer(nil)) }

func nameList(instruments []market.Instrument, name func(market.Instrument) string) string {
	const listed = 20
	var names []string
	for _, i := range instruments[:min(len(instruments), listed)] {
		names = append(names, name(i))
	}
	if more := len(instruments) - listed; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}
