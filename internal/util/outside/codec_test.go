package outside

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"reflect"
	"testing"
)

// ticks is a number in JSON.
type ticks struct{ n int }

func (t *ticks) UnmarshalJSONFrom(d *jsontext.Decoder) error { return json.UnmarshalDecode(d, &t.n) }

// lots is a number in JSON, although its field is exported.
type lots struct{ N int }

func (l *lots) UnmarshalJSONFrom(d *jsontext.Decoder) error { return json.UnmarshalDecode(d, &l.N) }

func TestTypeWithUnmarshalJSONFromDecodesItself(t *testing.T) {
	if err := CheckType(reflect.TypeFor[ticks]()); err != nil {
		t.Error(err)
	}
	if got := decoded[struct{ Size lots }](JSON, `{"size": 7}`); got != "={{7}}" {
		t.Errorf("decoded %s, want ={{7}}", got)
	}
}
