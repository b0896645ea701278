package mold

import (
	"encoding/binary"

	"github.com/failshut/failshut/feeds"
)

// Request asks for retransmission of Count messages of Session, starting at sequence number First.
type Request struct {
	Session Session
	First   uint64
	Count   int
}

// AppendRequest appends the encoding of r to b. Count is capped at 65,534, which is more than one
// response can hold.
func AppendRequest(b []byte, r Request) []byte {
	var h [HeaderSize]byte
	putHeader(h[:], r.Session, r.First, min(max(r.Count, 0), maxCount))
	return append(b, h[:]...)
}

// ParseRequest decodes a request. It returns false if the length is not HeaderSize, the sequence
// number is 0, or the count is 0 or the end-of-session marker.
func ParseRequest(d []byte) (Request, bool) {
	if len(d) != HeaderSize {
		return Request{}, false
	}
	r := Request{First: binary.BigEndian.Uint64(d[10:]), Count: int(binary.BigEndian.Uint16(d[18:]))}
	copy(r.Session[:], d)
	return r, r.First != 0 && r.Count != 0 && r.Count != countEnd
}

// AppendAsk appends the encoding of the retransmission request o to b. Use it as
// feeds.ServiceConfig.Ask.
func AppendAsk(b []byte, o feeds.Output) []byte {
	r := Request{First: o.From, Count: int(min(o.To-o.From, maxCount-1)) + 1}
	copy(r.Session[:], o.Session[:])
	return AppendRequest(b, r)
}
