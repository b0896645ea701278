package targets

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

type fixture struct {
	*Tracker
	clock     time.Time
	unreached int // passed on
}

func newFixture() *fixture {
	f := &fixture{clock: time.Unix(1e9, 0)}
	f.Tracker = NewTracker(func() time.Time { return f.clock }, slog.New(slog.DiscardHandler), func(_ string, s strategy.TargetStatus) {
		if s.State == strategy.TargetUnreached {
			f.unreached++
		}
	})
	return f
}

func (f *fixture) begin(epoch uint64) func(string, strategy.TargetStatus) {
	accountOf := func(i market.Instrument) market.Account { return market.Account(i.Venue()) }
	return f.Begin("s", "s", epoch, []market.Account{"A", "B"}, accountOf)
}

func exit(state strategy.TargetState, reason string) strategy.TargetStatus {
	return strategy.TargetStatus{Instrument: market.MustListed("A", "ZINC"), State: state, Remainder: -market.Unit, Reason: reason, Exit: true}
}

func TestEndOfRunCountsOnce(t *testing.T) {
	f := newFixture()
	hung := f.begin(1)
	hung("s", exit(strategy.TargetWaiting, "gate"))
	f.End("s", 1, Failed)
	f.begin(2)("s", exit(strategy.TargetWaiting, "closed"))
	hung("s", exit(strategy.TargetUnreached, "late"))
	f.End("s", 1, Failed)
	if l := f.List("A"); f.unreached != 1 || len(l.Waiting) != 1 || l.Unreached[0].Reason != Failed || len(f.List("B").Waiting) > 0 {
		t.Errorf("%d ended unreached, list %+v; want one that failed and one waiting, in account A", f.unreached, l)
	}
}

func TestExitIsOverdueAfterFiveBlockedMinutes(t *testing.T) {
	f := newFixture()
	hook := f.begin(1)
	wait := func(reason string, d time.Duration, want bool) {
		t.Helper()
		hook("s", exit(strategy.TargetWaiting, reason))
		f.clock = f.clock.Add(d)
		if got := f.List("A").Waiting[0].Alert; got != want {
			t.Errorf("alert is %v, want %v", got, want)
		}
	}
	wait("closed", 16*time.Hour, false)
	wait("quiet", 4*time.Minute, false)
	wait("working", time.Hour, false)
	wait("book", 4*time.Minute, false)
	wait("working", time.Second, false)
	hook("s", exit(strategy.TargetEnded, "")) // replaced
	wait("gate", 2*time.Minute, true)
	reached := exit(strategy.TargetEnded, "")
	reached.Remainder = 0
	hook("s", reached)
	wait("gate", time.Minute, false)
}

func TestEntriesDoNotHideAnExit(t *testing.T) {
	f := newFixture()
	hook := f.begin(1)
	hook("s", exit(strategy.TargetUnreached, "ORDER_QTY"))
	for n := range 1000 {
		hook("s", strategy.TargetStatus{Instrument: market.MustListed("A", market.Symbol(fmt.Sprint("S", n%50))), State: strategy.TargetUnreached})
	}
	if l := f.List("A").First(1); l.Unreached[0].Kind != Exit || l.Omitted != 50 {
		t.Errorf("got %+v, want the exit and 50 omitted", l)
	}
	f.clock = f.clock.Add(listedFor)
	if l := f.List("A"); len(l.Unreached) > 0 {
		t.Errorf("%d targets are listed after a day", len(l.Unreached))
	}
}

func TestBracketWaitsBesideTheTargetOfItsInstrument(t *testing.T) {
	f := newFixture()
	hook := f.begin(1)
	bracket := exit(strategy.TargetWaiting, "blocked")
	bracket.Bracket = true
	hook("s", bracket)
	entry := strategy.TargetStatus{Instrument: bracket.Instrument, State: strategy.TargetWaiting, Reason: "price"}
	hook("s", entry)
	f.clock = f.clock.Add(overdueAfter + time.Second)
	if l := f.List("A").Waiting; len(l) != 2 || !l[0].Alert || l[0].Reason != "blocked" {
		t.Errorf("got %+v, want an overdue exit and an entry", l)
	}
	bracket.State = strategy.TargetEnded
	hook("s", bracket)
	if l := f.List("A").Waiting; len(l) != 1 || l[0].Kind != Entry {
		t.Errorf("got %+v, want only the entry", l)
	}
}

func TestRecentExitKeepsItsWaitOnAnotherNode(t *testing.T) {
	for _, c := range []struct{ waited, pagesAfter time.Duration }{
		{80 * time.Second, 220 * time.Second},
		{290 * time.Second, time.Minute}, // the start itself must not page
		{12 * time.Hour, 5 * time.Minute},
	} {
		f := newFixture()
		s := exit(strategy.TargetWaiting, "gate")
		s.Since = f.clock.Add(-c.waited)
		report := f.begin(1)
		f.Resumed("s", 1) // a run's first commit can precede its first report
		report("s", s)
		f.clock = f.clock.Add(c.pagesAfter)
		early := f.List("A").Waiting[0].Alert
		f.clock = f.clock.Add(time.Second)
		if due := f.List("A").Waiting[0].Alert; early || !due {
			t.Errorf("after a wait of %v: alert is %t after %v, and %t a second later", c.waited, early, c.pagesAfter, due)
		}
	}
}

func TestExitPagesWhileItsMoveWaits(t *testing.T) {
	for _, then := range []string{"stays", "resumes", "leaves"} {
		f, here := newFixture(), true
		f.begin(1)("s", exit(strategy.TargetWaiting, "gate"))
		f.clock = f.clock.Add(time.Minute)
		f.Leave("s", 1, func() bool { return here })
		f.clock = f.clock.Add(4*time.Minute + time.Second)
		switch then {
		case "resumes":
			f.begin(2)("s", exit(strategy.TargetWaiting, "gate"))
		case "leaves":
			here = false
			f.End("s", 1, Stopped)
		}
		l := f.List("A")
		if pages := len(l.Waiting) == 1 && l.Waiting[0].Alert; pages != here || !here && len(l.Waiting) > 0 || len(l.Unreached) > 0 {
			t.Errorf("it %s: got %+v, want a page only while the account is here", then, l)
		}
	}
}
