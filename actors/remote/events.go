package remote

import (
	"errors"
	"time"
)

var (
	// ErrConfig means that a Config, name or Codec is invalid.
	ErrConfig = errors.New("remote: invalid configuration")
	// ErrUnreachable means that the peer is not connected. The message is lost, and counts towards
	// the Missed field of the receiver's next Delivery.
	ErrUnreachable = errors.New("remote: peer is unreachable")
	// ErrTooLarge means that an encoded message exceeds the size limit.
	ErrTooLarge = errors.New("remote: message is too large")
	// ErrUnknownPeer means that the node is not one of the configured peers.
	ErrUnknownPeer = errors.New("remote: unknown peer")
	// ErrClosed means that the Node has been closed.
	ErrClosed = errors.New("remote: node is closed")
)

// Reason describes why a message was dropped, or why a message or connection was refused. It is
// suitable as a metric label.
type Reason string

// Reasons for dropping an outgoing message.
const (
	ReasonOverflow    Reason = "overflow"    // it was the oldest message in a full outbox
	ReasonUnreachable Reason = "unreachable" // the peer was down, or went down while it was queued
)

// Reasons for refusing a connection or an incoming message.
const (
	ReasonCertificate Reason = "certificate" // missing, expired, untrusted, or not a peer's
	ReasonHello       Reason = "hello"       // wrong protocol version, cluster or node
	ReasonTarget      Reason = "target"      // the name is not exposed
	ReasonType        Reason = "type"        // another codec, or a protoactor spawn or system message
	ReasonSize        Reason = "size"        // larger than Config.MaxSize
	ReasonMalformed   Reason = "malformed"   // could not be decoded, or was out of sequence
	ReasonReceiver    Reason = "receiver"    // the deliver function returned an error or panicked
)

// Events holds optional hooks. They are called concurrently, and must not block or call Node.Close
// or Node.SetPeers.
type Events struct {
	// Up and Down are called in turn when this node's connection to a peer opens and closes.
	Up   func(peer string)
	Down func(peer string, err error)
	// Dropped is called when n outgoing messages are dropped.
	Dropped func(peer string, r Reason, n int)
	// Refused is called for each refused connection or incoming message. The peer is "" if it was
	// not identified.
	Refused func(peer string, r Reason)
}

// PeerStats holds the state of one peer, and its totals since it was added.
type PeerStats struct {
	Node string
	// Up reports whether this node's connection to the peer is open.
	Up bool
	// Queued and QueuedBytes describe the outbox.
	Queued, QueuedBytes int
	// Sent counts the messages handed to the connection, which may still be lost. Every Tell that
	// returned nil or ErrUnreachable is counted in exactly one of Sent, Dropped and Queued.
	Sent, Dropped uint64
	// Received and Refused count the incoming messages that were and were not delivered. Missed is
	// the sum of Delivery.Missed.
	Received, Refused, Missed uint64
}

// refuse reports a refused connection or message. It logs each reason at most once a second,
// because the other side controls the rate.
func (n *Node) refuse(peer string, r Reason, err error) {
	if f := n.cfg.Events.Refused; f != nil {
		f(peer, r)
	}
	n.logMu.Lock()
	due := time.Since(n.logged[r]) >= time.Second
	if due {
		n.logged[r] = time.Now()
	}
	n.logMu.Unlock()
	if due {
		n.cfg.Log.Warn("remote connection or message refused", "peer", peer, "reason", string(r), "err", err)
	}
}
