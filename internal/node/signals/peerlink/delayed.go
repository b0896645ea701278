package peerlink

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/actors/remote"
	"github.com/failshut/failshut/internal/node/signals"
)

// delayedTarget is the name under which a node receives the signals that have a Delay, which the other
// encodings lack. Each is sent here first, and then as any other signal. A node of 0.5.0 refuses the first
// copy, and a later one ignores the second, so the sender need not know what its peer runs.
const delayedTarget = "signals-delayed"

// Such a signal is encoded as Delay in nanoseconds (8 bytes, big-endian) and a byte for its form. Then
// follows the signal, or for a retained or warm-up signal its frame.
var delayedCodec = remote.Codec[signals.Message]{Name: "signal/2", Encode: encodeDelayed, Decode: decodeDelayed}

const (
	formCurrent byte = iota
	formPast
)

const delayedHeaderSize = 9

// maxDelay keeps the sum of a delay and an age from overflowing.
const maxDelay = 100 * 365 * 24 * time.Hour

func encodeDelayed(m signals.Message) (b []byte, err error) {
	form := formCurrent
	if isPast(&m) {
		form = formPast
		b, err = encodeFrame(frame{frameSignal, m})
	} else {
		b, err = encode(m)
	}
	if err != nil {
		return nil, err
	}
	header := binary.BigEndian.AppendUint64(make([]byte, 0, delayedHeaderSize+len(b)), uint64(min(m.Delay, maxDelay)))
	return append(append(header, form), b...), nil
}

func decodeDelayed(b []byte) (m signals.Message, err error) {
	if len(b) < delayedHeaderSize {
		return m, fmt.Errorf("decode delayed signal: %d bytes, want at least %d", len(b), delayedHeaderSize)
	}
	delay, form, rest := time.Duration(binary.BigEndian.Uint64(b)), b[8], b[delayedHeaderSize:]
	switch {
	case delay <= 0 || delay > maxDelay:
		return m, fmt.Errorf("decode delayed signal: the delay is %v, want more than 0 and at most %v", delay, maxDelay)
	case form == formCurrent:
		m, err = decode(rest)
	case form == formPast && len(rest) > 0 && frameKind(rest[0]) == frameSignal:
		var f frame
		f, err = decodeFrame(rest)
		m = f.message
	default:
		return m, errors.New("decode delayed signal: invalid header")
	}
	m.Delay = delay
	return m, err
}

func isPast(m *signals.Message) bool { return m.Retained || m.Warmup }

// signalID identifies a current signal among those of one peer.
type signalID struct {
	run, seq        uint64
	strategy, topic string
}

// receiveCurrent delivers a current signal from p, unless it is a second copy. That directly follows
// the first, because the bus forwards one signal at a time. Of past signals, the bus ignores a copy.
func (x *exchange) receiveCurrent(p *peer, m signals.Message) {
	id := signalID{m.Run, m.Seq, m.Strategy, m.Topic}
	if first := p.lastDelayed.Load(); first != nil && *first == id {
		return
	}
	if m.Delay > 0 {
		p.lastDelayed.Store(new(id))
	}
	m.Node = p.name
	x.bus.Deliver(m)
}
