package backtest_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/testing/scenario"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy"
)

// earlyBird buys at its first price, and protects the position at 85.
type earlyBird struct{ begun bool }

func (s *earlyBird) enter(c *strategy.Context, i market.Instrument) error {
	if !s.begun {
		s.begun = true
		c.Target(i, 10*market.Unit, strategy.Protect(85e9))
	}
	return nil
}

func (s *earlyBird) OnQuote(c *strategy.Context, q feeds.Quote) error {
	return s.enter(c, q.Instrument)
}

func withNYSE(t *testing.T, src backtest.Source) backtest.Source {
	t.Helper()
	var err error
	if src.Calendar, err = calendar.Lookup("XNYS"); err != nil {
		t.Fatal(err)
	}
	return src
}

// The price is 90 before the open, and passes the stop after the close and before the next open.
func TestOrdersFillOnlyInSessions(t *testing.T) {
	rows := [][2]string{
		{"04T07:30", "90"},
		{"04T08:00", "90"},
		{"04T08:30", "90"},
		{"04T09:30", "100"},
		{"04T10:00", "100"},
		{"04T17:00", "80"},
		{"05T08:00", "80"},
		{"05T09:30", "84"},
		{"05T10:00", "84"},
	}
	for header, cells := range map[string]string{"time,close": "P", "time,price,size": "P,100", "time,bid,ask": "P,P"} {
		lines := []string{header}
		for _, row := range rows {
			lines = append(lines, "2024-03-"+row[0]+":00-05:00,"+strings.ReplaceAll(cells, "P", row[1]))
		}
		result, p := run(t, withNYSE(t, file(t, lines...)), settings(t, "early", "", strategy.Define("early", func() *earlyBird { return &earlyBird{} })))
		scenario.Want(t, p.texts(), "2024-03-04T14:30 buy 10 at 100", "2024-03-05T14:30 sell 10 at 84")
		if result.OutsideSessions != 5 || len(result.Warnings) > 0 {
			t.Errorf("%s: %d rows outside the sessions, warnings %q; want 5 and none", header, result.OutsideSessions, result.Warnings)
		}
	}
}

func TestRowsOutsideSessionsNeedAZone(t *testing.T) {
	src := withNYSE(t, file(t, "time,close", "2024-03-04 09:30,100", "2024-03-04 10:00,100", "2024-03-04 10:30,100"))
	_, err := backtest.Run(t.Context(), backtest.Config{Source: src, Settings: targets(t, 1)})
	if !errors.Is(err, market.ErrInvalid) || !strings.Contains(err.Error(), "set --timezone") {
		t.Errorf("got %v, want an error that names --timezone", err)
	}
	if src.Reader.Timezone, err = time.LoadLocation("America/New_York"); err != nil {
		t.Fatal(err)
	}
	_, p := run(t, src, targets(t, 1))
	scenario.Want(t, p.texts(), "2024-03-04T15:00 buy 1 at 100")
}
