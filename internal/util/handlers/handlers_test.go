package handlers

import (
	"fmt"
	"reflect"
	"runtime"
	"testing"
	"time"
)

type user struct{ _ [64]byte }

func TestAdapterLastsAsLongAsItsStrategy(t *testing.T) {
	adapter := &Adapter{New: func(any) any { return time.Second }}
	kept := Attach(new(user), adapter)
	dropped := instanceOf(reflect.ValueOf(Attach(new(user), adapter)))
	for present := true; present; _, present = attached.Load(dropped) { // a leak ends in the test's timeout
		runtime.GC()
	}
	if !Has[fmt.Stringer](kept) || Has[fmt.Stringer](new(user)) || Has[fmt.Stringer](nil) {
		t.Error("want the adapter's handler for the attached value only")
	}
}
