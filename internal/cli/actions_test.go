package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// investor buys for 100,000 after its bar number After. With Reinvest, it spends its dividends after
// the next bar that has a volume of 1.
type investor struct {
	After    int
	Reinvest bool
	bars     int
	cash     float64
}

func (s *investor) OnCorporateAction(c *strategy.Context, a market.CorporateAction) error {
	s.cash += a.Dividend.Float() * c.Position(a.Instrument).Qty.Float()
	return nil
}

func (s *investor) OnBar(c *strategy.Context, b feeds.Bar) error {
	if s.Reinvest && b.Volume != market.Unit {
		return nil
	}
	if s.bars++; s.bars == s.After {
		s.cash = 100_000
	}
	if s.bars == s.After || s.Reinvest && s.cash > 0 {
		c.Buy(b.Instrument, market.Qty(math.Round(s.cash/b.Close.Float()*1e6))*1e3)
		s.cash = 0
	}
	return nil
}

// runInvestor runs a command line whose words can name files, and returns its output.
func runInvestor(t *testing.T, line string, files map[string]string) (stdout, stderr string) {
	t.Helper()
	dir, args := t.TempDir(), strings.Fields(line)
	for n, name := range args {
		if text, ok := files[name]; ok {
			args[n] = filepath.Join(dir, name)
			if err := os.WriteFile(args[n], []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		} else {
			args[n] = strings.ReplaceAll(name, "~", " ")
		}
	}
	var out, errs bytes.Buffer
	def := strategy.Define("investor", func() *investor { return &investor{After: 1} })
	Run(args, &out, &errs, command.Assets{}, Extensions{Strategies: []strategy.Def{def}})
	return out.String(), errs.String()
}

// invest runs an investor on ACME.csv. A ~ in flags stands for a space.
func invest(t *testing.T, flags string, files map[string]string) (pnl float64, notices, doubts string) {
	t.Helper()
	stdout, stderr := runInvestor(t, "backtest ACME.csv --strategy investor --lot 0.000001 --output json "+flags, files)
	var r struct {
		PnL               json.Number `json:"net_pnl"`
		Notices, Warnings []string
	}
	err := json.Unmarshal([]byte(stdout), &r)
	pnl, errPnL := r.PnL.Float64()
	if err = cmp.Or(err, errPnL); err != nil {
		t.Fatalf("%s: %v: %s%s", flags, err, stdout, stderr)
	}
	r.Warnings = slices.DeleteFunc(r.Warnings, func(w string) bool { return !strings.Contains(w, " split ") && !strings.Contains(w, " dividend ") })
	return pnl, strings.Join(r.Notices, "\n"), strings.Join(r.Warnings, "\n")
}

// closesInApril returns a row a day from Monday 2024-04-01.
func closesInApril(header string, rows ...string) string {
	text := "date,close" + header + "\n"
	for n, row := range rows {
		text += fmt.Sprintf("2024-04-%02d,%s\n", n+1, row)
	}
	return text
}

// Each case holds 100,000 from the second row on. An empty doubt means that there is no warning.
func TestActionsUseAllEvidenceAndStatedBases(t *testing.T) {
	const (
		listed = "ex_date,symbol,dividend,split\n2024-04-03,ACME,"
		sydney = "time,close\n2024-04-01T23:00Z,50\n2024-04-02T00:00Z,50\n2024-04-02T01:00Z,50\n2024-04-02T23:00Z,46\n2024-04-03T00:00Z,46\n"
	)
	hours := func(first, later string) string {
		return "time,open,high,low,close\n2024-04-02 14:00,500,500,500,500\n2024-04-02 15:00,500,500,500,500\n2024-04-03 04:00," + first +
			"\n2024-04-03 05:00" + strings.Repeat(","+later, 4) + "\n2024-04-03 06:00" + strings.Repeat(","+later, 4) + "\n"
	}
	flat, falls := closesInApril("", "50", "50", "50", "50"), closesInApril("", "50", "50", "46", "46")
	yahoo := closesInApril(",Adj Close", "50,49", "50,49", "49,49", "49,49")
	raw := closesInApril("", "250", "250", "245", "49")
	for name, tc := range map[string]struct {
		prices, actions, more, flags string
		pnl                          float64
		notice, doubt                string
	}{
		"stale open": {
			prices: hours("500,500,100,100", "101"), actions: listed + ",5", pnl: 1000, notice: "taken as raw",
			doubt: "at ACME.csv, line 4, the price goes from 500 to 500",
		},
		"stale bar":              {prices: hours("499,499,499,499", "101"), actions: listed + ",5", pnl: 1000, notice: "begins with old prices"},
		"one bar at a new price": {prices: hours("100,100,100,100", "505"), actions: listed + ",5", pnl: 1000, doubt: "set --price-basis"},
		"accepted jump in a day": {
			prices: hours("499,499,499,499", "100"), actions: listed + "0,1", flags: "--accept-jumps", pnl: -80_000,
		},
		"stated raw":         {prices: flat, actions: listed + ",2", flags: "--price-basis raw", pnl: 100_000, doubt: "contradicts --price-basis raw"},
		"stated small split": {prices: flat, actions: listed + ",1.01", flags: "--price-basis split-adjusted", notice: "stated to be split-adjusted"},
		"stated adjusted":    {prices: flat, actions: listed + "0.2,", flags: "--price-basis adjusted", notice: "stated to be adjusted"},
		"wrongly adjusted":   {prices: falls, actions: listed + "4,", flags: "--price-basis adjusted", pnl: -8000, doubt: "contradicts --price-basis"},
		"stated unadjusted":  {prices: flat, actions: listed + "0.2,", flags: "--price-basis raw", pnl: 400},
		"wrongly stated dividends": {
			prices: closesInApril("", "250", "250", "249.5", "49.9", "49.8"), actions: listed + "0.5,\n2024-04-04,ACME,,5\n2024-04-05,ACME,0.1,",
			flags: "--dividend-basis split-adjusted", pnl: 800, doubt: "contradict --dividend-basis",
		},
		"stated with a crash": {
			prices: closesInApril("", "50", "50", "5"), actions: listed + ",5", flags: "--price-basis raw", pnl: -50_000, doubt: "fits neither",
		},
		"splits that disagree": {
			prices: closesInApril("", "50", "50", "25", "25"), actions: listed + ",2\n2024-04-04,ACME,,3", doubt: "another split shows at ACME.csv, line 4",
		},
		"declared amount":         {prices: yahoo, actions: listed + "5,", doubt: "the adjusted close at ACME.csv, line 4 implies 1, not 5"},
		"declared amount, stated": {prices: yahoo, actions: listed + "5,", flags: "--dividend-basis raw", notice: "that the adjusted close implies"},
		"amount stated to match":  {prices: yahoo, actions: listed + "5,", flags: "--dividend-basis split-adjusted", pnl: 8000, doubt: "implies 1, not 5"},
		"wrong adjusted close":    {prices: closesInApril(",Adj Close", "50,40", "50,40", "49,49"), actions: listed + "1,", doubt: "implies 10, not 1"},
		"adjusted amounts": {
			prices: raw, actions: "Date,Dividend,Stock Splits\n2024-04-03,1,0\n2024-04-04,0,5", notice: "taken as split-adjusted",
		},
		"amounts against the header": {prices: raw, actions: listed + "1,\n2024-04-04,ACME,,5", doubt: "set --dividend-basis"},
		"amounts stated adjusted":    {prices: raw, actions: listed + "1,\n2024-04-04,ACME,,5", flags: "--dividend-basis split-adjusted"},
		"amounts stated raw":         {prices: raw, actions: listed + "1,\n2024-04-04,ACME,,5", flags: "--dividend-basis raw", pnl: -1600},
		"amounts for other shares": {
			prices: closesInApril("", "50", "50", "48", "46", "44"), actions: listed + "0.5,\n2024-04-04,ACME,0.5,\n2024-04-05,ACME,0.5,",
			pnl: -9000, doubt: "fall by much more than the dividends",
		},
		"one wrong adjusted close": {
			prices: closesInApril(",Adj Close", "50,48", "50,48", "49,48", "48.5,48.5"), actions: listed + "1,\n2024-04-04,ACME,0.5,", doubt: "implies 1, not 0.5",
		},
		"whole cents among many decimals": {
			prices:  closesInApril("", "50", "50", "49.900002", "49.799999", "49.7"),
			actions: listed + "0.1,\n2024-04-04,ACME,0.1,\n2024-04-05,ACME,0.1,", notice: "not adjusted for dividends",
		},
		"factor file of another company": {
			prices: falls, actions: listed + "0,1", more: "20240402,0.98,1,200\n20501231,1,1,0", doubt: "reference price of 200 does not fit",
		},
		"consolidation": {prices: flat, actions: listed + "12.5,3:4", notice: "applied 1 split and 1 dividend"},
		"consolidation, adjusted for splits": {
			prices: closesInApril(",dividend,split", "80,0,0", "80,0,0", "40,40,0.5"), actions: listed + "0,1", notice: "applied 1 dividend",
		},
		"regular and special":  {prices: falls, actions: listed + "1,", more: listed + "3,", notice: "both were paid"},
		"a part and the total": {prices: falls, actions: listed + "2.5,", more: listed + "4,", notice: "a different amount, which is used"},
		"two vendors":          {prices: falls, actions: listed + "4,", more: listed + "3.999,", notice: "about the same amount"},
		"two small amounts":    {prices: flat, actions: listed + "0.1,", more: listed + "0.2,", pnl: 600, doubt: "a.csv, line 2 has another amount"},
		"column and special":   {prices: closesInApril(",dividend", "50,0", "50,0", "46,1.5"), actions: listed + "2.5,", notice: "both were paid"},
		"dividend that the adjusted close lacks": {
			prices: closesInApril(",Adj Close", "50,25", "50,25", "49.8,24.9"), actions: listed + "0.2,",
		},
		"bought at the open in Sydney": {prices: sydney, actions: listed + "4,", flags: "--calendar s.cal --params {after:~3}"},
		"ex-date in UTC":               {prices: sydney, actions: "date,dividend\n2024-04-02T13:00:00Z,4", flags: "--calendar s.cal", notice: "on 2024-04-03"},
		"factor file": {
			prices: raw, actions: listed + "0,1", more: "20200102,0.98,0.2,1\n20240402,0.98,0.2,250\n20240403,1,0.2,245\n20501231,1,1,0",
			notice: "applied 1 split and 1 dividend",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if tc.more != "" {
				tc.flags += " --actions acme-factors.csv"
			}
			pnl, notices, doubts := invest(t, "--actions a.csv "+tc.flags, map[string]string{
				"ACME.csv": tc.prices, "a.csv": tc.actions, "acme-factors.csv": tc.more, "s.cal": "timezone Australia/Sydney\nmon-fri 10:00-16:00\n",
			})
			if math.Abs(pnl-tc.pnl) > 0.005 || !strings.Contains(notices, tc.notice) || !strings.Contains(doubts, tc.doubt) || tc.doubt == "" && doubts != "" {
				t.Errorf("got a PnL of %v with\n%s\n%s\nwant %v, %q and %q", pnl, notices, doubts, tc.pnl, tc.notice, tc.doubt)
			}
		})
	}
}

func TestEveryCommandTakesTheStatedBasis(t *testing.T) {
	files := map[string]string{"ACME.csv": closesInApril("", "50", "50", "50", "50"), "a.csv": "date,split\n2024-04-04,1.01\n"}
	const inspect, sweep = "data inspect ACME.csv --actions a.csv ", "backtest ACME.csv --actions a.csv --strategy investor --sweep after=1,2 "
	for line, want := range map[string]string{
		inspect:                                      "A backtest would apply the 101:100 split",
		inspect + "--price-basis adjusted":           "would not apply 1 split: the prices are stated to be adjusted",
		inspect + "--price-basis yes":                "want raw, split-adjusted or adjusted",
		inspect + "--dividend-basis adjusted":        "want raw or split-adjusted",
		"data inspect ACME.csv --dividend-basis raw": "the stated basis has no effect",
		sweep + "--price-basis adjusted":             "the prices are stated to be adjusted",
		sweep + "--price-basis raw --adjusted":       "remove one of them",
	} {
		if stdout, stderr := runInvestor(t, line+" --output json", files); !strings.Contains(stdout+stderr, want) {
			t.Errorf("%s: got %s%s\nwant %q", line, stdout, stderr, want)
		}
	}
}
