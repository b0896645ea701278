package archtest_test

import (
	"reflect"
	"regexp"
	"testing"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
)

var actorGeneric = regexp.MustCompile(`^(actors\.(Ref|Address|Context|Pipe|incarnation)|mailbox\.Box)\[`)

// genericsIn returns the paths of the fields through which t holds an actorGeneric.
func genericsIn(t reflect.Type, path string, seen map[reflect.Type]bool) (paths []string) {
	if seen[t] {
		return nil
	}
	seen[t] = true
	switch k := t.Kind(); {
	case actorGeneric.MatchString(t.String()):
		return []string{path}
	case k == reflect.Struct:
		for f := range t.Fields() {
			paths = append(paths, genericsIn(f.Type, path+"."+f.Name, seen)...)
		}
	case k == reflect.Pointer, k == reflect.Slice, k == reflect.Array, k == reflect.Map, k == reflect.Chan:
		return genericsIn(t.Elem(), path, seen)
	}
	return paths
}

// Each importer of these types would compile such a field's methods again; see actors/DESIGN.md.
func TestWidelyUsedTypesHoldNoActorGenerics(t *testing.T) {
	planted := reflect.TypeFor[struct{ to []*actors.Ref[int] }]()
	if got := genericsIn(planted, "", map[reflect.Type]bool{}); len(got) != 1 {
		t.Fatalf("found %q in %s, want its one field", got, planted)
	}
	for _, typ := range []reflect.Type{
		reflect.TypeFor[actors.System](), reflect.TypeFor[supervision.StartContext](), reflect.TypeFor[supervision.Roster](),
		reflect.TypeFor[feeds.Port](), reflect.TypeFor[orders.Account](), reflect.TypeFor[link.Link](),
		reflect.TypeFor[strategy.Context](),
	} {
		for _, path := range genericsIn(typ, typ.String(), map[reflect.Type]bool{}) {
			t.Errorf("%s has a generic type; hold it in a non-generic interface or function", path)
		}
	}
}
