package actors

import "time"

// Unheard marks message types, such as heartbeats, that do not reset the ReceiveTimeout timer.
type Unheard interface{ Unheard() }

// idleTimeout is an actor's receive timeout. Only the actor accesses it.
type idleTimeout struct {
	length     int64 // nanoseconds; 0 disables the timeout
	lastActive int64 // monotonic time of the last message or timeout
	fired      bool  // the timeout's handler is running
}

// idleKey is the private timer key of the receive timeout.
type idleKey struct{}

// ReceiveTimeout delivers m, like a timer message, each time the actor has received nothing for d.
// The time counts from the end of the last handler, and queued messages go first.
// Replies, unstashed messages and m itself count as activity; other timer messages and messages that
// implement Unheard do not. Each call replaces the previous timeout, and d <= 0 disables it.
func (c *Context[M]) ReceiveTimeout(d time.Duration, m M) {
	if c.mayAct() {
		c.ops.setReceiveTimeout(d, m)
	}
}

func (in *incarnation[M]) setReceiveTimeout(d time.Duration, m M) {
	if d <= 0 {
		in.idle, in.ticks.idle = idleTimeout{}, nil
		in.ticks.cancel(in, idleKey{})
		return
	}
	in.idle = idleTimeout{length: int64(d), lastActive: in.sys.Mono(), fired: in.idle.fired}
	in.ticks.set(in, idleKey{}, d, 0, m)
	in.ticks.idle = in.ticks.byKey[idleKey{}]
}

// noteActivity restarts the receive timeout unless m is another message that implements Unheard.
func (in *incarnation[M]) noteActivity(m M) {
	if _, no := any(m).(Unheard); !no || in.idle.fired {
		in.idle.lastActive, in.idle.fired = in.sys.Mono(), false
	}
}

// recheckIdle runs when the receive timer fires. If a message has arrived since it was armed, it
// re-arms the timer for the remaining time, which is cheaper than re-arming on every message. The
// caller holds timers.mu.
func (ts *ticks[M]) recheckIdle(in *incarnation[M], now int64) {
	if s := &in.idle; now-s.lastActive < s.length {
		ts.unlink(in, ts.idle)
		ts.idle.turn = timerTurn{}
		in.sys.timers.arm(&ts.idle.timer, s.lastActive+s.length)
	}
}
