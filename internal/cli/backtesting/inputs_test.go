package backtesting

import (
	"fmt"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/market/calendar"
)

func TestSplitIsComparedWithTheOpen(t *testing.T) {
	const (
		applied, skipped = "applied 1 split", "did not apply 1 split: the price on the ex-date does not show it"
		refused          = "which fits neither this ratio nor adjusted prices; check the ratio"
	)
	for _, tc := range []struct {
		split         string
		open          int // after a close of 1000
		want, warning string
	}{
		{"2:1", 500, applied, ""},
		{"2:1", 430, applied, ""},
		{"3:2", 500, applied, "from 1000 to 500 (-50.0%, where the split implies -33.3%)"},
		{"3:1", 500, refused, ""},
		{"4:1", 500, refused, ""},
		{"5:1", 500, refused, ""},
		{"10:1", 500, refused, ""},
		{"10:1", 780, skipped, "The run did not apply the 10:1 split"},
		{"11:10", 1004, skipped, ""},
		{"21:20", 1004, skipped, ""},
		{"21:20", 955, applied, ""},
		{"21:20", 976, applied, "does not settle"},
		{"101:100", 1000, applied, "does not settle"},
		{"11:10", 500, applied, "does not settle"},
	} {
		o := holderOptions(t, "{size: 0}", "A.csv", flatBars(1000, 1000, tc.open))
		o.Source.Actions = []string{saveText(t, "actions.csv", "date,split\n2024-01-03,"+tc.split+"\n")}
		out, err := Run(t.Context(), o)
		said, warned := fmt.Sprint(err), strings.Join(out.Warnings, "\n")
		if err == nil {
			said = strings.Join(out.JSON.(*result).Notices, "\n")
		}
		if !strings.Contains(said, tc.want) || !strings.Contains(warned, tc.warning) || strings.Contains(warned, "split") != (tc.warning != "") {
			t.Errorf("%s to %d: got %q and the warnings %q, want %q and %q", tc.split, tc.open, said, warned, tc.want, tc.warning)
		}
	}
}

func TestOutputsDoNotReplaceCalendarOrWarmUp(t *testing.T) {
	path := saveText(t, "own.cal", "timezone UTC\nmon-fri 09:00-17:00\n")
	sessions, err := calendar.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	node := `node: {data: ./data}
venues: [{name: SIM, kind: sim}]
instruments: [{symbol: A, currency: USD, tick: 0.01, lot: 1, multiplier: 1, calendar: "` + path + `"}]
strategies: [{use: sma}]
risk: {first_open: auto, preset: {name: standard, max_order_value: 25000, max_position_value: 50000, max_daily_loss: 100}}
`
	flag, warm, listed := smaOptions(t, "", "A.csv", flatBars(1, 2)), smaOptions(t, "", "A.csv", flatBars(1, 2)), smaOptions(t, node, "A.csv", flatBars(1, 2))
	flag.Source.Calendar, flag.Analysis.EquityFile = sessions, path
	warm.Settings.Warmup, warm.Report = []string{path}, path
	listed.Trades = path
	for _, o := range []Options{flag, warm, listed} {
		if _, err := Run(t.Context(), o); !strings.Contains(fmt.Sprint(err), "would overwrite the input file "+path) {
			t.Errorf("got %v, want a refusal to overwrite %s", err, path)
		}
	}
}

// Monday 2024-01-15 is a holiday, so the first week has four sessions.
func TestCalendarGivesPeriodsPerYear(t *testing.T) {
	sessions, err := calendar.Lookup("XNYS")
	if err != nil {
		t.Fatal(err)
	}
	for dates, usual := range map[string]bool{"11 12 16 17 18 19": true, "11 16 18 19": false} {
		text := "date,close\n"
		for n, day := range strings.Fields(dates) {
			text += fmt.Sprintf("2024-01-%s,%d\n", day, 10+n)
		}
		o := holderOptions(t, "{size: 1}", "A.csv", text)
		o.Source.Calendar = sessions
		out, _, _ := runWithFiles(t, o)
		if got := *out.JSON.(*result).PeriodsPerYear; (got == 252) != usual {
			t.Errorf("days %s: got %v periods; want 252: %t", dates, got, usual)
		}
	}
}

func TestVenueRejectionsExplainNoTrades(t *testing.T) {
	var run backtest.Result
	run.Refused, run.RejectedBy = map[string]uint64{"WARMING_UP": 5}, map[string]uint64{"FUNDS": 1}
	if got, want := whyNoTrades(&job{data: &backtest.Data{}}, run), "the venue rejected every order that reached it (FUNDS)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestErrorsStartWithTheirFlag(t *testing.T) {
	for want, set := range map[string]func(*Options){
		`--benchmark: the data has no symbol "NOPE"`: func(o *Options) { o.Analysis.Benchmark = "NOPE" },
		"--adjusted needs":                           func(o *Options) { o.Source.Reader.Adjusted = true },
	} {
		o := holderOptions(t, "{size: 1}", "A.csv", flatBars(1, 2))
		set(&o)
		if _, err := Run(t.Context(), o); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
