package bench

import (
	"errors"
	"net"
	"sync"
	"time"
)

var errDisconnected = errors.New("Raft member is disconnected")

// transport is a member's loopback transport. While it is down, peers see what looks like a killed
// process.
type transport struct {
	net.Listener

	mu   sync.Mutex
	down bool
	open []net.Conn
}

// Accept returns the next connection. It closes connections that arrive while the transport is
// down.
func (w *transport) Accept() (net.Conn, error) {
	for {
		c, err := w.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if w.keep(c) {
			return c, nil
		}
	}
}

// Dial connects to another member.
func (w *transport) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	c, err := net.DialTimeout("tcp", addr, timeout)
	if err == nil && !w.keep(c) {
		return nil, errDisconnected
	}
	return c, err
}

func (w *transport) keep(c net.Conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.down {
		_ = c.Close() // never used
		return false
	}
	w.open = append(w.open, c)
	return true
}

// setDown closes all open connections and sets whether new ones are rejected.
func (w *transport) setDown(down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down = down
	for _, c := range w.open {
		_ = c.Close() // Raft may have closed it already
	}
	w.open = nil
}
