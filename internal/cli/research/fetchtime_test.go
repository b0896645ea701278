package research

import (
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
)

// 2019 to 2024 have 1,510 sessions, which is 59 pages.
func TestAlpacaForecast(t *testing.T) {
	year := func(y int) market.Timestamp { return market.StampOf(time.Date(y, 1, 1, 0, 0, 0, 0, time.UTC)) }
	q := feeds.BarQuery{From: year(2019), Until: year(2025)}
	q.Calendar, _ = calendar.Lookup("XNYS")
	for symbols, want := range map[int]string{1: "61 requests, which take under a minute", 15: "at least 4 min", 500: "at least 2.5 h"} {
		if got := alpacaForecast(q, symbols); !strings.Contains(got, want) {
			t.Errorf("%d symbols: got %q, want %q", symbols, got, want)
		}
	}
}

func TestTimeLeftCoversAllSymbols(t *testing.T) {
	p := fetchProgress{began: time.Unix(0, 0), symbols: 10, done: 2}
	if got, want := p.timeLeft(time.Unix(60, 0), 0.5), "; symbol 3 of 10, about 3 min left"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := p.timeLeft(time.Unix(1, 0), 0.5); got != "" {
		t.Errorf("got %q after one second, want no estimate", got)
	}
}

func TestFetchBlamesTheLimitThatIsWrong(t *testing.T) {
	now := market.StampOf(time.Date(2027, 1, 3, 12, 0, 0, 0, time.UTC))
	for _, c := range []struct{ from, until, want string }{
		{"2027-02", "", "--from 2027-02 must be in the past; it is now 2027-01-03 12:00 UTC"},
		{"2027-02", "2027-03", "--from 2027-02 must be in the past; it is now 2027-01-03 12:00 UTC"},
		{"20050301", "2005", "--from 20050301 must be before --until 2005"},
	} {
		f := fetchFlags{bars: "1d", from: c.from, until: c.until}
		f.feed.symbols = []string{"BTCUSDT"}
		if _, err := f.query("binance-spot", now); err == nil || err.Error() != c.want {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}
