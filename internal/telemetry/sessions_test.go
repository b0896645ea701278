package telemetry

import (
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

var bolt = market.MustListed("XALT", "BOLT")

// newCalendarFixture has account A1 in New York and another venue in London, at a time in UTC.
func newCalendarFixture(t *testing.T, at string, inHours func(int64) bool) *fixture {
	t.Helper()
	f := newFixture(t)
	n := f.monitor.node
	n.Venues, n.Instruments = []market.Venue{"XSIM", "XALT"}, []market.Instrument{acme, bolt}
	n.VenueOf, n.InHours = map[market.Account]market.Venue{"A1": "XSIM"}, map[market.Account]func(int64) bool{"A1": inHours}
	n.Calendars = map[market.Instrument]*calendar.Calendar{}
	for i, name := range map[market.Instrument]string{acme: "XNYS", bolt: "XLON"} {
		c, err := calendar.Lookup(name)
		if err != nil {
			t.Fatal(err)
		}
		n.Calendars[i] = c
	}
	f.setClock(at)
	f.metrics = New()
	f.monitor = f.metrics.Monitor(n)
	f.risk, f.orders = f.monitor.RiskEvents(risk.Events{}), f.monitor.OrderEvents("A1", orders.Events{})
	return f
}

func (f *fixture) setClock(at string) {
	t, err := time.Parse("2006-01-02 15:04", at)
	if err != nil {
		f.t.Fatal(err)
	}
	f.now.Wall = t.UnixNano()
}

func TestHolidayAtOneVenueSpendsNoBudget(t *testing.T) {
	f := newCalendarFixture(t, "2024-07-04 14:00", nil)
	f.pass(startupGrace + 10*time.Second)
	f.want(0, "venue_open", "venue", "XSIM")
	f.want(1, "venue_open", "venue", "XALT")
	f.want(0, "account_in_session")
	f.want(1, "instrument_in_session")
	f.want(0, "gate_seconds_total")
	f.want(0, "feed_seconds_total", "venue", "XSIM")

	f.quote(market.StatusClosed) // The feed's last report does not count.
	f.setClock("2024-07-05 13:30")
	f.pass(10 * time.Second)
	f.want(2, "venue_open")
	f.want(1, "account_in_session")
	f.want(10, "gate_seconds_total")
	f.want(9, "feed_seconds_total", "venue", "XSIM", "state", "stale")
}

func TestDowntimeCountsOnlySessions(t *testing.T) {
	f := newCalendarFixture(t, "2024-07-08 14:00", nil)
	f.monitor.CountDowntime()
	const sinceFriday = 66*time.Hour + 10*time.Minute // ten minutes before the close
	f.vacancies = []risk.Vacancy{{Account: "A1", Latest: sinceFriday, Counted: sinceFriday}}
	f.pass(startupGrace + time.Second)
	f.want(40*60, "gate_closed_seconds_total", "reason", "NO_OWNER")
}

func TestOrdersDoNotAgeOutsideSessionHours(t *testing.T) {
	inHours := false
	f := newCalendarFixture(t, "2024-07-03 22:00", func(int64) bool { return inHours })
	f.status.Unknown = 1
	f.event(orders.EventUnknown, "stop", "")
	f.pass(time.Minute)
	f.want(0, "order_unknown_oldest_seconds")
	inHours = true
	f.pass(6 * time.Second)
	f.want(6, "order_unknown_oldest_seconds")
}
