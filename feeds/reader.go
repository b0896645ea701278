package feeds

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/market"
)

const (
	largestDatagram = 64 << 10
	// pollInterval is the read timeout, after which an idle reader signals its watchdog.
	pollInterval = 250 * time.Millisecond
)

// listener tracks the read deadline of a socket.
type listener struct {
	conn  *net.UDPConn
	renew time.Time // when the read deadline must be extended
}

// Listen reads datagrams from conn until ctx is done or a read fails, then closes conn and returns
// the cause. It calls handle with each datagram, its sender and its receive time. The datagram is
// valid only during the call. Listen runs in a supervised worker and sends watchdog heartbeats
// through out.
func Listen(ctx context.Context, out actors.Outside, conn *net.UDPConn, handle func(d []byte, from netip.AddrPort, at time.Time)) error {
	defer func() { _ = conn.Close() }()
	// A deadline in the past interrupts a blocked read.
	defer context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Unix(1, 0)) })()
	l := listener{conn: conn}
	buf := make([]byte, largestDatagram)
	now := out.Now()
	for {
		if err := l.renewDeadline(ctx, out, now); err != nil {
			return err
		}
		n, from, err := conn.ReadFromUDPAddrPort(buf)
		now = out.Now()
		switch {
		case err == nil:
			handle(buf[:n], netip.AddrPortFrom(from.Addr().Unmap(), from.Port()), now)
		case errors.Is(err, os.ErrDeadlineExceeded):
		default:
			return fmt.Errorf("feeds: reading %s: %w", conn.LocalAddr(), err)
		}
	}
}

// renewDeadline extends the read deadline and signals the watchdog, once per pollInterval.
func (l *listener) renewDeadline(ctx context.Context, out actors.Outside, now time.Time) error {
	if now.Before(l.renew) {
		return ctx.Err()
	}
	out.Beat()
	l.renew = now.Add(pollInterval)
	if err := l.conn.SetReadDeadline(l.renew); err != nil {
		return err
	}
	return ctx.Err() // checked last, in case the new deadline overwrote the one set on cancellation
}

// read opens the socket of one line and forwards its datagrams to the channel actor.
func (s *Service) read(ctx context.Context, out actors.Outside, line int, to actors.Recipient[Message], ready func()) error {
	conn, err := s.open(line)
	if err != nil {
		return err
	}
	_ = to.Tell(Message{kind: LineUp, line: line}) // fails before the actor starts, which assumes its lines are up
	defer func() { _ = to.Tell(Message{kind: LineDown, line: line}) }()
	ready()
	return Listen(ctx, out, conn, func(d []byte, _ netip.AddrPort, at time.Time) {
		s.forward(to, Packet, line, d, out.System().Instant(at), market.StampOf(at))
	})
}

// forward sends a copy of d to the channel actor.
func (s *Service) forward(to actors.Recipient[Message], kind InputKind, line int, d []byte, mono int64, recv market.Timestamp) {
	b := s.pool.get(d)
	if err := to.Tell(Message{kind: kind, line: line, packet: b, recv: recv, mono: mono}); err != nil {
		b.release()
		s.dropped(line, err)
	}
}
