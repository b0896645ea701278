package async

import (
	"context"
	"fmt"
	"reflect"
	"strconv"
	"time"

	"github.com/failshut/failshut/internal/children"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/internal/util/outside"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// This file takes arrivals from the Inbox and passes them to their handlers.
//
// OnArrivals begins a turn, and OnNextArrival continues it. Each calls takeArrival for one arrival.
// onArrival records that and finds its handler: that of the call (call.go), or the receiver that
// OnStart has registered under its name. deliver sets the event's age, and has the shell call the
// handler. ReplayArrivals bypasses the Inbox and enters at onArrival.

// Dispatcher owns a strategy's calls, inboxes, outside messages and children, whose results and messages
// share one queue. Only the strategy's actor uses it.
type Dispatcher struct {
	run   *run.State
	cfg   Config
	self  Actor
	shell Shell

	box       *Inbox // nil until first used
	receivers map[receiverKey]receiver
	due       int         // announced arrivals that have not been handled yet
	turnBegan int64       // when they were announced, on the monotonic clock
	messages  uint64      // number of messages handled
	current   *Arrival    // the one being handled
	commits   []func()    // see onCommit
	latest    receiverKey // of the last arrival that was handled, for errors

	host        *calls.Host // see callHost
	lastCall    uint64      // the number of the latest call
	pending     map[uint64]*pendingCall
	groups      map[string]*callGroup
	barCalls    int            // calls by the handlers of bars that have no result yet
	working     int            // calls in the groups' queues
	warmupCalls []*pendingCall // made during warm-up, and not refused yet
	caller      orderkey.Root  // the event that made the latest call
	callsMade   uint32         // calls made by that event

	topics   map[string]reflect.Type // of outside messages
	children *childGroup             // nil until the strategy declares a child
}

// Shell is what async needs of the shell.
type Shell interface {
	// RecordArrival adds a to the recording, if there is one.
	RecordArrival(a *Arrival)
	// DeliverArrival calls h as the handler of the event with the root r.
	DeliverArrival(r orderkey.Root, h Handler, a *Arrival) error
	// RefuseCall passes the error why to the result handler of a call that never started.
	RefuseCall(then Handler, why error) error
	// IsLastMissedBar reports whether the current missed bar is the latest one; see missedCause.
	IsLastMissedBar() bool
}

// Config connects calls, children and outside messages to the node. strategy.Config documents the
// fields, and each may be zero.
type Config struct {
	Calls     *calls.Host
	Children  *children.Host
	Outside   *outside.Port
	ChildLost func(strategy, child string, n int)

	CountsLeaks bool // the run reports the goroutines that it leaves behind
}

// Actor is the strategy's actor.
type Actor interface {
	// Link returns a context that ends with the run, and a function that makes the actor call OnArrivals.
	// That function is safe for concurrent use.
	Link() (run context.Context, announce func() error)
	// QueueNextArrival makes the actor call OnNextArrival, ahead of market data.
	QueueNextArrival()
	// ScheduleCall sets the timer with the given key, which makes the actor call OnCallDue for call id.
	ScheduleCall(key any, d time.Duration, id uint64)
	// NoteDecision records or compares what the strategy has sent or answered.
	NoteDecision(kind, name string, data []byte)
}

// New returns the Dispatcher of one run.
func New(rs *run.State, cfg Config, self Actor, shell Shell) Dispatcher {
	return Dispatcher{run: rs, cfg: cfg, self: self, shell: shell, receivers: map[receiverKey]receiver{}}
}

// receiver handles the messages of one inbox or topic.
type receiver struct {
	decode func(a *Arrival) error // sets a.value from a.data
	handle Handler
}

type receiverKey struct {
	kind arrivalKind
	name string
}

const (
	// maxQueuedMessages bounds the queued arrivals of each kind except OfCall. Results need no
	// bound of their own, because each pending call has one.
	maxQueuedMessages = 1024
	maxReceivers      = 1024
	// arrivalsTurn is how long arrivals may keep market data waiting, besides the last one's
	// handler.
	arrivalsTurn = int64(time.Millisecond)
)

// HasCommits reports whether Commit has work to do.
func (x *Dispatcher) HasCommits() bool { return len(x.commits) > 0 }

// HasWarmupCalls reports whether RefuseWarmupCalls has work to do.
func (x *Dispatcher) HasWarmupCalls() bool { return len(x.warmupCalls) > 0 }

// Stop drops the queued arrivals and refuses later ones.
func (x *Dispatcher) Stop() { x.box.close() }

// inbox returns the run's queue, which may then be given to other goroutines.
func (x *Dispatcher) inbox() *Inbox {
	if x.box == nil {
		b := &Inbox{recorded: x.run.Tape != nil, clock: x.run.System.Mono}
		b.run, b.wake = x.self.Link()
		if !x.run.System.Deterministic() {
			context.AfterFunc(b.run, b.close) // a hung strategy never reaches Stopping
		}
		x.box = b
	}
	return x.box
}

// OnArrivals handles the arrivals that are queued now, for up to arrivalsTurn. The others wait
// behind the market data, so that neither can starve the other.
func (x *Dispatcher) OnArrivals() error {
	x.due, x.turnBegan = x.inbox().count(), x.run.System.Mono()
	return x.takeArrival()
}

// OnNextArrival continues the turn of OnArrivals. The time is not recorded, because a replay
// follows the recorded order of events.
func (x *Dispatcher) OnNextArrival() error {
	if x.due > 0 && x.run.System.Mono()-x.turnBegan > arrivalsTurn {
		x.due = 0
		x.inbox().announceAgain()
	}
	return x.takeArrival()
}

// takeArrival handles one arrival. Each has a message of its own, so that order events, timers and
// gate changes are handled in between and the watchdog sees progress.
func (x *Dispatcher) takeArrival() error {
	if x.due == 0 {
		return nil
	}
	x.due--
	if x.due > 0 {
		x.self.QueueNextArrival()
	}
	a := x.inbox().take()
	if a == nil || a.Kind == OfCall && x.holdResult(a) {
		return nil
	}
	if a.Kind == OfOutside {
		return x.onDelivery(a)
	}
	// A message that a warm-up handler has sent counts as past data until its handler returns.
	defer x.run.EnterSource(x.run.EnterSource(x.run.Source.OrPast(a.warmup)))
	return x.onArrival(a)
}

// onArrival runs the handler of a. Every result and message passes through it.
func (x *Dispatcher) onArrival(a *Arrival) error {
	x.shell.RecordArrival(a)
	x.current, x.latest = a, receiverKey{a.Kind, a.Name}
	defer func() { x.current = nil }()
	if a.Kind == OfCall {
		return x.onResult(a)
	}
	r, ok := x.receivers[receiverKey{a.Kind, a.Name}]
	if !ok {
		return fmt.Errorf("the strategy has no handler for the messages of %q", a.Name)
	}
	// A recorded arrival has only its encoded form.
	if a.Value == nil && (a.Data != nil || a.Kind == OfOutside) {
		if err := r.decode(a); err != nil {
			return fmt.Errorf("decode the message for %q: %w", a.Name, err)
		}
	}
	// A message is never redelivered, so its key only has to be unique.
	x.messages++
	key := strconv.FormatUint(uint64(x.run.Epoch), 10) + " " + strconv.FormatUint(x.messages, 10)
	return x.deliver(orderkey.MomentRoot(x.run.Config.Incarnation, orderkey.OfMessage, key, x.run.Instant), r.handle, a)
}

// deliver calls the handler of a. Its age counts from its arrival, however long a call has taken,
// unless a missed bar has made that call.
func (x *Dispatcher) deliver(r orderkey.Root, h Handler, a *Arrival) error {
	at := x.run.Instant - x.waited(a)
	if a.missed != nil {
		at = a.missed.at
		// Like the bar itself, the result may only reduce a position.
		defer x.run.EnterOrigin(x.run.EnterOrigin(run.FromExpired))
	}
	x.run.DateEvent(&r, run.QueuedEvent, at)
	// A result or an inbox message may derive from delayed market data, so the delay of the feeds
	// counts towards its age.
	if a.Kind != OfOutside {
		x.run.DelayDerived(&r, x.run.InheritDelay(a.delay))
	}
	return x.shell.DeliverArrival(r, h, a)
}

// leastWait is the shortest wait in the inbox that counts. Shorter ones would only fill a recording.
const leastWait = int64(100 * time.Microsecond)

// waited returns how long a has been queued. Like the time of a handler call, it is recorded unless it is
// too short to matter.
func (x *Dispatcher) waited(a *Arrival) (nanos int64) {
	if !x.run.Replaying {
		nanos = x.run.Instant - a.at
		if nanos < leastWait {
			return 0
		}
	}
	if x.run.Tape == nil {
		return nanos
	}
	if c := x.run.Tape.Answer(run.AnswerCallTime, "arrival"); c != nil {
		coding.Number(c, &nanos)
		x.run.Tape.End()
	}
	return nanos
}

// LatestSubject describes the last arrival that was handled, for an error. It returns "" if there is none.
func (x *Dispatcher) LatestSubject() string {
	switch a := x.latest; {
	case a.kind == 0:
		return ""
	case a.kind == OfCall:
		return fmt.Sprintf("the result of %q", a.name)
	case a.name == childFailed:
		return "the failure of a child"
	default:
		return fmt.Sprintf("a message for %q", a.name)
	}
}

// addReceiver registers the handler of an inbox or topic for the function named by api. It reports
// false, and fails the strategy, on misuse.
func (x *Dispatcher) addReceiver(api string, kind arrivalKind, name string, r receiver) bool {
	key := receiverKey{kind, name}
	switch _, taken := x.receivers[key]; {
	case !x.run.Startup.InOnStart():
		x.run.Fail("%s called outside OnStart", api)
	case !ValidName(name):
		x.run.Fail("%s: invalid name %.200q: want 1 to %d printable ASCII characters without spaces", api, name, MaxNameLength)
	case taken:
		x.run.Fail("%s: %q already has a handler", api, name)
	case len(x.receivers) == maxReceivers:
		x.run.Fail("%s: more than %d handlers", api, maxReceivers)
	default:
		x.receivers[key] = r
		return true
	}
	return false
}

// MaxNameLength bounds the names of calls, inboxes and topics.
const MaxNameLength = 128

// ValidName reports whether name has 1 to MaxNameLength printable ASCII characters other than space.
func ValidName(name string) bool {
	valid := name != "" && len(name) <= MaxNameLength
	for i := 0; valid && i < len(name); i++ {
		valid = name[i] > ' ' && name[i] <= '~'
	}
	return valid
}

// onCommit runs f after the current handler's orders have been submitted. It never runs if the
// handler fails, or in OnStop.
func (x *Dispatcher) onCommit(f func()) { x.commits = append(x.commits, f) }

// Commit starts and sends what the handler has requested. The shell calls it once that has returned nil.
func (x *Dispatcher) Commit() {
	commits := x.commits
	x.commits = nil
	for _, f := range commits {
		f()
	}
}

// OpenInbox registers the handler for the messages of type t with the given name. It returns nil in a
// replay, and after a misuse, which fails the current handler.
func (x *Dispatcher) OpenInbox(name string, t reflect.Type, handle Handler) *Inbox {
	r := receiver{decode: func(a *Arrival) error { return a.decodeAs(t) }, handle: handle}
	if !x.addReceiver("Inbox", ofInbox, name, r) || x.run.Replaying {
		return nil
	}
	return x.inbox()
}

// MuteInboxes drops the messages that a goroutine sends to the strategy's inboxes, or none for the ID 0.
func (x *Dispatcher) MuteInboxes(id uintptr) {
	if x.box != nil {
		x.box.muted.Set(id)
	}
}

// ReplayArrivals handles the arrivals of a recorded event, except those that the replayed code
// does not expect. Their recorded decisions then count as differences.
func (x *Dispatcher) ReplayArrivals(recorded []RecordedArrival) error {
	for _, a := range recorded {
		_, expected := x.receivers[receiverKey{a.Kind, a.Name}]
		if call := x.pending[a.ID]; a.Kind == OfCall {
			expected = call != nil && call.name == a.Name
		}
		if !expected {
			continue
		}
		was := x.run.EnterSource(run.SourceLive.OrPast(a.Past))
		err := x.onArrival(a.Arrival)
		x.run.EnterSource(was)
		if err != nil {
			return err
		}
	}
	return nil
}

// LinkOrder links an order to the trace of the arrival that caused it, if any.
func (x *Dispatcher) LinkOrder(cause risk.Cause) {
	if a, h := x.current, x.cfg.Calls; a != nil && h != nil && h.Ordered != nil && a.trace.Sampled() {
		h.Ordered(calls.Trace(a.trace), cause)
	}
}
