package strategy

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/replay"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy/internal/async"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/run"
)

// warmupPerFrame is the number of events of Config.Warmup in one frame.
const warmupPerFrame = 1024

// recorder is the tape of a live run. It appends each frame at once or through its queue, so that
// an event whose handler never returns is recorded as far as it got.
type recorder struct {
	s       *shell
	queue   recordQueue
	w       replay.Writer
	has     connections
	stopped bool // the writer has refused a frame

	frame   coding.Coder
	value   coding.Coder // the value of the current state read
	clock   eventClock
	event   uint64 // counts the events
	states  map[stateKey]*lastState
	key     stateKey // of the current read
	reading bool     // the current read is of a state
	timer   Message  // the message being coded; a local one would escape
}

// lastState is the last recorded value of a stateKey.
type lastState struct {
	value []byte
	event uint64 // in which it was last read
	reads int    // in that event
}

// eventClock codes the times of an event as differences from those of the previous one.
type eventClock struct{ instant, offset int64 }

func (k *eventClock) code(c *coding.Coder, wall, instant *int64) {
	coding.Relative(c, instant, k.instant)
	offset := *wall - *instant
	coding.Relative(c, &offset, k.offset)
	k.instant, k.offset, *wall = *instant, offset, *instant+offset
}

// startRecording writes the run's configuration and connects the recorder.
func (s *shell) startRecording(now time.Time) {
	r := &recorder{s: s, w: s.cfg.Recorder, has: connectionsOf(&s.cfg), states: map[stateKey]*lastState{}}
	h := runHeader{cfg: s.cfg, why: s.why, epoch: uint64(s.run.Epoch), started: now, has: r.has, needs: s.on.needs()}
	version := recordingVersion
	coding.Number(r.frame.BeginFrame(frameConfig), &version)
	codeHeader(&r.frame, &h)
	r.append()
	r.value.Instruments, r.value.Indexes = r.frame.Instruments, r.frame.Indexes
	for events := range slices.Chunk(s.cfg.Warmup, warmupPerFrame) {
		coding.Sequence(r.frame.BeginFrame(frameWarmup), &events, codePastEvent)
		r.append()
	}
	s.recorder = r
	s.tap(r, &r.has)
	r.w.BeforeFlush(r.drain)
}

func (r *recorder) append() { r.stopped = r.stopped || !r.w.Append(r.frame.Buf) }

// begin starts the frame of an event.
func (r *recorder) begin(frame byte, wall, instant int64) *coding.Coder {
	r.event++
	r.clock.code(r.frame.BeginFrame(frame), &wall, &instant)
	return &r.frame
}

func (r *recorder) writeMessage(wall, instant int64, m *Message) {
	c := r.begin(frameMessage, wall, instant)
	if at := codeMessage(c, m); m.kind == gotQuote { // World.Quote usually returns the same
		last := r.last(stateKey{readQuote, m.quote.Instrument})
		last.value = append(append(last.value[:0], c.Buf[at:]...), 1)
	}
	r.append()
}

// receive records the handling of m. It removes the monotonic reading from the times that the
// strategy sees, because a replay cannot restore it, and differences of them would not repeat.
func (r *recorder) receive(m *Message) (err error) {
	s := r.s
	s.run.Now = s.run.Now.Round(0)
	if m.kind == gotGate {
		g := m.payload.(Gate)
		g.Since = g.Since.Round(0)
		m.payload = g
	}
	if m.kind == gotRestored && s.run.Startup.Attached() { // a repeated reply is ignored, and may be large
		m.payload = State{}
	}
	if m.payload == nil { // so the copy shares nothing with the shell
		r.queueMessage(m)
	} else if r.catchUp(); !r.stopped {
		r.writeMessage(s.run.Now.UnixNano(), s.run.Instant, m)
	}
	returned := false
	defer func() {
		if !returned {
			r.panicked(recover())
		}
	}()
	err = r.s.receive(m)
	returned = true
	if err == nil && (m.kind == gotRestored || m.kind == gotGate) {
		r.survey(m.kind == gotRestored)
	}
	return r.finish(err)
}

// survey records values that the strategy may never read, as a basis for other code that does.
func (r *recorder) survey(all bool) {
	cfg := &r.s.cfg
	if r.has.capital {
		_, _ = cfg.Funds.Capital()
	}
	if !all {
		return
	}
	for _, i := range r.s.run.Instruments {
		cfg.World.Quote(i)
		if r.has.sizeLimit {
			cfg.OrderSizeLimit(i)
		}
		if r.has.minValue {
			cfg.MinOrderValue(i)
		}
		if r.has.exitTerms {
			cfg.ExitTerms(i)
		}
	}
}

// stop records the end of the run.
func (r *recorder) stop(why actors.Reason) error {
	defer r.w.Close()
	defer r.catchUp()
	r.catchUp()
	r.s.run.Now = r.s.run.Now.Round(0)
	coding.Text(r.begin(frameStop, r.s.run.Now.UnixNano(), r.s.run.Instant), &why)
	r.append()
	returned := false
	defer func() {
		if !returned {
			r.panicked(recover())
		}
	}()
	err := r.s.stop(why)
	returned = true
	return r.finish(err)
}

func (r *recorder) finish(err error) error {
	if err != nil {
		r.fail("error: " + err.Error())
		return err
	}
	r.queueDone()
	return nil
}

// panicked records a panic and continues it. The stack still includes its origin.
func (r *recorder) panicked(p any) {
	if r.fail(panicText(p)); p != nil {
		panic(p)
	}
}

func panicText(p any) string {
	if p == nil {
		return "runtime.Goexit"
	}
	return fmt.Sprint("panic: ", p)
}

func (r *recorder) fail(why string) {
	r.catchUp()
	coding.Text(r.frame.BeginFrame(frameFailed), &why)
	r.append()
}

func (r *recorder) arrival(a *async.Arrival) {
	r.catchUp()
	async.CodeArrival(r.frame.BeginFrame(frameArrival), &async.RecordedArrival{Arrival: a, Past: r.s.run.Source != run.SourceLive})
	r.append()
}

func (r *recorder) last(k stateKey) *lastState {
	last := r.states[k]
	if last == nil {
		last = &lastState{}
		r.states[k] = last
	}
	return last
}

func (r *recorder) state(k stateKey) *coding.Coder {
	if r.catchUp(); r.stopped {
		return nil
	}
	return r.beginState(k)
}

func (r *recorder) beginState(k stateKey) *coding.Coder {
	r.key, r.reading, r.value.Buf = k, true, r.value.Buf[:0]
	return &r.value
}

func (r *recorder) answer(k answerKey) *coding.Coder {
	if r.catchUp(); r.stopped {
		return nil
	}
	r.reading = false
	codeAnswerKey(r.frame.BeginFrame(frameAnswer), &k)
	return &r.frame
}

// end records a state at its first read in an event and whenever it changes, with the number of
// reads that preceded. The value is left out if it is the last one.
func (r *recorder) end() {
	if !r.reading {
		r.append()
		return
	}
	last := r.last(r.key)
	if last.event != r.event {
		last.event, last.reads = r.event, 0
	}
	if changed := !bytes.Equal(last.value, r.value.Buf); changed || last.reads == 0 {
		c := r.frame.BeginFrame(frameState)
		codeStateKey(c, &r.key)
		if coding.Number(c, &last.reads); changed {
			c.Buf, last.value = append(c.Buf, r.value.Buf...), append(last.value[:0], r.value.Buf...)
		}
		r.append()
	}
	last.reads++
}

func (r *recorder) decision(kind byte) *coding.Coder {
	r.catchUp()
	return r.beginDecision(kind)
}

func (r *recorder) beginDecision(kind byte) *coding.Coder {
	c := r.frame.BeginFrame(frameDecision)
	c.Buf = append(c.Buf, 0, kind) // 0 stands for no error
	return c
}

// decided puts err before the decision, so that the rest of the frame can be compared as bytes.
func (r *recorder) decided(err error) error {
	if err != nil {
		body := slices.Clone(r.frame.Buf[2:])
		r.frame.BeginFrame(frameDecision).Error(&err)
		r.frame.Buf = append(r.frame.Buf, body...)
	}
	r.append()
	return err
}

func (r *recorder) schedule(_ any, d time.Duration, m Message) {
	if simulated(m.kind) {
		r.catchUp()
		r.timer = m
		codeScheduled(r.frame.BeginFrame(frameTimer), d, &r.timer)
		r.append()
	}
}

func (*recorder) cancel(any) {}

// simulated reports whether a replay delivers a message of this kind that the shell has scheduled
// but the recorded shell has not.
func simulated(k messageKind) bool {
	return tagOf[k] != 0 && k != gotAttach && k != gotResend && k != gotSnapshot && k != gotNextSignal
}

// codeScheduled writes what identifies a scheduled message. A tick has its due time instead of d.
func codeScheduled(c *coding.Coder, d time.Duration, m *Message) {
	if codeMessage(c, m); m.kind != gotTimer {
		coding.Number(c, &d)
	}
}

// recordQueue holds plain copies of what lies between a tick and its order: market data, reads of
// quotes and trading modes, and the order. Encoding them takes microseconds with cold caches, and
// the order manager may be waiting for the same thread. They are encoded before any other frame, at
// the end of an event without an order, or when the writer flushes, which also covers a handler
// that never returns.
type recordQueue struct {
	// used is set if items have been queued since recorder.catchUp. The rest of the recorder then
	// belongs to the holder of mu. Only the strategy's actor accesses used and ordered.
	used    bool
	ordered bool // the current event has queued an order

	mu    sync.Mutex
	n     int
	items [12]queuedItem
}

// queuedItem is a frame that has not been encoded. Only the fields of its kind are set.
type queuedItem struct {
	kind          byte // frameMessage, readQuote, readGate, decidePlace or frameDone
	found         bool // the quote
	instrument    market.Instrument
	wall, instant int64
	message       Message // its quote also holds that of a read
	intent        risk.Intent
	gate          Gate
}

// enqueue returns the next item. The caller fills it in, and then unlocks r.queue.mu.
func (r *recorder) enqueue(kind byte) *queuedItem {
	q := &r.queue
	q.used = true
	if q.mu.Lock(); q.n == len(q.items) {
		r.encodeQueue()
	}
	x := &q.items[q.n]
	q.n++
	x.kind = kind
	return x
}

func (r *recorder) queueMessage(m *Message) {
	x := r.enqueue(frameMessage)
	x.wall, x.instant, x.message = r.s.run.Now.UnixNano(), r.s.run.Instant, *m
	r.queue.mu.Unlock()
}

func (r *recorder) queueQuote(i market.Instrument, q *feeds.Quote, found bool) {
	x := r.enqueue(readQuote)
	x.instrument, x.message.quote, x.found = i, *q, found
	r.queue.mu.Unlock()
}

func (r *recorder) queueGate(i market.Instrument, g *Gate) {
	x := r.enqueue(readGate)
	x.instrument, x.gate = i, *g
	r.queue.mu.Unlock()
}

func (r *recorder) queueOrder(in *risk.Intent) {
	r.enqueue(decidePlace).intent = *in
	r.queue.ordered = true
	r.queue.mu.Unlock()
}

// queueDone ends an event that has succeeded.
func (r *recorder) queueDone() {
	q := &r.queue
	if r.enqueue(frameDone); !q.ordered {
		r.encodeQueue()
		q.used = false
	}
	q.ordered = false
	q.mu.Unlock()
}

// catchUp must precede any use of the recorder's coders on the strategy's actor.
func (r *recorder) catchUp() {
	if r.queue.used {
		r.queue.used = false
		r.drain()
	}
}

// drain encodes the queued items. It is safe for concurrent use.
func (r *recorder) drain() {
	r.queue.mu.Lock()
	defer r.queue.mu.Unlock()
	r.encodeQueue()
}

// encodeQueue is drain for a caller that holds the lock.
func (r *recorder) encodeQueue() {
	q := &r.queue
	for n := 0; n < q.n && !r.stopped; n++ {
		switch x := &q.items[n]; x.kind {
		case frameMessage:
			r.writeMessage(x.wall, x.instant, &x.message)
		case readQuote:
			c := r.beginState(stateKey{readQuote, x.instrument})
			codeQuote(c, &x.message.quote)
			c.Bool(&x.found)
			r.end()
		case readGate:
			codeGate(r.beginState(stateKey{readGate, x.instrument}), &x.gate)
			r.end()
		case decidePlace:
			r.beginDecision(decidePlace).Intent(&x.intent)
			r.append()
		case frameDone:
			r.frame.BeginFrame(frameDone)
			r.append()
		}
	}
	q.n = 0
}
