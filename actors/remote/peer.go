package remote

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// peer holds the outbox and the counters of another node.
type peer struct {
	Peer
	node   *Node
	run    string // identifies this series of sequence numbers to the receiver
	ctx    context.Context
	cancel context.CancelCauseFunc
	wake   chan struct{} // signals that the outbox is not empty

	mu        sync.Mutex
	stats     PeerStats
	outbox    []message
	seqs      map[string]uint64 // last sequence number used for each target
	connected chan struct{}     // closed while stats.Up is set
	lastError string
	lastCode  codes.Code         // of lastError; each change is logged
	endStream context.CancelFunc // ends the peer's current incoming stream
}

func newPeer(n *Node, id Peer) *peer {
	p := &peer{
		Peer: id, node: n, run: rand.Text(), wake: make(chan struct{}, 1),
		stats: PeerStats{Node: id.Node}, seqs: map[string]uint64{}, connected: make(chan struct{}),
	}
	p.ctx, p.cancel = context.WithCancelCause(n.ctx)
	return p
}

// enqueue numbers m and queues it. A message for a peer that is down also uses up a number, so that
// the receiver sees the gap.
func (p *peer) enqueue(m message) error {
	cfg := &p.node.cfg
	p.mu.Lock()
	p.seqs[m.target]++
	m.seq = p.seqs[m.target]
	if !p.stats.Up {
		p.stats.Dropped++
		p.mu.Unlock()
		p.reportDropped(ReasonUnreachable, 1)
		return ErrUnreachable
	}
	dropped := 0
	for len(p.outbox) >= cfg.Outbox || p.stats.QueuedBytes+len(m.payload) > cfg.OutboxBytes {
		p.remove(1)
		dropped++
	}
	p.outbox = append(p.outbox, m)
	p.stats.Queued++
	p.stats.QueuedBytes += len(m.payload)
	p.stats.Dropped += uint64(dropped)
	p.mu.Unlock()
	p.signal()
	p.reportDropped(ReasonOverflow, dropped)
	return nil
}

func (p *peer) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// remove discards the n oldest messages. The caller must hold p.mu.
func (p *peer) remove(n int) {
	for _, m := range p.outbox[:n] {
		p.stats.QueuedBytes -= len(m.payload)
	}
	clear(p.outbox[:n])
	p.outbox = p.outbox[n:]
	p.stats.Queued -= n
}

// takeBatch removes the next batch from the outbox. It may be empty.
func (p *peer) takeBatch() []message {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for size := 0; n < len(p.outbox) && size < batchBytes; n++ {
		size += len(p.outbox[n].payload) + envelopeBytes
	}
	batch := slices.Clone(p.outbox[:n])
	p.remove(n)
	p.stats.Sent += uint64(n)
	if len(p.outbox) > 0 {
		p.signal()
	}
	return batch
}

func (p *peer) reportDropped(r Reason, n int) {
	if f := p.node.cfg.Events.Dropped; f != nil && n > 0 {
		f(p.Node, r, n)
	}
}

func (p *peer) markUp() {
	p.mu.Lock()
	p.stats.Up, p.lastError = true, ""
	close(p.connected)
	p.mu.Unlock()
	p.node.cfg.Log.Info("remote peer connected", "peer", p.Node, "addr", p.Addr)
	if f := p.node.cfg.Events.Up; f != nil {
		f(p.Node)
	}
}

// markDown records a lost connection or a failed attempt, and reports whether the peer was up. It
// drops the outbox, whose messages would be stale after a reconnect.
func (p *peer) markDown(err error) (wasUp bool) {
	p.mu.Lock()
	wasUp, first, dropped := p.stats.Up, p.lastError == "" || status.Code(err) != p.lastCode, len(p.outbox)
	p.lastCode = status.Code(err)
	p.stats.Up, p.lastError = false, err.Error()
	p.remove(dropped)
	p.stats.Dropped += uint64(dropped)
	if wasUp {
		p.connected = make(chan struct{})
	}
	p.mu.Unlock()
	if first && p.ctx.Err() == nil {
		p.node.cfg.Log.Warn("remote peer is unreachable", "peer", p.Node, "addr", p.Addr, "err", err)
	}
	p.reportDropped(ReasonUnreachable, dropped)
	if f := p.node.cfg.Events.Down; f != nil && wasUp {
		f(p.Node, err)
	}
	return wasUp
}
