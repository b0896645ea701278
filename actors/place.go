package actors

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
)

// ErrNoSpareCore means that there are too few CPU cores for another spinning goroutine.
var ErrNoSpareCore = errors.New("actors: no spare CPU core for busy-waiting")

// Place selects the goroutine that runs an actor. The zero value is the shared worker pool. A
// deterministic system ignores it.
type Place struct {
	loop   *Loop
	pinned bool
	wait   Wait
	thread bool
}

// Pinned gives the actor a dedicated goroutine, so it bypasses the shared run queue and other
// handlers cannot delay it.
func Pinned(w Wait) Place { return Place{pinned: true, wait: w} }

// OnThread locks a Pinned actor's goroutine to an OS thread. It has no effect on other places; for
// a Loop, use LoopConfig.Thread.
func (p Place) OnThread() Place {
	p.thread = p.pinned
	return p
}

// takePlace assigns the cell to a loop or the pool. A pinned actor gets its own loop, which is
// started later.
func (c *cell) takePlace(p Place) error {
	switch {
	case c.sys.ordered != nil:
		return nil
	case p.pinned:
		l, err := c.sys.NewLoop(LoopConfig{Name: string(c.life.name), Wait: p.wait, Thread: p.thread})
		if err != nil {
			return err
		}
		l.only = c
		c.loop = l
	case p.loop != nil && p.loop.sys != c.sys:
		return fmt.Errorf("%w: actor %s cannot run on a Loop that belongs to another system", ErrConfig, c.life.name)
	default:
		c.loop = p.loop
	}
	if c.loop != nil {
		c.loop.actors.Add(1)
	}
	return nil
}

// leavePlace removes the cell from its loop and discards a dedicated loop that never started.
func (c *cell) leavePlace() {
	if c.loop == nil {
		return
	}
	c.loop.actors.Add(-1)
	if c.loop.only != nil {
		c.loop.discard()
	}
}

// Wait selects how an idle goroutine waits for messages. The zero value is Auto.
type Wait uint8

// Wait strategies.
const (
	Auto Wait = iota // Spin if a CPU core is spare, otherwise Park
	Park             // sleep until a message arrives; saves CPU but adds wake-up latency
	Spin             // busy-poll briefly, then Park; needs a spare core (see ErrNoSpareCore)
)

// String returns the lower-case name of the wait strategy.
func (w Wait) String() string {
	if w > Spin {
		return fmt.Sprintf("invalid(%d)", uint8(w))
	}
	return [...]string{"auto", "park", "spin"}[w]
}

// spinners counts spinning goroutines across all Systems, since they share the process's cores.
var spinners struct {
	mu sync.Mutex
	n  int
}

// spareCores returns how many goroutines may spin. One core is reserved for the sender and one for
// all other work.
var spareCores = func() int { return min(runtime.GOMAXPROCS(0), runtime.NumCPU()) - 2 }

// claimCore reserves a core if w calls for spinning and one is spare. Release it with releaseCore.
func claimCore(w Wait) (spins bool, err error) {
	if w > Spin {
		return false, fmt.Errorf("%w: wait strategy = %s, want auto, park or spin", ErrConfig, w)
	}
	if w == Park {
		return false, nil
	}
	spinners.mu.Lock()
	defer spinners.mu.Unlock()
	spare := max(spareCores(), 0)
	if spinners.n < spare {
		spinners.n++
		return true, nil
	}
	if w == Auto {
		return false, nil
	}
	return false, fmt.Errorf("%w: %d goroutines are spinning and the limit is %d; use Auto or Park", ErrNoSpareCore, spinners.n, spare)
}

func releaseCore() {
	spinners.mu.Lock()
	defer spinners.mu.Unlock()
	spinners.n--
}
