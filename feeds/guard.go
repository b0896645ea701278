package feeds

// deliveryGuard serializes calls to subscribers across restarts of a feed. If an actor hangs in a
// subscriber and is abandoned, it delivers nothing more when the call returns. Until then the new
// actor skips that subscriber, and afterwards sends it the current state.
type deliveryGuard struct {
	over    func() bool
	in      *subscription // the subscriber being called
	skipped []bool        // subscribers that were skipped, by index
}

// guarded returns a new Fanout to the same subscribers that stops delivering once over returns
// true.
func (f *Fanout) guarded(over func() bool) *Fanout {
	n := &Fanout{
		subscriptions: f.subscriptions, routes: f.routes,
		guard: &deliveryGuard{over: over, skipped: make([]bool, len(f.subscriptions))},
	}
	n.findProvers()
	return n
}

// enter tries to acquire s for one call. It checks the fence again after acquiring s, so either
// this actor sees that it was replaced or its replacement sees that s is busy.
func (f *Fanout) enter(s *subscription) bool {
	t := f.guard
	if t == nil {
		return true
	}
	if t.skipped[s.number] || t.over() {
		return false
	}
	if !s.busy.CompareAndSwap(false, true) {
		t.skipped[s.number] = true
		return false
	}
	t.in = s
	if t.over() {
		f.leave()
		return false
	}
	return true
}

// leave releases the subscriber acquired by enter. It must also be called after a panic.
func (f *Fanout) leave() {
	if t := f.guard; t != nil && t.in != nil {
		t.in.busy.Store(false)
		t.in = nil
	}
}

// catchUp calls show for each subscriber that was skipped and is no longer busy.
func (f *Fanout) catchUp(show func(Sink)) {
	for _, s := range f.subscriptions {
		if f.guard.skipped[s.number] && !s.busy.Load() {
			show(f.onlyTo(s))
		}
	}
}
