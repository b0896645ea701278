package indicator_test

import (
	"compress/gzip"
	"encoding/csv"
	"flag"
	"io"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/testing/recordings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy/indicator"
)

var talibFile = flag.String("talib", "testdata/talib.csv", "compare with this output of testdata/generate.py")

// row is a line of a CSV file, by the lower-case names of its columns.
type row map[string]string

func readRows(t *testing.T, path string) []row {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	var text io.Reader = f
	if strings.HasSuffix(path, ".gz") {
		if text, err = gzip.NewReader(f); err != nil {
			t.Fatal(err)
		}
	}
	lines, err := csv.NewReader(text).ReadAll()
	if err != nil || len(lines) < 50 {
		t.Fatalf("read %d lines of %s: %v", len(lines), path, err)
	}
	var rows []row
	for _, line := range lines[1:] {
		r := row{}
		for n, name := range lines[0] {
			r[strings.ToLower(name)] = line[n]
		}
		rows = append(rows, r)
	}
	return rows
}

// number returns 0 for an empty field.
func (r row) number(t *testing.T, column string) float64 {
	t.Helper()
	x, err := strconv.ParseFloat(r[column], 64)
	if err != nil && r[column] != "" {
		t.Fatal(err)
	}
	return x
}

func (r row) bar(t *testing.T) feeds.Bar {
	t.Helper()
	price := func(column string) market.Price { return market.Price(math.Round(r.number(t, column) * 1e9)) }
	return feeds.Bar{High: price("high"), Low: price("low"), Close: price("close"), Volume: market.Qty(price("volume"))}
}

// tolerance is the rounding to a Price, plus the error that TA-Lib's running sums of floats gather.
func tolerance(want float64) float64 { return 2e-9 + 1e-10*math.Abs(want) }

func TestIndicatorsAgreeWithTALib(t *testing.T) {
	var a all
	worst := map[string]float64{}
	for n, r := range readRows(t, *talibFile) {
		a.add(r.bar(t))
		for name, got := range a.outputs() {
			want := r.number(t, name)
			worst[name] = max(worst[name], math.Abs(got.value-want))
			if got.ready != (r[name] != "") || !(math.Abs(got.value-want) <= tolerance(want)) {
				t.Errorf("bar %d: %s is %+v, want %q", n, name, got, r[name])
			}
		}
	}
	t.Log("largest differences:", worst)
}

// The prices must not be committed, so this compares the number and the mean of each line's values.
func TestIndicatorsAgreeWithTALibOnRealPrices(t *testing.T) {
	type total struct{ count, sum float64 }
	totals := map[string]map[string]total{} // by file and line
	for _, want := range readRows(t, "testdata/totals.csv") {
		file, name := want["file"], want["indicator"]
		if totals[file] == nil {
			totals[file] = map[string]total{}
			var a all
			for _, r := range readRows(t, recordings.Reference(t, file)) {
				a.add(r.bar(t))
				for name, o := range a.outputs() {
					if old := totals[file][name]; o.ready {
						totals[file][name] = total{old.count + 1, old.sum + o.value}
					}
				}
			}
		}
		got, count := totals[file][name], want.number(t, "count")
		if mean := want.number(t, "sum") / count; got.count != count || !(math.Abs(got.sum/count-mean) <= tolerance(mean)) {
			t.Errorf("%s: %s has %v values that average %v, want %v and %v", file, name, got.count, got.sum/count, count, mean)
		}
	}
}

func TestSupertrendAgreesWithLeanOnRealPrices(t *testing.T) {
	var s indicator.Supertrend
	var reversals int
	for n, r := range readRows(t, recordings.Reference(t, "indicators/dwac_supertrend.csv")) {
		b, want, before := r.bar(t), r.number(t, "super"), s.Value()
		got := s.Add(b, 10, 3)
		const printed = 1e-7 // the file has ten significant digits
		if math.Abs(got.Line.Float()-want) > printed || s.Ready() != (want != 0) || got.Up != (s.Ready() && b.Close.Float() > want) {
			t.Errorf("bar %d: got %+v, want %v", n, got, want)
		}
		if got.Up != before.Up {
			reversals++
		}
	}
	if reversals != 3 {
		t.Errorf("the trend reversed %d times, want 3", reversals)
	}
}
