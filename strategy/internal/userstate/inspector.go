package userstate

import (
	"reflect"
	"sync"

	"github.com/failshut/failshut/market"
)

// inspector examines the types and values of strategies. It is safe for concurrent use.
type inspector struct {
	apiPath string
	asPer   func(pointer any) Per
	shapes  sync.Map // caches ShapeOf by reflect.Type, because saving a state delays its orders
}

// Per is a strategy.Per of any type.
type Per interface {
	// Element returns the type of its values.
	Element() reflect.Type
	// Each calls visit with the addressable value of each instrument.
	Each(visit func(market.Instrument, reflect.Value))
	// CheckpointKeys returns a function that removes the instruments that have been added since.
	CheckpointKeys() (restore func())
}

// New takes the import path of package strategy, which this package cannot import. asPer returns nil
// unless its argument points to a Per, or to a struct that embeds one.
func New(apiPath string, asPer func(pointer any) Per) *inspector {
	return &inspector{apiPath: apiPath, asPer: asPer}
}
