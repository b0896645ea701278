package daemon_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
)

const stocksAtAlpaca = `node: {data: data}
venues: [{name: ALPACA, kind: alpaca, options: {environment: paper}}]
feeds: [{format: alpaca}]
instruments: [{symbol: SPY, currency: USD, tick: 0.01, lot: 1, multiplier: 1}]
strategies: [{use: cross}]
risk: {preset: {name: standard, max_order_value: 2000, max_position_value: 5000, max_daily_loss: 100}}
`

// The file of a mock has no calendar, so it stands for what an earlier release makes of either file.
func TestAlpacaStocksFollowXNYSAndKeepTheirFingerprintAndDays(t *testing.T) {
	planOf := func(text string) *nodeplan.Plan {
		f, defs := readWithExamples(t, "node.yaml", text)
		p, err := nodeplan.FromFile(f, defs)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	atAlpaca := planOf(stocksAtAlpaca)
	atMock := planOf(strings.Replace(stocksAtAlpaca, "environment: paper", `rest_url: "http://127.0.0.1:7300"`, 1))
	if c := atAlpaca.Strategies[0].Calendars[atAlpaca.Contracts[0].Instrument]; c == nil || c.String() != "XNYS" {
		t.Errorf("the stock has the calendar %v, want XNYS", c)
	}
	if len(atMock.Calendars) != 0 {
		t.Errorf("the mock's stock has the calendars %v, want none", atMock.Calendars)
	}
	if !maps.Equal(atAlpaca.Fingerprint, atMock.Fingerprint) {
		t.Errorf("the calendar changes the fingerprint from %v to %v", atMock.Fingerprint, atAlpaca.Fingerprint)
	}
	evening := time.Date(2024, time.March, 6, 22, 0, 0, 0, time.UTC).UnixNano()
	want := time.Date(2024, time.March, 6, 0, 0, 0, 0, time.UTC).UnixNano()
	if loss, venue := atAlpaca.Days.Begun(evening), atAlpaca.Venues[0].Calendar.Begun(evening); loss != want || venue != want {
		t.Errorf("the days began at %d and %d, want midnight, %d", loss, venue, want)
	}
}
