package activitylog_test

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/node/activitylog"
	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

const (
	second = market.Timestamp(time.Second)
	start  = 1_000_000 * second
)

// account is a Keeper with the entries of its journal.
type account struct {
	*activitylog.Keeper
	now     market.Timestamp
	entries map[string][]byte
	writes  int
	lapses  uint64 // the sum of all counts that were written
}

func newAccount() *account {
	a := &account{now: start, entries: map[string][]byte{}}
	a.restart()
	return a
}

func (a *account) restart() {
	a.Keeper = activitylog.NewKeeper()
	a.open()
}

func (a *account) open() {
	a.Queue.Holdings(holdings.Account{Strategies: []holdings.Strategy{{Name: activity.Owner, Entries: a.entries}}})
}

// run observes the gate once a second, and journals what the Keeper queues.
func (a *account) run(seconds int, mode risk.Mode, reason risk.Code) {
	for range seconds {
		a.Observe(activitylog.Observation{At: a.now, Granted: true, Registered: true, Mode: mode, Reason: reason})
		a.now += second
		b := a.Queue.Head()
		if b == nil {
			continue
		}
		a.Queue.Pop(b, 0)
		a.writes++
		for _, e := range b.Changes {
			a.entries[e.Key] = e.Value
			if len(e.Value) == 0 {
				delete(a.entries, e.Key)
			}
			if lapses, _ := activity.Read(map[string][]byte{e.Key: e.Value}); len(lapses) > 0 {
				a.lapses += lapses[0].Count
			}
		}
	}
}

func (a *account) expect(t *testing.T, want ...activity.Outage) {
	t.Helper()
	if _, got := activity.Read(a.entries); !slices.Equal(got, want) {
		t.Errorf("outages %+v, want %+v", got, want)
	}
}

func outage(from, to market.Timestamp, mode risk.Mode, reason risk.Code) activity.Outage {
	return activity.Outage{From: start + from*second, To: start + to*second, Mode: mode.String(), Reason: string(reason)}
}

func TestIdleAccountWritesOnceAMinute(t *testing.T) {
	a := newAccount()
	a.run(3600, risk.Open, "")
	if a.writes != 60 || len(a.entries) != 1 {
		t.Errorf("%d writes of %d entries in an hour, want 60 of 1", a.writes, len(a.entries))
	}
}

func TestOutagesFollowTheGateAndADeathBeginsAtTheLastMark(t *testing.T) {
	a := newAccount()
	a.run(10, risk.Open, "")
	a.run(5, risk.ReduceOnly, risk.CodeBreak)
	a.open() // a restart of the order manager changes nothing
	a.run(200, risk.Closed, risk.CodeTripped)
	a.run(70, risk.Open, "")
	a.now += 100 * second
	a.restart()
	a.run(1, risk.Open, "")
	a.expect(t, outage(10, 15, risk.ReduceOnly, risk.CodeBreak), outage(15, 215, risk.Closed, risk.CodeTripped),
		outage(275, 385, risk.Closed, activity.NoOwner))
}

func TestTimeUnderAnOlderReleaseIsNoOutage(t *testing.T) {
	a := newAccount()
	a.run(10, risk.Open, "")
	a.now += 3600 * second
	a.Keeper = activitylog.NewKeeper()
	stored := holdings.Strategy{Name: activity.Owner, Entries: a.entries, Missed: true}
	a.Queue.Holdings(holdings.Account{Strategies: []holdings.Strategy{stored}})
	a.run(2, risk.Open, "")
	a.expect(t)
}

func TestOutageIncludesAPauseOfTheProcess(t *testing.T) {
	a := newAccount()
	a.run(10, risk.Open, "")
	a.now += 100 * second
	a.run(2, risk.Closed, risk.CodeClockJump)
	a.run(1, risk.Open, "")
	a.expect(t, outage(9, 112, risk.Closed, risk.CodeClockJump))
}

func TestLapseOnEveryTickIsCountedInFewEntries(t *testing.T) {
	a := newAccount()
	for range 3600 {
		for range 20 {
			a.Lapsed(activity.Lapse{At: a.now, Strategy: "s", Instrument: market.MustListed("SIM", "A"), Reason: "late", Count: 1})
		}
		a.run(1, risk.Open, "")
	}
	a.restart() // which continues the deletions
	a.Lapsed(activity.Lapse{At: a.now, Strategy: "s", Instrument: market.MustListed("SIM", "A"), Reason: "late", Count: 1})
	a.run(1, risk.Open, "")
	lapses, _ := activity.Read(a.entries)
	// A death loses what was counted since the last mark.
	if len(lapses) != activity.Kept || a.writes > 90 || a.lapses < 20*3540 || a.lapses > 20*3600+1 {
		t.Errorf("%d entries and %d writes for %d lapses", len(lapses), a.writes, a.lapses)
	}
}

func TestJournalFollowsAnOutageThatLasts(t *testing.T) {
	a := newAccount()
	a.run(10, risk.Open, "")
	a.run(5, risk.Closed, risk.CodeTripped)
	a.expect(t, outage(10, 14, risk.Closed, risk.CodeTripped))
	a.run(3600, risk.Closed, risk.CodeTripped)
	if a.writes > 110 {
		t.Errorf("%d writes in an hour, want about 50 in the first ten minutes and then one a minute", a.writes)
	}
}
