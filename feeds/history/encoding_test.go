package history_test

import (
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds/history"
)

func TestUndecodableBytesMatterOnlyInTheHeaderAndInUsedCells(t *testing.T) {
	const (
		german = "Datum;Er\xf6ffnung;Hoch;Tief;Schluss;Volumen\n2024-01-12;10;13;9;12;7\n"
		bar    = "X 2024-01-12 2024-01-13 10 13 9 12 7\n"
		advice = " has bytes that are not valid text; set --encoding"
	)
	western := history.Options{Encoding: "windows-1252"}
	euros := header + "2024-01-12,10\x80,13\x80,9\x80,12\x80,7\n"
	check(t, []example{
		{name: "a name", files: one(german), err: `line 1: "Er\xf6ffnung"` + advice},
		{name: "a name in its code page", files: one(german), options: western, want: bar},
		{name: "a name that --columns replaces", files: one(german), options: history.Options{Columns: "time,open,high,low,close,volume"}, want: bar},
		{name: "a price", files: one(euros), err: `line 2: close "12\x80"` + advice},
		{name: "a price in its code page", files: one(euros), options: western, want: bar},
		{name: "a price is no flawed row", files: one(plain + "2024-01-17,1,1,1,1\x80,7\n"), options: history.Options{BadRows: "skip"}, err: "line 5: close"},
		{name: "a symbol", files: one("Date,Symbol,Close\n2024-01-12,M\xdcV,12\n"), err: `line 2: "M\xdcV"` + advice},
		{name: "a title", files: one("Soci\xe9t\xe9\n" + plain), want: bars},
		{name: "an unused cell", files: one("Date,Open,High,Low,Close,Volume,Note\n2024-01-12,10,13,9,12,7,caf\xe9\n"), want: bar},
		{name: "a byte order mark wins", files: one("\ufeff" + strings.Replace(german, "\xf6", "ö", 1)), options: western, want: bar},
		{name: "UTF-16 without a mark", files: one(inUTF16(plain, false)), err: "UTF-16 needs a byte order mark"},
	})
	if err := (history.Options{Encoding: "ebcdic"}).Validate(); err == nil || !strings.Contains(err.Error(), `--encoding is "ebcdic"`) {
		t.Errorf("an unknown encoding gives %v", err)
	}
}
