package actors

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
)

// Trace holds a message's W3C Trace Context trace ID and parent span. The zero value means that the
// message was not sampled.
type Trace struct {
	ID   [16]byte
	Span uint64 // the eight bytes of the span ID, big-endian
}

// Sampled reports whether t has a trace ID.
func (t Trace) Sampled() bool { return t.ID != [16]byte{} }

// Traceparent returns t as a W3C traceparent header, or "" if t lacks a trace ID or a span.
func (t Trace) Traceparent() string {
	if !t.Sampled() || t.Span == 0 {
		return ""
	}
	return fmt.Sprintf("00-%x-%016x-01", t.ID, t.Span)
}

// ParseTraceparent parses a W3C traceparent header. It returns the zero Trace, and no error, if the
// header is empty or its sampled flag is clear.
func ParseTraceparent(header string) (Trace, error) {
	if header = strings.Trim(header, " \t"); header == "" {
		return Trace{}, nil
	}
	var (
		t              Trace
		version, flags [1]byte
		span           [8]byte
	)
	rest, more := header, false
	for _, dst := range [][]byte{version[:], t.ID[:], span[:], flags[:]} {
		var field string
		field, rest, more = strings.Cut(rest, "-")
		if !decodeLowerHex(dst, field) {
			return Trace{}, traceparentError(header, "want fields of 2, 32, 16 and 2 lowercase hexadecimal digits")
		}
	}
	t.Span = binary.BigEndian.Uint64(span[:])
	switch {
	case version[0] == 0xff:
		return Trace{}, traceparentError(header, "version ff is invalid")
	case version[0] == 0 && more: // later versions may add fields
		return Trace{}, traceparentError(header, "version 00 has only four fields")
	case !t.Sampled() || t.Span == 0:
		return Trace{}, traceparentError(header, "the trace ID and the span ID must not be zero")
	case flags[0]&1 == 0:
		return Trace{}, nil
	}
	return t, nil
}

func decodeLowerHex(dst []byte, s string) bool {
	if len(s) != 2*len(dst) || strings.ContainsAny(s, "ABCDEF") {
		return false
	}
	_, err := hex.Decode(dst, []byte(s))
	return err == nil
}

func traceparentError(header, cause string) error {
	return fmt.Errorf("actors: parse traceparent %.64q: %s", header, cause)
}

type traceKey struct{}

// WithTrace returns a context that makes Ask, AskWait and OfferWait attach t to their message.
func WithTrace(ctx context.Context, t Trace) context.Context {
	if traceOf(ctx) == t {
		return ctx
	}
	return context.WithValue(ctx, traceKey{}, t)
}

func traceOf(ctx context.Context) Trace {
	t, _ := ctx.Value(traceKey{}).(Trace)
	return t
}

// Trace returns the current message's trace, or the zero value if it has none. TellFrom and AskThen
// pass it on, and the result of an AskThen has the trace of its request.
func (c *Context[M]) Trace() Trace {
	if c.cell.traceSet {
		return c.cell.trace
	}
	if h := *c.cell.current; h != nil {
		return h.trace
	}
	return Trace{}
}

// SetTrace replaces the result of Trace until the handler returns. Call it after starting a span, to
// make that span the parent of the messages that follow. A stashed message keeps its original trace.
func (c *Context[M]) SetTrace(t Trace) {
	if c.mayAct() {
		c.cell.trace, c.cell.traceSet = t, true
	}
}

// TellTraced is like Tell but attaches t. It never allocates if t is not sampled. Otherwise it
// reuses the storage of messages already handled, so a steady flow does not allocate either.
func (r Ref[M]) TellTraced(t Trace, m M) error {
	p, err := r.resolve()
	if err != nil {
		return err
	}
	return p.send(m, tracedHeader(nil, t))
}

// TellTraced sends m with the trace t to the actor that currently runs under this name. See
// [Ref.TellTraced].
func (a Address[M]) TellTraced(t Trace, m M) error {
	return a.send(&m, tracedHeader(nil, t))
}

// tracedHeaders recycles the headers of sampled messages. A Trace inside the envelope would add 24
// bytes to every slot of every mailbox.
var tracedHeaders = sync.Pool{New: func() any { return &header{pooled: true} }}

// tracedHeader returns a header for exactly one message, or nil if t is not sampled.
func tracedHeader(from *Life, t Trace) *header {
	if !t.Sampled() {
		return nil
	}
	h := tracedHeaders.Get().(*header)
	h.from, h.trace = from, t
	return h
}

// recycle releases the header of a handled message. The headers of refused and dropped messages are
// left to the garbage collector, because a dead letter may still refer to them.
func (e *envelope[M]) recycle() {
	if h := e.header; h.pooled {
		e.header, h.from = nil, nil
		tracedHeaders.Put(h)
	}
}
