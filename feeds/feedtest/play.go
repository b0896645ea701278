package feedtest

import (
	"context"
	"fmt"
	"time"
)

// Fault is what goes wrong with one frame of a [Playback]. The zero value is no fault.
type Fault uint8

// The faults that a Server can inject.
const (
	Cut       Fault = iota + 1 // the connection drops, and the frame is lost
	Gap                        // the frame is lost
	Duplicate                  // the frame is sent twice
	Malformed                  // only the first half of the frame is sent
)

// Playback is a recording and the faults with which to serve it.
type Playback struct {
	Frames [][]byte
	Faults map[int]Fault // by index into Frames
	// Interval is the pause after each frame. It may be zero.
	Interval time.Duration
	// Synced reports whether the client's books are live. While it returns false, the pause grows
	// with each frame, up to two seconds, so that a slow client recovers before the recording ends.
	// Play fails after 30 seconds of that. Synced may be nil.
	Synced func() bool
	// IsBook, if set, limits those longer pauses to the frames that update an order book.
	IsBook func(frame []byte) bool
}

// Play serves the frames in order, and returns once the clients have read the last one. It waits
// while no client is subscribed, so only the faults lose frames.
func (s *Server) Play(ctx context.Context, p Playback) error {
	var extra, waited time.Duration
	for n, frame := range p.Frames {
		if err := s.playFrame(ctx, frame, p.Faults[n]); err != nil {
			return fmt.Errorf("frame %d: %w", n, err)
		}
		wait := p.Interval
		switch {
		case p.Synced == nil || p.IsBook != nil && !p.IsBook(frame):
		case p.Synced():
			extra, waited = 0, 0
		case waited > timeout/2:
			return fmt.Errorf("frame %d: the client's books have not been live for %v", n, timeout/2)
		default:
			extra = min(max(4*extra, 2*time.Millisecond), 2*time.Second)
			wait, waited = wait+extra, waited+extra
		}
		if err := pause(ctx, wait); err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) playFrame(ctx context.Context, frame []byte, f Fault) (err error) {
	switch f {
	case Cut:
		s.Cut()
		s.Lose(frame)
	case Gap:
		s.Lose(frame)
	case Duplicate:
		err = s.deliver(ctx, frame, frame, frame)
	case Malformed:
		err = s.deliver(ctx, frame, frame[:len(frame)/2])
	default:
		err = s.Send(ctx, frame)
	}
	if err != nil {
		return err
	}
	return s.Sync(ctx)
}

func pause(ctx context.Context, d time.Duration) error {
	if d > 0 {
		timed, cancel := context.WithTimeout(ctx, d)
		defer cancel()
		<-timed.Done()
	}
	return context.Cause(ctx)
}
