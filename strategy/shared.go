package strategy

import "reflect"

// sharedMap returns the path of a map that a and b share, or "". A shared map would carry state
// over a crash. Pointers are not followed, because sharing through them, such as a read-only model,
// may be deliberate.
func sharedMap(a, b reflect.Value, at string) string {
	switch a.Kind() {
	case reflect.Map:
		if !a.IsNil() && a.UnsafePointer() == b.UnsafePointer() {
			return at
		}
	case reflect.Struct:
		for i := range a.NumField() {
			if found := sharedMap(a.Field(i), b.Field(i), join(at, a.Type().Field(i).Name)); found != "" {
				return found
			}
		}
	case reflect.Array:
		for i := range a.Len() {
			if found := sharedMap(a.Index(i), b.Index(i), at); found != "" {
				return found
			}
		}
	case reflect.Interface:
		if !a.IsNil() && !b.IsNil() && a.Elem().Type() == b.Elem().Type() {
			return sharedMap(a.Elem(), b.Elem(), at)
		}
	default:
	}
	return ""
}
