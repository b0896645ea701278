package control

import (
	"encoding/json"
	"testing"
)

func TestRenamingChangesOnlyTheFieldsThatNameAStrategy(t *testing.T) {
	m := renaming{"a": "b", "<": "c"}
	for text, want := range map[string]string{
		`{"strategy" : "a","scope":"a/a/a"}`:       `{"strategy" : "b","scope":"a/b/a"}`,
		`{"strategy":"\u003c","account":"a"}`:      `{"strategy":"c","account":"a"}`,
		`[{"name":"a","use":"a"},{"name":"a"}]`:    `[{"name":"b","use":"a"},{"name":"a"}]`,
		`{"reason":"\"strategy\":\"a\"","x":"ab"}`: `{"reason":"\"strategy\":\"a\"","x":"ab"}`,
	} {
		if got := string(m.inJSON([]byte(text))); got != want {
			t.Errorf("%s becomes %s, want %s", text, got, want)
		}
	}
	if got, want := m.inQuery("orders=strategy%3Da", true), "orders=strategy%3Db"; got != want {
		t.Errorf("the query of a stream is %s, want %s", got, want)
	}
}

func FuzzRenamingKeepsJSONValid(f *testing.F) {
	f.Add([]byte(`{"scope":"A1/a/*","name":"a","use":"\""}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if got := (renaming{"a": `"`}).inJSON(text); json.Valid(text) && !json.Valid(got) {
			t.Errorf("%s becomes %s", text, got)
		}
	})
}
