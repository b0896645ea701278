package history_test

import (
	"compress/gzip"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/testing/recordings"
)

func TestActionsAreDerivedFromTheAdjustedClose(t *testing.T) {
	const adj = ",Adj Close"
	for name, tc := range map[string]struct {
		prices, actions, want string
		options               history.Options
	}{
		"split":                   {prices: days(adj, "400,100", "400,100", "100,100"), want: "ACME 2024-01-04 4:1 applied"},
		"reverse split":           {prices: days(adj, "2,15", "2,15", "15,15"), want: "ACME 2024-01-04 2:15 applied"},
		"dividend":                {prices: days(adj, "100,95", "100,95", "95,95"), want: "ACME 2024-01-04 5 applied"},
		"dividend of one cent":    {prices: days(adj, "130.25,130.240001", "130.3,130.3"), want: "ACME 2024-01-03 0.01 applied"},
		"dividend of 37%":         {prices: days(adj, "100,63", "100,63", "63,63"), want: "ACME 2024-01-04 37 applied"},
		"dividend with a split":   {prices: days(adj, "100,49.5", "49.5,49.5"), want: "ACME 2024-01-03 1 applied\nACME 2024-01-03 2:1 applied"},
		"dividend near a ratio":   {prices: days(adj, "123.66,19.91", "123.66,19.91", "19.91,19.91"), want: "ACME 2024-01-04 103.75 applied"},
		"7:5":                     {prices: days(adj, "105.55,75.392857", "75.4,75.4"), want: "ACME 2024-01-03 7:5 applied"},
		"9:10":                    {prices: days(adj, "90.01,100.011111", "100,100"), want: "ACME 2024-01-03 9:10 applied"},
		"split with rounding":     {prices: days(adj, "135.99,60.41", "136.02,60.43", "67.5,59.98", "66.9,59.45"), want: "ACME 2024-01-04 2:1 applied"},
		"no value on the ex-date": {prices: days(adj, "400,100", "400,100", "100,", "100,100"), want: "ACME 2024-01-04 4:1 applied"},
		"no value before a jump": {
			prices: days(",Adj Close,Volume", "400,,9", "400,,9", "100,100,9", "100,100,9"), want: "ACME 2024-01-04 4:1 suspected",
		},
		"later actions":          {prices: days(adj, "100,47.5", "100,47.5", "95,47.5"), want: "ACME 2024-01-04 5 applied"},
		"row without the column": {prices: days(adj, "100,95", "100,", "95,95"), want: "ACME 2024-01-04 5 applied"},
		"rounding to cents":      {prices: days(adj, "10.01,8.34", "10.02,8.35", "10.03,8.36", "10.04,8.37", "10.05,8.37")},
		"rounding to units":      {prices: days(adj, "901,300", "902,301", "904,301", "905,302", "907,302")},
		"close rounded to cents": {prices: days(adj, "2.13,1.912500", "2.13,1.920600", "2.13,1.913400", "2.14,1.926000")},
		"crash in both columns":  {prices: days(adj, "400,360", "400,360", "100,90")},
		"week": {
			prices: "Date,Close,Adj Close\n2024-01-01,100,96\n2024-01-08,96,96\n2024-01-15,96,96\n", want: "ACME 2024-01-08 4 applied",
		},
		"stated dividend": {
			prices: days(adj, "100,49", "99,49", "98,49", "49,49"), actions: "date,dividend\n2024-01-03,1\n",
			want: "ACME 2024-01-03 1 applied\nACME 2024-01-05 2:1 applied",
		},
		"stated split": {
			prices: days(adj, "100,49.5", "99,49.5", "49.5,49.5"), actions: "date,split\n2024-01-04,2\n",
			want: "ACME 2024-01-03 1 applied\nACME 2024-01-04 2:1 applied",
		},
		"stated small split": {
			prices: days(adj, "105,100", "105,100", "100,100"), actions: "date,split\n2024-01-04,21:20\n", want: "ACME 2024-01-04 21:20 applied",
		},
		"second split beside a stated one": {
			prices: days(adj, "400,100", "200,100", "200,100", "100,100"), actions: "date,split\n2024-01-03,2\n",
			want: "ACME 2024-01-03 2:1 applied\nACME 2024-01-05 2:1 suspected",
		},
		"--adjusted":    {prices: days(adj, "400,95", "100,95", "95,95"), options: history.Options{Adjusted: true}},
		"stated basis":  {prices: days(adj, "100,95", "95,95"), options: history.Options{PriceBasis: history.FullyAdjusted}},
		"dropped role":  {prices: days(adj, "100,95", "95,95"), options: history.Options{Columns: "dividend=-"}},
		"accepted jump": {prices: days("", "400", "400", "100"), options: history.Options{AcceptJumps: true}},
		"adjusted for splits": {
			prices: days("", "400", "396", "99"), actions: "date,dividend\n2024-01-03,4\n", options: history.Options{PriceBasis: history.SplitAdjusted},
			want: "ACME 2024-01-03 4 applied",
		},
	} {
		var files []string
		if tc.actions != "" {
			files = []string{"actions.csv", tc.actions}
		}
		if got, err := actionsOf(t, tc.options, tc.prices, files...); got != tc.want || err != nil {
			t.Errorf("%s: got %v\n%s\nwant\n%s", name, err, got, tc.want)
		}
	}
}

func inspectText(t *testing.T, name, text string, o history.Options) history.Summary {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := history.Inspect(t.Context(), []string{path}, o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// A node reads its warm-up files with Inspect, which must therefore accept such a step.
func TestStepThatNoActionExplainsIsAFlaw(t *testing.T) {
	for want, rows := range map[string][]string{
		"line 4: the adjusted close of ACME falls against the close":      {"100,100", "100,100", "100,95.5", "100,95.5"},
		"line 3: the adjusted close of ACME changes against the":          {"100,90.5", "100,97.5", "100,90.5", "100,90.5"},
		"line 4: the adjusted close of ACME jumps, and the close does no": {"100,50", "100,50", "100,100", "100,100"},
	} {
		s := inspectText(t, "ACME.csv", days(",Adj Close", rows...), history.Options{})
		if err := s.CheckRows(0, 0); err == nil || !strings.Contains(err.Error(), want) || len(s.Actions) > 0 || s.Rows != 4 {
			t.Errorf("got %v, %d rows and the actions %v; want %q, all rows and no action", err, s.Rows, s.Actions, want)
		}
		if err := errors.Join(s.CheckRows(s.End-1, 0), s.CheckRows(0, s.Start+1), s.CheckJumps(nil)); err != nil {
			t.Errorf("outside the period: %v", err)
		}
	}
}

// Here the adjusted close is the close less the later dividends.
func TestAdjustedCloseOfAnotherKindGivesNoAction(t *testing.T) {
	var rows []string
	for n := range 30 {
		closing := 100 + n*7%11*3
		rows = append(rows, fmt.Sprintf("%d.25,%d.25", closing, closing-10))
	}
	s := inspectText(t, "ACME.csv", days(",Adj Close", rows...), history.Options{})
	if err := s.CheckRows(s.End-1, 0); err == nil || !strings.Contains(err.Error(), "the column is unusable") || len(s.Actions) > 0 {
		t.Errorf("got %v and the actions %v, want an error for every period and none", err, describeDerived(s.Actions))
	}
}

func TestDividendsThatAListLacksGetANotice(t *testing.T) {
	s := inspectText(t, "ACME.csv", days(",Adj Close,dividend", "100,97,0", "99,97,1", "98,97,0", "97,97,0"), history.Options{})
	if notices := strings.Join(s.Notices, "\n"); len(s.Actions) != 1 || !strings.Contains(notices, "has listed ones: 2, the first for ACME") {
		t.Errorf("got %v and %q, want one dividend and a notice of two more", describeDerived(s.Actions), notices)
	}
}

func TestAmbiguousJumpIsAnError(t *testing.T) {
	for _, tc := range []struct{ prices, want string }{
		{days("", "400", "400", "100"), "line 4: ACME goes from 400 to 100, which looks like a 4:1 split"},
		{days("", "4.2", "4.2", "420"), "line 4: in ACME, the price goes from 4.2 to 420, as if its unit changed by a factor of 100"},
		{days(",Adj Close", "420,420", "4.2,4.2", "420,420"), "line 3: in ACME, the price jumps from 420 to 4.2 and back"},
	} {
		s := inspectText(t, "ACME.csv", tc.prices, history.Options{})
		if err := s.CheckJumps(nil); !errors.Is(err, history.ErrAmbiguous) || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("got %v, want %q", err, tc.want)
		}
		s = inspectText(t, "ACME.csv", tc.prices, history.Options{AcceptJumps: true})
		if err := s.CheckJumps(nil); err != nil || len(s.PriceWarnings(nil)) > 0 {
			t.Errorf("with the jumps accepted: %v, %q", err, s.PriceWarnings(nil))
		}
	}
}

// readCells returns the rows of a CSV file after its header.
func readCells(t *testing.T, path string) [][]string {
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
	rows, err := csv.NewReader(text).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	return rows[1:]
}

func toFloat(t *testing.T, text string) float64 {
	t.Helper()
	v, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// wantReproduced adjusts the closes of rows in the layout of Yahoo for the actions, as Yahoo defines it,
// and compares them with the adjusted closes. Both columns may be rounded to unit, and to six digits.
func wantReproduced(t *testing.T, rows [][]string, actions []history.Action, unit float64) {
	t.Helper()
	last := rows[len(rows)-1]
	factor := toFloat(t, last[5]) / toFloat(t, last[4])
	ofLast := unit / toFloat(t, last[5])
	for _, row := range slices.Backward(rows) {
		closing, adjusted := toFloat(t, row[4]), toFloat(t, row[5])
		for len(actions) > 0 && actions[len(actions)-1].Date.Format(time.DateOnly) > row[0][:len(time.DateOnly)] {
			if a := actions[len(actions)-1]; a.IsSplit() {
				factor *= float64(a.OldShares) / float64(a.NewShares)
			} else {
				factor *= 1 - a.Dividend.Float()/closing
			}
			actions = actions[:len(actions)-1]
		}
		if math.Abs(closing*factor-adjusted) > unit*(1+factor)/2+adjusted*(1e-5+ofLast) {
			t.Fatalf("on %s the actions give %f, and the file has %f", row[0], closing*factor, adjusted)
		}
	}
}

func describeDerived(actions []history.Action) (out []string) {
	for _, a := range actions {
		out = append(out, fmt.Sprintf("%s %s %d:%d", a.Date.Format(time.DateOnly), a.Dividend, a.NewShares, a.OldShares))
	}
	return out
}

func TestDerivedActionsOfYahooFiles(t *testing.T) {
	const withoutActions = "time,open,high,low,close,adjusted,volume"
	derived := map[string][]history.Action{}
	for name, path := range map[string]string{
		"ORCL": recordings.History(t, "yahoo_ORCL_1d.csv"), "CALM": recordings.History(t, "yfinance_CALM_1d.csv"),
		"YHOO": recordings.Reference(t, "authoring/data/YHOO.csv.gz"),
	} {
		rows, text := readCells(t, path), withoutActions+"\n"
		for _, row := range rows {
			text += strings.Join(row[:7], ",") + "\n"
		}
		s := inspectText(t, name+".csv", text, history.Options{})
		if err := errors.Join(s.CheckRows(0, 0), s.CheckJumps(nil)); err != nil {
			t.Error(err)
		}
		wantReproduced(t, rows, s.Actions, 1e-6)
		derived[name] = s.Actions
	}
	// Oracle paid 0.05 from April 2009 and 0.06 from April 2011, then 0.18 in December 2012 for three
	// quarters, and 0.12 from July 2013. Yahoo never paid a dividend.
	var amounts []string
	for _, a := range derived["ORCL"] {
		amounts = append(amounts, a.Dividend.String())
	}
	if want := slices.Concat(slices.Repeat([]string{"0.05"}, 8), slices.Repeat([]string{"0.06"}, 7), []string{"0.18"},
		slices.Repeat([]string{"0.12"}, 6)); !slices.Equal(amounts, want) || len(derived["YHOO"]) > 0 {
		t.Errorf("ORCL has the dividends %v, want %v; YHOO has %v", amounts, want, derived["YHOO"])
	}
	stated, err := history.Inspect(t.Context(), []string{recordings.History(t, "yfinance_CALM_1d.csv")}, history.Options{})
	if got, want := describeDerived(derived["CALM"]), describeDerived(stated.Actions); err != nil || !slices.Equal(got, want) {
		t.Errorf("CALM has %v, and its column has %v (%v)", got, want, err)
	}
}

// The adjusted prices were calculated from Lean's factor files, with four decimals.
func TestDerivedActionsEqualThoseOfAFactorFile(t *testing.T) {
	folder := filepath.Dir(recordings.Reference(t, "authoring/data/stocks_raw.csv.gz"))
	adjusted := readCells(t, filepath.Join(folder, "stocks_adjusted.csv.gz"))
	var text strings.Builder
	text.WriteString("date,symbol,open,high,low,close,volume,adj close\n")
	for n, row := range readCells(t, filepath.Join(folder, "stocks_raw.csv.gz")) {
		fmt.Fprintf(&text, "%s,%s\n", strings.Join(row, ","), adjusted[n][5])
	}
	list, err := history.ReadActions(t.Context(), []string{filepath.Join(folder, "stocks_actions.csv")}, history.Options{})
	if err != nil {
		t.Fatal(err)
	}
	stated := inspectText(t, "stocks.csv", text.String(), history.Options{Actions: list})
	got := describeDerived(inspectText(t, "stocks.csv", text.String(), history.Options{}).Actions)
	if want := describeDerived(stated.Actions); len(want) < 100 || !slices.Equal(got, want) {
		t.Errorf("derived\n%v\nwant\n%v", got, want)
	}
}

func TestDerivedActionsReproduceARandomAdjustedClose(t *testing.T) {
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 1))
		places, closes, paid := []int{2, 4, 6}[seed%3], []float64{20 + 200*r.Float64()}, 0
		steps := []float64{1}
		for n := 1; n < 600; n++ {
			step, before := 1.0, closes[n-1]
			if n%60 == 0 {
				step, paid = 1-math.Round(before*(0.3+r.Float64()))/100/before, paid+1
			} else if n%250 == 1 && n > 1 {
				step, paid = 1/[]float64{2, 1.5, 0.1, 3}[r.IntN(4)], paid+1
			}
			closes, steps = append(closes, math.Round(before*step*(1+r.NormFloat64()/100)*100)/100), append(steps, step)
			closes[0] = math.Round(closes[0]*100) / 100
		}
		rows, factor := make([][]string, len(closes)), 1.0
		lines := make([]string, len(closes))
		for n, closing := range slices.Backward(closes) {
			price, date := strconv.FormatFloat(closing, 'f', 2, 64), time.Date(2020, 1, 1+n, 0, 0, 0, 0, time.UTC)
			rows[n] = []string{date.Format(time.DateOnly), price, price, price, price, strconv.FormatFloat(closing*factor, 'f', places, 64)}
			lines[n], factor = strings.Join(rows[n], ","), factor*steps[n]
		}
		s := inspectText(t, "ACME.csv", "Date,Open,High,Low,Close,Adj Close\n"+strings.Join(lines, "\n"), history.Options{})
		if err := errors.Join(s.CheckRows(0, 0), s.CheckJumps(nil)); err != nil || len(s.Actions) != paid {
			t.Fatalf("seed %d: got %v and %v, want %d actions", seed, err, describeDerived(s.Actions), paid)
		}
		wantReproduced(t, rows, s.Actions, math.Pow10(-places))
	}
}
