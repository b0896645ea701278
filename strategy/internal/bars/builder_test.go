package bars

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/market/calendar"
	"github.com/failshut/failshut/strategy/internal/run"
)

const (
	dollar = market.Price(market.Unit)
	oneDay = 24 * time.Hour
)

// stamp parses a time of 2024 in UTC, such as "03-04 14:30" or "03-04 14:30:05". The 4th of March is
// a Monday. New York then trades from 14:30 to 21:00 UTC, and from the 11th on an hour earlier.
func stamp(s string) market.Timestamp {
	if len(s) == len("03-04 14:30") {
		s += ":00"
	}
	t, err := time.Parse(time.DateTime, "2024-"+s)
	if err != nil {
		panic(err)
	}
	return market.StampOf(t)
}

func minuteOf(t market.Timestamp) string { return t.Time().UTC().Format("01-02 15:04") }

// calendarOf returns a built-in calendar, or nil for an empty name.
func calendarOf(t *testing.T, name string) *calendar.Calendar {
	t.Helper()
	if name == "" {
		return nil
	}
	c, err := calendar.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// describe returns the open, high, low and close of b in dollars, and its volume.
func describe(b compactBar) string {
	s := fmt.Sprintf("%d/%d/%d/%d x%d", b.open/dollar, b.high/dollar, b.low/dollar, b.close/dollar, b.volume/market.Unit)
	if b.partial {
		s += " partial"
	}
	return s
}

// barRecorder collects the calls of OnBar.
type barRecorder struct {
	Handlers
	got []string
}

func (r *barRecorder) CallOnBar(b feeds.Bar) error {
	r.got = append(r.got, minuteOf(b.Start)+" to "+minuteOf(b.End)+" "+describe(compact(&b)))
	return nil
}

type idleScheduler struct{}

func (idleScheduler) Wake(any, time.Duration, run.Wakeup, any) {}
func (idleScheduler) Cancel(any)                               {}

// input is one event for the instrument at place 1.
type input func(*Set) error

func trade(at string, price market.Price, qty market.Qty) input {
	return func(bs *Set) error {
		t := feeds.Trade{Price: price * dollar, Qty: qty * market.Unit}
		t.Recv = stamp(at)
		return bs.AddTrade(1, &t)
	}
}

// feedBar is a bar from the feed, with a volume of 10.
func feedBar(start, end string, open, high, low, last market.Price) input {
	return func(bs *Set) error {
		return bs.AddBar(1, &feeds.Bar{
			Start: stamp(start), End: stamp(end), Volume: 10 * market.Unit,
			Open: open * dollar, High: high * dollar, Low: low * dollar, Close: last * dollar,
		})
	}
}

func feedState(at string, place uint16, state feeds.State) input {
	return func(bs *Set) error {
		e := feeds.StateChange{State: state}
		e.Recv = stamp(at)
		return bs.OnFeedState(place, &e)
	}
}

// timer is the closing timer's message, at the given time.
func timer(at string) input {
	return func(bs *Set) error {
		bs.run.Now = stamp(at).Time()
		return bs.OnDeadline()
	}
}

type buildCase struct {
	name     string
	calendar string
	length   time.Duration
	inputs   []input
	want     []string
}

func runBuildCases(t *testing.T, cases []buildCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			acme, err := market.ParseInstrument("ACME@SIM")
			if err != nil {
				t.Fatal(err)
			}
			contracts := []market.Contract{{Instrument: acme}}
			rs := run.New(contracts, false, idleScheduler{})
			rs.Log = slog.New(slog.DiscardHandler)
			rs.Now = stamp("01-01 00:00").Time()
			rs.Config.Contracts = contracts
			rs.Config.Calendars = map[market.Instrument]*calendar.Calendar{acme: calendarOf(t, c.calendar)}
			var r barRecorder
			wantsAll := func(feeds.Kinds, market.Instrument) bool { return true }
			bs := New(&rs, Config{Interval: c.length, HasOnBar: true, Wants: wantsAll}, &r)
			for _, in := range c.inputs {
				if err := in(&bs); err != nil {
					t.Fatal(err)
				}
			}
			if !slices.Equal(r.got, c.want) {
				t.Errorf("delivered %q, want %q", r.got, c.want)
			}
		})
	}
}

func TestBarsFromTrades(t *testing.T) {
	runBuildCases(t, []buildCase{
		{"a trade at the end begins the next bar", "", time.Minute, []input{
			trade("03-04 10:00:05", 100, 1), trade("03-04 10:00:20", 103, 2), trade("03-04 10:00:40", 98, 3),
			trade("03-04 10:00:59", 101, 4), trade("03-04 10:01", 110, 5),
		}, []string{"03-04 10:00 to 03-04 10:01 100/103/98/101 x10"}},
		{"an interval without trades has no bar", "", time.Minute, []input{
			trade("03-04 10:00:05", 100, 1), trade("03-04 10:03:05", 101, 2), timer("03-04 10:04"),
		}, []string{
			"03-04 10:00 to 03-04 10:01 100/100/100/100 x1",
			"03-04 10:03 to 03-04 10:04 101/101/101/101 x2",
		}},
		{"an early timer closes nothing", "", time.Minute, []input{
			trade("03-04 10:00:05", 100, 1), timer("03-04 10:00:59"),
		}, nil},
		{"a late trade counts toward the next bar", "", time.Minute, []input{
			trade("03-04 10:00:05", 100, 1), timer("03-04 10:01"), trade("03-04 10:00:59", 99, 2), timer("03-04 10:02"),
		}, []string{
			"03-04 10:00 to 03-04 10:01 100/100/100/100 x1",
			"03-04 10:01 to 03-04 10:02 99/99/99/99 x2",
		}},
		{"a week begins on Monday in UTC", "", 7 * oneDay, []input{
			trade("03-06 10:00", 100, 1), trade("03-10 23:59", 102, 1), timer("03-11 00:00"),
		}, []string{"03-04 00:00 to 03-11 00:00 100/102/100/102 x2"}},
		{"hours count from the open, and the last ends at the close", "XNYS", time.Hour, []input{
			trade("03-04 15:10", 100, 1), trade("03-04 20:45", 101, 1), timer("03-04 21:00"),
		}, []string{
			"03-04 14:30 to 03-04 15:30 100/100/100/100 x1",
			"03-04 20:30 to 03-04 21:00 101/101/101/101 x1",
		}},
		{"a day leaves out trades outside the session", "XNYS", oneDay, []input{
			trade("03-04 14:29:59", 50, 1), trade("03-04 14:30", 100, 2), trade("03-04 20:59:59", 104, 3),
			trade("03-04 21:00", 200, 4), timer("03-06 00:00"),
		}, []string{"03-04 14:30 to 03-04 21:00 100/104/100/104 x5"}},
		{"the day after Thanksgiving closes early", "XNYS", oneDay, []input{
			trade("11-29 15:00", 100, 1), timer("11-29 18:00"),
		}, []string{"11-29 14:30 to 11-29 18:00 100/100/100/100 x1"}},
		{"the week of Good Friday ends on Thursday", "XNYS", 7 * oneDay, []input{
			trade("03-26 15:00", 100, 1), trade("03-28 15:00", 97, 1), timer("03-28 20:00"),
		}, []string{"03-25 13:30 to 03-28 20:00 100/100/97/97 x2"}},
	})
}

func TestShorterBarsAreMerged(t *testing.T) {
	first := feedBar("03-04 10:00", "03-04 10:01", 100, 102, 99, 101)
	second := feedBar("03-04 10:01", "03-04 10:02", 101, 105, 100, 104)
	third := feedBar("03-04 10:02", "03-04 10:03", 104, 104, 97, 98)
	runBuildCases(t, []buildCase{
		{
			"without a length, bars pass through", "", 0,
			[]input{first},
			[]string{"03-04 10:00 to 03-04 10:01 100/102/99/101 x10"},
		},
		{
			"the last part closes the bar", "", 3 * time.Minute,
			[]input{first, second, third},
			[]string{"03-04 10:00 to 03-04 10:03 100/105/97/98 x30"},
		},
		{
			"the timer does not overtake the last part", "", 3 * time.Minute,
			[]input{first, second, timer("03-04 10:03"), third},
			[]string{"03-04 10:00 to 03-04 10:03 100/105/97/98 x30"},
		},
		{
			"a missing last part delays the bar", "", 3 * time.Minute,
			[]input{first, second, timer("03-04 10:03:01")},
			[]string{"03-04 10:00 to 03-04 10:03 100/105/99/104 x20"},
		},
		{
			"data that starts during the bar", "", 3 * time.Minute,
			[]input{second, third},
			[]string{"03-04 10:00 to 03-04 10:03 101/105/97/98 x20 partial"},
		},
		{"a part is never split", "", 5 * time.Minute, []input{
			feedBar("03-04 10:00", "03-04 10:02", 100, 101, 100, 101),
			feedBar("03-04 10:02", "03-04 10:04", 101, 102, 101, 102),
			feedBar("03-04 10:04", "03-04 10:06", 102, 103, 102, 103),
			feedBar("03-04 10:06", "03-04 10:08", 103, 104, 103, 104),
			feedBar("03-04 10:08", "03-04 10:10", 104, 105, 104, 105),
		}, []string{
			"03-04 10:00 to 03-04 10:04 100/102/100/102 x20",
			"03-04 10:04 to 03-04 10:10 102/105/102/105 x30",
		}},
		{"a day leaves out parts outside the session", "XNYS", oneDay, []input{
			feedBar("03-04 14:00", "03-04 14:30", 50, 50, 50, 50),
			feedBar("03-04 14:30", "03-04 15:00", 100, 103, 99, 102),
			feedBar("03-04 20:30", "03-04 21:00", 102, 106, 101, 105),
			feedBar("03-04 21:00", "03-04 21:30", 200, 200, 200, 200),
			timer("03-06 00:00"),
		}, []string{"03-04 14:30 to 03-04 21:00 100/106/99/105 x20"}},
	})
}

func TestBarsAroundFeedOutageArePartial(t *testing.T) {
	// outage has a trade in each of three minutes, and the events after the first trade.
	outage := func(events ...input) []input {
		return slices.Concat([]input{trade("03-04 10:00:05", 100, 1)}, events,
			[]input{trade("03-04 10:01:50", 100, 1), trade("03-04 10:02:50", 100, 1), timer("03-04 10:03")})
	}
	bars := func(first, second, third string) []string {
		return []string{
			"03-04 10:00 to 03-04 10:01 100/100/100/100 x1" + first,
			"03-04 10:01 to 03-04 10:02 100/100/100/100 x1" + second,
			"03-04 10:02 to 03-04 10:03 100/100/100/100 x1" + third,
		}
	}
	downAndUp := func(place uint16, down, up string) []input {
		return outage(feedState(down, place, feeds.Suspect), feedState(up, place, feeds.Live))
	}
	const p = " partial"
	runBuildCases(t, []buildCase{
		{"within a bar", "", time.Minute, downAndUp(1, "03-04 10:00:10", "03-04 10:00:20"), bars(p, "", "")},
		{"across two bars", "", time.Minute, downAndUp(1, "03-04 10:00:30", "03-04 10:01:30"), bars(p, p, "")},
		{"of the whole feed", "", time.Minute, downAndUp(0, "03-04 10:00:30", "03-04 10:01:30"), bars(p, p, "")},
		{"after a bar's end", "", time.Minute, downAndUp(1, "03-04 10:01:01", "03-04 10:01:30"), bars("", p, "")},
		{"until a bar's start", "", time.Minute, downAndUp(1, "03-04 10:00:30", "03-04 10:01"), bars(p, "", "")},
		{"without an end", "", time.Minute, outage(feedState("03-04 10:00:30", 1, feeds.Suspect)), bars(p, p, p)},
		{"no outage", "", time.Minute, outage(feedState("03-04 10:00:30", 1, feeds.Live)), bars("", "", "")},
	})
}
