package link

import (
	"context"
	"fmt"

	"github.com/failshut/failshut/mailbox"
)

// The capacity of each lane of a send queue, in frames.
const (
	tripLaneCap     = 256
	proposalLaneCap = 128  // each up to about 64 KiB
	defaultLaneCap  = 1024 // each replicated account has a few frames in flight
)

// queuedFrame is an encoded frame waiting to be written.
type queuedFrame struct {
	bytes   []byte
	request *request // nil if no caller is waiting for a response
}

// frameBox is a mailbox.Box of frames. It is an interface so that importers do not compile the Box;
// see actors/DESIGN.md on build time.
type frameBox interface {
	OfferIn(lane mailbox.Lane, f queuedFrame) error
	Take(buf []mailbox.Item[queuedFrame]) int
	Close(r mailbox.Reason) mailbox.Drained
}

// sendQueue is a connection's outgoing priority queue. Senders never block, and one goroutine
// writes.
type sendQueue struct {
	conn *connection
	box  frameBox
	wake chan struct{} // capacity 1
}

func newSendQueue(ln *connection, events mailbox.Events) (*sendQueue, error) {
	c := mailbox.Config{Class: "link", Events: events}
	c.Lanes[tripLane-1] = mailbox.LaneConfig{Cap: tripLaneCap, Policy: mailbox.Reject}
	c.Lanes[proposalLane-1] = mailbox.LaneConfig{Cap: proposalLaneCap, Policy: mailbox.Reject}
	c.Lanes[defaultLane-1] = mailbox.LaneConfig{Cap: defaultLaneCap, Policy: mailbox.Reject}
	box, err := mailbox.New(c, mailbox.ByLane(func(queuedFrame) mailbox.Lane { return defaultLane })) // unused default: send always picks the lane
	return &sendQueue{ln, box, make(chan struct{}, 1)}, err
}

// send encodes f and queues it in the lane for its kind.
func (p *sendQueue) send(f frame, q *request) error {
	bytes, err := appendFrame(nil, f)
	if err != nil {
		return err
	}
	if err := p.box.OfferIn(layouts[f.message.kind()].lane, queuedFrame{bytes, q}); err != nil {
		return err
	}
	select {
	case p.wake <- struct{}{}:
	default: // A wake-up is already pending.
	}
	return nil
}

// write sends queued frames in priority order, and keepalives when idle, until ctx is cancelled or
// a write fails.
func (p *sendQueue) write(ctx context.Context) {
	still, err := appendFrame(nil, frame{message: alive{}})
	var next [1]mailbox.Item[queuedFrame]
	for due := deadlineIn(keepaliveInterval); err == nil && ctx.Err() == nil; {
		bytes := still
		if p.box.Take(next[:]) > 0 {
			if q := next[0].Message.request; q != nil && !q.markSent() {
				continue
			}
			bytes = next[0].Message.bytes
		} else if wait := due.Sub(now()); wait > 0 {
			pause(ctx, wait, p.wake)
			continue
		}
		err = p.put(bytes)
		due = deadlineIn(keepaliveInterval)
	}
	if ctx.Err() == nil {
		p.conn.abort(reasonOf(err, Stuck))
	}
}

func (p *sendQueue) put(bytes []byte) error {
	if err := p.conn.SetWriteDeadline(deadlineIn(writeTimeout)); err != nil {
		return err
	}
	if _, err := p.conn.Write(bytes); err != nil {
		return fmt.Errorf("write frame: %w", err)
	}
	return nil
}

// close discards the queued frames.
func (p *sendQueue) close() { p.box.Close(mailbox.Stopped) }
