package strategytest

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/pause"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
)

// maxUndone is the longest time whose handler calls a crash may undo: the interval of commits, and the
// time for the last one to reach the disk.
const maxUndone = time.Second + 200*time.Millisecond

// trace records a run with a crash, to derive the pauses that are equivalent to it.
type trace struct {
	run      pause.Run
	shell    pausable // of the latest incarnation
	messages []tracedMessage
	requests []tracedRequest
	handled  int // number of the last message that was completed before the crash

	crashedAt, resumedAt time.Time
	crashed              pausable
	abandoned            []risk.Cause // orders of a hung handler
	eventsAtCrash        int
	stateTime            time.Duration
	excuse               string // why the restarted strategy is not comparable
}

// tracedMessage is a message that the strategy received before the crash.
type tracedMessage struct {
	at        time.Time
	committed bool
	put       bool // it stored something without a commit
	openBars  any  // afterwards
	loose     bool // it made a request that does not wait for a commit
	volatile  string
}

// tracedRequest is an order or a replace from before the crash.
type tracedRequest struct {
	intent     risk.Intent
	message    int
	firstEvent int
	derived    bool // of a Rest or a bracket
}

// current returns the message being handled, or a dummy outside the messages before the crash.
func (t *trace) current() *tracedMessage {
	if t.crashed != nil || len(t.messages) == 0 {
		return &tracedMessage{}
	}
	return &t.messages[len(t.messages)-1]
}

func (t *trace) begin(now time.Time) {
	if t.crashed == nil {
		t.messages = append(t.messages, tracedMessage{at: now})
	}
}

func (t *trace) end(now time.Time) {
	switch status := t.shell.PauseStatus(); {
	case t.crashed == nil:
		t.handled, t.stateTime, t.current().volatile = len(t.messages), status.StateTime, status.Volatile
		t.current().openBars = t.shell.OpenBars()
	case t.shell == t.crashed:
	case t.resumedAt.IsZero() && status.Running:
		t.resumedAt = now
	case status.Volatile == pause.Random:
		t.excuse = status.Volatile
	}
}

func (t *trace) crash(now time.Time) {
	if t.crashed == nil {
		t.crashed, t.crashedAt, t.eventsAtCrash = t.shell, now, len(t.run.Events)
	}
}

func (t *trace) placed(in *risk.Intent) {
	if t.crashed == t.shell && t.firstRequest(in.Cause) < 0 {
		t.abandoned = append(t.abandoned, in.Cause)
	}
	if t.crashed == nil {
		rest, exit := t.shell.RoleOf(in.Instrument, cmp.Or(in.Amends.Of, in.Cause))
		t.current().loose = t.current().loose || rest
		t.requests = append(t.requests, tracedRequest{*in, len(t.messages), len(t.run.Events), rest || exit})
	}
}

func (t *trace) firstRequest(order risk.Cause) int {
	return slices.IndexFunc(t.requests, func(r tracedRequest) bool { return r.intent.Cause == order })
}

// sentAbandoned reports whether an order of the hung handler has reached the venue.
func (t *trace) sentAbandoned() bool {
	return slices.ContainsFunc(t.abandoned, func(order risk.Cause) bool {
		at, sent := t.run.Sent[order]
		return sent && at.Before(t.resumedAt)
	})
}

// cancelled notes the cancel of an order, or of all orders.
func (t *trace) cancelled(order risk.Cause) {
	if n := t.firstRequest(order); n >= 0 {
		if _, exit := t.shell.RoleOf(t.requests[n].intent.Instrument, order); exit {
			return
		}
	}
	switch {
	case len(t.messages) == 0:
	case t.crashed == nil, t.crashed == t.shell: // an abandoned strategy can still cancel
		t.messages[len(t.messages)-1].loose = true
	case t.shell.PauseStatus().Starting:
		t.excuse = "cancels in OnStart"
	}
}

// unsent returns the events that tell the strategy that the crash kept r from the venue, or nil if it
// did not.
func (t *trace) unsent(r *tracedRequest, killed bool) []pause.Event {
	in := &r.intent
	sentAt, sent := t.run.Sent[in.Cause]
	if sent && sentAt.Before(t.resumedAt) || in.Amends.Of != (risk.Cause{}) {
		return nil
	}
	var events []pause.Event
	for n := r.firstEvent; n < len(t.run.Events); n++ {
		e := t.run.Events[n]
		if e.Order.Cause != in.Cause || sent && e.At.After(sentAt) {
			continue
		}
		events = append(events, e)
		if k := e.Order.Kind; k == orders.EventClosed || k == orders.EventRefused || k == orders.EventUnsent {
			if n < t.eventsAtCrash {
				return nil
			}
			return events
		}
	}
	if sent && !killed {
		return nil
	}
	return []pause.Event{{At: t.resumedAt, Order: orders.Event{
		Kind: orders.EventRefused, Reason: orders.ReasonUnsent, Cause: in.Cause, Instrument: in.Instrument, Side: in.Side, Qty: in.Qty, Price: in.Price,
	}}}
}

// before returns the number of messages that arrived before at.
func (t *trace) before(at time.Time) int {
	n, _ := slices.BinarySearchFunc(t.messages, at, func(m tracedMessage, at time.Time) int { return m.at.Compare(at) })
	return n
}

// earliestCut returns the last message whose effect must survive: it placed an order that reached the
// venue, or is too old to be undone.
func (t *trace) earliestCut() int {
	cut := t.before(t.crashedAt.Add(-maxUndone - t.stateTime))
	for _, r := range t.requests {
		first := t.firstRequest(r.intent.Cause)
		if at, sent := t.run.Sent[r.intent.Cause]; sent && !r.derived && at.Before(t.resumedAt) {
			cut = max(cut, t.requests[first].message)
		}
	}
	return cut
}

// cuts returns the messages after which an equivalent pause may begin, likeliest first. Commits only
// suggest them, so a missing or late commit cannot move the bounds.
func (t *trace) cuts() (cuts []int) {
	earliest := t.earliestCut()
	add := func(cut int) {
		if cut >= earliest && !slices.Contains(cuts, cut) {
			cuts = append(cuts, cut)
		}
	}
	for n, m := range slices.Backward(t.messages) {
		if m.committed {
			add(n + 1)
		}
	}
	add(earliest)
	add(t.handled)
	add(t.before(t.crashedAt))
	for n, m := range slices.Backward(t.messages) {
		if m.put { // a kill can keep only the first bars of a period
			add(n + 1)
		}
	}
	return cuts
}

// openBars returns the states in which the unfinished bars may survive. They are stored apart from commits.
func (t *trace) openBars() (states []any) {
	earliest := min(max(1, t.before(t.crashedAt.Add(-maxUndone))), t.handled)
	for n := t.handled; n >= max(1, earliest); n-- {
		m := t.messages[n-1]
		if (m.put || n == earliest || n == t.handled) && !slices.ContainsFunc(states, func(s any) bool { return reflect.DeepEqual(s, m.openBars) }) {
			states = append(states, m.openBars)
		}
	}
	if states == nil {
		return []any{nil}
	}
	return states
}

// incomparable returns why no pause can be equivalent to the crash, or "".
func (t *trace) incomparable(killed, saves bool) string {
	// Resting quotes and cancels stay in effect although the crash undoes the state that led to them.
	undone := t.handled
	if saves {
		undone = t.cuts()[0]
	}
	if killed {
		undone = min(undone, t.before(t.crashedAt))
		for saves && undone > t.earliestCut() && !t.messages[undone-1].committed {
			undone--
		}
		for _, r := range t.requests {
			if _, sent := t.run.Sent[r.intent.Cause]; !sent && !r.derived && r.message > undone && r.intent.Amends.Of != (risk.Cause{}) {
				return "a replace that was not sent"
			}
		}
	}
	if slices.ContainsFunc(t.messages[undone:], func(m tracedMessage) bool { return m.loose }) {
		return "cancels or Rest orders since the last commit"
	}
	for _, m := range t.messages[max(0, undone-1):] {
		if m.volatile != "" {
			return m.volatile
		}
	}
	return t.excuse
}
