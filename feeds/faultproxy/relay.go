package faultproxy

import (
	"context"
	"errors"
	"io"
	"net"
	"time"
)

// timeoutConn is a TCP connection with a write timeout.
type timeoutConn struct {
	*net.TCPConn
	link *link
}

// Write writes all of b, or fails after writeTimeout.
func (w timeoutConn) Write(b []byte) (int, error) {
	if err := w.SetWriteDeadline(w.link.proxy.cfg.Now().Add(writeTimeout)); err != nil {
		return 0, err
	}
	return w.TCPConn.Write(b)
}

// relayTCP forwards one direction of c until the sender finishes or the connection is closed.
func (f *flow) relayTCP(ctx context.Context, c *connPair) {
	defer f.countUnsent()
	var cut splitter
	buf := make([]byte, maxMessage/2)
	for !c.silent.Load() {
		if f.send() != nil {
			c.close(true)
			return
		}
		if f.stream.waiting.full() {
			if !f.wait(ctx, c) {
				return
			}
			continue
		}
		n, err := f.read(buf)
		if errors.Is(err, errSendDue) {
			continue
		}
		v := f.cut(&cut, c, buf[:n], err != nil)
		switch {
		case v == isReset:
			c.close(true)
			return
		case v == isSilent:
			c.silent.Store(true)
		case errors.Is(err, io.EOF):
			f.finish(ctx, c)
			return
		case err != nil:
			c.close(true)
			return
		}
	}
	f.discard(c)
}

// cut passes each message completed by b to the stream. Messages after a Reset or HalfOpen fault
// are counted as lost.
func (f *flow) cut(cut *splitter, c *connPair, b []byte, last bool) connAction {
	v := keepOpen
	take := func(form framing, m []byte) {
		if v != keepOpen || c.silent.Load() {
			f.link.in.Add(1)
			f.link.lost.Add(1)
			return
		}
		v = f.take(form, m)
	}
	cut.cut(b, take)
	if last {
		cut.flush(take)
	}
	return v
}

// finish sends the queued messages and then closes the write side of the connection.
func (f *flow) finish(ctx context.Context, c *connPair) {
	for !f.stream.waiting.when().IsZero() && f.wait(ctx, c) && !c.silent.Load() {
		if f.send() != nil {
			c.close(true)
			return
		}
	}
	if to, ok := f.to.(timeoutConn); ok && !c.silent.Load() {
		_ = to.CloseWrite() // fails only if the peer has gone
	}
}

// wait blocks until the next message is due, and reports whether the connection is still open.
func (f *flow) wait(ctx context.Context, c *connPair) bool {
	due, cancel := context.WithDeadline(ctx, f.stream.waiting.when())
	defer cancel()
	select {
	case <-due.Done():
		return ctx.Err() == nil
	case <-c.gone:
		return false
	}
}

// discard reads and drops data on a half-open connection until the sender disconnects. As on a dead
// link, the client is not notified if the target disconnects.
func (f *flow) discard(c *connPair) {
	buf := make([]byte, maxMessage/2)
	err := f.from.SetReadDeadline(time.Time{})
	for err == nil {
		_, err = f.from.Read(buf)
	}
	if f.stream.direction == Forward {
		c.close(false)
	}
}
