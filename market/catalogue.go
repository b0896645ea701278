package market

import (
	"errors"
	"fmt"
	"slices"
)

// Catalogue is an immutable set of contracts. It is safe for concurrent use. A zero or nil
// Catalogue is empty.
type Catalogue struct {
	sorted       []Contract
	byInstrument map[Instrument]Contract
	bySymbol     map[Symbol][]Contract
}

// NewCatalogue returns a Catalogue with a copy of contracts. The error joins all validation errors,
// including ErrInvalid for a duplicate instrument.
func NewCatalogue(contracts []Contract) (*Catalogue, error) {
	var errs []error
	c := &Catalogue{
		sorted:       slices.Clone(contracts),
		byInstrument: make(map[Instrument]Contract, len(contracts)),
		bySymbol:     make(map[Symbol][]Contract, len(contracts)),
	}
	slices.SortStableFunc(c.sorted, func(a, b Contract) int { return a.Instrument.Compare(b.Instrument) })
	for _, k := range c.sorted {
		i := k.Instrument
		for _, err := range k.validationErrors() {
			errs = append(errs, fmt.Errorf("contract %q: %w", i, err))
		}
		if _, twice := c.byInstrument[i]; twice {
			errs = append(errs, fmt.Errorf("contract %q: %w: given twice, want each instrument once", i, ErrInvalid))
		}
		c.byInstrument[i] = k
		c.bySymbol[i.Symbol()] = append(c.bySymbol[i.Symbol()], k)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return c, nil
}

// Contract returns the contract of i, and whether it is known. It allocates nothing.
func (c *Catalogue) Contract(i Instrument) (Contract, bool) {
	if c == nil {
		return Contract{}, false
	}
	k, ok := c.byInstrument[i]
	return k, ok
}

// Find returns a new slice of the contracts for symbol s on every venue, sorted by venue.
func (c *Catalogue) Find(s Symbol) []Contract {
	if c == nil {
		return nil
	}
	return slices.Clone(c.bySymbol[s])
}

// All returns a new slice of all contracts, sorted by venue and then symbol.
func (c *Catalogue) All() []Contract {
	if c == nil {
		return nil
	}
	return slices.Clone(c.sorted)
}
