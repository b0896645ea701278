package userstate

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"log/slog"
	"math/big"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"
	"uuid"
)

// level has the streaming methods and only an unexported field.
type level struct{ ticks int }

func (l level) MarshalJSONTo(e *jsontext.Encoder) error { return jsonv2.MarshalEncode(e, l.ticks) }

func (l *level) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return jsonv2.UnmarshalDecode(d, &l.ticks)
}

// Stamp has the streaming methods and an exported field.
type Stamp struct{ N int }

func (s Stamp) MarshalJSONTo(e *jsontext.Encoder) error      { return jsonv2.MarshalEncode(e, s.N) }
func (s *Stamp) UnmarshalJSONFrom(d *jsontext.Decoder) error { return jsonv2.UnmarshalDecode(d, &s.N) }

// Tag is written only by AppendText.
type Tag struct{ n int }

func (t Tag) AppendText(b []byte) ([]byte, error) { return strconv.AppendInt(b, int64(t.n), 10), nil }

func (t *Tag) UnmarshalText(b []byte) (err error) {
	t.n, err = strconv.Atoi(string(b))
	return err
}

// label can be written, but not read.
type label int

func (label) AppendText(b []byte) ([]byte, error) { return append(b, "label"...), nil }

// count has MarshalJSON.
type count struct{ N int }

func (c count) MarshalJSON() ([]byte, error)  { return json.Marshal(c.N) }
func (c *count) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &c.N) }

// fill declares its own methods, which hide those of the type that it embeds.
type fill struct {
	Stamp
	Bought int
}

func (f fill) MarshalJSONTo(e *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(e, [2]int{f.N, f.Bought})
}

func (f *fill) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	var both [2]int
	err := jsonv2.UnmarshalDecode(d, &both)
	f.N, f.Bought = both[0], both[1]
	return err
}

type embeds[T any] struct{ V T }

type (
	besideStamp struct {
		Stamp
		Bought int
	}
	besideTag struct {
		Tag
		Bought int
	}
	besideUnexported struct {
		count
		Bought int
	}
	besideBig struct {
		*big.Int
		Bought int
	}
	besidePointer struct {
		*Stamp
		Bought int
	}
)

func describe(v any) (string, error) {
	in := New("", func(any) Per { return nil })
	return in.describeType(reflect.TypeOf(v), "State", nil, everyField)
}

// The texts are hashed into stored versions, so they must never change.
func TestTypeThatEncodesItselfIsRestoredUnderAStableVersion(t *testing.T) {
	for _, c := range []struct {
		state any
		text  string
	}{
		{time.Date(2027, 1, 9, 0, 0, 0, 0, time.UTC), "Time"},
		{netip.MustParseAddr("127.0.0.1"), "Addr"},
		{*big.NewInt(7), "Int"},
		{map[string]*big.Int{"a": big.NewInt(7)}, "map[string]*Int"},
		{slog.LevelWarn, "Level"},
		{uuid.Max(), "UUID"},
		{json.Number("1.5"), "string"},
		{json.RawMessage("[1]"), "RawMessage"},
		{Stamp{7}, "{N int}"},
		{struct{ Stamp }{Stamp{7}}, "{Stamp {N int}}"},
		{fill{Stamp{1}, 40}, "{Bought int;Stamp {N int}}"},
		{embeds[level]{level{7}}, "{V level}"},
		{map[Tag]level{{1}: {7}}, "map[Tag]level"},
	} {
		if text, err := describe(c.state); text != c.text || err != nil {
			t.Errorf("%T is described as %q, %v; want %q", c.state, text, err, c.text)
		}
		saved, restored := reflect.New(reflect.TypeOf(c.state)), reflect.New(reflect.TypeOf(c.state))
		saved.Elem().Set(reflect.ValueOf(c.state))
		data, err := json.Marshal(saved.Interface())
		if err == nil {
			err = DecodeWhole(data, restored.Interface())
		}
		if got := restored.Elem().Interface(); err != nil || !reflect.DeepEqual(got, c.state) {
			t.Errorf("%T: saved %v as %s, restored %v, error %v", c.state, c.state, data, got, err)
		}
	}
}

func TestTypeThatJSONWouldNotRestoreIsRejected(t *testing.T) {
	for _, c := range []struct {
		state any
		want  string
	}{
		{besideStamp{}, "State embeds userstate.Stamp"},
		{besideTag{}, "State embeds userstate.Tag"},
		{besideUnexported{}, "State embeds userstate.count"},
		{besidePointer{}, "State embeds *userstate.Stamp"},
		{besideBig{}, "State embeds *big.Int"},
		{struct{ besideStamp }{}, "State.besideStamp embeds userstate.Stamp"},
		{embeds[[]besideStamp]{}, "State.V embeds userstate.Stamp"},
		{struct {
			At time.Time `json:",embed"`
		}{}, "State embeds time.Time"},
		{label(0), "has no UnmarshalJSON"},
		{map[string]big.Int{}, "use a pointer"},
		{map[string]embeds[[1]big.Int]{}, "State.V has a big.Int in a map"},
		{map[level]int{}, "has keys of type"},
	} {
		if _, err := describe(c.state); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%T: error %v, want %q", c.state, err, c.want)
		}
	}
}

func TestFieldsOfATypeThatEncodesItselfAreNotUnsaved(t *testing.T) {
	if name := unsavedField(reflect.TypeFor[embeds[map[Tag]level]](), map[reflect.Type]bool{}); name != "" {
		t.Errorf("%s is reported as unsaved", name)
	}
}
