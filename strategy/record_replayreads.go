package strategy

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/replay"
	"github.com/failshut/failshut/strategy/internal/async"
	"github.com/failshut/failshut/strategy/internal/coding"
)

// recordedEvent is one event with everything that was recorded while it was handled.
type recordedEvent struct {
	number   int
	now      time.Time
	instant  int64
	message  Message
	stop     bool
	reason   actors.Reason // of a stop
	own      bool          // not recorded, but scheduled by the replayed shell
	complete bool
	failure  string

	states    []recordedState
	answers   map[answerKey][][]byte
	timers    map[string]int // counts by the result of coder.scheduled
	arrivals  []async.RecordedArrival
	signal    []byte // the last among answers, which are used up
	decisions []recordedDecision

	bars []feeds.Bar // the last that the replayed handlers received
}

// recordedState is the value of a key from a given read in an event on.
type recordedState struct {
	key   stateKey
	from  int
	value []byte // empty if it is unchanged
}

type recordedDecision struct {
	body string
	err  error
}

// eventReader groups the frames of a run into events.
type eventReader struct {
	src    replay.Source
	coder  coding.Coder
	clock  eventClock
	zone   *time.Location
	held   []byte // a frame that was read too early
	err    error  // of src
	number int
}

func (r *eventReader) frame() (kind byte, c *coding.Coder, err error) {
	b := r.held
	r.held = nil
	if b == nil && r.err == nil {
		b, r.err = r.src.Next()
		if r.err == nil && len(b) == 0 {
			r.err = fmt.Errorf("%w: it is empty", replay.ErrFrame)
		}
	}
	if r.err != nil {
		return 0, nil, r.err
	}
	return b[0], r.coder.BeginReading(b[1:]), nil
}

// header reads the frames that precede the events.
func (r *eventReader) header() (h runHeader, err error) {
	kind, c, err := r.frame()
	if errors.Is(err, io.EOF) {
		return h, errors.New("the recording is empty")
	} else if err != nil {
		return h, err
	}
	var v coding.Version
	switch coding.Number(c, &v); {
	case kind != frameConfig || v < 1:
		return h, fmt.Errorf("%w: the recording does not begin with a configuration", replay.ErrFrame)
	case v > recordingVersion:
		return h, fmt.Errorf("%w %d, want at most %d; use the release that wrote it", replay.ErrVersion, v, recordingVersion)
	}
	c.Version = v
	codeHeader(c, &h)
	r.zone = h.started.Location()
	for err = c.End(replay.ErrFrame); err == nil; err = c.End(replay.ErrFrame) {
		if kind, _, _ = r.frame(); kind != frameWarmup {
			r.held = append([]byte{kind}, c.Buf...)
			break
		}
		part := h.cfg.Warmup[len(h.cfg.Warmup):]
		coding.Sequence(c, &part, codePastEvent)
		h.cfg.Warmup = append(h.cfg.Warmup, part...)
	}
	return h, err
}

// next returns the next event. With an error, the event is nil or not complete.
func (r *eventReader) next() (*recordedEvent, error) {
	kind, c, err := r.frame()
	if err != nil {
		return nil, err
	}
	r.number++
	e := &recordedEvent{number: r.number, stop: kind == frameStop}
	var wall int64
	r.clock.code(c, &wall, &e.instant)
	e.now = time.Unix(0, wall).In(r.zone)
	switch kind {
	case frameMessage:
		if codeMessage(c, &e.message); e.message.kind == 0 {
			e.message.kind = gotArrivals // see messageTags
		}
	case frameStop:
		coding.Text(c, &e.reason)
	default:
		c.Failf("frame %q is outside an event", kind)
	}
	if err := c.End(replay.ErrFrame); err != nil {
		return nil, err
	}
	for !e.complete {
		if kind, c, err = r.frame(); err != nil {
			return e, err
		}
		e.add(kind, c)
		if err := c.End(replay.ErrFrame); err != nil {
			return nil, err
		}
	}
	return e, nil
}

// add decodes a frame within e.
func (e *recordedEvent) add(kind byte, c *coding.Coder) {
	switch kind {
	case frameState:
		var s recordedState
		codeStateKey(c, &s.key)
		coding.Number(c, &s.from)
		s.value = codeRest(c)
		e.states = append(e.states, s)
	case frameAnswer:
		var k answerKey
		if codeAnswerKey(c, &k); e.answers == nil {
			e.answers = map[answerKey][][]byte{}
		}
		value := codeRest(c)
		e.answers[k] = append(e.answers[k], value)
		if k.of == answerSignal {
			e.signal = value
		}
	case frameTimer:
		if e.timers == nil {
			e.timers = map[string]int{}
		}
		e.timers[string(codeRest(c))]++
	case frameArrival:
		a := async.RecordedArrival{Arrival: &async.Arrival{}}
		async.CodeArrival(c, &a)
		e.arrivals = append(e.arrivals, a)
	case frameDecision:
		var d recordedDecision
		c.Error(&d.err)
		d.body = string(codeRest(c))
		if d.body == "" {
			c.Failf("empty decision")
		}
		e.decisions = append(e.decisions, d)
	case frameFailed:
		coding.Text(c, &e.failure)
		e.complete = true
	case frameDone:
		e.complete = true
	default:
		c.Failf("frame %q is inside an event", kind)
	}
}

// codeRest returns a copy of the unread bytes.
func codeRest(c *coding.Coder) []byte {
	b := slices.Clone(c.Buf)
	c.Buf = nil
	return b
}

// maxGuesses is the number of guessed reads that a difference reports.
const maxGuesses = 8

// replayedReads answers the reads of the replayed shell by key, so that their order does not
// matter.
type replayedReads struct {
	states  map[stateKey]*knownState
	gates   map[stateKey]knownState // from gate changes; used only for guesses
	guessed []guess                 // the latest, one for each key
}

// knownState is the latest value of a stateKey.
type knownState struct {
	value []byte
	event int // the last in which the recorded shell read or received it

	current *recordedEvent  // in which the recorded shell read it
	changes []recordedState // in that event, and not reached yet
	reads   int             // by the replayed shell in that event
}

type guess struct {
	key        stateKey
	event      int
	recordedIn int // 0 if never
}

func (r *replayedReads) of(k stateKey) *knownState {
	s := r.states[k]
	if s == nil {
		if r.states == nil {
			r.states, r.gates = map[stateKey]*knownState{}, map[stateKey]knownState{}
		}
		s = &knownState{}
		r.states[k] = s
	}
	return s
}

// beginReads makes the values of e available.
func (p *replayer) beginReads(e *recordedEvent) {
	p.out.Buf = p.out.Buf[:0]
	switch m := &e.message; m.kind {
	case gotQuote:
		codeQuote(&p.out, &m.quote)
		s := p.reads.of(stateKey{readQuote, m.quote.Instrument})
		s.value, s.event = append(slices.Clone(p.out.Buf), 1), e.number
	case gotGate:
		g := m.payload.(Gate)
		key := stateKey{readGate, g.Instrument}
		p.reads.of(key)
		codeGate(&p.out, &g)
		p.reads.gates[key] = knownState{value: slices.Clone(p.out.Buf), event: e.number}
	case gotState:
		p.invalidateBooks(m)
	default:
	}
	for _, x := range e.states {
		s := p.reads.of(x.key)
		if s.current != e {
			s.current, s.event, s.changes, s.reads = e, e.number, nil, 0
		}
		s.changes = append(s.changes, x)
	}
}

// invalidateBooks keeps other code from reading a book that the recorded code had no reason to find
// unreadable. Each recorded read sets the state again.
func (p *replayer) invalidateBooks(m *Message) {
	state := m.payload.(feeds.StateChange).State
	if state == feeds.Live || p.s.cfg.Books == nil {
		return
	}
	for n, i := range p.s.run.Instruments {
		if m.place == 0 || int(m.place) == n+1 {
			p.s.cfg.Books.shared(i).state = state
		}
	}
}

// endReads applies the values of e that the replayed shell did not read, because later ones build
// on them.
func (p *replayer) endReads(e *recordedEvent) {
	for _, x := range e.states {
		if s := p.reads.of(x.key); len(s.changes) > 0 {
			s.advance(s.changes[len(s.changes)-1].from)
		}
	}
	for k, left := range e.answers { // books are independent, so the order does not matter
		if k.of != answerBook {
			continue
		}
		for _, b := range left {
			if shared := p.s.cfg.Books.shared(k.instrument); shared != nil {
				shared.restore(p.in.BeginReading(b))
				p.end()
			}
		}
	}
}

// advance applies the changes up to the given read.
func (s *knownState) advance(read int) {
	for ; len(s.changes) > 0 && s.changes[0].from <= read; s.changes = s.changes[1:] {
		if v := s.changes[0].value; len(v) > 0 {
			s.value = v
		}
	}
}

func (p *replayer) state(k stateKey) *coding.Coder {
	s := p.reads.of(k)
	if s.current == p.event {
		s.advance(s.reads)
		s.reads++
		return p.in.BeginReading(s.value)
	}
	best := *s
	if k.of == readGate {
		overall := stateKey{of: readGate}
		if best.value == nil {
			best = *p.reads.of(overall)
		}
		for _, told := range [...]knownState{p.reads.gates[overall], p.reads.gates[k]} {
			if told.event > best.event {
				best = told
			}
		}
	}
	if p.guess(k, best.event); best.value == nil {
		return nil
	}
	return p.in.BeginReading(best.value)
}

func (p *replayer) answer(k answerKey) *coding.Coder {
	left := p.event.answers[k]
	if len(left) == 0 {
		if k.of == answerBook || k.of == answerFee {
			p.guess(stateKey{k.of, k.instrument}, -1)
		}
		return nil
	}
	p.event.answers[k] = left[1:]
	return p.in.BeginReading(left[0])
}

func (p *replayer) end() {
	if err := p.in.End(replay.ErrFrame); err != nil && p.result.Stopped == nil {
		p.result.Stopped = fmt.Errorf("event %d: %w", p.event.number, err)
	}
}

func (p *replayer) guess(k stateKey, recordedIn int) {
	r := &p.reads
	p.result.Guesses++
	r.guessed = append(slices.DeleteFunc(r.guessed, func(g guess) bool { return g.key == k }), guess{k, p.event.number, recordedIn})
	if len(r.guessed) > maxGuesses {
		r.guessed = slices.Delete(r.guessed, 0, 1)
	}
}

func (g guess) String() string {
	what := map[byte]string{
		readQuote: "quote", readGate: "trading mode", readCapital: "capital", readSizeLimit: "order size limit",
		readMinValue: "minimum order value", readThrottles: "rate limits", readStopPasses: "permission for stops",
		readIntervention: "kill switches", answerBook: "order book", answerFee: "fee", readExitTerms: "terms for exits",
	}[g.key.of]
	if g.key.instrument.Valid() {
		what += " of " + g.key.instrument.String()
	}
	used := "used the last known value"
	if g.recordedIn == 0 {
		used = "never recorded, so it is unknown"
	} else if g.recordedIn > 0 {
		used = fmt.Sprint("used the value of event ", g.recordedIn)
	}
	return fmt.Sprintf("event %d: %s: %s", g.event, what, used)
}
