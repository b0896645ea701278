package strategy

import (
	"reflect"
	"slices"

	"github.com/failshut/failshut/market"
)

// This file looks for a quantity that a restart has emptied; see timers_lost.go.

// maxQtyDepth bounds that search, because a type may contain itself.
const maxQtyDepth = 8

// perStorage is the package of the types in which Per keeps its values.
var perStorage = reflect.TypeFor[Per[int]]().Field(0).Type.PkgPath()

// hasEmptyQty reports whether a plain field of the strategy holds quantities, and all of them are 0. It
// searches slices, Per and the structs of the strategy's own package, but not behind a pointer field or a
// lock. Of the user's maps it reads only the length: iterating one that another goroutine writes would end
// the process.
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
	case kind == reflect.Map && pointee(t.Elem()).PkgPath() != perStorage:
		filled := slices.ContainsFunc(values, func(v reflect.Value) bool { return v.Len() > 0 })
		return !filled && s.in(pointee(t.Elem()), nil, depth+1)
	case kind == reflect.Map, kind == reflect.Slice, kind == reflect.Array:
		element := pointee(t.Elem())
		return s.in(element, nil, depth+1) && s.in(element, elementsOf(values), depth+1)
	case kind == reflect.Struct:
		return s.enters(t) && s.inFields(t, values, depth)
	}
	return false
}

// enters reports whether the struct t is the user's, or a part of Per.
func (s qtySearch) enters(t reflect.Type) bool {
	per := reflect.TypeFor[Per[int]]()
	isPer := t.PkgPath() == per.PkgPath() && t.NumField() == 1 && t.Field(0).Name == per.Field(0).Name
	return isPer || slices.Contains([]string{"", s.pkg, perStorage}, t.PkgPath())
}

func (s qtySearch) inFields(t reflect.Type, structs []reflect.Value, depth int) bool {
	fields := reflect.VisibleFields(t)
	if slices.ContainsFunc(fields, func(f reflect.StructField) bool { return pointee(f.Type).PkgPath() == "sync" }) {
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

// pointee returns the type that t points to, or else t.
func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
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
