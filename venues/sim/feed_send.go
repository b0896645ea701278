package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/mailbox"
)

// feedSignal is a message to the sender actor.
type feedSignal uint8

const (
	feedPending feedSignal = iota + 1 // an event was published
	feedFull                          // a packet is full
	feedFlush                         // the flush interval has elapsed
	feedBeat                          // a heartbeat is due
)

// feedBox has room for feedPending and feedFull. Timer messages need no mailbox capacity.
var feedBox = mailbox.One(2, mailbox.Reject)

// feedSender is the actor that decides when to send a packet. A separate goroutine writes to the
// sockets, because writes may block.
type feedSender struct {
	feed    *Feed
	packets *actors.Pipe[[]byte]
	waiting bool // the flush timer is set
}

// feedPackets limits the packets queued for the socket writer.
const feedPackets = 4096

// Starting sends anything that was published while the sender was down.
func (s *feedSender) Starting(c *actors.Context[feedSignal]) error {
	self := c.Self()
	s.feed.mu.Lock()
	s.feed.wake = func(full bool) error {
		if full {
			return self.Tell(feedFull)
		}
		return self.Tell(feedPending)
	}
	s.feed.mu.Unlock()
	c.Every("beat", s.feed.cfg.Heartbeat, feedBeat)
	s.flush()
	s.send(s.feed.beat())
	return nil
}

// Receive handles one signal.
func (s *feedSender) Receive(c *actors.Context[feedSignal], t feedSignal) error {
	switch t {
	case feedPending:
		if !s.waiting {
			s.waiting = true
			c.After("flush", s.feed.cfg.Flush, feedFlush)
		}
	case feedFull, feedFlush:
		s.waiting = false
		c.Cancel("flush")
		s.flush()
	case feedBeat:
		s.send(s.feed.beat())
	}
	return nil
}

func (s *feedSender) flush() {
	for _, p := range s.feed.take() {
		s.send(p)
	}
}

func (s *feedSender) send(packet []byte) {
	if s.packets.Offer(packet) != nil {
		for _, l := range s.feed.cfg.Lines {
			s.feed.lost(l.Name)
		}
	}
}

func (f *Feed) lost(line string) {
	if h := f.cfg.Hooks.Lost; h != nil {
		h(line)
	}
}

// outlet is the socket of one line.
type outlet struct {
	line FeedLine
	conn *net.UDPConn
}

// sendLoop writes packets to the lines until it is stopped, and then flushes.
func (f *Feed) sendLoop(ctx context.Context, out actors.Outside, packets *actors.Pipe[[]byte], ready func()) error {
	outlets, err := f.open()
	defer func() {
		for _, o := range outlets {
			_ = o.conn.Close()
		}
	}()
	if err != nil {
		return err
	}
	ready()
	for {
		p, err := packets.Next(ctx, out)
		if err != nil {
			f.sendRemaining(outlets)
			return err
		}
		f.write(outlets, p)
	}
}

// sendRemaining sends unflushed messages and a final heartbeat or end-of-session packet.
func (f *Feed) sendRemaining(outlets []outlet) {
	for _, p := range f.take() {
		f.write(outlets, p)
	}
	f.write(outlets, f.beat())
}

func (f *Feed) write(outlets []outlet, packet []byte) {
	for _, o := range outlets {
		if h := f.cfg.Hooks.Withhold; h != nil && h(o.line.Name, packet) {
			continue
		}
		if _, err := o.conn.WriteToUDPAddrPort(packet, o.line.Address); err != nil {
			f.lost(o.line.Name)
		}
	}
}

func (f *Feed) open() ([]outlet, error) {
	var outlets []outlet
	for _, l := range f.cfg.Lines {
		conn, err := l.open()
		if err != nil {
			return outlets, fmt.Errorf("feed: line %s: %w", l.Name, err)
		}
		outlets = append(outlets, outlet{line: l, conn: conn})
	}
	return outlets, nil
}

// open opens a socket that sends to l.
func (l FeedLine) open() (*net.UDPConn, error) {
	network := "udp4"
	if l.Address.Addr().Is6() {
		network = "udp6"
	}
	conn, err := net.ListenUDP(network, nil)
	if err != nil || !l.Address.Addr().IsMulticast() {
		return conn, err
	}
	if err := feeds.SendBy(conn, l.Interface); err != nil {
		return nil, errors.Join(fmt.Errorf("interface %q: %w", l.Interface, err), conn.Close())
	}
	return conn, nil
}

// openServer binds the retransmission server and calls the Bound hook. It reuses the same port
// after a restart, so clients can still reach it.
func (f *Feed) openServer() (*net.UDPConn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(f.cfg.Request))
	if err != nil {
		return nil, fmt.Errorf("feed: retransmission server: %w", err)
	}
	f.cfg.Request = netip.AddrPortFrom(f.cfg.Request.Addr(), conn.LocalAddr().(*net.UDPAddr).AddrPort().Port())
	if h := f.cfg.Hooks.Bound; h != nil {
		h(f.cfg.Request)
	}
	return conn, nil
}

// serve answers retransmission requests.
func (f *Feed) serve(ctx context.Context, out actors.Outside, conn *net.UDPConn) error {
	var buf []byte
	return feeds.Listen(ctx, out, conn, func(d []byte, from netip.AddrPort, at time.Time) {
		answer, verdict := f.answer(out.System().Instant(at), from, d, buf)
		if answer != nil {
			buf = answer
			_, _ = conn.WriteToUDPAddrPort(answer, from) // the client retries if the response is lost
		}
		if h := f.cfg.Hooks.Answered; h != nil {
			h(verdict)
		}
	})
}

// FreePorts returns a copy of lines with each port 0 replaced by a free port. The ports are not
// reserved, so another process may take one before it is used.
func FreePorts(lines []FeedLine) ([]FeedLine, error) {
	out := append([]FeedLine(nil), lines...)
	var held []*net.UDPConn
	defer func() {
		for _, c := range held {
			_ = c.Close()
		}
	}()
	for i, l := range out {
		if l.Address.Port() != 0 {
			continue
		}
		conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			return nil, fmt.Errorf("feed: no free port for line %s: %w", l.Name, err)
		}
		held = append(held, conn) // keep it open so that the port is not picked twice
		out[i].Address = netip.AddrPortFrom(l.Address.Addr(), conn.LocalAddr().(*net.UDPAddr).AddrPort().Port())
	}
	return out, nil
}
