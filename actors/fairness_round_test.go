package actors_test

import (
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/mailbox"
)

func TestManyDueTimersHoldAMessageForOneRound(t *testing.T) {
	for each, want := range map[time.Duration]int{50 * time.Millisecond: 2, time.Microsecond: 100} {
		fired, before := 0, -1
		runChores(t, time.Minute, func(c *choreContext, tell func(chore)) {
			for n := range 100 {
				c.After(n, 0, chore{mailbox.Commands, func(*choreContext) {
					fired++
					busyFor(each)
				}})
			}
			tell(chore{mailbox.Data, func(*choreContext) { before = fired }})
			busyFor(time.Millisecond)
		})
		if before != want || fired != 100 {
			t.Errorf("timers of %v: %d of %d preceded the message, want %d of 100", each, before, fired, want)
		}
	}
}

func TestBacklogHoldsDueTimersForOneRound(t *testing.T) {
	handled := 0
	var before []int
	runChores(t, time.Minute, func(c *choreContext, tell func(chore)) {
		for n := range 3 {
			c.After(n, 0, chore{mailbox.Commands, func(*choreContext) {
				before = append(before, handled)
				busyFor(400 * time.Millisecond)
			}})
		}
		for range 10 {
			tell(chore{mailbox.Data, func(*choreContext) {
				handled++
				busyFor(60 * time.Millisecond)
			}})
		}
		busyFor(time.Millisecond)
	})
	if want := []int{0, 2, 4}; !slices.Equal(before, want) || handled != 10 {
		t.Errorf("the timers followed %v of %d messages, want %v of 10", before, handled, want)
	}
}
