package actors

import "sync"

// Down is the notification that an actor monitored with [Context.Watch] has exited, was killed, or
// was given up on after a hang. A restart also produces one, for the run that ended.
type Down struct {
	Name   Name
	Epoch  Epoch
	Class  Class
	Reason Reason
}

// Watched is a Ref of any message type, as accepted by Context.Watch.
type Watched interface{ watched() *cell }

func (r Ref[M]) watched() *cell {
	if r.port == nil {
		return nil
	}
	return r.port.cell
}

// Watch delivers one [Down] notification to this actor when ref ends, or immediately if it already
// has. The notification uses the [mailbox.Reports] queue and is delivered even if that queue is
// full. The wrap function converts it to a message just before it is handled. Watching the same ref
// again has no effect. Watch returns ErrUnknown for the zero Ref.
func (c *Context[M]) Watch(ref Watched, wrap func(Down) M) error {
	target := ref.watched()
	if target == nil {
		return ErrUnknown
	}
	if !c.mayAct() {
		return ErrOutOfTurn
	}
	c.ops.watch(target, wrap)
	return nil
}

func (in *incarnation[M]) watch(target *cell, wrap func(Down) M) {
	if in.watching[target] != nil {
		return
	}
	w := &watch[M]{in: in, target: target, wrap: wrap}
	w.link.owns, w.notice.system, w.notice.from = w, w, target.life
	if in.watching == nil {
		in.watching = make(map[*cell]*watch[M])
	}
	in.watching[target] = w
	target.watchers.add(&w.link)
}

// Unwatch cancels a [Context.Watch] of ref, including any [Down] notification already queued, and
// reports whether the watch existed.
func (c *Context[M]) Unwatch(ref Watched) bool {
	return c.mayAct() && c.cell.body.unwatch(ref.watched())
}

func (in *incarnation[M]) unwatch(target *cell) bool {
	w := in.watching[target]
	if w == nil {
		return false
	}
	w.forget()
	return true
}

// watch is a subscription to another actor's exit. Only the watching actor accesses it, except for
// link.
type watch[M any] struct {
	in     *incarnation[M]
	target *cell
	wrap   func(Down) M
	off    bool
	link   watchLink
	notice header
}

func (w *watch[M]) unpack() (M, bool) {
	if w.off {
		var none M
		return none, false
	}
	delete(w.in.watching, w.target)
	return w.wrap(w.link.down), true
}

func (w *watch[M]) told() { w.in.post(&w.notice) }

func (w *watch[M]) forget() {
	w.off = true
	delete(w.in.watching, w.target)
	w.target.watchers.remove(&w.link)
}

// stopWatching ends all watches of the incarnation.
func (in *incarnation[M]) stopWatching() {
	for _, w := range in.watching {
		w.forget()
	}
}

// watchers lists the subscribers to an actor's exit in subscription order.
type watchers struct {
	mu    sync.Mutex
	first *watchLink
	last  *watchLink
	down  *Down // set once the actor has ended
}

// watchLink is a node in a watchers list.
type watchLink struct {
	prev, next *watchLink
	in         bool
	down       Down
	owns       interface{ told() }
}

func (ws *watchers) add(l *watchLink) {
	ws.mu.Lock()
	if over := ws.down; over != nil {
		ws.mu.Unlock()
		l.down = *over
		l.owns.told()
		return
	}
	l.prev, l.in = ws.last, true
	if ws.last == nil {
		ws.first = l
	} else {
		ws.last.next = l
	}
	ws.last = l
	ws.mu.Unlock()
}

func (ws *watchers) remove(l *watchLink) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if !l.in {
		return
	}
	if l.prev == nil {
		ws.first = l.next
	} else {
		l.prev.next = l.next
	}
	if l.next == nil {
		ws.last = l.prev
	} else {
		l.next.prev = l.prev
	}
	l.prev, l.next, l.in = nil, nil, false
}

// tellDown notifies the watchers, once, that the actor has ended.
func (c *cell) tellDown(r Reason) {
	ws := &c.watchers
	ws.mu.Lock()
	if ws.down != nil {
		ws.mu.Unlock()
		return
	}
	ws.down = &Down{Name: c.life.name, Epoch: c.life.epoch, Class: c.life.class, Reason: r}
	var told []*watchLink
	for l := ws.first; l != nil; {
		l.down = *ws.down
		told = append(told, l)
		next := l.next
		l.prev, l.next, l.in = nil, nil, false
		l = next
	}
	ws.first, ws.last = nil, nil
	ws.mu.Unlock()
	for _, l := range told {
		l.owns.told()
	}
}
