package strategy

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/calls"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/codec"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/orderkey"
	"github.com/failshut/failshut/strategy/internal/run"
)

// async owns a strategy's calls, inboxes, outside messages and children, whose results and messages
// share one queue. Only the strategy's actor uses it.
type async struct {
	run   *run.State
	cfg   *Config
	self  *host
	shell asyncHost

	box       *inbox // nil until first used
	receivers map[receiverKey]receiver
	due       int         // announced arrivals that have not been handled yet
	turnBegan int64       // when they were announced, on the monotonic clock
	messages  uint64      // number of messages handled
	current   *arrival    // the one being handled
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

// asyncHost is what async needs of the shell.
type asyncHost interface {
	recordArrival(a *arrival)
	deliverArrival(r orderkey.Root, h arrivalHandler, a *arrival) error
	refuseCall(then arrivalHandler, why error) error
	isLastMissedBar() bool
}

func newAsync(rs *run.State, cfg *Config, self *host, shell asyncHost) async {
	return async{run: rs, cfg: cfg, self: self, shell: shell, receivers: map[receiverKey]receiver{}}
}

// arrivalKind is the source of an arrival. Recordings store these values.
type arrivalKind uint8

const (
	ofCall    arrivalKind = iota + 1 // the result of a call or of a request to a child
	ofInbox                          // a message to an Address
	ofOutside                        // a message from another process or a file
)

// arrival is a result or message on its way to the strategy. A replay supplies only kind, id, name
// and data.
type arrival struct {
	kind  arrivalKind
	id    uint64 // for ofCall: the call's number in this run
	name  string // of the call, inbox or topic
	value any
	err   error
	// data holds value and err in the codec's form if the run is recorded. For ofOutside it is the
	// payload as received.
	data   []byte
	at     int64         // monotonic time at which it was queued; see also relay
	delay  time.Duration // see LateDelay
	warmup bool          // it comes from the handler of a warm-up event
	trace  actors.Trace
	missed *missedCause // of its call
	// extra belongs to the producer and its receiver. It is nil in a replay.
	extra any
}

// receiver handles the messages of one inbox or topic.
type receiver struct {
	decode func(a *arrival) error // sets a.value from a.data
	handle arrivalHandler
}

type receiverKey struct {
	kind arrivalKind
	name string
}

const (
	// maxQueuedMessages bounds the queued arrivals of each kind except ofCall. Results need no
	// bound of their own, because each pending call has one.
	maxQueuedMessages = 1024
	maxReceivers      = 1024
	// arrivalsTurn is how long arrivals may keep market data waiting, besides the last one's
	// handler.
	arrivalsTurn = int64(time.Millisecond)
)

// inbox is the queue of one run's arrivals. It is outside the mailbox, so that a flood of messages
// causes no gap in market data, and the reverse.
type inbox struct {
	// Constant after creation.
	to       actors.Ref[Message]
	run      context.Context // ends with the run
	recorded bool
	clock    func() int64 // monotonic

	childHandlers sync.Map   // goroutine ID to the *childRun whose handler it is running
	muted         callerMark // for messages to an Address
	relay         relay

	mu        sync.Mutex
	queue     []*arrival // oldest first
	queued    [ofOutside + 1]int
	announced bool // a gotArrivals message is on its way
	closed    bool
}

func (x *async) hasCommits() bool { return len(x.commits) > 0 }

func (x *async) hasWarmupCalls() bool { return len(x.warmupCalls) > 0 }

// stop drops the queued arrivals and refuses later ones.
func (x *async) stop() { x.box.close() }

// inbox returns the run's queue, which may then be given to other goroutines.
func (x *async) inbox() *inbox {
	if x.box == nil {
		b := &inbox{to: x.self.Self(), run: x.self.Context(), recorded: x.run.Tape != nil, clock: x.self.System().Mono}
		if !x.self.System().Deterministic() {
			context.AfterFunc(b.run, b.close) // a hung strategy never reaches Stopping
		}
		x.box = b
	}
	return x.box
}

// encode sets a.data from a.value, which is of type t, and a.err, if the run is recorded.
func (b *inbox) encode(a *arrival, t reflect.Type) {
	if b.recorded {
		a.data = codec.Encode(t, a.value, a.err)
	}
}

// decodeAs is the inverse of inbox.encode.
func (a *arrival) decodeAs(t reflect.Type) error {
	r, err := codec.Decode(t, a.data)
	a.value, a.err = r.Value, r.Err
	for _, own := range [...]error{ErrTooManyCalls, ErrChildExited, actors.ErrFull} { // so that == works as it did live
		if errors.Is(a.err, own) && a.err.Error() == own.Error() {
			a.err = own
		}
	}
	return err
}

// put queues a without blocking, or returns actors.ErrFull or actors.ErrFenced. It is safe for
// concurrent use.
func (b *inbox) put(a *arrival) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.closed || b.run.Err() != nil:
		return actors.ErrFenced
	case a.kind != ofCall && b.queued[a.kind] == maxQueuedMessages:
		return actors.ErrFull
	}
	if a.at == 0 {
		a.at = b.clock()
	}
	b.queue = append(b.queue, a)
	b.queued[a.kind]++
	b.announce()
	return nil
}

// announce sends gotArrivals, unless one is on its way. b.mu must be held.
func (b *inbox) announce() {
	b.announced = b.announced || b.to.Tell(Message{kind: gotArrivals}) == nil
}

// announceAgain puts the queued arrivals behind the market data.
func (b *inbox) announceAgain() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.announce()
}

// count returns the number of queued arrivals. The next one is announced again.
func (b *inbox) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.announced = false
	return len(b.queue)
}

// take removes the oldest arrival. It returns nil if there is none.
func (b *inbox) take() (a *arrival) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) > 0 {
		a, b.queue[0] = b.queue[0], nil
		b.queue = b.queue[1:]
		b.queued[a.kind]--
	}
	return a
}

// close drops the queued arrivals and refuses later ones. b may be nil.
func (b *inbox) close() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue, b.closed = nil, true
}

// onArrivals handles the arrivals that are queued now, for up to arrivalsTurn. The others wait
// behind the market data, so that neither can starve the other.
func (x *async) onArrivals() error {
	x.due, x.turnBegan = x.inbox().count(), x.self.System().Mono()
	return x.takeArrival()
}

// onNextArrival continues the turn of onArrivals. The time is not recorded, because a replay
// follows the recorded order of events.
func (x *async) onNextArrival() error {
	if x.due > 0 && x.self.System().Mono()-x.turnBegan > arrivalsTurn {
		x.due = 0
		x.inbox().announceAgain()
	}
	return x.takeArrival()
}

// takeArrival handles one arrival. Each has a message of its own, so that order events, timers and
// gate changes are handled in between and the watchdog sees progress.
func (x *async) takeArrival() error {
	if x.due == 0 {
		return nil
	}
	x.due--
	if x.due > 0 {
		_ = x.self.Self().Tell(Message{kind: gotNextArrival}) // fails only if the strategy is stopping
	}
	a := x.inbox().take()
	if a == nil || a.kind == ofCall && x.holdResult(a) {
		return nil
	}
	if a.kind == ofOutside {
		return x.onDelivery(a)
	}
	defer x.run.EnterSource(x.run.EnterSource(x.run.Source.OrPast(a.warmup)))
	return x.onArrival(a)
}

// onArrival runs the handler of a. Every result and message passes through it.
func (x *async) onArrival(a *arrival) error {
	x.shell.recordArrival(a)
	x.current, x.latest = a, receiverKey{a.kind, a.name}
	defer func() { x.current = nil }()
	if a.kind == ofCall {
		return x.onResult(a)
	}
	r, ok := x.receivers[receiverKey{a.kind, a.name}]
	if !ok {
		return fmt.Errorf("the strategy has no handler for the messages of %q", a.name)
	}
	if a.value == nil && (a.data != nil || a.kind == ofOutside) {
		if err := r.decode(a); err != nil {
			return fmt.Errorf("decode the message for %q: %w", a.name, err)
		}
	}
	// A message is never redelivered, so its key only has to be unique.
	x.messages++
	key := strconv.FormatUint(uint64(x.run.Epoch), 10) + " " + strconv.FormatUint(x.messages, 10)
	return x.deliver(orderkey.MomentRoot(x.run.Config.Incarnation, orderkey.OfMessage, key, x.run.Instant), r.handle, a)
}

// deliver calls the handler of a. Its age counts from its arrival, however long a call has taken,
// unless a missed bar has made that call.
func (x *async) deliver(r orderkey.Root, h arrivalHandler, a *arrival) error {
	at := x.run.Instant - x.waited(a)
	if a.missed != nil {
		at = a.missed.at
		defer x.run.EnterOrigin(x.run.EnterOrigin(run.FromExpired))
	}
	x.run.DateEvent(&r, run.QueuedEvent, at)
	if a.kind != ofOutside {
		x.run.DelayDerived(&r, x.run.InheritDelay(a.delay))
	}
	return x.shell.deliverArrival(r, h, a)
}

// waited returns how long a has been queued. Like the time of a handler call, it is recorded unless it is
// too short to matter.
func (x *async) waited(a *arrival) (nanos int64) {
	if !x.run.Replaying {
		nanos = x.run.Instant - a.at
		if nanos < clockStep {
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

// subjectOf names an event of the given kind in the error of its handler.
func (x *async) subjectOf(kind messageKind) string {
	switch a := x.latest; {
	case kind != gotArrivals && kind != gotNextArrival, a.kind == 0:
		return kind.subject()
	case a.kind == ofCall:
		return fmt.Sprintf("the result of %q", a.name)
	case a.name == childFailed:
		return "the failure of a child"
	default:
		return fmt.Sprintf("a message for %q", a.name)
	}
}

// addReceiver registers the handler of an inbox or topic for the function named by api. It reports
// false, and fails the strategy, on misuse.
func (x *async) addReceiver(api string, kind arrivalKind, name string, r receiver) bool {
	key := receiverKey{kind, name}
	switch _, taken := x.receivers[key]; {
	case !x.run.Startup.InOnStart():
		x.run.Fail("%s called outside OnStart", api)
	case !validName(name):
		x.run.Fail("%s: invalid name %.200q: want 1 to %d printable ASCII characters without spaces", api, name, maxTopicLength)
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

func validName(name string) bool { return Signal{Topic: name}.Validate() == nil }

// onCommit runs f after the current handler's orders have been submitted. It never runs if the
// handler fails, or in OnStop.
func (x *async) onCommit(f func()) { x.commits = append(x.commits, f) }

func (x *async) commit() {
	commits := x.commits
	x.commits = nil
	for _, f := range commits {
		f()
	}
}

// Address is the sending end of an [Inbox]. It belongs to one run of the strategy.
type Address[T any] struct {
	box  *inbox
	name string
}

// Inbox declares a handler for messages of type T, and returns the address to which the strategy's
// children or other goroutines send them. The handler runs like any other and may place orders. A
// message that crashes it is not delivered again. One that a handler sends for a warm-up or late event
// counts as such an event itself.
//
// The strategy exits with an error if Inbox is called outside OnStart, or if name is taken or is
// not 1 to 128 printable ASCII characters other than space.
func Inbox[T any](c *Context, name string, handle func(c *Context, m T) error) Address[T] {
	if !c.valid() {
		return Address[T]{name: name}
	}
	return Address[T]{name: name, box: c.s.async.openInbox(name, reflect.TypeFor[T](), func(c *Context, a *arrival) error {
		m, _ := a.value.(T) // nil if T is an interface
		return handle(c, m)
	})}
}

func (x *async) openInbox(name string, t reflect.Type, handle arrivalHandler) *inbox {
	r := receiver{decode: func(a *arrival) error { return a.decodeAs(t) }, handle: handle}
	if !x.addReceiver("Inbox", ofInbox, name, r) || x.run.Replaying {
		return nil
	}
	return x.inbox()
}

// Tell queues m for the strategy, which owns it from then on: nothing else may change m or what it
// refers to. A replay stops at a message that is not plain data. Tell never blocks and is safe on
// any goroutine. It returns actors.ErrFull if 1,024 messages are waiting in the strategy's inboxes,
// actors.ErrFenced once that run of the strategy has ended or in the handler of an abandoned child,
// and actors.ErrUnknown for the zero Address.
func (a Address[T]) Tell(m T) error { return a.TellTraced(actors.Trace{}, m) }

// TellTraced is like Tell, and makes the handling of m part of the trace t.
func (a Address[T]) TellTraced(t actors.Trace, m T) error {
	if a.box.fromAbandonedChild() {
		return actors.ErrFenced
	}
	return a.box.tell(&arrival{kind: ofInbox, name: a.name, value: m, trace: t}, reflect.TypeFor[T]())
}

func (b *inbox) tell(a *arrival, t reflect.Type) error {
	if b == nil {
		return actors.ErrUnknown
	}
	if b.muted.matchesCaller() {
		return nil
	}
	b.relay.date(a)
	b.encode(a, t)
	return b.put(a)
}

// muteInboxes drops the messages that a goroutine sends to the strategy's inboxes, or none for the ID 0.
func (x *async) muteInboxes(id uintptr) {
	if x.box != nil {
		x.box.muted.id.Store(id)
	}
}

// replayArrivals handles the arrivals of a recorded event, except those that the replayed code
// does not expect. Their recorded decisions then count as differences.
func (x *async) replayArrivals(recorded []recordedArrival) error {
	for _, a := range recorded {
		_, expected := x.receivers[receiverKey{a.kind, a.name}]
		if call := x.pending[a.id]; a.kind == ofCall {
			expected = call != nil && call.name == a.name
		}
		if !expected {
			continue
		}
		was := x.run.EnterSource(run.SourceLive.OrPast(a.past))
		err := x.onArrival(a.arrival)
		x.run.EnterSource(was)
		if err != nil {
			return err
		}
	}
	return nil
}

// linkOrder links an order to the trace of the arrival that caused it, if any.
func (x *async) linkOrder(cause risk.Cause) {
	if a, h := x.current, x.cfg.Calls; a != nil && h != nil && h.Ordered != nil && a.trace.Sampled() {
		h.Ordered(calls.Trace(a.trace), cause)
	}
}
