// Package soup implements the client and server of Nasdaq's "SoupBinTCP 3.00", which carries
// sequenced messages over TCP.
//
// Sequence numbers are not on the wire: both sides count from the accepted login. A Client that
// reconnects resumes after its last message, never delivers one twice, and returns an error if
// messages are no longer available. The package reads no clock and does no I/O; callers pass in
// bytes and monotonic times in nanoseconds. Each side buffers at most one incomplete packet.
package soup

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Errors after which the connection must be closed.
var (
	// ErrForm means that a packet is malformed or unexpected, or that a setting is invalid.
	ErrForm = errors.New("soup: invalid data")
	// ErrSilent means that the peer has timed out.
	ErrSilent = errors.New("soup: no data from the peer")
	// ErrRefused means that the login was rejected.
	ErrRefused = errors.New("soup: login refused")
	// ErrLost means that the server no longer has the messages needed to resume.
	ErrLost = errors.New("soup: the server can no longer send the requested messages")
	// ErrLogout means that the client logged out.
	ErrLogout = errors.New("soup: logged out")
)

// Kind is the type of a packet.
type Kind byte

// The packet types. Servers send those from Accepted to EndOfSession, and clients those from
// LoginRequest to Logout. Either side may send Debug and Unsequenced.
const (
	Debug        Kind = '+'
	Unsequenced  Kind = 'U'
	Accepted     Kind = 'A'
	Rejected     Kind = 'J'
	Sequenced    Kind = 'S'
	ServerBeat   Kind = 'H'
	EndOfSession Kind = 'Z'
	LoginRequest Kind = 'L'
	ClientBeat   Kind = 'R'
	Logout       Kind = 'O'
)

const (
	lengthSize = 2          // size of the length prefix, which counts type and payload
	maxPayload = 0xFFFF - 1 // in bytes
)

// Packet is a parsed packet. Data refers to the buffer that it was parsed from.
type Packet struct {
	Kind Kind
	Data []byte
}

// Cut parses the first packet in b. It returns false if the packet is incomplete, and ErrForm if
// its length is 0.
func Cut(b []byte) (p Packet, rest []byte, ok bool, err error) {
	if len(b) < lengthSize {
		return p, b, false, nil
	}
	size := int(binary.BigEndian.Uint16(b))
	if size == 0 {
		return p, b, false, fmt.Errorf("%w: packet length is 0, want at least 1", ErrForm)
	}
	if len(b) < lengthSize+size {
		return p, b, false, nil
	}
	return Packet{Kind(b[lengthSize]), b[lengthSize+1 : lengthSize+size]}, b[lengthSize+size:], true, nil
}

// Append appends one packet to b. If data exceeds 65,534 bytes, it returns b unchanged and ErrForm.
func Append(b []byte, kind Kind, data []byte) ([]byte, error) {
	if len(data) > maxPayload {
		return b, fmt.Errorf("%w: %d bytes in one packet, want at most %d", ErrForm, len(data), maxPayload)
	}
	return appendPacket(b, kind, data), nil
}

// appendPacket is Append without the length check.
func appendPacket(b []byte, kind Kind, data []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(len(data)+1))
	return append(append(b, byte(kind)), data...)
}

// buffer holds an incomplete packet between reads.
type buffer struct{ kept []byte }

// each adds b to the buffer and calls take for each complete packet.
func (k *buffer) each(b []byte, take func(Packet) error) error {
	k.kept = append(k.kept, b...)
	rest := k.kept
	for {
		p, after, ok, err := Cut(rest)
		if err != nil {
			return err
		}
		if !ok {
			break
		}
		rest = after
		if err := take(p); err != nil {
			return err
		}
	}
	k.kept = k.kept[:copy(k.kept, rest)]
	return nil
}

func (k *buffer) clear() { k.kept = k.kept[:0] }
