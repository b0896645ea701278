package faultproxy

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"time"
)

// Made describes one injected fault.
type Made struct {
	Fault      string // ID of the script entry
	Kind       Kind
	Link       string
	Direction  Direction
	Connection int    // TCP connection number, from 1; 0 on UDP
	Message    uint64 // message number in this connection and direction, from 1
	Offset     uint64 // byte offset of the message in this connection and direction
	Bytes      int    // original length of the message
	Drawn      int64  // the random number compared with When.P; -1 if none was drawn
	Detail     []Detail
}

// Detail is a named value that describes an injected fault, such as the byte changed. Durations are
// in nanoseconds.
type Detail struct {
	Name  string
	Value int64
}

// connAction is the effect of a fault on its connection.
type connAction uint8

const (
	keepOpen connAction = iota
	isReset
	isSilent
)

// stream applies faults to one direction of one connection and queues the resulting messages. It
// reads no clock and does no I/O, so the same seed and messages give the same faults.
type stream struct {
	seed       uint64
	link       string
	direction  Direction
	connection int
	made       func(Made)

	faults  []activeFault
	seen    uint64
	offset  uint64
	waiting sendQueue
}

// activeFault is the state of one fault in one stream.
type activeFault struct {
	Fault
	rng   *rand.Rand
	count int
	left  int       // messages remaining in the current run
	free  time.Time // when the rate-limited link is next idle
}

// arm loads the faults in script that match this stream. Their counts start at the next message.
func (s *stream) arm(script []Fault) {
	s.faults = nil
	for _, f := range script {
		if f.On.Link != "" && f.On.Link != s.link || f.On.Direction != "" && f.On.Direction != s.direction ||
			f.On.Connection != 0 && f.On.Connection != s.connection {
			continue
		}
		// Each fault in each stream has its own random source, so that faults are independent.
		h := fnv.New64a()
		_, _ = fmt.Fprintf(h, "%s/%s/%d/%s", s.link, s.direction, s.connection, f.ID) // writing to a hash cannot fail
		s.faults = append(s.faults, activeFault{Fault: f.withDefaults(), rng: rand.New(rand.NewPCG(s.seed, h.Sum64()))})
	}
}

// fires counts an eligible message and reports whether it triggers the fault. It also returns the
// random number drawn, or -1.
func (a *activeFault) fires() (drawn int64, yes bool) {
	drawn = -1
	a.count++
	if a.left > 0 {
		a.left--
		return drawn, true
	}
	switch {
	case a.When.Nth > 0:
		yes = a.count == a.When.Nth
	case a.When.Every > 0:
		yes = a.count%a.When.Every == 0
	default:
		drawn = a.rng.Int64N(Certain)
		yes = drawn < a.When.P
	}
	if yes {
		a.left = a.With.Run - 1
	}
	return drawn, yes
}

// take applies the faults to a copy of m, which arrived at now, and queues the result.
func (s *stream) take(now time.Time, form framing, m []byte) connAction {
	s.seen++
	p := queuedMessage{bytes: bytes.Clone(m), due: now}
	made := Made{Link: s.link, Direction: s.direction, Connection: s.connection, Message: s.seen, Offset: s.offset, Bytes: len(m)}
	s.offset += uint64(len(m))
	for i := range s.faults {
		a := &s.faults[i]
		if !a.applies(form, p.bytes) {
			continue
		}
		drawn, yes := a.fires()
		if !yes {
			continue
		}
		made.Fault, made.Kind, made.Drawn = a.ID, a.Kind, drawn
		r := rules[a.Kind]
		if made.Detail = nil; r.do != nil {
			made.Detail = r.do(a, form, &p)
		}
		s.made(made)
		if r.loses {
			return r.then
		}
	}
	due := s.waiting.add(p)
	for range p.copies {
		p.due = p.due.Add(p.apart)
		s.waiting.add(p)
	}
	if p.behind == 0 {
		s.waiting.overtaken(due)
	}
	return keepOpen
}
