package remote

import (
	"net"
	"sync"
)

// maxConnections keeps unauthenticated clients from using up the process's file descriptors.
const maxConnections = 256

// listener limits the number of open connections, and closes them when it is closed.
type listener struct {
	net.Listener
	mu   sync.Mutex
	open map[*accepted]struct{} // nil once closed
}

// Accept returns the next connection. It closes those that exceed the limit.
func (l *listener) Accept() (net.Conn, error) {
	for {
		socket, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := &accepted{Conn: socket, from: l}
		l.mu.Lock()
		fits := l.open != nil && len(l.open) < maxConnections
		if fits {
			l.open[c] = struct{}{}
		}
		l.mu.Unlock()
		if fits {
			return c, nil
		}
		_ = socket.Close()
	}
}

// Close closes the listener and all its connections.
func (l *listener) Close() error {
	err := l.Listener.Close()
	l.mu.Lock()
	open := l.open
	l.open = nil
	l.mu.Unlock()
	for c := range open {
		_ = c.Conn.Close()
	}
	return err
}

type accepted struct {
	net.Conn
	from *listener
}

// Close closes the connection and frees its place in the listener.
func (c *accepted) Close() error {
	c.from.mu.Lock()
	delete(c.from.open, c)
	c.from.mu.Unlock()
	return c.Conn.Close()
}
