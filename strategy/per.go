package strategy

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/failshut/failshut/internal/util/cyclemap"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/internal/userstate"
)

// Per stores one value of type T per instrument. The zero value is ready to use. It is not safe for
// concurrent use. It cannot be iterated, so that decisions cannot depend on map order.
type Per[T any] struct {
	of cyclemap.Map[market.Instrument, T]
}

// Of returns the value for i, creating a zero T on first use. Later calls return the same pointer.
func (p *Per[T]) Of(i market.Instrument) *T { return p.of.Of(i) }

func (*Per[T]) element() reflect.Type { return reflect.TypeFor[T]() }

// MarshalJSON returns an object with the value of each instrument, keyed by SYMBOL@VENUE. It
// returns an error if T has an unexported field, which encoding/json would silently leave out.
// Export such a field, or tag it `json:"-"`.
func (p Per[T]) MarshalJSON() ([]byte, error) {
	if field := userTypes.ShapeOf(reflect.TypeFor[T]()).Unsaved; field != "" {
		return nil, fmt.Errorf("save strategy.Per: field %s is unexported and would be lost; export it, or tag it `json:\"-\"`", field)
	}
	values := make(map[string]*T, p.of.Len())
	for i, v := range p.of.All() {
		values[i.String()] = v
	}
	return json.Marshal(values)
}

// UnmarshalJSON replaces all values with those that MarshalJSON returned, so earlier results of Of
// no longer belong to p. A value with an unknown or a missing field is an error. On error, p is
// unchanged.
func (p *Per[T]) UnmarshalJSON(data []byte) error {
	var values map[string]json.RawMessage
	if err := json.Unmarshal(data, &values); err != nil {
		return fmt.Errorf("restore strategy.Per: %w", err)
	}
	if values == nil {
		return errors.New("restore strategy.Per: found null, want an object")
	}
	var restored Per[T]
	for _, key := range slices.Sorted(maps.Keys(values)) {
		var i market.Instrument
		var err error
		if key != "" { // Of accepts the zero Instrument
			i, err = market.ParseInstrument(key)
		}
		if err == nil {
			err = userstate.DecodeWhole(values[key], restored.Of(i))
		}
		if err != nil {
			return fmt.Errorf("restore %.80q of strategy.Per: %w", key, err)
		}
	}
	*p = restored
	return nil
}

func (p *Per[T]) each(visit func(market.Instrument, reflect.Value)) {
	for i, v := range p.of.All() {
		visit(i, reflect.ValueOf(v).Elem())
	}
}

func (p *Per[T]) checkpointKeys() (restore func()) { return p.of.Checkpoint() }

// anyPer is a Per of any type.
type anyPer interface {
	element() reflect.Type
	each(visit func(market.Instrument, reflect.Value))
	checkpointKeys() (restore func())
}

// perAdapter lets package userstate call the methods that Per must not export.
type perAdapter struct{ per anyPer }

func (a perAdapter) Element() reflect.Type { return a.per.element() }

func (a perAdapter) Each(visit func(market.Instrument, reflect.Value)) { a.per.each(visit) }

func (a perAdapter) CheckpointKeys() (restore func()) { return a.per.checkpointKeys() }

func asPer(pointer any) userstate.Per {
	if per, ok := pointer.(anyPer); ok {
		return perAdapter{per}
	}
	return nil
}
