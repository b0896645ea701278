package link

import (
	"context"
	"fmt"

	"github.com/failshut/failshut/mailbox"
)

// The capacity of each lane of a send queue, in frames.
const (
	tripsWaiting = 256
	syncsWaiting = 128 // each up to about 64 KiB
	restsWaiting = 64
)

// queuedFrame is an encoded frame waiting to be written.
type parcel struct {
	bytes    []byte
	question *question // nil if no caller is waiting for a response
}

// sendQueue is a connection's outgoing priority queue. Senders never block, and one goroutine
// writes.
type post struct {
	line *line
	box  *mailbox.Box[parcel]
	wake chan struct{} // capacity 1
}

func newPost(ln *line, events mailbox.Events) (*post, error) {
	c := mailbox.Config{Class: "link", Events: events}
	c.Lanes[tripLane-1] = mailbox.LaneConfig{Cap: tripsWaiting, Policy: mailbox.Reject}
	c.Lanes[syncLane-1] = mailbox.LaneConfig{Cap: syncsWaiting, Policy: mailbox.Reject}
	c.Lanes[restLane-1] = mailbox.LaneConfig{Cap: restsWaiting, Policy: mailbox.Reject}
	box, err := mailbox.New(c, mailbox.ByLane(func(parcel) mailbox.Lane { return restLane })) // unused default: send always picks the lane
	return &post{ln, box, make(chan struct{}, 1)}, err
}

// send encodes f and queues it in the lane for its kind.
func (p *post) send(f frame, q *question) error {
	bytes, err := appendFrame(nil, f)
	if err != nil {
		return err
	}
	if err := p.box.OfferIn(layouts[f.message.kind()].lane, parcel{bytes, q}); err != nil {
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
func (p *post) write(ctx context.Context) {
	still, err := appendFrame(nil, frame{message: alive{}})
	var next [1]mailbox.Item[parcel]
	for due := by(quietFor); err == nil && ctx.Err() == nil; {
		bytes := still
		if p.box.Take(next[:]) > 0 {
			if q := next[0].Message.question; q != nil && !q.hand() {
				continue
			}
			bytes = next[0].Message.bytes
		} else if wait := due.Sub(now()); wait > 0 {
			pause(ctx, wait, p.wake)
			continue
		}
		err = p.put(bytes)
		due = by(quietFor)
	}
	if ctx.Err() == nil {
		p.line.cut(reasonOf(err, Stuck))
	}
}

func (p *post) put(bytes []byte) error {
	if err := p.line.SetWriteDeadline(by(writeWithin)); err != nil {
		return err
	}
	if _, err := p.line.Write(bytes); err != nil {
		return fmt.Errorf("write frame: %w", err)
	}
	return nil
}

// close discards the queued frames.
func (p *post) close() { p.box.Close(mailbox.Stopped) }
