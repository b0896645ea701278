package feeds

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/market"
)

// requester is the client of the retransmission server. It sends each request once; the Channel
// decides when to retry or give up.
type requester struct {
	service *Service
	queue   *actors.Pipe[Output]
	conn    atomic.Pointer[net.UDPConn] // nil until the socket is open
}

// requestQueueSize limits the unsent requests. The Channel has at most Limits.Requests in flight.
const requestQueueSize = 64

// receive opens the socket and forwards the server's responses to the channel actor. It ignores
// other senders.
func (r *requester) receive(ctx context.Context, out actors.Outside, to actors.Recipient[Message]) error {
	server := r.service.cfg.Request
	local := netip.IPv4Unspecified()
	switch {
	case server.Addr().IsLoopback():
		local = server.Addr()
	case server.Addr().Is6():
		local = netip.IPv6Unspecified()
	}
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(local, 0)))
	if err != nil {
		return fmt.Errorf("feeds: open retransmission socket: %w", err)
	}
	_ = conn.SetReadBuffer(receiveBuffer)
	r.conn.Store(conn)
	return Listen(ctx, out, conn, func(d []byte, from netip.AddrPort, at time.Time) {
		if from == server {
			r.service.forward(to, Resent, 0, d, out.System().Instant(at), market.StampOf(at))
		}
	})
}

// send transmits queued requests. It drops those that fail, because the Channel repeats them.
func (r *requester) send(ctx context.Context, out actors.Outside) error {
	var buf []byte
	for {
		req, err := r.queue.Next(ctx, out)
		if err != nil {
			return err
		}
		conn := r.conn.Load()
		if conn == nil {
			r.service.unasked()
			continue
		}
		buf = r.service.cfg.Ask(buf[:0], req)
		if _, err := conn.WriteToUDPAddrPort(buf, r.service.cfg.Request); err != nil {
			r.service.unasked()
		}
	}
}
