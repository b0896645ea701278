package remote

import (
	"errors"
	"fmt"
	"sync"

	"github.com/failshut/failshut/actors"
)

// Delivery is a message from another node.
type Delivery[M any] struct {
	Message M
	// From is the sending node, as verified by its certificate.
	From string
	// Seq numbers the messages from one run of that node to this name, starting at 1.
	Seq uint64
	// Missed is how many of them were lost or refused since the previous Delivery. In the first
	// Delivery it is Seq-1.
	Missed uint64
	// First is set on the first Delivery from this run of the sender. The last messages of an
	// earlier run may have been lost without being counted.
	First bool
}

// Expose lets peers send messages to name until remove is called. Each is decoded and passed to
// deliver, which is typically the TellTraced method of an actor's Ref or Address.
//
// Calls of deliver never overlap and must not block. If one returns an error or panics, the message
// is counted as refused, and as missed in the next Delivery. A call may still be in progress when
// remove returns. Expose returns ErrConfig if the name is invalid or already exposed.
func Expose[M any](n *Node, name string, c Codec[M], deliver func(actors.Trace, Delivery[M]) error) (remove func(), err error) {
	if err := checkNames(name, c.Name); err != nil {
		return nil, err
	}
	if c.Decode == nil || deliver == nil {
		return nil, fmt.Errorf("%w: exposing %s requires a Decode and a deliver function", ErrConfig, name)
	}
	t := &target{codec: c.Name, positions: map[string]position{}}
	t.deliver = func(m message, from string, last uint64) (r Reason, err error) {
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("panic: %v", p)
			}
		}()
		r = ReasonMalformed
		d := Delivery[M]{From: from, Seq: m.seq, Missed: m.seq - last - 1, First: last == 0}
		if d.Message, err = c.Decode(m.payload); err != nil {
			return r, err
		}
		r = ReasonReceiver
		return r, deliver(m.trace, d)
	}
	return n.expose(name, t)
}

func (n *Node) expose(name string, t *target) (remove func(), err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.ctx.Err() != nil:
		return nil, ErrClosed
	case n.targets[name] != nil:
		return nil, fmt.Errorf("%w: name %s is already exposed", ErrConfig, name)
	}
	n.targets[name] = t
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.targets[name] == t {
			delete(n.targets, name)
		}
	}, nil
}

// target is an exposed name.
type target struct {
	codec string
	// deliver decodes and delivers m, given the number of the previous delivery from its sender.
	deliver func(m message, from string, last uint64) (Reason, error)

	mu        sync.Mutex
	positions map[string]position // by peer
}

// position is the last message that was delivered from a peer.
type position struct {
	run string
	seq uint64
}

var errStreamEnded = errors.New("the stream has ended")

// receive delivers m unless it is out of sequence. It returns the size of the gap before m.
func (t *target) receive(from source, m message) (missed uint64, r Reason, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if from.ctx.Err() != nil { // checked under the lock, so an old run cannot overtake a new one
		return 0, "", errStreamEnded
	}
	var last uint64
	if at := t.positions[from.peer.Node]; at.run == from.run {
		last = at.seq
	}
	if m.seq <= last {
		return 0, ReasonMalformed, fmt.Errorf("message %d for %s arrived after message %d", m.seq, m.target, last)
	}
	if r, err := t.deliver(m, from.peer.Node, last); err != nil {
		return 0, r, fmt.Errorf("message for %s: %w", m.target, err)
	}
	t.positions[from.peer.Node] = position{run: from.run, seq: m.seq}
	return m.seq - last - 1, "", nil
}
