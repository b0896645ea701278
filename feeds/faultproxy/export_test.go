package faultproxy

import (
	"time"
)

// Track is one direction of a connection without a socket, on a clock that the test moves.
type Track struct {
	s    stream
	cut  splitter
	Made []Made
	Over string // how the connection ended, "" while it goes on
}

// Sent is what left: when, since the start, and what.
type Sent struct {
	At    time.Duration
	Bytes string
}

var start = time.Unix(1_700_000_000, 0)

// NewTrack makes the stream of datagrams, or of a connection, of link under script.
func NewTrack(seed uint64, link string, tcp bool, script ...Fault) *Track {
	t := &Track{s: stream{seed: seed, link: link, direction: Forward, waiting: sendQueue{ordered: tcp}}}
	if tcp {
		t.s.connection = 1
	}
	t.s.made = func(m Made) { t.Made = append(t.Made, m) }
	t.s.arm(script)
	return t
}

// Take gives the stream what came at a time, and returns what has left by then.
func (t *Track) Take(at time.Duration, b string) []Sent {
	out := t.Until(at)
	take := func(f framing, m []byte) {
		if t.Over == "" {
			t.Over = map[connAction]string{isReset: "reset", isSilent: "silent"}[t.s.take(start.Add(at), f, m)]
		}
	}
	if t.s.waiting.ordered {
		t.cut.cut([]byte(b), take)
	} else {
		take(datagramForm([]byte(b)), []byte(b))
	}
	return append(out, t.Until(at)...)
}

// Until returns what leaves up to a time.
func (t *Track) Until(at time.Duration) []Sent {
	var out []Sent
	for {
		when := t.s.waiting.when()
		b, _, ok := t.s.waiting.next(start.Add(at))
		if !ok {
			return out
		}
		out = append(out, Sent{when.Sub(start), string(b)})
	}
}

// Cut gives the messages that a connection says when it is read in these pieces.
func Cut(pieces ...[]byte) []string {
	var c splitter
	var out []string
	take := func(_ framing, m []byte) { out = append(out, string(m)) }
	for _, p := range pieces {
		c.cut(p, take)
	}
	c.flush(take)
	return out
}
