package faultproxy

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	connections  = 16 // served at once per link; others wait in the listen backlog
	dialTimeout  = 5 * time.Second
	writeTimeout = 30 * time.Second // the connection is reset if the peer does not read for this long
)

func (l *link) openTCP(ctx context.Context) error {
	var lc net.ListenConfig
	listener, err := lc.Listen(ctx, "tcp", l.Listen)
	if err != nil {
		return err
	}
	l.at = listener.Addr()
	l.sockets = append(l.sockets, listener)
	accepted := new(atomic.Int64)
	l.workers = func() []func(context.Context) error {
		var out []func(context.Context) error
		for range connections {
			p := tcpWorker{link: l, listener: listener, accepted: accepted, answers: make(chan *connPair)}
			out = append(out, p.forward, p.back)
		}
		return out
	}
	return nil
}

// tcpWorker serves one connection at a time, with a goroutine for each direction.
type tcpWorker struct {
	link     *link
	listener net.Listener
	accepted *atomic.Int64
	answers  chan *connPair // passes each connection from forward to back
}

// connPair is a client connection and the matching connection to the target.
type connPair struct {
	client, target *net.TCPConn
	number         int
	silent         atomic.Bool
	backOver       chan struct{}
	gone           chan struct{} // closed with the connections
	once           sync.Once
}

// close closes both connections. With reset, it discards unsent data and sends a TCP RST.
func (c *connPair) close(reset bool) {
	c.once.Do(func() {
		for _, conn := range []*net.TCPConn{c.client, c.target} {
			if reset {
				_ = conn.SetLinger(0) // fails only if already closed
			}
			_ = conn.Close()
		}
		close(c.gone)
	})
}

// forward accepts connections, dials the target and relays the client's data.
func (p *tcpWorker) forward(ctx context.Context) error {
	defer context.AfterFunc(ctx, p.link.proxy.Close)()
	for {
		client, err := p.listener.Accept()
		if ctx.Err() != nil {
			if err == nil {
				_ = client.Close()
			}
			return nil
		}
		if err != nil {
			return fmt.Errorf("faultproxy: %s: %w", p.link.name, err)
		}
		p.serve(ctx, client.(*net.TCPConn)) //nolint:forcetypeassert // the listener is TCP
	}
}

func (p *tcpWorker) serve(ctx context.Context, client *net.TCPConn) {
	number := int(p.accepted.Add(1))
	d := net.Dialer{Timeout: dialTimeout}
	target, err := d.DialContext(ctx, "tcp", p.link.Target)
	if err != nil {
		_ = client.SetLinger(0)
		_ = client.Close()
		p.link.failed(err)
		return
	}
	c := &connPair{
		client: client, target: target.(*net.TCPConn), number: number, //nolint:forcetypeassert // dialled as TCP
		gone: make(chan struct{}), backOver: make(chan struct{}),
	}
	defer c.close(false)
	defer context.AfterFunc(ctx, func() { c.close(false) })()
	select {
	case p.answers <- c:
	case <-ctx.Done():
		return
	}
	p.link.flow(timeoutConn{c.client, p.link}, timeoutConn{c.target, p.link}, Forward, number).relayTCP(ctx, c)
	<-c.backOver
}

// back relays the target's data to the client.
func (p *tcpWorker) back(ctx context.Context) error {
	for {
		select {
		case c := <-p.answers:
			p.link.flow(timeoutConn{c.target, p.link}, timeoutConn{c.client, p.link}, Back, c.number).relayTCP(ctx, c)
			close(c.backOver)
		case <-ctx.Done():
			return nil
		}
	}
}
