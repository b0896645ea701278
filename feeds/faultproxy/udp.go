package faultproxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/failshut/failshut/feeds"
)

// openUDP opens one socket for clients and one for the target.
func (l *link) openUDP() error {
	listen, err := net.ResolveUDPAddr("udp", l.Listen)
	if err != nil {
		return err
	}
	target, err := net.ResolveUDPAddr("udp", l.Target)
	if err != nil {
		return err
	}
	heard := feeds.Line{Name: l.name, Address: unmapped(listen.AddrPort()), Interface: l.proxy.cfg.Interface}
	conn, err := heard.Open()
	if err != nil {
		return err
	}
	near := &clientSocket{UDPConn: conn}
	l.sockets = append(l.sockets, near)
	l.at = net.UDPAddrFromAddrPort(netip.AddrPortFrom(heard.Address.Addr(), near.LocalAddr().(*net.UDPAddr).AddrPort().Port())) //nolint:forcetypeassert // a UDP socket
	out, err := net.ListenUDP("udp", nil)
	if err != nil {
		return err
	}
	far := &targetSocket{UDPConn: out, at: unmapped(target.AddrPort())}
	l.sockets = append(l.sockets, far)
	if far.at.Addr().IsMulticast() {
		if err := feeds.SendBy(far.UDPConn, l.proxy.cfg.Interface); err != nil {
			return fmt.Errorf("interface %q: %w", l.proxy.cfg.Interface, err)
		}
	}
	l.workers = func() []func(context.Context) error {
		forward, back := l.flow(near, far, Forward, 0), l.flow(far, near, Back, 0)
		return []func(context.Context) error{forward.relayUDP, back.relayUDP}
	}
	return nil
}

func unmapped(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

// relayUDP forwards datagrams until ctx is done.
func (f *flow) relayUDP(ctx context.Context) error {
	defer f.countUnsent()
	defer context.AfterFunc(ctx, f.link.proxy.Close)()
	buf := make([]byte, maxMessage)
	for {
		for err := f.send(); err != nil; err = f.send() {
			if ctx.Err() != nil {
				return nil
			}
			f.link.failed(err) // the datagram is dropped
		}
		n, err := f.read(buf)
		switch {
		case errors.Is(err, errSendDue):
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("faultproxy: %s: %w", f.link.name, err)
		case f.stream.waiting.full():
			f.link.in.Add(1)
			f.link.lost.Add(1)
		default:
			f.take(datagramForm(buf[:n]), buf[:n])
		}
	}
}

// clientSocket receives datagrams from clients. Responses go to the most recent sender, so a link
// serves one client at a time.
type clientSocket struct {
	*net.UDPConn
	last atomic.Pointer[netip.AddrPort]
}

var errNoClient = errors.New("cannot forward the target's datagram: no client has sent anything yet")

// Read reads one datagram.
func (s *clientSocket) Read(b []byte) (int, error) {
	n, from, err := s.ReadFromUDPAddrPort(b)
	if err == nil {
		s.last.Store(&from)
	}
	return n, err
}

// Write writes one datagram.
func (s *clientSocket) Write(b []byte) (int, error) {
	to := s.last.Load()
	if to == nil {
		return 0, errNoClient
	}
	return s.WriteToUDPAddrPort(b, *to)
}

// targetSocket exchanges datagrams with the target and ignores other senders.
type targetSocket struct {
	*net.UDPConn
	at netip.AddrPort
}

// Read reads one datagram from the target.
func (s *targetSocket) Read(b []byte) (int, error) {
	for {
		n, from, err := s.ReadFromUDPAddrPort(b)
		if err != nil || unmapped(from) == s.at {
			return n, err
		}
	}
}

// Write writes one datagram.
func (s *targetSocket) Write(b []byte) (int, error) { return s.WriteToUDPAddrPort(b, s.at) }
