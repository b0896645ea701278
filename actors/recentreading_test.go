package actors

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/mailbox"
)

// handClock moves only when the test sets it.
type handClock struct{ now atomic.Int64 }

func (c *handClock) Now() time.Time    { return c.origin().Add(time.Duration(c.instant())) }
func (c *handClock) origin() time.Time { return time.Unix(0, 0) }
func (c *handClock) instant() int64    { return c.now.Load() }

// handPool is a pool with one actor. The test is one of its workers, and the other never runs.
type handPool struct {
	t      *testing.T
	sys    *System
	clock  handClock
	worker worker
	ref    Ref[func(*cell)]
}

func newHandPool(t *testing.T) *handPool {
	t.Helper()
	p := &handPool{t: t}
	p.clock.now.Store(1)
	var err error
	p.sys, err = New(Config{Clock: &p.clock, Dispatch: Shared(2)})
	if err != nil {
		t.Fatal(err)
	}
	p.sys.pool.started = true
	p.sys.pool.alert = func() {}
	p.ref, err = Spawn(p.sys, Spec[func(*cell)]{
		Name: "a", Box: mailbox.One(4, mailbox.Reject),
		Actor: Func[func(*cell)](func(c *Context[func(*cell)], handle func(*cell)) error {
			handle(c.cell)
			return nil
		}),
	})
	if err != nil {
		t.Fatal(err)
	}
	p.turn()
	p.handle(func(*cell) {}) // a mailbox's first message has a timestamp
	return p
}

func (p *handPool) turn() { p.sys.pool.next(&p.worker).turn(&p.worker.recent) }

// wakeOther ends any wake-up of the other worker, and makes the next message begin another.
func (p *handPool) wakeOther() {
	p.sys.pool.waking.Store(false)
	p.sys.pool.parked = []*worker{{wake: make(chan struct{}, 1)}}
}

// handle runs f as a handler, a second after sending it, and returns its flight record.
func (p *handPool) handle(f func(*cell)) Record {
	p.t.Helper()
	if err := p.ref.Tell(f); err != nil {
		p.t.Fatal(err)
	}
	p.clock.now.Add(int64(time.Second))
	p.turn()
	records := p.ref.port.cell.body.records()
	return records[len(records)-1]
}

// age returns how old the next turn's reading is.
func (p *handPool) age() time.Duration {
	at := p.handle(func(*cell) {}).At
	return time.Duration(p.clock.instant() - at)
}

func TestTurnsShareAClockReadingOnlyDuringOneWakeUp(t *testing.T) {
	p := newHandPool(t)
	p.wakeOther()
	for n := range 2 * turnCheckEvery {
		if got, want := p.age(), time.Duration(n%turnCheckEvery)*time.Second; got != want {
			t.Fatalf("turn %d has a reading that is %v old, want %v", n, got, want)
		}
	}
	for name, afterSend := range map[string]func(){
		"the wake-up has ended": func() { p.sys.pool.waking.Store(false) },
		"another has begun":     func() { p.sys.pool.wakeUps++ },
	} {
		p.wakeOther()
		p.age()
		if err := p.ref.Tell(func(c *cell) {
			if c.instant != p.clock.instant() {
				t.Errorf("%s, but the turn has an old reading", name)
			}
		}); err != nil {
			t.Fatal(err)
		}
		afterSend()
		p.clock.now.Add(1)
		p.turn()
	}
}

func TestHandlersNeverSeeASharedClockReading(t *testing.T) {
	p := newHandPool(t)
	ctx := &incarnationOf(p.ref.port).ctx
	for name, read := range map[string]func() int64{
		"Instant": ctx.Instant,
		"Now":     func() int64 { return p.sys.Instant(ctx.Now()) },
	} {
		p.wakeOther()
		p.age()
		p.handle(func(c *cell) {
			want := p.clock.instant()
			if c.instant == want {
				t.Errorf("%s: the turn has its own reading, want a shared one", name)
			}
			got := read()
			p.clock.now.Add(1)
			if got != want || ctx.Instant() != want {
				t.Errorf("%s = %d, then Instant = %d, want %d for the whole turn", name, got, ctx.Instant(), want)
			}
		})
	}
}

func TestSampledWaitIgnoresASharedClockReading(t *testing.T) {
	p := newHandPool(t)
	p.wakeOther()
	sampled := 0
	for n := range 100 {
		switch wait := p.handle(func(*cell) {}).Wait; wait {
		case 0:
		case time.Second:
			sampled++
		default:
			t.Errorf("message %d waited %v, want 1s", n, wait)
		}
	}
	if sampled != 2 {
		t.Errorf("%d waits were measured, want that of the message that woke a worker and one in 64", sampled)
	}
}
