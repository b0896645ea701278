package remote

import (
	"bytes"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/failshut/failshut/actors"
)

// Codec converts messages to and from bytes. Its functions are called concurrently.
type Codec[M any] struct {
	// Name identifies the encoding and its version, such as "quote/1". A receiver refuses messages
	// whose codec has another name.
	Name string
	// Encode is required to send. Its result is copied.
	Encode func(M) ([]byte, error)
	// Decode is required to receive. It may keep its argument.
	Decode func([]byte) (M, error)
}

// JSON returns a Codec that uses encoding/json.
func JSON[M any](name string) Codec[M] {
	return Codec[M]{
		Name:   name,
		Encode: func(m M) ([]byte, error) { return json.Marshal(m) },
		Decode: func(data []byte) (M, error) {
			var m M
			err := json.Unmarshal(data, &m)
			return m, err
		},
	}
}

func checkNames(name, codec string) error {
	for _, s := range []string{name, codec} {
		if s == "" || len(s) > maxNameBytes || !utf8.ValidString(s) {
			return fmt.Errorf("%w: name = %.64q, codec name = %.64q; each must be 1 to %d bytes of UTF-8",
				ErrConfig, name, codec, maxNameBytes)
		}
	}
	return nil
}

// Ref refers to a name exposed by another node. It stays valid across reconnects and restarts of
// that node, and is safe for concurrent use. Sending to the zero Ref returns ErrUnknownPeer.
type Ref[M any] struct {
	node       *Node
	peer, name string
	codec      Codec[M]
}

// NewRef returns a reference to the name that peer passes to [Expose]. The peer need not be
// connected or configured yet.
func NewRef[M any](n *Node, peer, name string, c Codec[M]) (Ref[M], error) {
	if err := checkNames(name, c.Name); err != nil {
		return Ref[M]{}, err
	}
	if c.Encode == nil {
		return Ref[M]{}, fmt.Errorf("%w: codec %s has no Encode function", ErrConfig, c.Name)
	}
	return Ref[M]{node: n, peer: peer, name: name, codec: c}, nil
}

// Tell encodes m and queues it in the peer's outbox, dropping the oldest messages if that is full.
// It never blocks, and nil does not mean that m was delivered. It returns ErrUnreachable,
// ErrTooLarge, ErrUnknownPeer, ErrClosed or the codec's error.
func (r Ref[M]) Tell(m M) error { return r.TellTraced(actors.Trace{}, m) }

// TellTraced is like Tell but attaches t.
func (r Ref[M]) TellTraced(t actors.Trace, m M) error {
	if r.node == nil {
		return ErrUnknownPeer
	}
	p, err := r.node.peer(r.peer)
	if err != nil {
		return err
	}
	data, err := r.codec.Encode(m)
	if err != nil {
		return fmt.Errorf("remote: encode %s: %w", r.codec.Name, err)
	}
	if limit := min(r.node.cfg.MaxSize, r.node.cfg.OutboxBytes); len(data) > limit {
		return fmt.Errorf("%w: %d bytes, want at most %d", ErrTooLarge, len(data), limit)
	}
	return p.enqueue(message{target: r.name, codec: r.codec.Name, trace: t, payload: bytes.Clone(data)})
}
