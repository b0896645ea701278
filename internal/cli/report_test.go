package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/market"
)

// runReport runs the command in a new directory, against a node that serve stands for.
func runReport(t *testing.T, flags string, serve http.HandlerFunc) (status int, output string) {
	t.Chdir(t.TempDir())
	server := httptest.NewServer(serve)
	defer server.Close()
	var out bytes.Buffer
	args := append(strings.Fields("report "+flags), "--addr", server.URL)
	status = Run(args, &out, &out, command.Assets{}, Extensions{})
	return status, out.String()
}

func serveHistory(h *tradelog.History) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.History{
			Schema: api.HistorySchema, Zone: "America/New_York", Packed: h.Pack(),
			EquityUnknown: "the venue is not connected",
			Days:          []api.TradingDay{{Date: "2026-03-02", End: h.To}},
		})
	}
}

func TestReportFilesArePrivate(t *testing.T) {
	status, text := runReport(t, "--trades t.csv --report r.html --equity e.csv",
		serveHistory(&tradelog.History{From: 1772463600e9, To: 1772467200e9}))
	if status != 0 {
		t.Fatalf("exit status %d: %s", status, text)
	}
	for _, name := range []string{"t.csv", "r.html", "e.csv"} {
		if info, err := os.Stat(name); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: got %v and %v, want mode 0600", name, info, err)
		}
	}
}

func TestReportMarksGapsAndEstimatesAndKeepsTextAsText(t *testing.T) {
	const (
		start  = market.Timestamp(1772463600e9) // 10:00 in New York
		minute = 60e9
		markup = "<img src=x>\x1b[2J"
	)
	acme := market.MustListed("SIM", "ACME")
	k := tradelog.Key{Account: "A1", Strategy: "=1+1" + markup, Instrument: acme}
	const flags = "--trades t.csv --report r.html --equity e.csv --strategy =1+1<img>"
	status, text := runReport(t, flags, serveHistory(&tradelog.History{
		From: start, To: start + 9*minute, Closing: []tradelog.Position{{Key: k}},
		Contracts: map[market.Instrument]tradelog.Contract{acme: {Currency: "USD", Multiplier: market.One}},
		Fills: []tradelog.Fill{
			{
				Key: k, Time: start, Qty: market.Unit, Price: 100e9, Order: "@o", Exec: "-e;+f", Cause: "unknown",
				FeeEstimated: true,
			},
			{
				Key: k, Time: start + 2*minute, Qty: -market.Unit, Price: 101e9, Bid: 99e9, Cause: "unknown",
				Origin: tradelog.Bridged,
			},
		},
		Lapses: []tradelog.Lapse{{Key: k, Time: start, Reason: markup, Count: 3}},
		Outages: []tradelog.Outage{
			{Account: "A1", From: start, To: start + 2*minute, Reason: markup},
			{Account: "A2", From: start + minute, To: start + 3*minute},
		},
		Gaps: []tradelog.Gap{{Account: "A1", From: start + minute, To: start + 2*minute, Reason: "lost"}},
	}))
	if status != command.ExitPartial || strings.Contains(text, "\x1b") {
		t.Errorf("exit status %d, want 7 and no escape: %q", status, text)
	}
	for _, want := range []string{
		"Net PnL +1.00 USD (incomplete)", "Slippage unknown", "Lapsed entries 3", "Not trading 3m0s",
		"100,000.00, assumed",
		"may be missing from 2026-03-02 10:01:00 EST", "price and time of 1 fill",
		"(the venue is not connected); set it with --cash",
		"estimated for 1 fill", "did not confirm the fee of 1 fill",
	} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("the summary lacks %q:\n%s", want, text)
		}
	}
	want := "time,symbol,side,qty,price,value,fee,position,round_trip_pnl,strategy,account,order,maker," +
		`cause,bid,ask,reference,slippage,currency,exec,origin,note
2026-03-02T10:00:00-05:00,ACME,buy,1,100,100,0,1,,'=1+1<img src=x> [2J,A1,'@o,,unknown,,,,,USD,` +
		`'-e;'+f,venue,estimated fee
2026-03-02T10:01:00-05:00,,,,,,,,,,A1,,,,,,,,,,gap,fills may be missing until 2026-03-02T10:02:00-05:00: lost
2026-03-02T10:02:00-05:00,ACME,sell,1,101,101,,0,1,'=1+1<img src=x> [2J,A1,,,unknown,99,,,,USD,,gap_estimate,
`
	if got := string(contentOf(t, "t.csv")); got != want {
		t.Errorf("trades:\n%s\nwant:\n%s", got, want)
	}
	if got := string(contentOf(t, "e.csv")); got != "date,equity,note\n"+
		"2026-03-02,100001,assumes a starting equity of 100000; set the real one with --cash\n" {
		t.Errorf("equity:\n%s", got)
	}
	page := string(contentOf(t, "r.html"))
	if strings.Contains(page, "<img") || !strings.Contains(page, "&lt;img src=x&gt;") {
		t.Error("the page does not show markup as text")
	}
	if !bytes.Contains(contentOf(t, "r.html"), []byte("estimated for 1 fill")) {
		t.Error("the page does not mark the estimated fee")
	}
}

func TestReportMarksDaysWithEstimatedFeesAndWrapsMeanings(t *testing.T) {
	const start = market.Timestamp(1772463600e9)
	acme := market.MustListed("SIM", "ACME")
	h := &tradelog.History{
		From: start, To: start + 1,
		Contracts: map[market.Instrument]tradelog.Contract{acme: {Currency: "USD", Multiplier: market.One}},
		Outages:   []tradelog.Outage{{Account: "A1", From: start, To: start + 1, Mode: "CLOSED", Reason: "NO_OWNER"}},
	}
	fee := market.NotionalFromWords(0, 2e9)
	loss, _ := market.Notional{}.Sub(fee)
	for _, name := range []string{"guessed", "stated"} {
		k := tradelog.Key{Account: "A1", Strategy: name, Instrument: acme}
		h.Closing = append(h.Closing, tradelog.Position{Key: k})
		h.Fills = append(h.Fills, tradelog.Fill{
			Key: k, Time: start, Qty: market.Unit, Price: 100e9, Fee: fee, FeeEstimated: name == "guessed",
		})
		h.Days = append(h.Days, tradelog.Day{
			Start: start, Account: "A1", Strategy: name, Currency: "USD", Fees: fee, PnL: loss,
		})
	}
	_, text := runReport(t, "--report r.html --output json --quiet", serveHistory(h))
	var result struct {
		Days []struct {
			Estimated     bool `json:"estimated"`
			FeesEstimated bool `json:"fees_estimated"`
		} `json:"days"`
	}
	if err := json.NewDecoder(strings.NewReader(text)).Decode(&result); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	if got, want := fmt.Sprint(result.Days), "[{true true} {false false}]"; got != want {
		t.Errorf("the days are marked %s, want %s", got, want)
	}
	page := string(contentOf(t, "r.html"))
	for _, want := range []string{
		"<td>estimated 2.00</td>", "<td>estimated -2.00</td>",
		`<th class="text">Meaning</th></tr>`, ".records td.text:last-child{min-width:14em;white-space:normal}",
	} {
		if n := strings.Count(page, want); n != 1 {
			t.Errorf("the page has %s %d times, want once", want, n)
		}
	}
}

func TestReportOfAnEmptyPeriod(t *testing.T) {
	for _, output := range []string{"table", "json"} {
		empty := serveHistory(&tradelog.History{From: 1e18, To: 1e18})
		status, text := runReport(t, "--report r.html --trades t.csv --output "+output, empty)
		lines := bytes.Count(contentOf(t, "t.csv"), []byte("\n"))
		if status != 0 || !strings.Contains(text, "No trades in this period.") || lines != 1 {
			t.Errorf("exit status %d: %s", status, text)
		}
	}
}

func TestReportNamesAnAssumedEquityWithoutTrades(t *testing.T) {
	empty := serveHistory(&tradelog.History{From: 1e18, To: 2e18})
	for _, output := range []string{"table", "json"} {
		_, text := runReport(t, "--report r.html --output "+output, empty)
		for _, got := range []string{text, string(contentOf(t, "r.html"))} {
			got = strings.Join(strings.Fields(got), " ")
			if !strings.Contains(got, "an assumed starting equity of 100,000.00") || !strings.Contains(got, "--cash") {
				t.Errorf("%s: the assumption is not named: %.2000s", output, got)
			}
		}
	}
	_, text := runReport(t, "--cash 500 --equity e.csv", empty)
	if got := string(contentOf(t, "e.csv")); got != "date,equity\n" || strings.Contains(text, "assumed") {
		t.Errorf("with --cash:\n%s\n%s", text, got)
	}
}

func TestReportNamesOldPricesAndSampledDrawdownsInEveryOutput(t *testing.T) {
	const start, minute = market.Timestamp(1772463600e9), 60e9 // 10:00 in New York
	acme := market.MustListed("SIM", "ACME")
	held := []tradelog.Position{{
		Key: tradelog.Key{Account: "A1", Instrument: acme}, Inventory: market.Opened(100e9, market.Unit), Price: 100e9,
	}}
	serve := serveHistory(&tradelog.History{
		From: start, To: start + 9*minute, Opening: held, Closing: held,
		Contracts: map[market.Instrument]tradelog.Contract{acme: {Currency: "USD", Multiplier: market.One}},
		PriceTimes: []tradelog.PriceTime{
			{Instrument: acme, Limit: start}, {Instrument: acme, Limit: start + 9*minute, Priced: start + minute},
		},
	})
	for _, output := range []string{"table", "json"} {
		_, text := runReport(t, "--report r.html --output "+output, serve)
		for _, got := range []string{text, string(contentOf(t, "r.html"))} {
			for _, want := range []string{
				"the start of the period values ACME at its average cost.",
				"the end of the period values ACME at its price of 2026-03-02 10:01:00 EST.",
				"measured at fills and at a price sample every 15 minutes",
			} {
				if !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
					t.Errorf("%s lacks %q: %.2000s", output, want, got)
				}
			}
		}
	}
	if !bytes.Contains(contentOf(t, "r.html"), []byte("Equity starts at an assumed 100,000.00")) {
		t.Error("the charts do not name the assumed equity")
	}
}

func TestReportExplainsBadFlagsAndAnOlderNode(t *testing.T) {
	for _, tt := range []struct {
		flags  string
		status int
		want   string
	}{
		{"--from 03/04/2026", command.ExitUsage, `--from is "03/04/2026", want a date`},
		{"--until never", command.ExitUsage, `--until is "never"`},
		{"--timezone Mars", command.ExitUsage, `--timezone is "Mars", want a zone such as`},
		{"--cash 0", command.ExitUsage, `--cash is "0", want a positive amount`},
		{"--periods-per-year 0", command.ExitUsage, "want 1 to 366"},
		{"--report x --trades x", command.ExitUsage, "name the same file"},
		{"--trades missing/x", command.ExitFailure, "create --trades missing/x"},
		{"--trades x", command.ExitPrecondition, "older release, which keeps no trade history"},
	} {
		status, text := runReport(t, tt.flags, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w,
				`{"schema":"failshut.error/1","code":"usage","message":"no such endpoint","exit":2}`)
		})
		if left, _ := os.ReadDir("."); status != tt.status || !strings.Contains(text, tt.want) || len(left) > 0 {
			t.Errorf("%s: exit status %d, files %v, %s; want %d and %q",
				tt.flags, status, left, text, tt.status, tt.want)
		}
	}
}
