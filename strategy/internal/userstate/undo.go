package userstate

import (
	"bytes"
	"encoding/json"
	"reflect"
	"runtime"
	"strings"

	"github.com/failshut/failshut/internal/util/jsonmethods"
	"github.com/failshut/failshut/internal/util/lookback"
	"github.com/failshut/failshut/market"
)

// This file undoes the changes that the replay of handled bars makes to Saved.State.

// Undo gives a value the contents that it had at a checkpoint, and may be called repeatedly. It works
// in place, so the pointers that a strategy holds into its State stay valid. Fields tagged `json:"-"`
// are left alone, like unsaved fields.
//
// With retune, an indicator whose period has changed since the checkpoint gets its changed contents
// instead, because the next Add would empty the old ones.
type Undo func(retune bool)

// Checkpoint returns the undo for v, which must be addressable and free of cycles.
func (in *inspector) Checkpoint(v reflect.Value) Undo {
	var parts []Undo
	switch t := v.Type(); {
	case in.isPer(t):
		per := in.asPer(v.Addr().Interface())
		restoreKeys := per.CheckpointKeys()
		parts = append(parts, func(bool) { restoreKeys() })
		per.Each(func(_ market.Instrument, element reflect.Value) { parts = append(parts, in.Checkpoint(element)) })
	case jsonmethods.Encodes(t) && !in.embedsPer(t):
		return checkpointEncoded(v)
	case t.Kind() == reflect.Struct:
		for f, field := range v.Fields() {
			if !omitted(f) {
				parts = append(parts, in.Checkpoint(exposed(field)))
			}
		}
	case t.Kind() == reflect.Map:
		return in.checkpointMap(v)
	default:
		was := shallowCopy(v)
		parts = append(parts, func(bool) { v.Set(was) })
		if t.Kind() == reflect.Pointer && !v.IsNil() {
			parts = append(parts, in.Checkpoint(v.Elem()))
		}
	}
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Array {
		for n := range v.Len() {
			parts = append(parts, in.Checkpoint(v.Index(n)))
		}
	}
	return func(retune bool) {
		for _, part := range parts {
			part(retune)
		}
	}
}

// checkpointMap works on copies of the elements, which a map does not allow to change in place.
func (in *inspector) checkpointMap(v reflect.Value) Undo {
	was := shallowCopy(v)
	var parts []Undo
	var keys, elements []reflect.Value
	for key, element := range v.Seq2() {
		keys = append(keys, key)
		elements = append(elements, shallowCopy(element))
		parts = append(parts, in.Checkpoint(elements[len(elements)-1]))
	}
	return func(retune bool) {
		for n, key := range keys {
			// Start from the present element, so that what the undo leaves alone is kept.
			if changed := was.MapIndex(key); changed.IsValid() {
				elements[n].Set(changed)
			}
			parts[n](retune)
		}
		v.Set(was)
		v.Clear()
		for n, key := range keys {
			v.SetMapIndex(key, elements[n])
		}
	}
}

// checkpointEncoded copies a value that has its own encoding, such as an indicator, through JSON.
func checkpointEncoded(v reflect.Value) Undo {
	was := shallowCopy(v)
	data, err := json.Marshal(v.Addr().Interface())
	if deep := reflect.New(v.Type()); err == nil && !v.IsZero() && json.Unmarshal(data, deep.Interface()) == nil {
		was = deep.Elem()
	}
	// retuned keeps the contents from when the periods were last seen to differ, for later calls.
	// Need is 0 unless the value is an indicator that has been given its period.
	var retuned reflect.Value
	return func(retune bool) {
		if old, now := lookbackOf(was), lookbackOf(v); old.Need > 0 && now.Need > 0 && old.Periods != now.Periods {
			retuned = shallowCopy(v)
		}
		if retune && retuned.IsValid() {
			v.Set(retuned)
		} else if now, err := json.Marshal(v.Addr().Interface()); err != nil || !bytes.Equal(now, data) {
			v.Set(was) // only if needed, because JSON drops details such as the name of a time zone
		}
	}
}

// lookbackOf returns the zero Fill unless the addressable v is an indicator.
func lookbackOf(v reflect.Value) lookback.Fill { return lookback.Of(v.Addr().Interface()) }

func shallowCopy(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}

// exposed returns the addressable field v without the restrictions of an unexported one.
func exposed(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

// isPer reports whether t is an instance of Per, and not a struct that embeds one.
func (in *inspector) isPer(t reflect.Type) bool {
	return t.PkgPath() == in.apiPath && strings.HasPrefix(t.Name(), "Per[")
}

func (in *inspector) embedsPer(t reflect.Type) bool {
	return in.asPer(reflect.New(t).Interface()) != nil
}

// DeclaresRestore reports whether t, or a type that it embeds, has a Restore other than that of Saved.
// Reflection cannot tell a promoted method from a declared one, except by its source file.
func (in *inspector) DeclaresRestore(t reflect.Type) bool {
	if in.IsSaved(t) {
		return false
	}
	for _, receiver := range []reflect.Type{t, reflect.PointerTo(t)} {
		if m, ok := receiver.MethodByName("Restore"); ok && m.Func.IsValid() {
			f := runtime.FuncForPC(m.Func.Pointer())
			if file, _ := f.FileLine(f.Entry()); file != "<autogenerated>" {
				return true
			}
		}
	}
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			if f.Anonymous && in.DeclaresRestore(f.Type) {
				return true
			}
		}
	}
	return false
}
