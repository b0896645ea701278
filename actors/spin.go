package actors

// spinMost is the maximum number of polls per wait, about 20 microseconds. That keeps a consumer
// awake at 100,000 messages per second. Polls are counted because reading the clock would cost more
// than polling.
const spinMost = 8192

// spinLeast is the smallest useful number of polls.
const spinLeast = 64

// spinRetry is the number of waits after which spinning is tried again once the window has shrunk
// to zero.
const spinRetry = 64

// spinWindow adapts how long a goroutine polls before it sleeps. A miss halves the window,
// eventually to zero, so an idle actor uses no CPU. A hit widens it to four times the polls needed.
// Only the waiting goroutine accesses it.
type spinWindow struct {
	looks int // polls allowed in the next wait
	slept int // waits since the window shrank to zero
}

func newSpinWindow() spinWindow { return spinWindow{looks: spinMost} }

// wait polls until ready returns true or the window is used up. It returns the outcome and the
// number of polls.
func (w *spinWindow) wait(ready func() bool) (hit bool, looked int) {
	for n := range w.looks {
		if ready() {
			w.hit(n)
			return true, n
		}
	}
	looked = w.looks
	w.missed()
	return false, looked
}

func (w *spinWindow) hit(n int) {
	w.looks = min(max(4*n, w.looks-w.looks/8, spinLeast), spinMost)
}

func (w *spinWindow) missed() {
	if w.looks >= spinLeast {
		w.looks /= 2
		if w.looks < spinLeast {
			w.looks, w.slept = 0, 0
		}
		return
	}
	if w.slept++; w.slept == spinRetry {
		w.looks = spinMost
	}
}
