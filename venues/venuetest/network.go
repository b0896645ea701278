package venuetest

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

var errOffline = errors.New("venuetest: connection refused")

var networks atomic.Uint32 // the number created so far

// Network is an in-memory net.Listener with its own dialer. Unlike a socket, it lets time advance
// in a synctest bubble. Writes are buffered. It is safe for concurrent use.
type Network struct {
	number   uint32
	incoming chan net.Conn
	closed   chan struct{}
	relays   sync.WaitGroup

	mu      sync.Mutex
	ends    map[net.Conn]bool // the relays' ends of open connections
	offline bool
	shut    bool
}

// NewNetwork returns a Network. The caller must close it.
func NewNetwork() *Network {
	return &Network{number: networks.Add(1), incoming: make(chan net.Conn), closed: make(chan struct{}), ends: map[net.Conn]bool{}}
}

// Addr returns a loopback address for use in URLs. No socket listens on it. Each Network has its
// own, because a driver may keep rate limits and bans by host.
func (n *Network) Addr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(127, byte(n.number>>16), byte(n.number>>8), byte(n.number)), Port: 1}
}

// Accept returns the server's end of the next connection.
func (n *Network) Accept() (net.Conn, error) {
	select {
	case c := <-n.incoming:
		return c, nil
	case <-n.closed:
		return nil, net.ErrClosed
	}
}

// Dial connects to the Network's listener, whatever the address.
func (n *Network) Dial(ctx context.Context, _, _ string) (net.Conn, error) {
	client, server, err := n.connect()
	if err != nil {
		return nil, err
	}
	select {
	case n.incoming <- server:
		return client, nil
	case <-n.closed:
		err = errOffline
	case <-ctx.Done():
		err = ctx.Err()
	}
	return nil, errors.Join(err, client.Close(), server.Close())
}

func (n *Network) connect() (client, server net.Conn, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.offline || n.shut {
		return nil, nil, errOffline
	}
	client, a := net.Pipe()
	server, b := net.Pipe()
	n.ends[a], n.ends[b] = true, true
	n.relay(a, b)
	n.relay(b, a)
	return client, server, nil
}

// relay copies from one pipe to another through a queue, and closes the second when the first ends.
func (n *Network) relay(from, to net.Conn) {
	queue := make(chan []byte, 1024)
	n.relays.Go(func() {
		defer close(queue)
		buf := make([]byte, 16<<10)
		for {
			size, err := from.Read(buf)
			if err != nil {
				return
			}
			queue <- append([]byte(nil), buf[:size]...)
		}
	})
	n.relays.Go(func() {
		for b := range queue {
			_, _ = to.Write(b) // after a close, the rest is discarded
		}
		_ = to.Close()
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.ends, to)
	})
}

// Cut closes every connection and discards the data in flight.
func (n *Network) Cut() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.ends {
		_ = c.Close()
	}
}

// SetOffline makes Dial fail, or work again. Going offline also cuts every connection.
func (n *Network) SetOffline(offline bool) {
	n.mu.Lock()
	n.offline = offline
	n.mu.Unlock()
	if offline {
		n.Cut()
	}
}

// Close stops the listener and cuts every connection. It may be called more than once.
func (n *Network) Close() error {
	n.mu.Lock()
	if !n.shut {
		n.shut = true
		close(n.closed)
	}
	n.mu.Unlock()
	n.Cut()
	n.relays.Wait()
	return nil
}
