package outside

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/failshut/failshut/internal/util/jsonmethods"
)

// Cell is one cell of a row of a table.
type Cell struct {
	Column string `json:"c"`
	Text   string `json:"t"`           // as written
	Plain  string `json:"p,omitempty"` // a number or the row's time in standard form; otherwise empty
	Null   bool   `json:"n,omitempty"` // Text stands for a missing value
	Time   bool   `json:"w,omitempty"` // it is part of the row's time
}

// EncodeRow returns the payload of a message with the encoding Row.
func EncodeRow(cells []Cell) []byte {
	b, _ := json.Marshal(cells) // it has only strings and booleans
	return b
}

// decodeRow sets each field of a struct from the column of that name, a map from all value columns,
// and any other type from the only value column.
func decodeRow(v reflect.Value, payload []byte) error {
	var cells []Cell
	if err := json.Unmarshal(payload, &cells); err != nil {
		return err
	}
	t := v.Type()
	if t.Kind() == reflect.Struct && !jsonmethods.DecodesText(t) {
		return setFields(v, cells)
	}
	values := slices.DeleteFunc(cells, func(c Cell) bool { return c.Time })
	if t.Kind() == reflect.Map && t.Key().Kind() == reflect.String {
		return setEntries(v, values)
	}
	if len(values) != 1 {
		return fmt.Errorf("a %s takes one value column, and the file has %s; accept a struct with a field for each column that you need",
			t, listColumns(values))
	}
	return setCell(v, values[0])
}

// Reads reports whether the value of a row for topic can depend on a column.
func (p *Port) Reads(topic, column string) bool {
	topics, _ := p.declared()
	if topics[topic] == nil {
		return false
	}
	t := allocate(reflect.New(topics[topic]).Elem()).Type()
	if t.Kind() != reflect.Struct || jsonmethods.DecodesText(t) {
		return true
	}
	for _, f := range fieldsOf(t) {
		if fold(f.name) == fold(column) {
			return true
		}
	}
	return false
}

func setFields(v reflect.Value, cells []Cell) error {
	fields, found := fieldsOf(v.Type()), false
	for _, f := range fields {
		matches := slices.DeleteFunc(slices.Clone(cells), func(c Cell) bool { return c.Column != f.name })
		if len(matches) == 0 {
			matches = slices.DeleteFunc(slices.Clone(cells), func(c Cell) bool { return fold(c.Column) != fold(f.name) })
		}
		switch {
		case len(matches) > 1:
			return fmt.Errorf("field %s matches several columns: %s", f.name, listColumns(matches))
		case len(matches) == 1:
			found = true
			if err := setCell(v.FieldByIndex(f.index), matches[0]); err != nil {
				return err
			}
		case !f.optional:
			return fmt.Errorf("no column for field %s; the file has %s", f.name, listColumns(cells))
		}
	}
	if !found && len(fields) > 0 {
		return fmt.Errorf("no column for any field of %s; the file has %s", v.Type(), listColumns(cells))
	}
	return nil
}

func setEntries(v reflect.Value, cells []Cell) error {
	t := v.Type()
	v.Set(reflect.MakeMap(t))
	for _, c := range cells {
		if c.Null {
			continue
		}
		entry := reflect.New(t.Elem()).Elem()
		if err := setCell(entry, c); err != nil {
			return err
		}
		v.SetMapIndex(reflect.ValueOf(c.Column).Convert(t.Key()), entry)
	}
	return nil
}

// fold reduces a name to lower-case letters and digits.
func fold(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

func listColumns(cells []Cell) string {
	var names []string
	for _, c := range cells {
		names = append(names, strconv.Quote(c.Column))
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

func setCell(v reflect.Value, c Cell) error {
	switch {
	case c.Null && v.Kind() == reflect.Pointer:
		return nil
	case c.Null && v.Kind() != reflect.String:
		return fmt.Errorf("column %q has no value; make its field a pointer to allow that", c.Column)
	}
	if err := setText(allocate(v), c); err != nil {
		return fmt.Errorf("column %q is %.60q: %w", c.Column, c.Text, err)
	}
	return nil
}

func setText(v reflect.Value, c Cell) error {
	into, text := v.Addr().Interface(), cmp.Or(c.Plain, c.Text)
	switch parser, parses := into.(encoding.TextUnmarshaler); {
	case parses:
		return parser.UnmarshalText([]byte(text))
	case v.Kind() == reflect.String:
		v.SetString(c.Text)
		return nil
	case v.Kind() == reflect.Bool:
		b, err := strconv.ParseBool(strings.ToLower(text))
		if v.SetBool(b); err == nil {
			return nil
		}
	case v.Kind() == reflect.Interface && (c.Plain == "" || c.Time):
		v.Set(reflect.ValueOf(text))
		return nil
	case text != "null" && json.Unmarshal([]byte(text), into) == nil:
		return nil
	}
	return errors.New("want " + describe(v.Type()))
}
