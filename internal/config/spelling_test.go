package config_test

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/market"
)

func TestSpellingsWithOneMeaning(t *testing.T) {
	for text, want := range map[string]everything{
		"q: 2":                   {Q: 2 * market.Unit},
		"q: 0.01":                {Q: market.Unit / 100},
		"q: 9007199.254740993":   {Q: 1<<53 + 1}, // no float64 has this value
		"q: 1.0e-09":             {Q: 1},
		"q: -.5":                 {Q: -market.Unit / 2},
		`q: "80_000"`:            {Q: 80_000 * market.Unit},
		`{i: "7", u: +1_000}`:    {I: 7, U: 1000},
		"i: 010":                 {I: 10},
		`f: "1_000.5"`:           {F: 1000.5},
		"s: 0600":                {S: "0600"},
		"s: 1.10":                {S: "1.10"},
		"\u00a0i:\u00a01":        {I: 1},
		"b: Yes":                 {B: true},
		"d: 7d":                  {D: 168 * time.Hour},
		"d: 1w 1.5d30m":          {D: 204*time.Hour + 30*time.Minute},
		"d: 5 s":                 {D: 5 * time.Second},
		"d: 0":                   {},
		"size: 16MB":             {Size: 16_000_000},
		"size: 1.5 kib":          {Size: 1536},
		"side: SELL":             {Side: market.Sell},
		"{i: &n 3, u: *n}":       {I: 3, U: 3},
		"i: 1\n<<: {i: 2, u: 2}": {I: 1, U: 2},
		"<<: [{i: 1}, {i: 2}]":   {I: 1},
		"%YAML 1.2\n---\ni: 1\n": {I: 1},
		"i: 1\t\n\t\nu: 2 # a\n": {I: 1, U: 2},
	} {
		var got everything
		if err := config.ReadParams(text, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q = %+v, %v, want %+v", text, got, err, want)
		}
	}
}

func TestAmbiguousSpellingsAreRejected(t *testing.T) {
	for _, text := range []string{
		"q: 1,000", "{q: 1,5}", "q: 1 000", "q: 1__0", "q: 0x10", "q: 1e999999999", "q: 0.0000000001", "i: 1.000", "f: NaN", "f: inf",
		"d: 5", "d: 1M", "d: 1y", "d: 1 2s", "d: 1h..d", "d: 99999999d", "size: 16M", "size: 0.5B", "size: -1B", "b: 2", "s: null",
		"<<: 1", "<<: {i: 1, i: 2}", "<<: {i: 1}\n<<: {i: 2}",
	} {
		var got everything
		if config.ReadParams(text, &got) == nil {
			t.Errorf("%q was read as %+v, want an error", text, got)
		}
	}
}

func TestParamNamesIgnoreCaseAndSeparators(t *testing.T) {
	var v struct{ StopLoss int }
	for _, text := range []string{"stop_loss: 3", "StopLoss: 3", "stop-loss: 3"} {
		v.StopLoss = 0
		err := config.ReadParams(text, &v)
		if got := config.ParamsInForce(config.RawParams(text), &v)[0]; err != nil || got.Text != "3" || !got.Set {
			t.Errorf("%q = %+v, %v, want it set to 3", text, got, err)
		}
	}
	if config.ReadParams("{stop_loss: 1, stoploss: 2}", &v) == nil {
		t.Error("two spellings of one parameter were accepted together")
	}
}

func TestWindowsFilesGiveTheSameErrors(t *testing.T) {
	src := strings.Replace(example(t, "node.example.yaml"), "max_gross:", "max_grosss:", 1)
	want := config.Read("x.yaml", []byte(src), nil).Mistakes
	crlf := strings.ReplaceAll(src, "\n", "\r\n")
	wide := func(order binary.AppendByteOrder) string {
		var b []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + crlf)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	for name, text := range map[string]string{
		"BOM": "\ufeff" + src, "CRLF": crlf, "UTF-16LE": wide(binary.LittleEndian), "UTF-16BE": wide(binary.BigEndian),
		"a comment in Windows-1252": src + "\n# Soci\xe9t\xe9\n",
	} {
		if got := config.Read("x.yaml", []byte(text), nil).Mistakes; len(got) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n%v\nwant\n%v", name, got, want)
		}
	}
}

func TestPathsAreExpanded(t *testing.T) {
	t.Setenv("HOME", "/home/ann")
	t.Setenv("UNSET", "")
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "~", "old"), 0o700); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"~/n1": "/home/ann/n1", "${HOME}/n1": "/home/ann/n1", "$HOME/n1": "/home/ann/n1",
		"~/old": "~/old", "${UNSET}/n1": "", "~bob/n1": "",
	} {
		src := strings.Replace(example(t, "node.example.yaml"), "./data/n1", path, 1)
		f := config.Read(filepath.Join(dir, "x.yaml"), []byte(src), nil)
		if got := f.Node.Node.Data; (f.Err() != nil) != (want == "") || want != "" && got != want {
			t.Errorf("%s = %q, %v, want %q", path, got, f.Err(), want)
		}
	}
}

func FuzzUnits(f *testing.F) {
	for _, s := range []string{"7d", "-1.5h3µs", "1.s", "1_0 w", "16MB", "1e3KiB", "B"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		got, err := config.ParseDuration(s)
		if want, stdErr := time.ParseDuration(s); stdErr == nil && (err != nil || (got-want).Abs() > 1) {
			t.Errorf("ParseDuration(%q) = %v, %v, want %v", s, got, err, want)
		}
		if size, err := config.ParseSize(s); err == nil {
			if back, err := config.ParseSize(size.String()); err != nil || back != size {
				t.Errorf("ParseSize(%q) = %v, which is read back as %v, %v", s, size, back, err)
			}
		}
	})
}
