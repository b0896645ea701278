package strategy

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/util/handlers"
)

// Def defines a strategy by its name and constructor. The zero Def fails Check.
type Def struct {
	name  string
	fresh func() any
}

// Define returns the Def for a constructor. The constructor is called on every start and restart,
// and must return a pointer to a new struct with default parameters each time.
func Define[T any](name string, constructor func() T) Def {
	return Def{name: name, fresh: func() any { return constructor() }}
}

// Name returns the name that configuration files use to select the strategy.
func (d Def) Name() string { return d.name }

// Fresh returns a new value of the strategy with its default parameters: a pointer to a struct.
func (d Def) Fresh() any { return d.fresh() }

// method pairs a method name with the interface that declares its signature.
type method struct {
	method string
	is     reflect.Type
}

// optional lists the recognized methods other than event handlers.
var optional = []method{
	{"Policy", reflect.TypeFor[PolicyHandler]()},
	{"Snapshot", reflect.TypeFor[SnapshotHandler]()},
	{"Restore", reflect.TypeFor[RestoreHandler]()},
	{"StateVersion", reflect.TypeFor[StateVersionHandler]()},
}

// eventMethods lists the event handlers.
var eventMethods = []method{
	{"OnStart", reflect.TypeFor[StartHandler]()},
	{"OnQuote", reflect.TypeFor[QuoteHandler]()},
	{"OnBook", reflect.TypeFor[BookHandler]()},
	{"OnTrade", reflect.TypeFor[TradeHandler]()},
	{"OnBar", reflect.TypeFor[BarHandler]()},
	{"OnBars", reflect.TypeFor[BarsHandler]()},
	{"OnFeedState", reflect.TypeFor[FeedStateHandler]()},
	{"OnTradingStatus", reflect.TypeFor[TradingStatusHandler]()},
	{"OnFill", reflect.TypeFor[FillHandler]()},
	{"OnOrder", reflect.TypeFor[OrderHandler]()},
	{"OnTimer", reflect.TypeFor[TimerHandler]()},
	{"OnGate", reflect.TypeFor[GateHandler]()},
	{"OnStop", reflect.TypeFor[StopHandler]()},
}

// Check validates the definition and returns all problems found, such as a missing name, no
// handlers, a wrong handler signature, state shared between instances, a parameter type that cannot
// be read from a config file, or a [Saved] state that cannot be restored.
func (d Def) Check() error {
	if d.name == "" || d.fresh == nil {
		return errors.New("strategy definition needs a name and a constructor")
	}
	value := reflect.ValueOf(d.fresh())
	if value.Kind() != reflect.Pointer || value.IsNil() || value.Elem().Kind() != reflect.Struct {
		return fmt.Errorf("strategy %q: constructor returns %s, want a pointer to a struct", d.name, kindName(value))
	}
	var errs []error
	again := reflect.ValueOf(d.fresh())
	if again.Pointer() == value.Pointer() && value.Elem().Type().Size() > 0 {
		errs = append(errs, fmt.Errorf("strategy %q: constructor returns the same value twice; allocate a new one on each call", d.name))
	} else if at := sharedMap(value.Elem(), again.Elem(), ""); at != "" {
		errs = append(errs, fmt.Errorf("strategy %q: instances share the map in %s; allocate a new map in the constructor", d.name, at))
	}
	errs = append(errs, d.checkHandlers(value.Interface())...)
	errs = append(errs, d.checkParams(value.Elem().Type())...)
	if saved, ok := reflect.TypeAssert[embedsSaved](value); ok && len(errs) == 0 {
		if err := saved.checkState(); err != nil {
			errs = append(errs, fmt.Errorf("strategy %q: %w", d.name, err))
		}
	}
	return errors.Join(errs...)
}

func kindName(v reflect.Value) string {
	if !v.IsValid() {
		return "nil"
	}
	return v.Type().String()
}

func (d Def) checkHandlers(user any) []error {
	var errs []error
	t, adapter := reflect.TypeOf(user), handlers.Of(user).Adapter
	if adapter != nil && adapter.Err != nil {
		errs = append(errs, fmt.Errorf("strategy %q: %w", d.name, adapter.Err))
	}
	found := 0
	for _, h := range eventMethods {
		if t.Implements(h.is) {
			found++
			continue
		}
		if m, ok := t.MethodByName(h.method); ok {
			errs = append(errs, fmt.Errorf("strategy %q: %s is %s, want %s", d.name, h.method, signature(m.Type), h.is.Method(0).Type))
		}
	}
	for _, h := range optional {
		if m, ok := t.MethodByName(h.method); ok && !t.Implements(h.is) {
			errs = append(errs, fmt.Errorf("strategy %q: %s is %s, want %s", d.name, h.method, signature(m.Type), h.is.Method(0).Type))
		}
	}
	_, takes := t.MethodByName("Snapshot")
	if _, gives := t.MethodByName("Restore"); takes != gives {
		errs = append(errs, fmt.Errorf("strategy %q must implement both Snapshot and Restore, or neither", d.name))
	}
	if p := PolicyOf(user); (p.OnCrash == Keep || p.OnStop == Keep) && !handlers.Has[OrderHandler](user) {
		errs = append(errs, fmt.Errorf("strategy %q keeps orders across restarts, so it must implement OnOrder to receive their events", d.name))
	}
	switch _, receives := t.MethodByName("Receive"); {
	case found > 0 || adapter != nil:
	case receives:
		errs = append(errs, fmt.Errorf("strategy %q has no handler; define a protoactor-go actor with protostrategy.Define", d.name))
	default:
		errs = append(errs, fmt.Errorf("strategy %q has no handler; implement at least one, such as OnQuote or OnTrade", d.name))
	}
	return errs
}

// signature prints a method's type without its receiver.
func signature(t reflect.Type) string {
	in := make([]reflect.Type, 0, t.NumIn())
	for i := 1; i < t.NumIn(); i++ {
		in = append(in, t.In(i))
	}
	out := slices.Collect(t.Outs())
	return reflect.FuncOf(in, out, t.IsVariadic()).String()
}

// Defs maps strategy names to their definitions.
type Defs map[string]Def

// Collect validates defs and indexes them by name. A duplicate name is an error.
func Collect(defs ...Def) (Defs, error) {
	out := Defs{}
	var errs []error
	for _, d := range defs {
		if err := d.Check(); err != nil {
			errs = append(errs, err)
			continue
		}
		if _, twice := out[d.name]; twice {
			errs = append(errs, fmt.Errorf("strategy %q is registered twice", d.name))
			continue
		}
		out[d.name] = d
	}
	return out, errors.Join(errs...)
}

// Names lists the strategies, sorted.
func (d Defs) Names() []string {
	return slices.Sorted(maps.Keys(d))
}

// Params returns a new instance of the named strategy to decode parameters into, or nil if the name
// is unknown.
func (d Defs) Params(name string) any {
	def, ok := d[name]
	if !ok {
		return nil
	}
	return def.Fresh()
}

// String returns the sorted names, separated by commas.
func (d Defs) String() string { return strings.Join(d.Names(), ", ") }

// checkParams reports unsupported parameter types and duplicate names, so that they are found at
// startup even if no config file sets them.
func (d Def) checkParams(t reflect.Type) []error {
	c := paramCheck{def: d.name, names: map[string]string{}, within: map[reflect.Type]bool{}}
	c.restores = reflect.PointerTo(t).Implements(reflect.TypeFor[RestoreHandler]())
	c.fields(t, "", "")
	return c.errs
}

type paramCheck struct {
	def    string
	names  map[string]string // config key to Go field path
	within map[reflect.Type]bool
	errs   []error

	restores bool // the strategy has a Restore method
}

var readsText = reflect.TypeFor[encoding.TextUnmarshaler]()

// fields checks a struct whose config path is name and whose Go path is field.
func (c *paramCheck) fields(t reflect.Type, name, field string) {
	if c.within[t] {
		c.refuse(field, "a "+t.String()+" that contains itself")
		return
	}
	c.within[t] = true
	defer delete(c.within, t)
	for f := range t.Fields() {
		at := join(field, f.Name)
		switch {
		case userTypes.IsSaved(f.Type):
			if !c.restores {
				c.errs = append(c.errs, fmt.Errorf("strategy %q: %s would not be saved; embed one strategy.Saved, without a field name", c.def, at))
			}
		case f.Anonymous && f.Type.Kind() == reflect.Struct:
			c.fields(f.Type, name, at)
		case f.Anonymous:
			c.refuse(at, "an embedded non-struct type")
		case f.IsExported():
			c.field(f, name, at)
		}
	}
}

func (c *paramCheck) field(f reflect.StructField, name, at string) {
	key, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
	key = cmp.Or(key, strings.ToLower(f.Name))
	if key != "-" {
		key = join(name, key)
		if other, taken := c.names[key]; taken {
			c.errs = append(c.errs, fmt.Errorf("strategy %q: parameters %s and %s are both called %q", c.def, other, at, key))
		}
		c.names[key] = at
	}
	c.value(f.Type, key, at)
}

func (c *paramCheck) value(t reflect.Type, name, at string) {
	if reflect.PointerTo(t).Implements(readsText) {
		return
	}
	switch t.Kind() {
	case reflect.Struct:
		c.fields(t, name, at)
	case reflect.Slice:
		c.value(t.Elem(), name+"[]", at)
	case reflect.Pointer:
		c.value(t.Elem(), name, at)
	case reflect.Array, reflect.Chan, reflect.Func, reflect.Interface, reflect.Map, reflect.Complex64, reflect.Complex128, reflect.Uintptr,
		reflect.UnsafePointer, reflect.Invalid:
		c.refuse(at, "a "+t.Kind().String())
	default:
	}
}

func (c *paramCheck) refuse(at, what string) {
	c.errs = append(c.errs, fmt.Errorf("strategy %q: parameter %s is %s, which a config file cannot set", c.def, at, what))
}

func join(parent, name string) string {
	if parent == "" {
		return name
	}
	return parent + "." + name
}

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

// Want returns nil if ok is true, and a formatted error otherwise. It is a helper for writing
// Validate methods.
func Want(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
