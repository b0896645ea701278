package actorstest

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/mailbox"
)

// Probe is an actor that records its messages for assertions. It is safe for concurrent use.
type Probe[M any] struct {
	sys *actors.System
	ref actors.Ref[M]
	mu  sync.Mutex
	got []M
	at  int // index of the first unread message
	new chan struct{}

	keep func(M) // keeps a request open for a later Reply
}

// ProbeOption configures a Probe.
type ProbeOption[M any] func(*Probe[M])

// Asked makes a probe keep requests open until the test calls Reply. The function argument extracts
// a message's ReplyTo. Without this option, requests fail with ErrNoReply.
func Asked[M, R any](where func(M) actors.ReplyTo[R]) ProbeOption[M] {
	return func(p *Probe[M]) { p.keep = func(m M) { where(m).Keep() } }
}

// NewProbe starts an actor that records its messages for assertions, and waits until it accepts
// messages. Its mailbox is a single queue of 8,192 messages.
func NewProbe[M any](t testing.TB, s *actors.System, name actors.Name, opts ...ProbeOption[M]) *Probe[M] {
	t.Helper()
	p := &Probe[M]{sys: s, new: make(chan struct{}, 1)}
	for _, o := range opts {
		o(p)
	}
	ref, err := actors.SpawnReady(context.WithoutCancel(t.Context()), s, actors.Spec[M]{
		Name: name, Class: "probe", Box: mailbox.One(8192, mailbox.Reject), Actor: recorder[M]{p: p},
	})
	if err != nil {
		t.Fatal(err)
	}
	p.ref = ref
	return p
}

type recorder[M any] struct{ p *Probe[M] }

// Receive records m.
func (r recorder[M]) Receive(_ *actors.Context[M], m M) error {
	if r.p.keep != nil {
		r.p.keep(m)
	}
	r.p.mu.Lock()
	r.p.got = append(r.p.got, m)
	r.p.mu.Unlock()
	select {
	case r.p.new <- struct{}{}:
	default:
	}
	return nil
}

// Ref returns the reference for sending messages to the probe.
func (p *Probe[M]) Ref() actors.Ref[M] { return p.ref }

// Got returns a copy of all messages recorded so far.
func (p *Probe[M]) Got() []M {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]M(nil), p.got...)
}

// Expect calls Next and fails the test unless the result equals m according to reflect.DeepEqual.
func (p *Probe[M]) Expect(t testing.TB, m M) {
	t.Helper()
	if got := p.Next(t); !reflect.DeepEqual(got, m) {
		t.Fatalf("probe %s: got %+v, want %+v; history:%s", p.ref.Name(), got, m, p.history())
	}
}

// ExpectNone waits for d on the system's clock and fails the test if there is an unread message.
func (p *Probe[M]) ExpectNone(t testing.TB, d time.Duration) {
	t.Helper()
	if p.sys.Deterministic() {
		Settle(t, p.sys, d)
	} else {
		p.wait(d)
	}
	p.None(t)
}

// Fish discards the probe's messages until one satisfies match, and returns that message. It waits
// for each as [Probe.Next] does.
func (p *Probe[M]) Fish(t testing.TB, match func(M) bool) M {
	t.Helper()
	for {
		if m := p.Next(t); match(m) {
			return m
		}
	}
}

// Reply sends answer to the probe's next request and returns that request. The function argument
// extracts its ReplyTo. The probe must have been created with Asked.
func Reply[R, M any](t testing.TB, p *Probe[M], where func(M) actors.ReplyTo[R], answer R) M {
	t.Helper()
	m := p.Next(t)
	if err := where(m).Send(answer); err != nil {
		t.Fatalf("probe %s: reply to %+v failed: %v; history:%s", p.ref.Name(), m, err, p.history())
	}
	return m
}

// Next returns the next unread message. It drives a deterministic system until one arrives, and
// otherwise waits up to 10 seconds. If none arrives, it fails the test and prints the probe's
// history.
func (p *Probe[M]) Next(t testing.TB) M {
	t.Helper()
	if m, ok := p.look(); ok {
		return m
	}
	if p.sys.Deterministic() {
		if err := p.sys.Drive(t.Context(), func() bool { return p.fresh() }); err != nil {
			t.Fatal(err)
		}
	} else {
		p.wait(stopMax)
	}
	m, ok := p.look()
	if !ok {
		t.Fatalf("probe %s: no further message; history:%s", p.ref.Name(), p.history())
	}
	return m
}

// None fails the test if there is an unread message.
func (p *Probe[M]) None(t testing.TB) {
	t.Helper()
	if m, ok := p.look(); ok {
		t.Fatalf("probe %s: got %+v, want nothing; history:%s", p.ref.Name(), m, p.history())
	}
}

// wait blocks until there is an unread message or d has passed.
func (p *Probe[M]) wait(d time.Duration) {
	end := time.NewTimer(d)
	defer end.Stop()
	for !p.fresh() {
		select {
		case <-p.new:
		case <-end.C:
			return
		}
	}
}

func (p *Probe[M]) fresh() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.at < len(p.got)
}

func (p *Probe[M]) look() (M, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.at == len(p.got) {
		var none M
		return none, false
	}
	p.at++
	return p.got[p.at-1], true
}

// history formats the recorded messages, one per line, and marks the last one read.
func (p *Probe[M]) history() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.got) == 0 {
		return " nothing"
	}
	var b strings.Builder
	for i, m := range p.got {
		mark := ' '
		if i == p.at-1 {
			mark = '>'
		}
		fmt.Fprintf(&b, "\n%c %d: %+v", mark, i+1, m)
	}
	return b.String()
}
