package config

import (
	"encoding"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml/ast"

	"github.com/failshut/failshut/market"
)

// scalar decodes n into v if v has a scalar type, and reports whether it has.
func (d *decoder) scalar(n ast.Node, v reflect.Value, tag reflect.StructTag, path string) bool {
	switch v.Interface().(type) {
	case time.Duration:
		d.parsed(n, v, tag, path, "a duration such as 500ms", func(s string) (any, error) { return anyOf(ParseDuration(s)) })
	case Size:
		d.parsed(n, v, tag, path, "a size such as 64MiB", func(s string) (any, error) { return anyOf(ParseSize(s)) })
	case market.Price:
		d.decimal(n, v, tag, path, func(s string) (any, error) { return anyOf(market.ParsePrice(s)) })
	case market.Qty:
		d.decimal(n, v, tag, path, func(s string) (any, error) { return anyOf(market.ParseQty(s)) })
	case market.Factor:
		d.decimal(n, v, tag, path, func(s string) (any, error) {
			q, err := market.ParseQty(s)
			return market.Factor(q), err
		})
	case market.Notional:
		d.decimal(n, v, tag, path, func(s string) (any, error) { return anyOf(market.ParseNotional(s)) })
	default:
		return d.basic(n, v, tag, path)
	}
	return true
}

func anyOf[T any](x T, err error) (any, error) { return x, err }

func (d *decoder) basic(n ast.Node, v reflect.Value, tag reflect.StructTag, path string) bool {
	if word, ok := reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr()); ok && v.Kind() != reflect.String {
		d.unmarshalText(n, word, path)
		return true
	}
	switch v.Kind() {
	case reflect.String:
		d.text(n, v, tag, path)
	case reflect.Bool:
		d.boolean(n, v, path)
	case reflect.Int, reflect.Int64, reflect.Int32, reflect.Int16, reflect.Int8:
		d.integer(n, v, tag, path)
	case reflect.Uint, reflect.Uint64, reflect.Uint32, reflect.Uint16, reflect.Uint8:
		d.unsigned(n, v, tag, path)
	case reflect.Float64, reflect.Float32:
		d.float(n, v, tag, path)
	default:
		return false
	}
	return true
}

func (d *decoder) invalidValue(n ast.Node, path, want, suggestion string) {
	d.add(positionOf(n), path, fmt.Sprintf("%s is %s, want %s", path, kindOf(n), want), suggestion)
}

// scalarText returns the text of a scalar as written. The type that YAML infers for it is ignored, so a
// number never passes through a float and quotes make no difference.
func scalarText(n ast.Node) (string, bool) {
	switch x := n.(type) {
	case *ast.StringNode:
		return x.Value, true
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode:
		return n.GetToken().Value, true
	}
	return "", false
}

func (d *decoder) boolean(n ast.Node, v reflect.Value, path string) {
	switch s, _ := scalarText(n); strings.ToLower(s) {
	case "true", "yes", "on":
		v.SetBool(true)
	case "false", "no", "off":
		v.SetBool(false)
	default:
		d.invalidValue(n, path, "true or false", "")
	}
}

// normalize applies the tags lower, upper and alias to s.
func normalize(s string, tag reflect.StructTag) string {
	if _, lower := tag.Lookup("lower"); lower {
		return strings.ToLower(s)
	}
	// Mixed case is kept, because it can have another meaning: GBp is pence, not pounds.
	if _, upper := tag.Lookup("upper"); upper && s == strings.ToLower(s) {
		return strings.ToUpper(s)
	}
	if alias, word, ok := strings.Cut(tag.Get("alias"), "="); ok && strings.EqualFold(s, alias) {
		return word
	}
	return s
}

func (d *decoder) text(n ast.Node, v reflect.Value, tag reflect.StructTag, path string) {
	s, ok := scalarText(n)
	if !ok {
		d.invalidValue(n, path, "text", "")
		return
	}
	s = normalize(s, tag)
	if words := tag.Get("one"); words != "" {
		allowed := strings.Split(words, "|")
		i := slices.IndexFunc(allowed, func(word string) bool { return strings.EqualFold(word, s) })
		if i < 0 {
			suggestion := ""
			if near := nearest(s, allowed); near != "" {
				suggestion = fmt.Sprintf("did you mean %q?", near)
			}
			d.add(positionOf(n), path, fmt.Sprintf("%s is %q, want %s", path, s, strings.Join(allowed, ", ")), suggestion)
			return
		}
		s = allowed[i]
	}
	if s == "" && tag.Get("empty") == "" {
		d.add(positionOf(n), path, fmt.Sprintf("%s is empty, want a value", path), "")
		return
	}
	if _, isPath := tag.Lookup("path"); isPath {
		s = d.optionPath(path, s)
	}
	v.SetString(s)
	if named, ok := reflect.TypeAssert[interface{ Valid() bool }](v); ok && s != "" && !named.Valid() {
		d.add(positionOf(n), path, fmt.Sprintf("%s is %q, which is not a valid %s", path, s, strings.ToLower(v.Type().Name())), "")
	}
}

func (d *decoder) integer(n ast.Node, v reflect.Value, tag reflect.StructTag, path string) {
	s, _ := scalarText(n)
	x, err := strconv.ParseInt(plainNumber(s), 10, 64)
	if err != nil || v.OverflowInt(x) {
		d.invalidValue(n, path, "a whole number within range", "")
		return
	}
	if why := violatedBound(tag, float64(x), func(s string) (float64, error) { return strconv.ParseFloat(s, 64) }); why != "" {
		d.invalidValue(n, path, why, "")
		return
	}
	v.SetInt(x)
}

// unsigned decodes an unsigned integer.
func (d *decoder) unsigned(n ast.Node, v reflect.Value, tag reflect.StructTag, path string) {
	s, _ := scalarText(n)
	x, err := strconv.ParseUint(plainNumber(s), 10, 64)
	if err != nil || v.OverflowUint(x) {
		d.invalidValue(n, path, "a whole number of at least 0 and within range", "")
		return
	}
	if why := violatedBound(tag, float64(x), func(s string) (float64, error) { return strconv.ParseFloat(s, 64) }); why != "" {
		d.invalidValue(n, path, why, "")
		return
	}
	v.SetUint(x)
}

// unmarshalText decodes a type that implements encoding.TextUnmarshaler.
func (d *decoder) unmarshalText(n ast.Node, into encoding.TextUnmarshaler, path string) {
	s, ok := scalarText(n)
	if !ok {
		d.invalidValue(n, path, "text", "")
		return
	}
	err := into.UnmarshalText([]byte(s))
	if v := reflect.ValueOf(into).Elem(); err != nil && (v.CanInt() || v.CanUint()) { // enums accept any letter case
		if into.UnmarshalText([]byte(strings.ToLower(s))) == nil || into.UnmarshalText([]byte(strings.ToUpper(s))) == nil {
			return
		}
	}
	if err != nil {
		d.add(positionOf(n), path, fmt.Sprintf("%s is %q: %v", path, s, err), "")
	}
}

// float decodes a floating-point strategy parameter. It rejects infinity, NaN and negative zero.
func (d *decoder) float(n ast.Node, v reflect.Value, tag reflect.StructTag, path string) {
	raw, _ := scalarText(n)
	x, err := strconv.ParseFloat(raw, v.Type().Bits())
	mantissa, _, _ := strings.Cut(strings.ToLower(raw), "e")
	badZero := x == 0 && (strings.HasPrefix(raw, "-") || strings.ContainsAny(mantissa, "123456789")) // negative zero or underflow
	if err != nil || badZero || math.IsNaN(x) || math.IsInf(x, 0) {
		d.invalidValue(n, path, "a finite number", "")
		return
	}
	if why := violatedBound(tag, x, func(s string) (float64, error) { return strconv.ParseFloat(s, 64) }); why != "" {
		d.invalidValue(n, path, why, "")
		return
	}
	v.SetFloat(x)
}

// parsed decodes a value with a unit, such as a duration or size.
func (d *decoder) parsed(n ast.Node, v reflect.Value, tag reflect.StructTag, path, want string, parse func(string) (any, error)) {
	s, ok := scalarText(n)
	if !ok {
		d.invalidValue(n, path, want, "")
		return
	}
	x, err := parse(s)
	if err != nil {
		d.add(positionOf(n), path, fmt.Sprintf("%s: %v", path, err), "")
		return
	}
	d.bounded(n, v, tag, path, reflect.ValueOf(x), func(s string) (float64, error) {
		b, err := parse(s)
		if err != nil {
			return 0, err
		}
		return float64(reflect.ValueOf(b).Int()), nil
	})
}

// decimal reads money or a quantity from its text, quoted or not.
func (d *decoder) decimal(n ast.Node, v reflect.Value, tag reflect.StructTag, path string, parse func(string) (any, error)) {
	s, ok := scalarText(n)
	if !ok {
		d.invalidValue(n, path, "a decimal number", "")
		return
	}
	x, err := parse(plainNumber(s))
	if err != nil {
		d.add(positionOf(n), path, fmt.Sprintf("%s is %q: %v", path, s, err), "")
		return
	}
	xv := reflect.ValueOf(x)
	if notional, ok := x.(market.Notional); ok {
		want := ""
		if tag.Get("above") == "0" && notional.Sign() <= 0 {
			want = "more than 0"
		} else if tag.Get("min") == "0" && notional.Sign() < 0 {
			want = "at least 0"
		}
		if want != "" {
			d.add(positionOf(n), path, fmt.Sprintf("%s is %q, want %s", path, s, want), "")
			return
		}
		v.Set(xv)
		return
	}
	d.bounded(n, v, tag, path, xv, func(s string) (float64, error) {
		b, err := parse(s)
		if err != nil {
			return 0, err
		}
		return float64(reflect.ValueOf(b).Int()), nil
	})
}

func (d *decoder) bounded(n ast.Node, v reflect.Value, tag reflect.StructTag, path string, x reflect.Value, parse func(string) (float64, error)) {
	if why := violatedBound(tag, float64(x.Int()), parse); why != "" {
		d.add(positionOf(n), path, fmt.Sprintf("%s is %s, want %s", path, kindOf(n), why), "")
		return
	}
	v.Set(x)
}

// violatedBound describes the bound in tag that x violates, or returns "" if x is within bounds.
func violatedBound(tag reflect.StructTag, x float64, parse func(string) (float64, error)) string {
	for _, bound := range []struct {
		key   string
		text  string
		holds func(x, b float64) bool
	}{
		{"min", "at least %s", func(x, b float64) bool { return x >= b }},
		{"above", "more than %s", func(x, b float64) bool { return x > b }},
		{"max", "at most %s", func(x, b float64) bool { return x <= b }},
	} {
		raw := tag.Get(bound.key)
		if raw == "" {
			continue
		}
		b, err := parse(raw)
		if err != nil {
			panic(fmt.Sprintf("config: tag %s:%q does not parse: %v", bound.key, raw, err))
		}
		if !bound.holds(x, b) {
			return fmt.Sprintf(bound.text, raw)
		}
	}
	return ""
}
