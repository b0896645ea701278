package userstate

import (
	"reflect"
	"strings"

	"github.com/failshut/failshut/internal/util/lookback"
	"github.com/failshut/failshut/market"
)

// This file finds the indicators in a strategy's struct.

// foundIndicator is an indicator and its place.
type foundIndicator struct {
	lookback.Fill                   // how many inputs it has had, and how many it needs
	field         string            // the innermost named field
	instrument    market.Instrument // of the Per or map around it, if there is one
}

// indicatorFinder visits indicators. It avoids what another goroutine may be changing: interfaces, structs
// with a lock, and the other structs that fields point to.
type indicatorFinder struct {
	in    *inspector
	holds map[reflect.Type]bool // the results of mayHold
}

// maxNesting ends the search in a cycle of pointers.
const maxNesting = 12

func (in *inspector) isIndicator(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.PkgPath() == in.apiPath+"/indicator" &&
		reflect.PointerTo(t).Implements(reflect.TypeFor[interface{ Ready() bool }]())
}

// mayHold reports whether the search can find an indicator in a t.
func (f *indicatorFinder) mayHold(t reflect.Type) bool {
	holds, known := f.holds[t]
	if known {
		return holds
	}
	if f.holds == nil {
		f.holds = map[reflect.Type]bool{}
	}
	f.holds[t] = false // for a recursive type
	switch kind := t.Kind(); {
	case f.in.isIndicator(t):
		holds = true
	case f.in.isPer(t):
		holds = f.mayHold(f.in.asPer(reflect.New(t).Interface()).Element())
	case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		holds = f.mayHold(t.Elem())
	case kind == reflect.Struct:
		for field := range t.Fields() {
			// A field from package sync suggests that another goroutine uses the struct.
			if strings.HasPrefix(strings.TrimPrefix(field.Type.String(), "*"), "sync.") {
				return false
			}
			holds = f.searches(field.Type) || holds
		}
	}
	f.holds[t] = holds
	return holds
}

// searches reports whether the search enters a field of type t.
func (f *indicatorFinder) searches(t reflect.Type) bool {
	return (t.Kind() != reflect.Pointer || f.in.isIndicator(t.Elem())) && f.mayHold(t)
}

// find calls visit for each indicator in the addressable v, in no particular order.
func (f *indicatorFinder) find(v reflect.Value, at foundIndicator, depth int, visit func(foundIndicator)) {
	if depth > maxNesting || !v.IsValid() || !f.mayHold(v.Type()) {
		return
	}
	switch t := v.Type(); {
	case f.in.isIndicator(t):
		at.Fill = lookbackOf(v)
		visit(at)
	case f.in.isPer(t):
		f.in.asPer(v.Addr().Interface()).Each(func(i market.Instrument, element reflect.Value) {
			at.instrument = i
			f.find(element, at, depth+1, visit)
		})
	case t.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if f.searches(field.Type) {
				at.field = field.Name
				f.find(exposed(value), at, depth+1, visit)
			}
		}
	case t.Kind() == reflect.Pointer:
		f.find(v.Elem(), at, depth+1, visit)
	case t.Kind() == reflect.Map:
		for key, element := range v.Seq2() {
			if i, ok := reflect.TypeAssert[market.Instrument](key); ok {
				at.instrument = i
			}
			f.find(shallowCopy(element), at, depth+1, visit)
		}
	default:
		for n := range v.Len() {
			f.find(v.Index(n), at, depth+1, visit)
		}
	}
}

// Indicators are the indicators in a strategy's struct.
type Indicators struct {
	user   reflect.Value
	finder indicatorFinder
}

// IndicatorsOf returns those of user, which is a pointer to the struct.
func (in *inspector) IndicatorsOf(user any) *Indicators {
	return &Indicators{user: reflect.ValueOf(user), finder: indicatorFinder{in: in}}
}

// Visit calls f for each indicator, with the name of its field, and its instrument if it has one.
func (u *Indicators) Visit(f func(fill lookback.Fill, field string, of market.Instrument)) {
	u.finder.find(u.user, foundIndicator{}, 0, func(i foundIndicator) { f(i.Fill, i.field, i.instrument) })
}

// MayExist reports whether the struct has a place for an indicator.
func (u *Indicators) MayExist() bool { return u.finder.mayHold(u.user.Type()) }
