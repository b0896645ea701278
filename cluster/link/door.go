package link

import (
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// accept accepts connections until the listener is closed.
func (l *Link) accept() {
	for l.ctx.Err() == nil {
		socket, err := l.listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			if l.ctx.Err() == nil {
				l.crew.fail(fmt.Errorf("link: %w", err))
			}
			return
		case err != nil: // Probably out of file descriptors, which is temporary.
			pause(l.ctx, restFor, nil)
			continue
		}
		if ln := l.enter(socket); ln != nil {
			l.letIn(ln)
		}
	}
}

// admit starts the handshake in a new goroutine, unless too many are in progress.
func (l *Link) letIn(ln *line) {
	select {
	case l.strangers <- struct{}{}:
	default:
		ln.cut(refuse(Crowded, "%d handshakes are already in progress", mostStrangers))
		return
	}
	if !l.crew.start(func() { l.open(ln) }) {
		ln.cut(nil)
	}
}

// open authenticates an inbound connection and dispatches it by its protocol byte.
func (l *Link) open(ln *line) {
	purpose, why := l.purposeOf(ln)
	<-l.strangers
	switch {
	case why != nil:
		ln.cut(why)
	case purpose == forStreams:
		l.handOn(ln)
	case purpose == forFrames:
		l.host(ln)
	default:
		ln.cut(refuse(Garbled, "protocol byte is %#02x, want %q or %q", purpose, forStreams, forFrames))
	}
}

func (l *Link) purposeOf(ln *line) (byte, *Refusal) {
	if why := l.meet(ln, Member{}, by(greetWithin)); why != nil {
		return 0, why
	}
	var first [1]byte
	if _, err := io.ReadFull(ln, first[:]); err != nil {
		return 0, refuse(Handshake, "read protocol byte: %w", err)
	}
	return first[0], nil
}

// deliverStream queues an inbound Raft connection for Streams.Accept.
func (l *Link) handOn(ln *line) {
	l.mu.Lock()
	s, n := l.streams, 0
	for other := range l.lines {
		if other.stream != nil && other.node == ln.node {
			n++
		}
	}
	ln.stream = s
	l.mu.Unlock()
	if s == nil || n >= mostStreams {
		ln.cut(refuse(Crowded, "Raft is not running or the peer has too many streams (%d open, limit %d)", n, mostStreams))
		return
	}
	if err := ln.SetDeadline(time.Time{}); err != nil {
		ln.cut(nil)
		return
	}
	select {
	case s.arrived <- ln:
	default:
		ln.cut(refuse(Crowded, "%d Raft streams are already waiting to be accepted", cap(s.arrived)))
	}
}
