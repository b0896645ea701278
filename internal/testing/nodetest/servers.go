package nodetest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/venues/venuetest"
)

// Servers is a Venue for a cluster of one member, whose adapters and feeds reach the test's own
// HTTP handlers in memory. Create it before the Cluster, so that it outlives the processes.
type Servers struct {
	t        *testing.T
	networks map[string]*venuetest.Network // by address
}

// NewServers returns Servers without a handler.
func NewServers(t *testing.T) *Servers {
	s := &Servers{t: t, networks: map[string]*venuetest.Network{}}
	t.Cleanup(func() {
		for _, n := range s.networks {
			if err := n.Close(); err != nil {
				t.Error(err)
			}
		}
		<-time.After(time.Minute) // lets the timers of closing connections expire
	})
	return s
}

// Serve serves h at a new address, which it returns. No process may be running.
func (s *Servers) Serve(h http.Handler) string { return s.listen(h).Addr().String() }

// connKey is the context key of a request's net.Conn.
type connKey struct{}

func (s *Servers) listen(h http.Handler) *venuetest.Network {
	network := venuetest.NewNetwork()
	server := &http.Server{Handler: h, BaseContext: func(net.Listener) context.Context { return s.t.Context() }}
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
	go func() { _ = server.Serve(network) }() // it returns when the network is closed
	s.networks[network.Addr().String()] = network
	return network
}

func (s *Servers) dial(_ string, others node.DialFunc) node.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if n := s.networks[address]; n != nil {
			return n.Dial(ctx, network, address)
		}
		if others != nil {
			return others(ctx, network, address)
		}
		return nil, fmt.Errorf("dial %s: the test has no server at this address", address)
	}
}

func (*Servers) connect(p *Process, plan *nodeplan.Plan, env *node.Env) error {
	feeds, err := daemon.ConnectFeeds(p.alive, plan, env, p.cluster.Folder)
	if err != nil {
		return err
	}
	p.files = append(p.files, feeds)
	return nil
}

func (s *Servers) setReachable(_ string, reachable bool) {
	for _, n := range s.networks {
		n.SetOffline(!reachable)
	}
}
