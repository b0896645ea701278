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
	"github.com/failshut/failshut/strategy/internal/codec"
)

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
	data  []byte
	trace actors.Trace
	// extra belongs to the producer and its receiver. It is nil in a replay.
	extra any
	// dropped, if not nil, is called on any goroutine if the run ends while the arrival is queued.
	dropped func()
}

// receiver handles the messages of one inbox or topic.
type receiver struct {
	decode func(a *arrival) error // sets a.value from a.data
	handle func(c *Context, a *arrival) error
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

	childHandlers sync.Map // goroutine ID to the *childRun whose handler it is running

	mu        sync.Mutex
	queue     []*arrival // oldest first
	queued    [ofOutside + 1]int
	announced bool // a gotArrivals message is on its way
	closed    bool
}

// arrivalState is the part of the shell that handles arrivals. Only the strategy's actor uses it.
type arrivalState struct {
	box       *inbox // nil until first used
	recorded  bool   // producers must set arrival.data; set before OnStart
	receivers map[receiverKey]receiver
	due       int      // announced arrivals that have not been handled yet
	turnBegan int64    // when they were announced, on the monotonic clock
	messages  uint64   // number of messages handled
	current   *arrival // the one being handled
	commits   []func() // see onCommit

	latest receiverKey // of the last arrival that was handled, for errors
}

// inbox returns the run's queue, which may then be given to other goroutines.
func (s *shell) inbox() *inbox {
	if s.arrivals.box == nil {
		b := &inbox{to: s.self.Self(), run: s.self.Context(), recorded: s.arrivals.recorded}
		if !s.self.System().Deterministic() {
			context.AfterFunc(b.run, b.close) // a hung strategy never reaches Stopping
		}
		s.arrivals.box = b
	}
	return s.arrivals.box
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
	left := b.queue
	b.queue, b.closed = nil, true
	b.mu.Unlock()
	for _, a := range left {
		if a.dropped != nil {
			a.dropped()
		}
	}
}

// onArrivals handles the arrivals that are queued now, for up to arrivalsTurn. The others wait
// behind the market data, so that neither can starve the other.
func (s *shell) onArrivals() error {
	if s.replaying {
		return s.replayArrivals()
	}
	s.arrivals.due, s.arrivals.turnBegan = s.inbox().count(), s.self.System().Mono()
	return s.takeArrival()
}

// onNextArrival continues the turn of onArrivals. The time is not recorded, because a replay
// follows the recorded order of events.
func (s *shell) onNextArrival() error {
	if s.arrivals.due > 0 && s.self.System().Mono()-s.arrivals.turnBegan > arrivalsTurn {
		s.arrivals.due = 0
		s.inbox().announceAgain()
	}
	return s.takeArrival()
}

// takeArrival handles one arrival. Each has a message of its own, so that order events, timers and
// gate changes are handled in between and the watchdog sees progress.
func (s *shell) takeArrival() error {
	if s.arrivals.due == 0 {
		return nil
	}
	if s.arrivals.due--; s.arrivals.due > 0 {
		_ = s.self.Self().Tell(Message{kind: gotNextArrival}) // fails only if the strategy is stopping
	}
	a := s.inbox().take()
	if a == nil || a.kind == ofCall && s.holdResult(a) {
		return nil
	}
	if a.kind == ofOutside {
		return s.onDelivery(a)
	}
	return s.onArrival(a)
}

// onArrival runs the handler of a. Every result and message passes through it.
func (s *shell) onArrival(a *arrival) error {
	if s.recorder != nil {
		s.recorder.arrival(a)
	}
	s.arrivals.current, s.arrivals.latest = a, receiverKey{a.kind, a.name}
	defer func() { s.arrivals.current = nil }()
	if a.kind == ofCall {
		return s.onResult(a)
	}
	r, ok := s.arrivals.receivers[receiverKey{a.kind, a.name}]
	if !ok {
		return fmt.Errorf("the strategy has no handler for the messages of %q", a.name)
	}
	if a.value == nil && (a.data != nil || a.kind == ofOutside) {
		if err := r.decode(a); err != nil {
			return fmt.Errorf("decode the message for %q: %w", a.name, err)
		}
	}
	// A message is never redelivered, so its key only has to be unique.
	s.arrivals.messages++
	key := strconv.FormatUint(uint64(s.self.Epoch()), 10) + " " + strconv.FormatUint(s.arrivals.messages, 10)
	return s.handle(momentRoot(s.cfg.Incarnation, ofMessage, key, s.instant), func(c *Context) error { return r.handle(c, a) })
}

// subjectOf names an event of the given kind in the error of its handler.
func (s *shell) subjectOf(kind messageKind) string {
	switch a := s.arrivals.latest; {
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
func (s *shell) addReceiver(api string, kind arrivalKind, name string, r receiver) bool {
	key := receiverKey{kind, name}
	switch _, taken := s.arrivals.receivers[key]; {
	case !s.starting:
		s.fail("%s called outside OnStart", api)
	case !validName(name):
		s.fail("%s: invalid name %.200q: want 1 to %d printable ASCII characters without spaces", api, name, maxTopicLength)
	case taken:
		s.fail("%s: %q already has a handler", api, name)
	case len(s.arrivals.receivers) == maxReceivers:
		s.fail("%s: more than %d handlers", api, maxReceivers)
	default:
		if s.arrivals.receivers == nil {
			s.arrivals.receivers = map[receiverKey]receiver{}
		}
		s.arrivals.receivers[key] = r
		return true
	}
	return false
}

func validName(name string) bool { return Signal{Topic: name}.Validate() == nil }

// onCommit runs f after the current handler's orders have been submitted. It never runs if the
// handler fails, or in OnStop.
func (s *shell) onCommit(f func()) { s.arrivals.commits = append(s.arrivals.commits, f) }

func (s *shell) commit() {
	commits := s.arrivals.commits
	s.arrivals.commits = nil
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
// message that crashes it is not delivered again.
//
// The strategy exits with an error if Inbox is called outside OnStart, or if name is taken or is
// not 1 to 128 printable ASCII characters other than space.
func Inbox[T any](c *Context, name string, handle func(c *Context, m T) error) Address[T] {
	return Address[T]{name: name, box: c.openInbox(name, reflect.TypeFor[T](), func(c *Context, a *arrival) error {
		m, _ := a.value.(T) // nil if T is an interface
		return handle(c, m)
	})}
}

func (c *Context) openInbox(name string, t reflect.Type, handle func(*Context, *arrival) error) *inbox {
	r := receiver{decode: func(a *arrival) error { return a.decodeAs(t) }, handle: handle}
	if !c.valid() || !c.s.addReceiver("Inbox", ofInbox, name, r) || c.s.replaying {
		return nil
	}
	return c.s.inbox()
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
	b.encode(a, t)
	return b.put(a)
}
