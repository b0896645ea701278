package strategy

import (
	"reflect"
	"slices"

	"github.com/failshut/failshut/market"
)

// This file looks for a quantity that a restart has emptied; see timers_lost.go.

// maxQtyDepth bounds that search, because a type may contain itself.
const maxQtyDepth = 8

// hasEmptyQty reports whether a plain field of the strategy holds quantities, and all of them are 0. It
// searches maps, slices, Per and the structs of the strategy's own package, but not behind a pointer field
// or a lock.
func hasEmptyQty(user any) bool {
	v := reflect.Indirect(reflect.ValueOf(user))
	if v.Kind() != reflect.Struct {
		return false
	}
	return qtySearch{v.Type().PkgPath()}.inFields(v.Type(), []reflect.Value{v}, 0)
}

// qtySearch is that search in a strategy of the package pkg.
type qtySearch struct{ pkg string }

// in searches all values of one field, which have the type t.
func (s qtySearch) in(t reflect.Type, values []reflect.Value, depth int) bool {
	switch kind := t.Kind(); {
	case t == reflect.TypeFor[market.Qty]():
		return !slices.ContainsFunc(values, func(v reflect.Value) bool { return v.Int() != 0 })
	case depth > maxQtyDepth:
		return false
	case kind == reflect.Map, kind == reflect.Slice, kind == reflect.Array:
		element := t.Elem()
		if element.Kind() == reflect.Pointer {
			element = element.Elem()
		}
		return s.in(element, elementsOf(values), depth+1)
	case kind == reflect.Struct:
		return s.enters(t) && s.inFields(t, values, depth)
	}
	return false
}

// enters reports whether the struct t is the user's, or a part of Per.
func (s qtySearch) enters(t reflect.Type) bool {
	per := reflect.TypeFor[Per[int]]()
	isPer := t.PkgPath() == per.PkgPath() && t.NumField() == 1 && t.Field(0).Name == per.Field(0).Name
	return isPer || slices.Contains([]string{"", s.pkg, per.Field(0).Type.PkgPath()}, t.PkgPath())
}

func (s qtySearch) inFields(t reflect.Type, structs []reflect.Value, depth int) bool {
	fields := reflect.VisibleFields(t)
	if slices.ContainsFunc(fields, func(f reflect.StructField) bool { return f.Type.PkgPath() == "sync" }) {
		return false
	}
	return slices.ContainsFunc(fields, func(f reflect.StructField) bool {
		isParameter := depth == 0 && f.IsExported()
		if len(f.Index) > 1 || isParameter {
			return false
		}
		values := make([]reflect.Value, len(structs))
		for n, v := range structs {
			values[n] = v.Field(f.Index[0])
		}
		return s.in(f.Type, values, depth+1)
	})
}

// elementsOf returns the elements of maps, slices or arrays, or what they point to.
func elementsOf(containers []reflect.Value) (all []reflect.Value) {
	for _, c := range containers {
		for _, v := range c.Seq2() {
			if v = reflect.Indirect(v); v.IsValid() {
				all = append(all, v)
			}
		}
	}
	return all
}
