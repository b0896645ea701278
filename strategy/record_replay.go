package strategy

import (
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/fnv"
	"io"
	"log/slog"
	"regexp"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/replay"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/strategy/internal/codec"
	"github.com/failshut/failshut/strategy/internal/coding"
	"github.com/failshut/failshut/strategy/internal/request"
	"github.com/failshut/failshut/strategy/internal/timers"
)

func init() { replay.Register(runReplay) }

// replayer is the tape of a replay. It runs a shell without an actor.
type replayer struct {
	s       *shell
	options replay.Options
	result  replay.Result
	event   *recordedEvent // being handled
	dead    bool           // the replayed strategy has failed, so only a stop can follow
	stopped bool           // and it has been stopped

	in, out coding.Coder
	reads   replayedReads
	timers  replayedTimers

	decisions []string // of the current event
	digest    hash.Hash64
	recent    []*recordedEvent // until the first difference
	orders    map[Decision]string
}

// runReplay implements replay.Run.
func runReplay(src replay.Source, o replay.Options) (replay.Result, error) {
	events := &eventReader{src: src}
	h, err := events.header()
	if err != nil {
		return replay.Result{}, fmt.Errorf("read the recording: %w", err)
	}
	p, err := newReplayer(&h, o)
	if err != nil {
		return replay.Result{}, err
	}
	p.in, p.out = coding.Coder{Instruments: events.coder.Instruments, Indexes: events.coder.Indexes}, coding.Coder{Indexes: events.coder.Indexes}
	v := events.coder.Version
	p.in.Version = v
	p.out.Version = v
	p.s.run.Version = v
	for p.result.Stopped == nil {
		e, err := events.next()
		if err == nil && e.failure == panicText(nil) { // it would end the caller's goroutine
			err = errors.New("the strategy called runtime.Goexit")
		}
		if err != nil {
			p.finish(e, err)
			break
		}
		p.runOwnEvents(e)
		p.run(e)
	}
	p.result.Digest = p.digest.Sum64()
	return p.result, nil
}

func newReplayer(h *runHeader, o replay.Options) (*replayer, error) {
	cfg := h.cfg
	var recorded []replay.Param
	for _, x := range cfg.Params {
		recorded = append(recorded, replay.Param{Name: x.Name, Text: x.Text, From: string(x.From)})
	}
	user, params, err := o.Fresh(recorded)
	if err != nil {
		return nil, fmt.Errorf("create the strategy: %w", err)
	}
	if params != nil {
		cfg.Params = nil
		for _, x := range params {
			cfg.Params = append(cfg.Params, Param{Name: x.Name, Text: x.Text, From: Origin(x.From)})
		}
	}
	setIf(h.has.books, &cfg.Books, NewBooks(cfg.Contracts))
	setIf(h.has.meters, &cfg.Meters, &Meters{})
	setIf[Memory](h.has.memory, &cfg.Memory, noMemory{})
	setIf[commit.Log](h.has.commits, &cfg.Commits, noMemory{})
	setIf(h.has.show, &cfg.Show, func() error { return nil })
	s := NewShell(cfg, user, h.why, func(string) error { return nil }).(*shell)
	p := &replayer{s: s, options: o, digest: fnv.New64a(), orders: map[Decision]string{}}
	s.run.Replaying = true
	s.run.Epoch = actors.Epoch(h.epoch)
	s.run.Log = slog.New(slog.DiscardHandler)
	if o.Log != nil {
		s.run.Log = slog.New(replayLog{o.Log.Handler(), p})
	}
	p.result.From, p.result.To, p.result.Notes = h.started, h.started, unrecordedNeeds(NeedsOf(user), h.needs)
	s.tap(p, &h.has)
	return p, nil
}

// noMemory is the Memory and the commit.Log of a replay, in which the recording supplies the state.
type noMemory struct{}

func (noMemory) Recall() ([]byte, bool) { return nil, true }
func (noMemory) Refuse(string)          {}
func (noMemory) Keep([]byte)            {}
func (noMemory) Close()                 {}

func (noMemory) Commit([]commit.Entry, func(error)) {}
func (noMemory) Send()                              {}
func (noMemory) HoldCancel()                        {}
func (noMemory) Put([]commit.Entry)                 {}
func (noMemory) Suspend(string, bool)               {}

func unrecordedNeeds(now, then Needs) (notes []string) {
	for _, x := range []struct {
		data      string
		now, then bool
	}{
		{"quotes", now.Quotes, then.Quotes},
		{"order books", now.Depths, then.Depths},
		{"trades", now.Trades, then.Trades},
		{"bars", now.Bars, then.Bars},
		{"trading statuses", now.Statuses, then.Statuses},
	} {
		if x.now && !x.then {
			notes = append(notes, "the strategy handles "+x.data+", which the recorded one did not, so the recording may lack them")
		}
	}
	return notes
}

// finish handles the end of the frames. e is the event that they end in, if any.
func (p *replayer) finish(e *recordedEvent, err error) {
	if !errors.Is(err, io.EOF) {
		p.result.Stopped = err
	}
	if e == nil {
		return
	}
	p.result.Unfinished = new(p.describe(e))
	if p.options.Repanic && !p.dead {
		p.begin(e)
		p.handle(e)
	}
}

func (p *replayer) begin(e *recordedEvent) {
	p.event, p.decisions = e, p.decisions[:0]
	p.s.beginRecordedMessage(e.now, e.instant)
	p.beginReads(e)
}

// run handles e and compares the outcome.
func (p *replayer) run(e *recordedEvent) {
	p.begin(e)
	var failure string
	if !p.dead || e.stop && !p.stopped {
		failure = p.handle(e)
	}
	if p.endReads(e); p.result.Stopped != nil {
		return
	}
	p.dead = p.dead || failure != "" || e.stop
	p.stopped = p.stopped || e.stop || p.dead && e.failure == ""
	p.compare(e, failure)
	if e.own {
		return
	}
	r := &p.result
	r.Events, r.To = r.Events+1, e.now
	if e.stop {
		r.Ended = cmp.Or(r.Ended, string(e.reason)) // a failure is the more exact reason
	}
	if e.failure != "" && r.Ended != "" {
		r.Ended += "; "
	}
	r.Ended += e.failure
}

// handle passes e to the shell and returns its error or panic, in the words of the recorder.
func (p *replayer) handle(e *recordedEvent) (failure string) {
	if !p.options.Repanic {
		defer func() {
			if v := recover(); v != nil {
				if failure = panicText(v); p.result.Panic == nil {
					p.result.Panic = &replay.Panic{Value: fmt.Sprint(v), Stack: string(debug.Stack()), Recorded: sameFailure(failure, e.failure)}
				}
			}
		}()
	}
	var err error
	switch {
	case e.stop:
		err = p.s.stop(e.reason)
	case e.own || p.timers.expects(&e.message):
		err = p.s.receive(&e.message)
	}
	switch {
	case err == nil:
		return ""
	case errors.Is(err, codec.ErrUnrecordable) || errors.Is(err, codec.ErrType) || errors.Is(err, codec.ErrDamaged):
		p.result.Stopped = fmt.Errorf("event %d: %w", e.number, err)
	case p.result.Failed == "":
		p.result.Failed = err.Error()
	}
	return "error: " + err.Error()
}

// maxOwnEvents bounds the replay's own timers between two recorded events. After that many, the
// clock jumps to the next recorded event.
const maxOwnEvents = 1 << 16

// ownEventTime is the time that such a timer takes, so that one without a delay cannot stop the
// clock.
const ownEventTime = int64(10 * time.Microsecond)

// runOwnEvents delivers the messages that only the replayed shell has scheduled, up to the time of
// the recorded event next.
func (p *replayer) runOwnEvents(next *recordedEvent) {
	for n := 0; !p.dead && p.result.Stopped == nil; n++ {
		t, ok := p.timers.takeOwn(next.instant)
		if !ok {
			return
		}
		at := min(max(t.due, p.s.run.Instant+ownEventTime), next.instant)
		if n == maxOwnEvents {
			at = next.instant
		}
		p.run(&recordedEvent{
			number: next.number - 1, own: true, instant: at, now: next.now.Add(time.Duration(at - next.instant)), message: t.message,
		})
		if at == next.instant && n >= request.MaxPerCall {
			return
		}
	}
}

// replayedTimers holds the messages that the replayed shell has scheduled. If the recorded shell
// scheduled the same message in the same event, the recording says when it arrives. Otherwise it is
// the replay's own, and arrives when it is due.
type replayedTimers struct {
	byKey map[any]*replayedTimer
	own   timerQueue // may include timers that were replaced or cancelled
	count int
}

type replayedTimer struct {
	key     any
	message Message
	own     bool
	due     int64
	order   int
}

func (p *replayer) schedule(key any, d time.Duration, m Message) {
	if !simulated(m.kind) {
		return
	}
	if key == nil {
		key = m
	}
	ts := &p.timers
	ts.count++
	t := &replayedTimer{key: key, message: m, due: p.s.run.Instant + int64(max(d, 0)), order: ts.count}
	p.out.Buf = p.out.Buf[:0]
	codeScheduled(&p.out, d, &t.message)
	if id := string(p.out.Buf); p.event.timers[id] > 0 {
		p.event.timers[id]--
	} else {
		t.own = true
		heap.Push(&ts.own, t)
	}
	if ts.byKey == nil {
		ts.byKey = map[any]*replayedTimer{}
	}
	ts.byKey[key] = t
}

func (p *replayer) cancel(key any) { delete(p.timers.byKey, key) }

// expects reports whether the recorded message m is for the replayed shell. Only the strategy's own
// timers can fail to be: the shell's check what is due when they arrive.
func (ts *replayedTimers) expects(m *Message) bool {
	if m.kind != gotTimer {
		return true
	}
	key := timers.ActorKey(m.payload.(timers.Tick).Key)
	t := ts.byKey[key]
	if t == nil || t.own || t.message.payload != m.payload {
		return false
	}
	delete(ts.byKey, key)
	return true
}

// takeOwn removes the earliest of the replay's own timers, if it is due by until.
func (ts *replayedTimers) takeOwn(until int64) (*replayedTimer, bool) {
	for len(ts.own) > 0 && ts.own[0].due <= until {
		if t := heap.Pop(&ts.own).(*replayedTimer); ts.byKey[t.key] == t {
			delete(ts.byKey, t.key)
			return t, true
		}
	}
	return nil, false
}

// timerQueue implements heap.Interface.
type timerQueue []*replayedTimer

func (q timerQueue) Len() int      { return len(q) }
func (q timerQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *timerQueue) Push(t any)   { *q = append(*q, t.(*replayedTimer)) }

func (q timerQueue) Less(i, j int) bool {
	return q[i].due < q[j].due || q[i].due == q[j].due && q[i].order < q[j].order
}

func (q *timerQueue) Pop() any {
	last := len(*q) - 1
	t := (*q)[last]
	*q = (*q)[:last]
	return t
}

func (p *replayer) decision(kind byte) *coding.Coder {
	p.out.Buf = append(p.out.Buf[:0], kind)
	return &p.out
}

// decided returns the error of the same decision in the recorded event, if there is one.
func (p *replayer) decided(error) error {
	body, recorded := string(p.out.Buf), p.event.decisions
	n := len(p.decisions)
	p.decisions = append(p.decisions, body)
	if n >= len(recorded) || recorded[n].body != body {
		n = slices.IndexFunc(recorded, func(d recordedDecision) bool { return d.body == body })
	}
	if n < 0 {
		return nil
	}
	return recorded[n].err
}

// failureMark begins the text that stands for an error or a panic in a list of decisions.
const failureMark = "!"

var addresses = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`0x[0-9a-f]{6,}`) })

// withFailure appends a failure, without the memory addresses in its text.
func withFailure(decisions []string, failure string) []string {
	if failure == "" {
		return decisions
	}
	return append(decisions, failureMark+addresses().ReplaceAllString(failure, "0x…"))
}

func sameFailure(a, b string) bool { return slices.Equal(withFailure(nil, a), withFailure(nil, b)) }

// compare counts the decisions of e and their differences.
func (p *replayer) compare(e *recordedEvent, failure string) {
	r := &p.result
	r.Decisions, r.Recorded = r.Decisions+len(p.decisions), r.Recorded+len(e.decisions)
	var recorded []string
	for _, d := range e.decisions {
		recorded = append(recorded, d.body)
	}
	recorded, replayed := withFailure(recorded, e.failure), withFailure(p.decisions, failure)
	for _, body := range replayed {
		head := binary.AppendVarint(binary.AppendVarint(nil, int64(e.number)), int64(len(body)))
		_, _ = p.digest.Write(append(head, body...))
	}
	if !slices.Equal(recorded, replayed) {
		r.Differences += max(len(recorded), len(replayed)) - inCommon(recorded, replayed)
		if r.First == nil {
			r.First = p.difference(e, recorded, replayed)
		}
	}
	if r.First != nil {
		return
	}
	p.rememberOrders(recorded)
	if keep := p.options.Before; keep > 0 {
		p.recent = append(p.recent[max(0, len(p.recent)+1-keep):], e)
	}
}

// inCommon counts the decisions that a and b have in the same order.
func inCommon(a, b []string) (n int) {
	for _, x := range b {
		if at := slices.Index(a, x); at >= 0 {
			a, n = a[at+1:], n+1
		}
	}
	return n
}

// difference describes the first place at which two lists of decisions differ.
func (p *replayer) difference(e *recordedEvent, recorded, replayed []string) *replay.Difference {
	for len(recorded) > 0 && len(replayed) > 0 && recorded[0] == replayed[0] {
		recorded, replayed = recorded[1:], replayed[1:]
	}
	d := &replay.Difference{Event: p.describe(e)}
	texts := func(keys bool) {
		if len(recorded) > 0 {
			d.Recorded = p.decisionText(recorded[0], keys)
		}
		if len(replayed) > 0 {
			d.Replayed = p.decisionText(replayed[0], keys)
		}
	}
	if texts(false); d.Recorded == d.Replayed {
		texts(true)
	}
	for _, before := range p.recent {
		d.Before = append(d.Before, p.describe(before))
	}
	for _, g := range p.reads.guessed {
		d.Guessed = append(d.Guessed, g.String())
	}
	return d
}
