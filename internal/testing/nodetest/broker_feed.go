package nodetest

import (
	"bytes"
	"context"
	"net"
	"sync"

	"github.com/failshut/failshut/internal/node"
)

// SetFeedDown cuts and refuses the market data streams of all members, or admits them again. Orders
// and past bars are not affected.
func (b *Broker) SetFeedDown(down bool) { b.streams.setDown(down) }

// streamSwitch cuts the connections for market data, and leaves all others.
type streamSwitch struct {
	mu   sync.Mutex
	down bool
	open []net.Conn
}

func (s *streamSwitch) setDown(down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down = down
	if !down {
		return
	}
	for _, c := range s.open {
		_ = c.Close()
	}
	s.open = nil
}

func (s *streamSwitch) admit(c net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = append(s.open, c)
	return !s.down
}

func (s *streamSwitch) wrap(dial node.DialFunc) node.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return switchedConn{c, s}, nil
	}
}

type switchedConn struct {
	net.Conn
	s *streamSwitch
}

func (c switchedConn) Write(b []byte) (int, error) {
	isStream := bytes.HasPrefix(b, []byte("GET /v2/iex")) || bytes.HasPrefix(b, []byte("GET /stream?"))
	if isStream && !c.s.admit(c.Conn) {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}
