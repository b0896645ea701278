package cli

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/journal/tradelog"
	"github.com/failshut/failshut/market"
)

func TestBacktestTakesPeriodsAsPeopleTypeThem(t *testing.T) {
	days := priceFile(t, "X.csv", "2024-01-30", "2024-01-31", "2024-02-01", "2024-02-02", "2024-03-01")
	wantBacktest(t, command.ExitOK, []string{days, "--from", "2024-02", "--until", "mar 2024"}, "2 bars, 2024-02-01 to 2024-02-02")
	wantBacktest(t, command.ExitOK, []string{days, "--from", "2024-02-02t00:00z", "--until", "NOW"}, "2 bars, 2024-02-02 to 2024-03-01")
	wantBacktest(t, command.ExitUsage, []string{days, "--from", "today", "--until", "yesterday"}, "must be before --until yesterday")
	wantBacktest(t, command.ExitUsage, []string{days, "--from", "last week"}, `--from is "last week", want a date`)
}

func TestYesterdayIsThatOfTheDataZone(t *testing.T) {
	const zone = " 00:00-05:00"
	days := priceFile(t, "X.csv", "1999-12-29"+zone, "1999-12-30"+zone, "1999-12-31"+zone)
	runWith(nil, "version")               // the first command starts the runtime's signal handling, which must not belong to the bubble
	synctest.Test(t, func(t *testing.T) { // at 2000-01-01T00:00Z, which is still 1999 in New York
		now := time.Now()
		if got := runWith(nil, "calendar", "XNYS", "--from", "Yesterday", "--until", "today"); !strings.Contains(got, "1999-12-30") ||
			strings.Contains(got, "1999-12-29") {
			t.Errorf("at %s: got %s, want the session of 1999-12-30", now, got)
		}
		wantBacktest(t, command.ExitOK, []string{days, "--from", "Yesterday", "--until", "today"}, "1 bar, 1999-12-30 to 1999-12-30")
	})
}

func TestReportTakesPeriodsAsPeopleTypeThem(t *testing.T) {
	for flags, want := range map[string]string{
		"--from Today --until NOW":                                      "today to ",
		"--from YESTERDAY --until today":                                "yesterday to today",
		"--from 2027-01 --until 2027-01-01T09:30Z":                      "2027-01-01 to 2027-01-01T09:30:00Z",
		"--from 2027-01-01T09:30 --timezone +02:00":                     "2027-01-01T07:30:00Z to ",
		"--from 2027-01-01t9:30":                                        "2027-01-01T09:30:00 to ",
		"--from 2027-01-01T09:30 --until 2027-02 --timezone Asia/Tokyo": "2027-01-01T00:30:00Z to 2027-02-01",
	} {
		queries := make(chan url.Values, 1)
		status, text := runReport(t, flags, func(w http.ResponseWriter, r *http.Request) {
			queries <- r.URL.Query()
			serveHistory(&tradelog.History{From: 1e18, To: 1e18})(w, r)
		})
		if status != command.ExitOK {
			t.Fatalf("%s: exit status %d: %s", flags, status, text)
		}
		q := <-queries
		if got := fmt.Sprintf("%s to %s", q.Get("from"), q.Get("until")); got != want {
			t.Errorf("%s: the node was asked for %q, want %q", flags, got, want)
		}
	}
}

func TestReportShowsTimesInTheGivenZone(t *testing.T) {
	const start = market.Timestamp(1772463600e9) // 10:00 in New York
	acme := market.MustListed("SIM", "ACME")
	k := tradelog.Key{Account: "A1", Strategy: "s", Instrument: acme}
	status, text := runReport(t, "--timezone Europe/Berlin --trades t.csv", serveHistory(&tradelog.History{
		From: start, To: start + 60e9, Closing: []tradelog.Position{{Key: k}},
		Contracts: map[market.Instrument]tradelog.Contract{acme: {Currency: "USD", Multiplier: market.One}},
		Fills:     []tradelog.Fill{{Key: k, Time: start, Qty: market.Unit, Price: 100e9}},
	}))
	trades := string(contentOf(t, "t.csv"))
	if status != command.ExitOK || !strings.Contains(text, "2026-03-02 16:00:00") || !strings.Contains(trades, "2026-03-02T16:00:00+01:00") {
		t.Errorf("exit status %d, want times in Berlin:\n%s%s", status, text, trades)
	}
}
