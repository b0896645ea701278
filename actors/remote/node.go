// Package remote sends typed messages to actors on other nodes, using protoactor-go's remoting
// protocol over mutual TLS.
//
// Delivery is at most once and in order. Nothing is resent or stored for a peer that is down;
// instead, each [Delivery] says how many messages were lost before it. Sending never blocks, and a
// slow peer costs at most one bounded outbox. A peer can reach only the names passed to [Expose]:
// it cannot spawn, stop or watch an actor.
//
// The package uses sockets and the system clock, so it does not run in a deterministic system.
package remote

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	protoremote "github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"github.com/failshut/failshut/internal/wire/certs"
	"github.com/failshut/failshut/internal/wire/remoting"
)

// Node listens for peers and keeps a connection open to each of them. It is safe for concurrent
// use.
type Node struct {
	cfg      Config
	certs    *certs.Bundle // nil without TLS
	listener net.Listener
	server   *grpc.Server
	ctx      context.Context
	cancel   context.CancelCauseFunc
	running  sync.WaitGroup

	mu      sync.RWMutex
	peers   map[string]*peer
	targets map[string]*target

	logMu  sync.Mutex
	logged map[Reason]time.Time
}

// Start listens on cfg.Listen and connects to the peers in the background. Call Close to release
// the port and the goroutines.
func Start(cfg Config) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Outbox = cmp.Or(cfg.Outbox, defaultOutbox)
	cfg.OutboxBytes = cmp.Or(cfg.OutboxBytes, defaultOutboxBytes)
	cfg.MaxSize = cmp.Or(cfg.MaxSize, sizeLimit)
	cfg.Timeout = cmp.Or(cfg.Timeout, defaultTimeout)
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	n := &Node{cfg: cfg, peers: map[string]*peer{}, targets: map[string]*target{}, logged: map[Reason]time.Time{}}
	if err := n.loadCertificates(); err != nil {
		return nil, err
	}
	listener, err := remoting.Listen(cfg.Listen)
	if err != nil {
		return nil, fmt.Errorf("remote: %w", err)
	}
	n.listener = listener
	n.ctx, n.cancel = context.WithCancelCause(context.Background())
	n.server = grpc.NewServer(
		grpc.Creds(n.serverCredentials()),
		grpc.ConnectionTimeout(n.connectTimeout()),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: n.connectTimeout(), Time: n.connectTimeout()}),
		grpc.MaxConcurrentStreams(1),
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.MaxRecvMsgSize(maxBatchBytes),
		grpc.StaticStreamWindowSize(windowBytes),
		grpc.StaticConnWindowSize(windowBytes),
		grpc.WaitForHandlers(true),
		grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
			err := remoting.UnknownCall(stream.Context())
			n.refuse("", ReasonMalformed, err)
			return err
		}),
	)
	protoremote.RegisterRemotingServer(n.server, service{node: n})
	n.mu.Lock()
	n.replacePeersLocked(cfg.Peers)
	n.mu.Unlock()
	n.running.Go(func() {
		if err := n.server.Serve(n.listener); n.ctx.Err() == nil {
			cfg.Log.Error("remote listener failed", "err", err)
		}
	})
	if n.certs != nil {
		n.running.Go(func() {
			_ = n.certs.Keep(n.ctx, func(ctx context.Context) error { return sleep(ctx, recheckInterval) }, cfg.Log)
		})
	}
	return n, nil
}

// connectTimeout limits a handshake, which takes longer than a heartbeat.
func (n *Node) connectTimeout() time.Duration { return max(n.cfg.Timeout, 5*time.Second) }

// Addr returns the address on which the node listens.
func (n *Node) Addr() string { return n.listener.Addr().String() }

// SetPeers replaces the list of peers. A peer that was removed is disconnected and its outbox is
// dropped. A peer whose address changed is removed and added again.
func (n *Node) SetPeers(peers []Peer) error {
	cfg := n.cfg
	cfg.Peers = peers
	if err := cfg.Validate(); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return ErrClosed
	}
	n.replacePeersLocked(peers)
	return nil
}

func (n *Node) replacePeersLocked(peers []Peer) {
	for name, p := range n.peers {
		if !slices.Contains(peers, p.Peer) {
			p.cancel(fmt.Errorf("%w: %s was removed", ErrUnknownPeer, name))
			delete(n.peers, name)
		}
	}
	for _, id := range peers {
		if id.Node != n.cfg.Node && n.peers[id.Node] == nil {
			p := newPeer(n, id)
			n.peers[id.Node] = p
			n.running.Go(p.keepConnected)
		}
	}
}

func (n *Node) peer(name string) (*peer, error) {
	n.mu.RLock()
	p := n.peers[name]
	n.mu.RUnlock()
	switch {
	case n.ctx.Err() != nil:
		return nil, ErrClosed
	case p == nil:
		return nil, fmt.Errorf("%w: %.64q", ErrUnknownPeer, name)
	}
	return p, nil
}

// WaitConnected waits until messages can be sent to the peer. If ctx ends first, the error wraps
// ErrUnreachable and the cause of ctx, and describes the last failed attempt.
func (n *Node) WaitConnected(ctx context.Context, peer string) error {
	p, err := n.peer(peer)
	if err != nil {
		return err
	}
	p.mu.Lock()
	connected := p.connected
	p.mu.Unlock()
	select {
	case <-connected:
		return nil
	case <-p.ctx.Done():
		return context.Cause(p.ctx)
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return fmt.Errorf("%w: %s at %s: %s: %w", ErrUnreachable, peer, p.Addr, cmp.Or(p.lastError, "no response"), context.Cause(ctx))
}

// Stats returns the state of each peer, sorted by name.
func (n *Node) Stats() []PeerStats {
	n.mu.RLock()
	defer n.mu.RUnlock()
	all := make([]PeerStats, 0, len(n.peers))
	for _, p := range n.peers {
		p.mu.Lock()
		all = append(all, p.stats)
		p.mu.Unlock()
	}
	slices.SortFunc(all, func(a, b PeerStats) int { return cmp.Compare(a.Node, b.Node) })
	return all
}

// Close closes all connections, drops the queued messages and waits for the node's goroutines. It
// is idempotent and always returns nil. It must not be called from a hook or a deliver function.
func (n *Node) Close() error {
	n.mu.Lock()
	n.cancel(ErrClosed)
	n.mu.Unlock()
	_ = n.listener.Close() // Stop alone would wait for unfinished handshakes
	n.server.Stop()
	n.running.Wait()
	return nil
}

func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
