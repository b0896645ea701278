package daemon_test

import (
	"slices"
	"testing"
	"time"

	wal "github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/util/activity"
	"github.com/failshut/failshut/internal/util/holdings"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/strategy"
)

// foldJournal returns the state in a member's journal.
func foldJournal(t *testing.T, c *nodetest.Cluster, id string) *orders.Checkpoint {
	t.Helper()
	state := orders.NewCheckpoint(nil)
	for r, err := range wal.ReplayDir(c.Disk(id), "journal") {
		if err == nil {
			err = state.Fold(r)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return state
}

func activityOf(t *testing.T, c *nodetest.Cluster, id string) ([]activity.Lapse, []activity.Outage) {
	t.Helper()
	for _, s := range holdings.Of(foldJournal(t, c, id))[0].Strategies {
		if s.Name == activity.Owner {
			return activity.Read(s.Entries)
		}
	}
	return nil, nil
}

// expectOutage checks that the outages after begun cover from..to within a second and a half, and
// no other time.
func expectOutage(t *testing.T, all []activity.Outage, begun, from, to time.Time) {
	t.Helper()
	all = slices.DeleteFunc(slices.Clone(all), func(o activity.Outage) bool { return o.To.Time().Before(begun) })
	if !slices.ContainsFunc(all, func(o activity.Outage) bool { return o.Reason == activity.NoOwner }) {
		t.Fatalf("outages %+v, want one without an owner", all)
	}
	near := func(got market.Timestamp, want time.Time) bool {
		return got.Time().Sub(want).Abs() <= 1500*time.Millisecond
	}
	if !near(all[0].From, from) || !near(all[len(all)-1].To, to) {
		t.Errorf("outages %+v, want them from %s to %s", all, from.UTC(), to.UTC())
	}
	for n := 1; n < len(all); n++ {
		if all[n].From != all[n-1].To {
			t.Errorf("outage %+v does not begin at the end of %+v", all[n], all[n-1])
		}
	}
}

func TestJournalHasTheTimeInWhichTheNodeWasDown(t *testing.T) {
	for name, end := range map[string]func(*rollout){
		"killed":  func(r *rollout) { r.Kill(n1) },
		"stopped": func(r *rollout) { r.Stop(n1) },
	} {
		t.Run(name, func(t *testing.T) {
			withRollout(t, false, []string{n1}, func(r *rollout) {
				begun := time.Now()
				r.Pass(40 * time.Second)
				from := time.Now()
				end(r)
				r.Pass(3 * time.Minute)
				r.Start(n1)
				r.awaitOpen()
				to := time.Now()
				r.Pass(5 * time.Second)
				_, outages := activityOf(t, r.Cluster, n1)
				expectOutage(t, outages, begun, from, to)
				r.expect(r.a, withBracket)
			})
		})
	}
}

func TestEveryMembersJournalHasTheTimeOfAFailover(t *testing.T) {
	withRollout(t, false, threeMembers, func(r *rollout) {
		begun := time.Now()
		r.Pass(40 * time.Second)
		from, dead := time.Now(), r.owner().ID
		r.Kill(dead)
		r.awaitOpen()
		to := time.Now()
		r.Start(dead)
		r.Pass(15 * time.Second)
		for _, id := range threeMembers {
			_, outages := activityOf(t, r.Cluster, id)
			expectOutage(t, outages, begun, from, to)
		}
		r.expect(r.a, withBracket)
	})
}

func TestJournalKeepsLapsedEntriesThroughARestart(t *testing.T) {
	for name, enter := range map[string]func(*strategy.Context){
		"order":  func(c *strategy.Context) { c.Buy(stock(0), 10*share) },
		"target": func(c *strategy.Context) { c.Target(stock(0), 10*share) },
	} {
		t.Run(name, func(t *testing.T) {
			withLaggard(t, 1, func(r *laggard) {
				r.onTrade = enter
				from := market.StampOf(time.Now())
				r.lateDip(100*dollar, nil)
				r.Pass(30 * time.Second)
				r.Kill(n1)
				r.start()
				lapses, _ := activityOf(t, r.Cluster, n1)
				if len(lapses) != 1 || lapses[0].At < from {
					t.Fatalf("lapses %+v, want one after %s", lapses, from)
				}
				want := activity.Lapse{
					At: lapses[0].At, Strategy: "laggard", Instrument: stock(0), Side: market.Buy, Qty: 10 * share,
					Reason: "late", Count: 1,
				}
				if lapses[0] != want {
					t.Errorf("got %+v, want %+v", lapses[0], want)
				}
				r.expect(stock(0), time.Second, "holds 0")
			})
		})
	}
}
