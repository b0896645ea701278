package actors_test

import (
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

var orderSeed = flag.Uint64("order.seed", 1, "first seed of the tests of delivery order")

type chore struct {
	lane mailbox.Lane
	do   func(*choreContext)
}

type choreContext = actors.Context[chore]

// busyFor takes time in a handler, on the clock of the bubble.
func busyFor(d time.Duration) { <-time.After(d) }

// runChores runs first in an actor of a concurrent system, and lets d pass.
func runChores(t *testing.T, d time.Duration, first func(c *choreContext, tell func(chore))) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s, err := actors.New(actors.Config{Clock: actors.Real(), Dispatch: actors.Shared(1)})
		if err != nil {
			t.Fatal(err)
		}
		defer stop(t, s)
		end := time.Now().Add(d)
		ref, err := actors.Spawn(s, actors.Spec[chore]{
			Name: "a", Box: mailbox.DefaultConfig("a"), Lane: func(m chore) mailbox.Lane { return m.lane },
			Actor: actors.Func[chore](func(c *choreContext, m chore) error {
				if time.Now().After(end) {
					return actors.ErrDone
				}
				m.do(c)
				return nil
			}),
		})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		tell := func(m chore) {
			if err := ref.Tell(m); err != nil {
				t.Error(err)
			}
		}
		tell(chore{mailbox.Commands, func(c *choreContext) { first(c, tell) }})
		busyFor(d + time.Second)
	})
}

func TestSlowPeriodicJobLetsMessagesThrough(t *testing.T) {
	got := ""
	runChores(t, 100*time.Millisecond, func(c *choreContext, tell func(chore)) {
		c.Every("job", 20*time.Millisecond, chore{mailbox.Commands, func(*choreContext) { got += "T"; busyFor(30 * time.Millisecond) }})
		for range 10 {
			tell(chore{mailbox.Commands, func(*choreContext) { got += "m" }})
		}
		busyFor(25 * time.Millisecond)
	})
	if want := "TmmmmmmmmmmTT"; got != want {
		t.Errorf("order %s, want %s", got, want)
	}
}

func TestReceiveTimeoutWaitsUntilTheActorIsIdle(t *testing.T) {
	for _, firstIsTimer := range []bool{false, true} {
		var fired []time.Duration
		runChores(t, time.Second, func(c *choreContext, tell func(chore)) {
			began := time.Now()
			c.ReceiveTimeout(100*time.Millisecond, chore{mailbox.Control, func(*choreContext) { fired = append(fired, time.Since(began)) }})
			job := chore{mailbox.Commands, func(*choreContext) { busyFor(250 * time.Millisecond) }}
			first := chore{mailbox.Commands, func(c *choreContext) { tell(job); tell(job); job.do(c) }}
			if firstIsTimer {
				c.After("first", 0, first)
			} else {
				tell(first)
			}
		})
		if want := []time.Duration{850 * time.Millisecond, 950 * time.Millisecond}; !slices.Equal(fired, want) {
			t.Errorf("first job from a timer: %v; timeouts at %v, want %v", firstIsTimer, fired, want)
		}
	}
}

// Timers that are always due share an actor with a flood of messages in the lowest lane, and with
// occasional urgent ones.
func TestDeliveryOrder(t *testing.T) {
	const maxGap = 100 // deliveries between two of the same source
	for seed := *orderSeed; seed < *orderSeed+60; seed++ {
		r := rand.New(rand.NewPCG(seed, 0))
		timers, step, serial := 1+r.IntN(3), 0, 0
		last := make([]int, timers+1) // the flood comes first
		var queued [mailbox.Data + 1][]int
		runChores(t, time.Second, func(c *choreContext, tell func(chore)) {
			var send func(mailbox.Lane)
			deliver := func(source int, lane mailbox.Lane) {
				step++
				last[source] = step
				if len(slices.Concat(queued[:lane]...)) > 0 {
					t.Errorf("seed %d, step %d: %v went ahead of a higher lane: %v", seed, step, lane, queued)
				}
				if r.IntN(4) == 0 {
					send(mailbox.Reports)
				}
				if step-slices.Min(last) == maxGap {
					t.Errorf("seed %d, step %d: a source starves; last deliveries %v", seed, step, last)
				}
				busyFor(2 * time.Millisecond)
			}
			send = func(lane mailbox.Lane) {
				serial++
				id := serial
				queued[lane] = append(queued[lane], id)
				tell(chore{lane, func(*choreContext) {
					if queued[lane][0] != id {
						t.Errorf("seed %d: message %d went ahead of %d", seed, id, queued[lane][0])
					}
					queued[lane] = queued[lane][1:]
					if lane == mailbox.Data {
						send(lane)
						deliver(0, lane)
					}
				}})
			}
			for range 1 + r.IntN(8) {
				send(mailbox.Data)
			}
			for source := 1; source <= timers; source++ {
				job, chained := chore{lane: mailbox.Control + mailbox.Lane(r.IntN(4))}, r.IntN(2) == 0
				job.do = func(c *choreContext) {
					if chained {
						c.After([2]int{source, step}, 0, job)
					}
					deliver(source, job.lane)
				}
				if chained {
					c.After(source, 0, job)
				} else {
					c.Every(source, time.Millisecond, job)
				}
			}
		})
		if step < 500 {
			t.Errorf("seed %d: %d deliveries, want the actor busy throughout", seed, step)
		}
	}
}

func TestMessageStashedAgainKeepsItsPlace(t *testing.T) {
	var got []int
	runChores(t, time.Second, func(_ *choreContext, tell func(chore)) {
		for i, stashes := range []int{2, 2, 1, 1, 1} {
			tell(chore{mailbox.Commands, func(c *choreContext) {
				if stashes--; stashes >= 0 {
					_ = c.Stash(5)
				} else if got = append(got, i+1); i+1 == 3 {
					c.Unstash()
				}
			}})
		}
		tell(chore{mailbox.Commands, func(c *choreContext) { c.Unstash() }})
	})
	if want := []int{3, 1, 2, 4, 5}; !slices.Equal(got, want) {
		t.Errorf("order %v, want %v", got, want)
	}
}

// In the model, the next message is the oldest one that is not held in the stash.
func TestStashOrder(t *testing.T) {
	for seed := *orderSeed; seed < *orderSeed+60; seed++ {
		r := rand.New(rand.NewPCG(seed, 0))
		var ready, held []int
		runChores(t, time.Second, func(_ *choreContext, tell func(chore)) {
			for id := range 30 {
				ready = append(ready, id)
				tell(chore{mailbox.Commands, func(c *choreContext) {
					if ready[0] != id {
						t.Errorf("seed %d: got message %d, want %d", seed, id, ready[0])
					}
					ready = ready[1:]
					if r.IntN(4) > 0 && c.Stash(30) == nil {
						held = append(held, id)
					}
					if r.IntN(5) == 0 || len(ready) == 0 {
						c.Unstash()
						ready, held = append(ready, held...), nil
						slices.Sort(ready)
					}
				}})
			}
		})
		if len(ready)+len(held) > 0 {
			t.Errorf("seed %d: %v and %v were never handled", seed, ready, held)
		}
	}
}

// A pass over the stash takes longer than the period of the timers that unstash it.
func TestRetryTimersStarveNothing(t *testing.T) {
	const length = 4 * time.Second
	for seed := *orderSeed; seed < *orderSeed+60; seed++ {
		r := rand.New(rand.NewPCG(seed, 0))
		timers, stashed := 1+r.IntN(3), 3+r.IntN(4)
		last := make([]time.Duration, timers+stashed+1) // the latest delivery of each, and of a flood
		runChores(t, length, func(c *choreContext, tell func(chore)) {
			began := time.Now()
			for i := range timers {
				c.Every(i, time.Duration(1+r.IntN(10))*time.Millisecond, chore{mailbox.Control + mailbox.Lane(r.IntN(4)), func(c *choreContext) {
					last[i] = time.Since(began)
					c.Unstash()
				}})
			}
			for i := range stashed {
				tell(chore{mailbox.Commands, func(c *choreContext) {
					last[timers+i] = time.Since(began)
					busyFor(4 * time.Millisecond)
					_ = c.Stash(stashed)
				}})
			}
			flood := chore{lane: mailbox.Data}
			flood.do = func(*choreContext) {
				last[timers+stashed] = time.Since(began)
				busyFor(time.Millisecond)
				tell(flood)
			}
			tell(flood)
		})
		if slices.Min(last) < length/2 {
			t.Errorf("seed %d: one of %d timers, %d stashed messages and the flood starves; last deliveries %v", seed, timers, stashed, last)
		}
	}
}

func TestReceiveTimeoutCountsFromTheEndOfItsOwnHandler(t *testing.T) {
	var fired []time.Duration
	runChores(t, 400*time.Millisecond, func(c *choreContext, _ func(chore)) {
		began := time.Now()
		c.ReceiveTimeout(50*time.Millisecond, chore{mailbox.Commands, func(*choreContext) {
			fired = append(fired, time.Since(began))
			busyFor(80 * time.Millisecond)
		}})
	})
	if want := []time.Duration{50 * time.Millisecond, 180 * time.Millisecond, 310 * time.Millisecond}; !slices.Equal(fired, want) {
		t.Errorf("timeouts at %v, want %v", fired, want)
	}
}
