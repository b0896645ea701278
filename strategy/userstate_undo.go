package strategy

import (
	"bytes"
	"encoding/json"
	"reflect"
	"runtime"
	"strings"

	"github.com/failshut/failshut/internal/util/lookback"
	"github.com/failshut/failshut/market"
)

// This file undoes the changes that the replay of handled bars makes to Saved.State.

// undo gives a value the contents that it had at a checkpoint, and may be called repeatedly. It works
// in place, so the pointers that a strategy holds into its State stay valid. Fields tagged `json:"-"`
// are left alone, like plain fields.
//
// With retune, an indicator whose period has changed since the checkpoint gets its changed contents
// instead, because the next Add would empty the old ones.
type undo func(retune bool)

func (s *Saved[T]) checkpoint() undo { return checkpoint(reflect.ValueOf(&s.State).Elem()) }

// checkpoint returns the undo for v, which must be addressable and free of cycles.
func checkpoint(v reflect.Value) undo {
	var parts []undo
	switch t := v.Type(); {
	case isPer(t):
		per := v.Addr().Interface().(anyPer)
		restoreKeys := per.checkpointKeys()
		parts = append(parts, func(bool) { restoreKeys() })
		per.each(func(_ market.Instrument, element reflect.Value) { parts = append(parts, checkpoint(element)) })
	case encodesItself(t) && !embedsPer(t):
		return checkpointEncoded(v)
	case t.Kind() == reflect.Struct:
		for f, field := range v.Fields() {
			if !omitted(f) {
				parts = append(parts, checkpoint(exposed(field)))
			}
		}
	case t.Kind() == reflect.Map:
		return checkpointMap(v)
	default:
		was := shallowCopy(v)
		parts = append(parts, func(bool) { v.Set(was) })
		if t.Kind() == reflect.Pointer && !v.IsNil() {
			parts = append(parts, checkpoint(v.Elem()))
		}
	}
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Array {
		for n := range v.Len() {
			parts = append(parts, checkpoint(v.Index(n)))
		}
	}
	return func(retune bool) {
		for _, part := range parts {
			part(retune)
		}
	}
}

// checkpointMap works on copies of the elements, which a map does not allow to change in place.
func checkpointMap(v reflect.Value) undo {
	was := shallowCopy(v)
	var parts []undo
	var keys, elements []reflect.Value
	for key, element := range v.Seq2() {
		keys = append(keys, key)
		elements = append(elements, shallowCopy(element))
		parts = append(parts, checkpoint(elements[len(elements)-1]))
	}
	return func(retune bool) {
		for n, key := range keys {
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
func checkpointEncoded(v reflect.Value) undo {
	was := shallowCopy(v)
	data, err := json.Marshal(v.Addr().Interface())
	if deep := reflect.New(v.Type()); err == nil && !v.IsZero() && json.Unmarshal(data, deep.Interface()) == nil {
		was = deep.Elem()
	}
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

// anyPer is a Per of any type.
type anyPer interface {
	element() reflect.Type
	each(visit func(market.Instrument, reflect.Value))
	checkpointKeys() (restore func())
}

func (p *Per[T]) each(visit func(market.Instrument, reflect.Value)) {
	for i, v := range p.of.All() {
		visit(i, reflect.ValueOf(v).Elem())
	}
}

func (p *Per[T]) checkpointKeys() (restore func()) { return p.of.Checkpoint() }

// isPer reports whether t is an instance of Per, and not a struct that embeds one.
func isPer(t reflect.Type) bool {
	return t.PkgPath() == reflect.TypeFor[Def]().PkgPath() && strings.HasPrefix(t.Name(), "Per[")
}

func embedsPer(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[anyPer]())
}

// declaresRestore reports whether t, or a type that it embeds, has a Restore other than that of Saved.
// Reflection cannot tell a promoted method from a declared one, except by its source file.
func declaresRestore(t reflect.Type) bool {
	if isSaved(t) {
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
			if f.Anonymous && declaresRestore(f.Type) {
				return true
			}
		}
	}
	return false
}
