package faultproxy

import (
	"errors"
	"os"
	"time"
)

// endpoint is one side of a link.
type endpoint interface {
	Read([]byte) (int, error)
	Write([]byte) (int, error)
	SetReadDeadline(time.Time) error
}

// flow forwards one direction of a link through a stream. A single goroutine runs it, using read
// deadlines to wake up when a delayed message is due.
type flow struct {
	link   *link
	from   endpoint
	to     endpoint
	stream stream
	script *[]Fault // the script currently loaded into stream
}

func (l *link) flow(from, to endpoint, d Direction, connection int) *flow {
	return &flow{link: l, from: from, to: to, stream: stream{
		seed: l.proxy.cfg.Seed, link: l.name, direction: d, connection: connection, made: l.made,
		waiting: sendQueue{ordered: l.Network == "tcp"},
	}}
}

// minReadWait is the shortest read timeout, so that pending writes cannot starve reads.
const minReadWait = 50 * time.Microsecond

var errSendDue = errors.New("faultproxy: read interrupted to send a delayed message")

// read waits for data. It returns errSendDue if a queued message becomes due first.
func (f *flow) read(buf []byte) (int, error) {
	due := f.stream.waiting.when()
	if least := f.link.proxy.cfg.Now().Add(minReadWait); !due.IsZero() && due.Before(least) {
		due = least
	}
	if err := f.from.SetReadDeadline(due); err != nil {
		return 0, err
	}
	n, err := f.from.Read(buf)
	if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) {
		return 0, errSendDue
	}
	return n, err
}

// take passes a message to the stream, first loading the script if it has changed.
func (f *flow) take(form framing, m []byte) connAction {
	if script := f.link.proxy.script.Load(); script != f.script {
		f.script = script
		f.stream.arm(*script)
	}
	f.link.in.Add(1)
	return f.stream.take(f.link.proxy.cfg.Now(), form, m)
}

// send writes the messages that are due, and returns the first write error.
func (f *flow) send() error {
	for {
		b, whole, ok := f.stream.waiting.next(f.link.proxy.cfg.Now())
		if !ok {
			return nil
		}
		_, err := f.to.Write(b)
		switch {
		case err != nil && whole:
			f.link.lost.Add(1)
		case whole:
			f.link.out.Add(1)
		}
		if err != nil {
			return err
		}
	}
}

// countUnsent counts the messages still queued as lost.
func (f *flow) countUnsent() { f.link.lost.Add(uint64(len(f.stream.waiting.list))) }
