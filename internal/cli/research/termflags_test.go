package research

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/internal/cli/backtesting"
	"github.com/failshut/failshut/market"
)

func TestTermFlags(t *testing.T) {
	for args, want := range map[string]string{
		"--multiplier 10 --multiplier ES=F=50 --fee-per-unit 2 --min-fee A=0": "{map[:10 ES=F:50] map[] map[:2] map[A:0]}",
		"--margin 2_000": "{map[] map[:2000] map[] map[]}",

		"--cash 50000 --borrow --margin 2000": "remove one of them",
		"--multiplier 0":                      "want a positive number",
		"--fee-per-unit -1":                   "want an amount",
		"--min-fee =1":                        "want an amount",
		"--min-fee A=1 --min-fee A=2":         "repeats an earlier --min-fee",
		"--fee 2":                             "use --fee-per-unit",
	} {
		var f backtestFlags
		var cmd cobra.Command
		var o backtesting.Options
		f.register(&cmd, new(history.Registry))
		if err := cmd.Flags().Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		err := f.setCosts(&o)
		if got := fmt.Sprint(o.Settings.Terms, err); !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %s", args, got, want)
		}
	}
}

func FuzzParseBySymbol(f *testing.F) {
	f.Add("ES=F=50", "10")
	f.Fuzz(func(t *testing.T, first, second string) {
		got, err := parseBySymbol("--x", []string{first, second}, "a number", func(text string) (market.Factor, bool) {
			m, err := market.ParseFactor(text)
			return m, err == nil
		})
		if err == nil && len(got) != 2 {
			t.Errorf("two values give %v", got)
		}
	})
}
