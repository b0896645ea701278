package codec

import (
	"reflect"
	"sync"
)

// A value with a lock or an atomic field is meant for several goroutines. Reading it without that
// lock is a data race, and if it has a map, a fatal error. These functions look only at types.

var reachingSync sync.Map // of reflect.Type to bool

// reachesSync reports whether a value of type t can refer to a type of package sync or sync/atomic,
// other than through an interface.
func reachesSync(t reflect.Type) bool {
	reaches, known := reachingSync.Load(t)
	if !known {
		reaches = searchSync(t, map[reflect.Type]bool{})
		reachingSync.Store(t, reaches)
	}
	return reaches.(bool)
}

func searchSync(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || t == timeType || t == instrumentType || t == addrType || isProto(t) {
		return false
	}
	switch seen[t] = true; t.Kind() {
	case reflect.Struct:
		for f := range t.Fields() {
			if searchSync(f.Type, seen) {
				return true
			}
		}
		return t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic"
	case reflect.Map:
		return searchSync(t.Key(), seen) || searchSync(t.Elem(), seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return searchSync(t.Elem(), seen)
	default:
		return false
	}
}
