package twin

import "github.com/failshut/failshut/strategy"

// The timers by which a program exits. Each symbol keeps to one.
const (
	afterFill = "after"
	atTime    = "at"
	polling   = "every"
	atOpen    = "open"
	atClose   = "close"
)

func (t turn) exitTimer() string {
	if t.p.run.PerDay == 0 {
		return []string{afterFill, atTime, polling}[t.habit(3)]
	}
	return []string{atTime, atOpen, atClose}[t.habit(3)]
}

func setSessionTimers(t turn) {
	switch clock, name := t.p.run.clock, t.exitTimer(); name {
	case polling:
		t.Every(t.key(name), clock.duration(7))
	case atOpen:
		t.AtOpen(t.key(name), clock.duration(timersAt))
	case atClose:
		t.AtClose(t.key(name), clock.duration(timersAt-barLength))
	}
}

// enterForSomeTime enters, and at a later bar lets a timer exit. It never repeats that, which would hide
// a lost timer.
func enterForSomeTime(t turn) {
	switch {
	case t.held() == 0 && t.mayEnter() && !t.p.run.frozen(t.bar+1):
		t.Due = t.exitTimer() == afterFill
		t.target(whole)
	case t.held() == 0:
	case t.roll(7) == 0:
		t.Stop(t.key(afterFill))
		t.did("Context.Stop")
		t.Due = false
		t.target(0)
	case !t.Due && t.roll(2) == 0:
		t.Due = true
		if t.exitTimer() == atTime {
			t.At(t.key(atTime), t.timerTime())
		}
	}
}

func setHoldTimer(t turn, f strategy.Fill) {
	if f.Side == t.side && t.exitTimer() == afterFill {
		t.After(t.key(afterFill), t.p.run.clock.duration(2*barLength+timersAt))
	}
}

var timerCalls = map[string]string{
	afterFill: "Context.After", atTime: "Context.At", polling: "Context.Every", atOpen: "Context.AtOpen", atClose: "Context.AtClose",
}

func exitOnTimer(t turn, name string) {
	if t.Due {
		t.did(timerCalls[name])
		exitOnce(t)
	}
}

func exitOnce(t turn) {
	t.Due = false
	if t.habit(2) == 0 {
		t.target(0)
	} else {
		t.exit(t.held())
	}
}

// enterAndWatch enters, and keeps the level of its stop to itself.
func enterAndWatch(t turn) {
	if t.held() == 0 && t.mayEnter() && !t.p.run.frozen(t.bar+1) {
		t.Due = true
		t.Level = t.price
		t.target(whole)
	}
}

// exitOnTrade exits once the market has left the entry price behind.
func exitOnTrade(t turn) {
	if t.Due && t.held() > 0 && max(t.price-t.Level, t.Level-t.price) > 2*t.step() {
		t.did("OnTrade")
		exitOnce(t)
	}
}
