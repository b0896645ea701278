package api

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite testdata/responses.txt")

var responses = []any{
	Adjustment{},
	Cancel{},
	Cluster{},
	Drain{},
	Dump{},
	Error{},
	FeedRetry{},
	Fence{},
	Firm{},
	Flatten{},
	Gate{},
	LimitSet{},
	Limits{},
	MemberChange{},
	Message{},
	Move{},
	Orders{},
	Poison{},
	PoisonResult{},
	Positions{},
	Replacement{},
	Reset{},
	Resolution{},
	SessionReset{},
	Status{},
	Strategies{},
	StrategyChange{},
	Transfer{},
	Tree{},
	Trip{},
	Usage{},
}

// fill gives each pointer, list and map in v one element, and each other field the value n, which
// is 0 or 1.
func fill(v reflect.Value, n int) {
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		v.SetBytes(fmt.Append(nil, n))
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), n)
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("key"), reflect.Zero(v.Type().Elem()))
	case kind == reflect.Struct:
		for f, field := range v.Fields() {
			if f.IsExported() {
				fill(field, n)
			}
		}
	case kind == reflect.String:
		v.SetString(strings.Repeat("s", n))
	case kind == reflect.Bool:
		v.SetBool(n == 1)
	case v.CanInt(), v.CanUint(), v.CanFloat():
		v.Set(reflect.ValueOf(n).Convert(v.Type()))
	}
}

// encodings returns three lines of JSON: the zero value of a response's type, one in which only
// the innermost fields are zero, and one in which none is.
func encodings(t *testing.T, name string, response any) (lines []string) {
	v := reflect.New(reflect.TypeOf(response)).Elem()
	for i, shape := range []string{"zero", "empty", "full"} {
		if i > 0 {
			fill(v, i-1)
		}
		b, err := json.Marshal(v.Interface())
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, fmt.Sprintf("%s %s %s\n", name, shape, b))
	}
	return lines
}

// The file also covers the types of other packages that a response includes.
func TestResponsesKeepTheirJSON(t *testing.T) {
	const file = "testdata/responses.txt"
	var all []string
	for _, r := range responses {
		all = append(all, encodings(t, reflect.TypeOf(r).Name(), r)...)
	}
	if *update {
		if err := os.WriteFile(file, []byte(strings.Join(all, "")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range all {
		if !strings.Contains(string(want), line) {
			t.Errorf("%s lacks this encoding; if you have only added a field, run the test with -update:\n%s", file, line)
		}
	}
}
