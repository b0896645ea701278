package mold

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Errors returned by Packer and Server.
var (
	// ErrTooLong means that a single message does not fit in a packet.
	ErrTooLong = errors.New("mold: message too long")
	// ErrExhausted means that the session has run out of sequence numbers.
	ErrExhausted = errors.New("mold: sequence number out of range")
	// ErrPacket means that a packet size is out of range.
	ErrPacket = errors.New("mold: invalid packet size")
)

// Packer assigns sequence numbers to the messages of one session and batches them into packets. It
// is not safe for concurrent use.
type Packer struct {
	session Session
	maxSize int
	first   uint64 // sequence of the first message in buf
	count   int
	buf     []byte
	other   []byte // buffer of the last packet returned
	head    [HeaderSize]byte
}

// NewPacker returns a Packer that builds packets of at most size bytes and numbers messages
// starting at the given sequence number. It returns ErrPacket unless size is 64 to 65,507, and
// ErrExhausted if first is 0 or 2^64-1.
func NewPacker(session Session, size int, first uint64) (*Packer, error) {
	if size < 64 || size > maxPayload {
		return nil, fmt.Errorf("%w = %d, want 64 to %d", ErrPacket, size, maxPayload)
	}
	if first == 0 || first > lastSeq {
		return nil, fmt.Errorf("%w: first sequence number = %d, want 1 to %d", ErrExhausted, first, uint64(lastSeq))
	}
	p := &Packer{session: session, maxSize: size, first: first}
	p.buf = append(make([]byte, 0, size), p.head[:]...)
	p.other = make([]byte, 0, size)
	return p, nil
}

// Session returns the MoldUDP64 session name that p writes in each packet header.
func (p *Packer) Session() Session { return p.session }

// Next returns the sequence number of the next message.
func (p *Packer) Next() uint64 { return p.first + uint64(p.count) }

// Pending returns the number of messages not yet flushed.
func (p *Packer) Pending() int { return p.count }

// Add queues msg with the next sequence number. If msg does not fit in the current packet, Add
// starts a new one and returns the full packet, which the caller must send before the next call. On
// ErrTooLong or ErrExhausted the Packer is unchanged.
func (p *Packer) Add(msg []byte) (full []byte, err error) {
	if len(msg) > maxMessage || HeaderSize+lengthSize+len(msg) > p.maxSize {
		return nil, fmt.Errorf("%w: %d bytes, want at most %d", ErrTooLong, len(msg), p.maxSize-HeaderSize-lengthSize)
	}
	if p.Next() > lastSeq {
		return nil, ErrExhausted
	}
	if len(p.buf)+lengthSize+len(msg) > p.maxSize || p.count == maxCount {
		full = p.Flush()
	}
	p.buf = binary.BigEndian.AppendUint16(p.buf, uint16(len(msg)))
	p.buf = append(p.buf, msg...)
	p.count++
	return full, nil
}

// Flush returns the pending messages as one packet, or nil if there are none. The packet is valid
// until the next call that returns one.
func (p *Packer) Flush() []byte {
	if p.count == 0 {
		return nil
	}
	putHeader(p.buf, p.session, p.first, p.count)
	full := p.buf
	p.first += uint64(p.count)
	p.count = 0
	p.buf, p.other = append(p.other[:0], p.head[:]...), full
	return full
}

// Heartbeat returns a heartbeat packet, valid until the next call. Its sequence number excludes
// pending messages, so that receivers do not request messages that were never sent.
func (p *Packer) Heartbeat() []byte { return p.bare(0) }

// End returns the end-of-session packet, valid until the next call. Call Flush first, because its
// sequence number excludes pending messages.
func (p *Packer) End() []byte { return p.bare(countEnd) }

func (p *Packer) bare(count int) []byte {
	putHeader(p.head[:], p.session, p.first, count)
	return p.head[:]
}
