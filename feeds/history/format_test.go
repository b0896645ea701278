package history_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/feeds/judge"
)

// jsonRows is a format whose lines are Rows in JSON.
var jsonRows = history.Format{
	Name:   "json-rows",
	Detect: func(head []byte) bool { return bytes.HasPrefix(head, []byte(`{"Kind"`)) },
	Open:   func(r io.Reader) (history.Decoder, error) { return jsonDecoder{json.NewDecoder(r)}, nil },
}

type jsonDecoder struct{ *json.Decoder }

func (d jsonDecoder) Next(row *history.Row) error { return d.Decode(row) }

func registered(t testing.TB) history.Options {
	r, err := history.NewRegistry(jsonRows)
	if err != nil {
		t.Fatal(err)
	}
	return history.Options{Formats: r}
}

const (
	jsonBar1  = `{"Kind":"bars","Start":"2024-01-02T00:00:00Z","Time":"2024-01-02T01:00:00Z","Open":"1","High":"3","Low":"1","Close":"2","Qty":"5"}` + "\n"
	jsonBar2  = `{"Kind":"bars","Start":"2024-01-02T01:00:00Z","Time":"2024-01-02T02:00:00Z","Open":"2","High":"4","Low":"2","Close":"3","Qty":"6"}` + "\n"
	jsonTrade = `{"Kind":"trades","Symbol":"B","Time":"2024-01-02T00:00:02Z","Price":"7.5","Qty":"2","Aggressor":"sell"}` + "\n"
	jsonQuote = `{"Kind":"quotes","Symbol":"Q","Time":"2024-01-02T00:00:02Z","Bid":"1","Ask":"2","BidQty":"3","AskQty":"4"}` + "\n"
)

func TestRegisteredFormat(t *testing.T) {
	o := registered(t)
	named, columns, text := o, o, o
	named.Format, columns.Columns, text.Format = "json-rows", "time,close", "dbn"
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	if _, err := w.Write([]byte(jsonBar1 + jsonBar2)); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	const bars = "X 2024-01-02 2024-01-02T01:00:00 1 3 1 2 5\nX 2024-01-02T01:00:00 2024-01-02T02:00:00 2 4 2 3 6\n"
	const trade = "B 2024-01-02T00:00:02 2@7.5 -1\n"
	check(t, []example{
		{name: "bars", files: one(jsonBar1 + jsonBar2), options: o, format: "json-rows", want: bars},
		{name: "compressed", files: one(zipped.String()), options: o, format: "json-rows", want: bars},
		{name: "newest first", files: one(jsonBar2 + jsonBar1), options: o, want: bars},
		{name: "duplicate", files: one(jsonBar1 + jsonBar1 + jsonBar2), options: o, want: bars, notice: "duplicate rows"},
		{name: "quotes", files: one(jsonQuote), options: o, want: "Q 2024-01-02T00:00:02 3@1 4@2\n"},
		{name: "selected by name", files: one(" " + jsonTrade), options: named, want: trade},
		{
			name: "merged with a built-in format", options: o, format: "mixed",
			files: []string{"B.json", jsonTrade, "A.csv", "time,price,size\n2024-01-02T00:00:01Z,1,1\n2024-01-02T00:00:03Z,2,1\n"},
			want:  "A 2024-01-02T00:00:01 1@1 +0\n" + trade + "A 2024-01-02T00:00:03 1@2 +0\n",
		},
		{name: "not registered", files: one(jsonTrade), err: "this is JSON"},
		{name: "another format is named", files: one(jsonTrade), options: text, err: "not in format dbn"},
		{name: "option of text files", files: one(jsonTrade), options: columns, err: "do not apply to format json-rows"},
		{name: "decoder fails", files: one(jsonTrade + `{"Kind`), options: o, err: "row 2: unexpected EOF"},
		{name: "two kinds", files: one(jsonTrade + jsonQuote), options: o, err: "row 2: the file mixes trades and quotes"},
		{name: "no kind", files: one(`{"Kind":""}`), options: o, err: `row 1: the row's kind is ""`},
		{name: "no time", files: one(`{"Kind":"trades","Price":"1"}`), options: o, err: "row 1: the row's time is 0"},
		{name: "no price", files: one(strings.Replace(jsonTrade, "7.5", "0", 1)), options: o, err: "row 1: the price is zero"},
		{name: "negative size", files: one(strings.Replace(jsonTrade, `"2"`, `"-2"`, 1)), options: o, err: "quantity -2 is negative"},
		{name: "empty bar", files: one(strings.Replace(jsonBar1, "T01", "T00", 1)), options: o, err: "want a start before its end"},
	})
}

func TestRegistryRejectsInvalidFormats(t *testing.T) {
	for want, formats := range map[string][]history.Format{
		`name is "My Format"`:         {{Name: "My Format", Open: jsonRows.Open}},
		`"json-rows" is already`:      {jsonRows, jsonRows},
		`"parquet" is already`:        {{Name: "parquet", Open: jsonRows.Open}},
		"exactly one of Open and":     {{Name: "x"}},
		"Recording needs New, Family": {{Name: "x", Recording: &judge.Format{}}},
	} {
		if _, err := history.NewRegistry(formats...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// FuzzDecoderRows checks that no row from a Decoder breaks the order that Row promises.
func FuzzDecoderRows(f *testing.F) {
	f.Add(jsonBar2 + jsonBar1)
	f.Add(jsonTrade + jsonTrade)
	f.Add(jsonQuote)
	o := registered(f)
	o.Format = jsonRows.Name
	f.Fuzz(func(t *testing.T, content string) { _, _, _ = read(t, write(t, one(content)...), o) })
}
