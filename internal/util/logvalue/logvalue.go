// Package logvalue copies a logged value, so that it can be written later or in another process.
package logvalue

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
)

// Printed holds a value as slog's text and JSON handlers would write it.
type Printed struct {
	Text string
	JSON []byte
}

// String returns the text form.
func (p Printed) String() string { return p.Text }

// MarshalJSON returns the JSON form.
func (p Printed) MarshalJSON() ([]byte, error) { return p.JSON, nil }

// Print returns both forms of v. They are empty for nil.
func Print(v any) (p Printed) {
	if v == nil {
		return p
	}
	defer func() {
		cause := recover() // in a method of v
		switch value := reflect.ValueOf(v); {
		case cause == nil:
		case value.Kind() == reflect.Pointer && value.IsNil():
			p = Printed{"<nil>", []byte("null")}
		default:
			p.Text = fmt.Sprintf("!PANIC: %v", cause)
			p.JSON, _ = json.Marshal(p.Text)
		}
	}()
	p.Text = textOf(v)
	p.JSON, _ = json.Marshal(p.Text) // a string cannot fail
	if _, isError := v.(error); !isError {
		if own, err := json.Marshal(v); err == nil {
			p.JSON = own
		}
	}
	return p
}

func textOf(v any) string {
	switch v := v.(type) {
	case encoding.TextAppender:
		return textOrError(v.AppendText(nil))
	case encoding.TextMarshaler:
		return textOrError(v.MarshalText())
	case []byte:
		return string(v)
	}
	return fmt.Sprintf("%+v", v)
}

func textOrError(text []byte, err error) string {
	if err != nil {
		return "!ERROR:" + err.Error()
	}
	return string(text)
}
