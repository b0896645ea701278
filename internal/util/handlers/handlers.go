// Package handlers finds the event handlers of a strategy. They are its own methods, unless an
// adapter is attached to it. Parameters and saved state always belong to the strategy itself, so
// the code that reads them needs no knowledge of adapters.
package handlers

import (
	"reflect"
	"runtime"
	"sync"
	"weak"
)

// Adapter supplies the handlers of strategies that receive their events in another form.
type Adapter struct {
	// New returns the value that handles the events of one run of user. It must be cheap.
	New func(user any) any
	// Omitted holds the handler interfaces that the value implements, but the strategy does not use.
	Omitted map[reflect.Type]bool
	// Err is why the strategy cannot run, or nil.
	Err error
}

// instance identifies a strategy without keeping it in memory.
type instance struct {
	kind    reflect.Type
	address weak.Pointer[byte]
}

// attached maps each live instance to its *Adapter.
var attached sync.Map

func instanceOf(pointer reflect.Value) instance {
	return instance{pointer.Type(), weak.Make((*byte)(pointer.UnsafePointer()))}
}

// Attach makes a supply the handlers of user for as long as user is reachable. The caller must use
// the returned pointer, which differs from user only if T has no size. a must not refer to user.
func Attach[T any](user *T, a *Adapter) *T {
	if user == nil {
		return nil
	}
	if reflect.TypeFor[T]().Size() == 0 { // all such values may share one address
		user = &new(struct {
			value T
			_     byte
		}).value
	}
	key := instanceOf(reflect.ValueOf(user))
	attached.Store(key, a)
	runtime.AddCleanup(user, func(key instance) { attached.Delete(key) }, key)
	return user
}

// Set holds the handlers of one run of a strategy.
type Set struct {
	value any
	// Adapter is nil if the handlers are the strategy's own methods.
	Adapter *Adapter
}

// Of returns the handlers for a run of user. It is safe for concurrent use.
func Of(user any) Set {
	if v := reflect.ValueOf(user); v.Kind() == reflect.Pointer {
		if a, ok := attached.Load(instanceOf(v)); ok {
			return Set{a.(*Adapter).New(user), a.(*Adapter)}
		}
	}
	return Set{value: user}
}

// Get returns the handler with the interface type H, or nil if the strategy has none.
func Get[H any](s Set) (h H) {
	if s.Adapter == nil || !s.Adapter.Omitted[reflect.TypeFor[H]()] {
		h, _ = s.value.(H)
	}
	return h
}

// Has reports whether user has the handler with the interface type H.
func Has[H any](user any) bool { return any(Get[H](Of(user))) != nil }
