package simulator

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strconv"
	"strings"
)

// lineWidth is the length up to which an object or a list in a scenario file has one line.
const lineWidth = 110

// ReadScenario reads a file that holds the result of Scenario.Encode. It rejects unknown fields and
// names.
func ReadScenario(path string) (Scenario, error) {
	var s Scenario
	data, err := os.ReadFile(path)
	if err != nil {
		return s, err
	}
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	if err := decode(data, reflect.ValueOf(&s).Elem()); err != nil {
		return s, fmt.Errorf("read %s: %w", path, err)
	}
	if !s.Venue.Has(venues) || s.BarLength <= 0 || len(s.Programs) == 0 {
		return s, fmt.Errorf("read %s: a scenario needs Venue, BarLength and Programs", path)
	}
	for _, p := range s.Programs {
		if p.Direction == Short && !s.ShortSales {
			return s, fmt.Errorf(`read %s: program %s is short; set "ShortSales": true`, path, p.Name)
		}
	}
	return s, nil
}

// Encode returns the scenario as JSON. Constants appear by name, so a file outlasts a change of
// their values. Zero fields are omitted, except for constants.
func (s Scenario) Encode() []byte { return []byte(encode(reflect.ValueOf(s), "") + "\n") }

func encode(v reflect.Value, indent string) string {
	if n, ok := notations[v.Type()]; ok {
		return strconv.Quote(n.format(v.Interface()))
	}
	var items []string
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if !value.IsZero() || notations[field.Type].showsZero {
				items = append(items, fmt.Sprintf("%q: %s", field.Name, encode(value, indent+"  ")))
			}
		}
		return enclose("{", items, "}", indent)
	case reflect.Slice:
		for _, item := range v.Seq2() {
			items = append(items, encode(item, indent+"  "))
		}
		return enclose("[", items, "]", indent)
	case reflect.String:
		return strconv.Quote(v.String())
	default:
		if v.Type().PkgPath() != "" {
			panic(fmt.Sprintf("encode a scenario: add %s to notations", v.Type()))
		}
		return fmt.Sprint(v)
	}
}

func enclose(left string, items []string, right, indent string) string {
	if line := left + strings.Join(items, ", ") + right; len(indent+line) <= lineWidth {
		return line
	}
	next := "\n  " + indent
	return left + next + strings.Join(items, ","+next) + "\n" + indent + right
}

func decode(data []byte, v reflect.Value) error {
	if n, ok := notations[v.Type()]; ok {
		var text string
		if err := json.Unmarshal(data, &text); err != nil {
			return err
		}
		value, err := n.parse(text)
		if err == nil {
			v.Set(reflect.ValueOf(value))
		}
		return err
	}
	switch v.Kind() {
	case reflect.Struct:
		return decodeStruct(data, v)
	case reflect.Slice:
		return decodeSlice(data, v)
	default:
		return json.Unmarshal(data, v.Addr().Interface())
	}
}

func decodeStruct(data []byte, v reflect.Value) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(data, &fields); err != nil {
		return err
	}
	for name, value := range fields {
		field := v.FieldByName(name)
		if !field.CanSet() {
			return fmt.Errorf("unknown field %q", name)
		}
		if err := decode(value, field); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func decodeSlice(data []byte, v reflect.Value) error {
	var items []json.RawMessage
	if err := json.Unmarshal(data, &items); err != nil {
		return err
	}
	v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
	for i, item := range items {
		if err := decode(item, v.Index(i)); err != nil {
			return fmt.Errorf("item %d: %w", i+1, err)
		}
	}
	return nil
}
