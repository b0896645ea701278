package nodeplan

import "github.com/failshut/failshut/market"

// Retained is what a node keeps of earlier config files, because its accounts may still hold it.
type Retained struct {
	Aliases     map[string]string            // the file's name by stored name, if they differ
	Strategies  []StrategyPlan               // empty shells for removed strategies
	Dropped     map[string][]market.Contract // by configured strategy: those no longer in its list
	Instruments []market.Instrument          // in Plan.Contracts, but not in the file
}
