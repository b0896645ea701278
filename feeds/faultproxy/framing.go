package faultproxy

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// maxMessage is the largest message size. A TCP stream with a longer message is treated as raw
// bytes.
const maxMessage = 64 << 10

// framing identifies the protocol of a message, to locate its length and session fields.
type framing uint8

const (
	formDatagram framing = iota // UDP, unknown protocol
	formMold                    // MoldUDP64
	formIEX                     // IEX-TP
	formBytes                   // TCP, unknown protocol: each read is one message
	formFIX
	formSoup // SoupBinTCP, including the length prefix
)

func (f framing) connected() bool { return f >= formBytes }

// datagramForm detects the protocol of a datagram from its content.
func datagramForm(m []byte) framing {
	switch {
	case len(m) >= iexHead && m[0] == 1 && m[1] == 0 && m[3] == 0x80:
		return formIEX
	case len(m) >= moldHead && printable(m[:moldSession]):
		return formMold
	}
	return formDatagram
}

const (
	moldSession, moldHead = 10, 20
	iexHead               = 40
)

func printable(b []byte) bool {
	return !slices.ContainsFunc(b, func(c byte) bool { return c < ' ' || c > '~' })
}

// field is the location and encoding of a field in a message.
type field struct {
	from, to     int
	text, little bool
}

func (f field) present() bool { return f.to > f.from }

// length returns the first length field of m, or the zero field if it has none.
func (f framing) length(m []byte) field {
	switch f {
	case formMold:
		if len(m) >= moldHead+2 && binary.BigEndian.Uint16(m[18:]) != 0xFFFF {
			return field{from: moldHead, to: moldHead + 2}
		}
	case formIEX:
		if len(m) >= 14 {
			return field{from: 12, to: 14, little: true}
		}
	case formSoup:
		if len(m) >= 2 {
			return field{from: 0, to: 2}
		}
	case formFIX:
		return tag(m, "9")
	case formDatagram, formBytes:
	}
	return field{}
}

// session returns the session field of m, or the zero field if it has none.
func (f framing) session(m []byte) field {
	switch {
	case f == formMold && len(m) >= moldSession:
		return field{from: 0, to: moldSession}
	case f == formIEX && len(m) >= 12:
		return field{from: 8, to: 12}
	case f == formFIX:
		return tag(m, "49")
	case f == formSoup && len(m) >= 13 && m[2] == 'A':
		return field{from: 3, to: 13}
	case f == formSoup && len(m) >= 29 && m[2] == 'L':
		return field{from: 19, to: 29}
	}
	return field{}
}

// tag finds the value of a field of a FIX message.
func tag(m []byte, number string) field {
	head := []byte("\x01" + number + "=")
	at := bytes.Index(m, head)
	if at < 0 {
		return field{}
	}
	from := at + len(head)
	n := bytes.IndexByte(m[from:], '\x01')
	return field{from: from, to: from + max(n, 0), text: true}
}

// splitter divides one direction of a TCP connection into messages. It detects the protocol from
// the first bytes. Data of an unknown protocol is passed on as it is read, without buffering.
type splitter struct {
	begun bool
	form  framing
	rest  []byte // start of an incomplete message
}

// cut calls take with each message that b completes. A message is valid until take returns.
func (c *splitter) cut(b []byte, take func(framing, []byte)) {
	if !c.begun && len(b) > 0 {
		c.begun, c.form = true, streamForm(b)
	}
	c.rest = append(c.rest, b...)
	at := 0
	for at < len(c.rest) {
		n := c.form.end(c.rest[at:])
		if n == 0 && len(c.rest)-at > maxMessage {
			c.form = formBytes
			continue
		}
		if n == 0 {
			break
		}
		take(c.form, c.rest[at:at+n])
		at += n
	}
	c.rest = append(c.rest[:0], c.rest[at:]...)
}

// flush passes any incomplete message to take when the connection ends.
func (c *splitter) flush(take func(framing, []byte)) {
	if len(c.rest) > 0 {
		take(formBytes, c.rest)
		c.rest = nil
	}
}

// streamForm detects FIX or SoupBinTCP from the first bytes of a connection.
func streamForm(b []byte) framing {
	if bytes.HasPrefix(b, []byte("8=FIX")) {
		return formFIX
	}
	if len(b) >= 3 {
		switch first := [3]byte(b); first {
		case [3]byte{0, 47, 'L'}, [3]byte{0, 31, 'A'}, [3]byte{0, 2, 'J'}, [3]byte{0, 1, 'H'}:
			return formSoup
		}
	}
	return formBytes
}

// end returns the length of the first message in b, or 0 if it is incomplete.
func (f framing) end(b []byte) int {
	switch f {
	case formFIX:
		sum := bytes.Index(b, []byte("\x0110="))
		if sum < 0 {
			return 0
		}
		last := bytes.IndexByte(b[sum+1:], '\x01')
		if last < 0 {
			return 0
		}
		return sum + 1 + last + 1
	case formSoup:
		if len(b) < 2 {
			return 0
		}
		if n := 2 + int(binary.BigEndian.Uint16(b)); n <= len(b) {
			return n
		}
		return 0
	case formDatagram, formMold, formIEX, formBytes:
	}
	return len(b)
}
