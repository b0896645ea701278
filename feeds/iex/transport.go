// Package iex decodes the IEX multicast feeds DEEP 1.0 and TOPS 1.6 and their transport, IEX-TP. It
// follows "IEX Transport Specification" 1.25, "IEX DEEP Specification" 1.0 and "IEX TOPS
// Specification" 1.6.
//
// Pass a Transport and a codec to feeds.NewChannel, which handles sequencing and gaps. The package
// reads no clock and does no I/O.
package iex

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/failshut/failshut/feeds"
)

// The message protocols that IEX-TP carries.
const (
	ProtocolDEEP = 0x8004 // DEEP 1.0
	ProtocolTOPS = 0x8003 // TOPS 1.6
)

const (
	headerSize  = 40
	transportV1 = 1
)

// Transport is IEX-TP version 1 for one message protocol. All numbers are little-endian. The zero Transport accepts
// nothing.
type Transport struct{ Protocol uint16 }

// Traits describes IEX-TP: heartbeats come every second, headers carry the send time and, for TOPS,
// each quote replaces its whole book.
func (t Transport) Traits() feeds.Traits {
	return feeds.Traits{Heartbeat: time.Second, SendTimes: true, Images: t.Protocol == ProtocolTOPS}
}

// Parse reads the header of one segment. It rejects a segment whose lengths are inconsistent, or
// whose first sequence number is 0 or would overflow.
func (t Transport) Parse(d []byte, h *feeds.Header) (why string, ok bool) {
	if len(d) < headerSize {
		return "short header", false
	}
	le := binary.LittleEndian
	switch {
	case d[0] != transportV1:
		return "wrong transport version", false
	case t.Protocol == 0 || le.Uint16(d[2:]) != t.Protocol:
		return "wrong message protocol", false
	case int(le.Uint16(d[12:])) != len(d)-headerSize:
		return "wrong payload length", false
	}
	h.Count, h.First, h.Sent = int(le.Uint16(d[14:])), le.Uint64(d[24:]), int64(le.Uint64(d[32:]))
	h.Body, h.End = d[headerSize:], false
	h.Session = feeds.Session{}
	copy(h.Session[:], d[2:12]) // protocol, channel, session
	if h.First == 0 || h.First > math.MaxUint64-uint64(h.Count) {
		return "invalid sequence number", false
	}
	if !fills(h.Body, h.Count) {
		return "message lengths do not match the packet size", false
	}
	return "", true
}

// fills reports whether exactly n message blocks fill b.
func fills(b []byte, n int) bool {
	for range n {
		if len(b) < 2 {
			return false
		}
		size := int(binary.LittleEndian.Uint16(b))
		if len(b)-2 < size {
			return false
		}
		b = b[2+size:]
	}
	return len(b) == 0
}

// Next returns the first message in body and the remaining bytes. Parse must have validated body.
func (Transport) Next(body []byte) (msg, rest []byte) {
	size := int(binary.LittleEndian.Uint16(body))
	return body[2 : 2+size], body[2+size:]
}
