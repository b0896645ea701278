package strategy

import (
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// tape is the recorder or the replayer of a run. The shell codes each value that it reads from
// outside: the recorder's coder stores the value, and the replayer's overwrites it.
type tape interface {
	// state and answer begin a read, which end completes. They return nil, and end is not called,
	// if there is nothing to code.
	state(k stateKey) *coder
	answer(k answerKey) *coder
	end()
	// decision begins a decision. decided completes it with the error of submitting it, and returns
	// the error that the shell sees.
	decision(kind byte) *coder
	decided(err error) error
	// schedule notes a message of the shell to itself. The key is nil if it is not a timer.
	schedule(key any, d time.Duration, m Message)
	cancel(key any)
}

// stateKey names a value that outlasts an event, so that a replay can fall back on the last one.
type stateKey struct {
	of         byte
	instrument market.Instrument
}

// answerKey names a value that belongs to one call. The answers of a key are used in order.
type answerKey struct {
	of         byte
	instrument market.Instrument
	name       string
}

// The kinds of reads and decisions. Recordings store these values.
const (
	readQuote        = 'q'
	readGate         = 'g'
	readCapital      = 'c'
	readSizeLimit    = 'l'
	readMinValue     = 'v'
	readThrottles    = 't'
	readIntervention = 'k'
	readStopPasses   = 'p'
	readExitTerms    = 'x'

	answerClock    = 'C'
	answerCallTime = 'T'
	answerBook     = 'B'
	answerDelay    = 'D'
	answerFee      = 'F'
	answerSnapshot = 'M'
	answerActions  = 'A'
	answerQueued   = 'Q'
	answerSignal   = 'S'
	answerBackfill = 'H'
	answerOverdue  = 'O'
	answerSeries   = 'R'
	answerError    = 'E'

	decidePlace     = 'P'
	decideCancel    = 'C'
	decideCancelAll = 'A'
	decideExits     = 'E'
	decideOther     = 'O'
)

func (c *coder) stateKey(k *stateKey) {
	number(c, &k.of)
	c.instrument(&k.instrument)
}

func (c *coder) answerKey(k *answerKey) {
	number(c, &k.of)
	c.instrument(&k.instrument)
	text(c, &k.name)
}

type actorContext = actors.Context[Message]

// host is the actor that the shell runs in. A replay has none, so only the methods declared here
// work in it.
type host struct {
	*actorContext
	tape  tape
	epoch actors.Epoch // of the recorded run, in a replay
}

// After is actors.Context.After.
func (h *host) After(key any, d time.Duration, m Message) {
	if h.tape != nil {
		h.tape.schedule(key, d, m)
	}
	if h.actorContext != nil {
		h.actorContext.After(key, d, m)
	}
}

// Cancel is actors.Context.Cancel.
func (h *host) Cancel(key any) {
	if h.actorContext == nil {
		h.tape.cancel(key)
	} else {
		h.actorContext.Cancel(key)
	}
}

// Epoch is actors.Context.Epoch.
func (h *host) Epoch() actors.Epoch {
	if h.actorContext == nil {
		return h.epoch
	}
	return h.actorContext.Epoch()
}

// tellSelf queues m in the strategy's own mailbox.
func (s *runState) tellSelf(m Message) (err error) {
	if !s.replaying {
		err = s.self.Self().Tell(m)
	}
	if err = s.observed("tell", err); err == nil && s.tape != nil {
		s.tape.schedule(nil, 0, m)
	}
	return err
}

// observed returns err, the result of a call out of the shell, or in a replay the recorded one.
func (s *runState) observed(name string, err error) error {
	if s.tape == nil {
		return err
	}
	if c := s.tape.answer(answerKey{of: answerError, name: name}); c != nil {
		c.error(&err)
		s.tape.end()
	}
	return err
}

// observedSnapshot is observed for the result of loadSnapshot.
func (s *shell) observedSnapshot(snapshot []byte, known bool) ([]byte, bool) {
	if s.tape == nil {
		return snapshot, known
	}
	if c := s.tape.answer(answerKey{of: answerSnapshot}); c != nil {
		c.bytes(&snapshot)
		c.Bool(&known)
		s.tape.end()
	}
	if !s.usesSnapshots() { // only the recorded code did
		snapshot = nil
	}
	return snapshot, known
}

// noteDecision records or compares a decision that is not a request to the order manager, such as a
// call or an answer. data must be the same whenever the decision is.
func (s *runState) noteDecision(kind, name string, data []byte) {
	if s.tape != nil {
		noteOther(s.tape, kind, name, string(data))
	}
}

func noteOther(t tape, kind, name, data string) {
	t.decision(decideOther).other(&kind, &name, &data)
	_ = t.decided(nil)
}

func (c *coder) other(kind, name, data *string) {
	text(c, kind)
	text(c, name)
	text(c, data)
}

// bookRead is what one read took from a sharedBook.
type bookRead struct {
	state   feeds.State // the rest is set only if it is Live
	view    feeds.BookView
	version uint64
	whole   bool // changes apply to an empty book
	changes []change
}

func (c *coder) bookRead(b *bookRead) {
	if number(c, &b.state); b.state != feeds.Live {
		return
	}
	c.bookView(&b.view)
	number(c, &b.version)
	c.Bool(&b.whole)
	var last market.Price
	for n := range c.Len(len(b.changes)) {
		if c.Reading {
			b.changes = append(b.changes, change{})
		}
		x := &b.changes[n]
		number(c, &x.side)
		relative(c, &x.price, last)
		number(c, &x.qty)
		last = x.price
	}
}

// readBook is r.read for the book of i, through the tape if there is one.
func (s *shell) readBook(i market.Instrument, r *bookReader) (feeds.BookView, error) {
	shared := s.cfg.Books.shared(i)
	if s.tape == nil {
		return r.read(shared)
	}
	key := answerKey{of: answerBook, instrument: i}
	if s.replaying {
		if c := s.tape.answer(key); c != nil {
			shared.restore(c)
			s.tape.end()
		}
		return r.read(shared)
	}
	v, err := r.read(shared)
	if c := s.tape.answer(key); c != nil {
		b := bookRead{state: r.state, view: r.view, version: r.version, whole: r.whole || r.copied, changes: r.applied}
		if r.copied && err == nil {
			b.changes = levelsOf(r.lender.Book())
		}
		c.bookRead(&b)
		s.tape.end()
	}
	return v, err
}

// levelsOf returns the changes that build b, worst level first.
func levelsOf(b *feeds.Book) (all []change) {
	for _, side := range [...]market.Side{market.Buy, market.Sell} {
		for n := b.Len(side) - 1; n >= 0; n-- {
			l := b.Level(side, n)
			all = append(all, change{side, l.Price, l.Qty})
		}
	}
	return all
}

// restore applies a recorded read to s, in place of the feed.
func (s *sharedBook) restore(c *coder) {
	var b bookRead
	if c.bookRead(&b); c.Err != nil {
		return
	}
	s.state = b.state
	if b.state != feeds.Live {
		return
	}
	s.view, s.version = b.view, b.version
	if b.whole {
		s.book.Clear()
	}
	for _, x := range b.changes {
		s.book.Set(x.side, x.price, x.qty)
	}
	if b.whole || s.reader == nil || len(s.changes)+len(b.changes) > maxChanges {
		s.changes, s.reader = s.changes[:0], nil // forces a full copy on the next read
	} else {
		s.changes = append(s.changes, b.changes...)
	}
}
