package backtesting

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// stepper calls do with the number of each bar of ACME, from 0, and with ACME and BOLT. A timer
// buys one ACME.
type stepper struct {
	do func(c *strategy.Context, n int, acme, bolt market.Instrument)
	n  int
}

func (s *stepper) OnBar(c *strategy.Context, b feeds.Bar) error {
	if all := c.Instruments(); b.Instrument == all[0] {
		s.do(c, s.n, all[0], all[len(all)-1])
		s.n++
	}
	return nil
}

func (*stepper) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	c.Buy(c.Instruments()[0], market.Unit)
	return nil
}

// stepOptions runs do, under the name sma, on fallingBars as ACME and on bolt as BOLT.
func stepOptions(t *testing.T, node, bolt string, do func(c *strategy.Context, n int, acme, bolt market.Instrument)) Options {
	o := smaOptions(t, node, "ACME.csv", fallingBars, "BOLT.csv", bolt)
	var err error
	if o.Settings.Defs, err = strategy.Collect(strategy.Define("sma", func() *stepper { return &stepper{do: do} })); err != nil {
		t.Fatal(err)
	}
	o.Settings.Params = ""
	return o
}

func TestSymbolWhoseDataEndsIsNamed(t *testing.T) {
	threeDays := strings.Join(strings.SplitAfter(fallingBars, "\n")[:4], "")
	o := stepOptions(t, "", threeDays, func(c *strategy.Context, n int, _, bolt market.Instrument) {
		switch n {
		case 0:
			c.Target(bolt, 10*market.Unit)
		case 4:
			c.Target(bolt, 0)
		}
	})
	wantOutput(t, o, "1 symbol ends early", "BOLT on 2024-01-03, position 10", "!still open", "!not reached")
	out, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(out.JSON)
	for _, want := range []string{
		`"left_open":[]`, `"ended_symbols":[{"symbol":"BOLT","last":"2024-01-03T00:00:00.000000000Z","position":"10"}]`, `"skipped_bars":[]`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("want %s in %s (%v)", want, text, err)
		}
	}
}

func TestOrderAndTargetOfTheLastBarAreNamed(t *testing.T) {
	o := stepOptions(t, "", fallingBars, func(c *strategy.Context, n int, _, bolt market.Instrument) {
		if n == 6 {
			c.Target(bolt, -10*market.Unit)
		}
	})
	wantOutput(t, o, "1 order still open at the end: sell 10 BOLT.", "!not reached")
	out, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(out.JSON)
	for _, want := range []string{
		`"left_open":[{"symbol":"BOLT","strategy":"sma","side":"sell","qty":"10",`,
		`"unreached_targets":[{"symbol":"BOLT","strategy":"sma","target":"-10","position":"0"}]`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("want %s in %s (%v)", want, text, err)
		}
	}
}

func TestTargetThatEndsDuringTheRunIsNamed(t *testing.T) {
	o := stepOptions(t, twoSymbolNode, fallingBars, func(c *strategy.Context, n int, _, bolt market.Instrument) {
		switch n {
		case 0:
			c.Target(bolt, 1_000_000*market.Unit)
		case 4:
			c.Target(bolt, market.Unit)
		}
	})
	wantOutput(t, o, "Targets ended unreached during the run: BOLT 1 time (")
	out, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(out.JSON)
	for _, want := range []string{`"missed_targets":[{"symbol":"BOLT","strategy":"sma",`, `"target":"1000000","remainder":"1000000"}]`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("want %s in %s (%v)", want, text, err)
		}
	}
}

func TestSkippedBarIsNamed(t *testing.T) {
	wantOutput(t, stepOptions(t, "", fallingBars, func(c *strategy.Context, n int, _, _ market.Instrument) {
		if n == 0 {
			c.After("buy", 14*time.Hour)
		}
	}), "skipped a bar", "ACME 1 time, first on 2024-01-02.", "--calendar", "!ends early", "!still open")
}

func TestRefusedLeg(t *testing.T) {
	for linked, wants := range map[bool][]string{
		false: {"traded only one side 1 time", "NO_LOCATE (short sales are not allowed; set short_sales"},
		true:  {"No trades", "1 order refused: FIRST_LEG", "!one side"},
	} {
		wantOutput(t, stepOptions(t, twoSymbolNode, fallingBars, func(c *strategy.Context, n int, acme, bolt market.Instrument) {
			if n != 0 {
				return
			}
			if short := c.Sell(acme, market.Unit); linked {
				c.Buy(bolt, market.Unit, strategy.IfAccepted(short))
			} else {
				c.Buy(bolt, market.Unit)
			}
		}), wants...)
	}
}

func TestLinkedLegsFillAtTheSameOpen(t *testing.T) {
	o := stepOptions(t, "", fallingBars, func(c *strategy.Context, n int, acme, bolt market.Instrument) {
		if n == 1 {
			c.Buy(bolt, market.Unit, strategy.IfAccepted(c.Sell(acme, market.Unit)))
		}
	})
	wantOutput(t, o, "turnover of 26.00", "!refused")
}

func TestFailedTargetsAndIgnoredSettingsAreNamed(t *testing.T) {
	node := strings.Replace(twoSymbolNode, "BOLT, currency: USD,", "BOLT, min_qty: 5, currency: USD,", 1)
	wantOutput(t, stepOptions(t, node, fallingBars, func(c *strategy.Context, n int, acme, bolt market.Instrument) {
		if n == 0 {
			c.Target(acme, 5000*market.Unit)
			c.Target(bolt, 2*market.Unit)
		}
	}), "1 target not reached at the end: 5000 ACME, position 0.", "less than the smallest order", "min_qty", "!one lot", "risk.controls.price.max_age")
}

func TestRestingOrdersAreCounted(t *testing.T) {
	o := stepOptions(t, "", fallingBars, func(c *strategy.Context, n int, acme, _ market.Instrument) {
		price := func(n int) market.Price { return market.Price(n) * market.Price(market.Unit) }
		switch open := c.Working(acme); n {
		case 0:
			c.RestPostOnly(acme, market.Buy, price(11), market.Unit)
		case 1:
			c.Buy(acme, market.Unit, strategy.Limit(price(5)))
			c.Buy(acme, market.Unit, strategy.Limit(price(6)))
		case 2:
			c.Cancel(open[0].Decision)
			c.Replace(open[1].Decision, strategy.Terms{Price: price(7)})
		case 3:
			c.RestPostOnly(acme, market.Sell, price(11), 0)
		case 4:
			c.RestPostOnly(acme, market.Sell, price(8), market.Unit)
		}
	})
	o.Trades = filepath.Join(t.TempDir(), "fills.csv")
	wantOutput(t, o, "1 replace and 1 cancel", "post_only (the post-only order would have traded", "buy 1 ACME limit 7")
	if text, err := os.ReadFile(o.Trades); err != nil || !regexp.MustCompile(`,maker\n.*,sell,1,8,.*,true\n$`).Match(text) {
		t.Errorf("--trades = %q, %v; want one maker fill", text, err)
	}
}
