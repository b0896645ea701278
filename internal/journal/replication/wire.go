package replication

import (
	"cmp"
	"errors"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/storage/binenc"
)

// Version 2 adds Message.purpose and Message.at. It is sent only to nodes that read it.
const (
	wireVersion      = 2
	plainWireVersion = 1
)

// Size limits in bytes. A message must fit in one frame of the cluster link.
const (
	maxBatch = 24 << 10 // a message takes no further record once it has this much
	maxChunk = 16 << 10
	maxFile  = 4 << 20
)

// ErrMessage means that a message is malformed or has an unsupported version.
var ErrMessage = errors.New("replication: invalid message")

// streamID identifies a stream. A later stream of an account has a greater ID.
type streamID struct {
	taken  uint64 // the takeover that made the sender the owner
	inc    uint64 // the owner's incarnation; the epoch of its journal goes back if that is replaced
	number uint64
}

func (a streamID) compare(b streamID) int {
	return cmp.Or(cmp.Compare(a.taken, b.taken), cmp.Compare(a.inc, b.inc), cmp.Compare(a.number, b.number))
}

// purpose says what a message is for.
type purpose uint8

const (
	plainStream   purpose = iota // a part of a stream or a reply, in version 1
	trackedStream                // the same with a position
	fetchRequest
	fetchResponse
)

// Message is the next part of a stream, a standby's reply, or a step of a fetch.
type Message struct {
	Account string
	Reply   bool

	stream streamID
	// seq numbers a stream's messages from 1. A reply has the last that the standby has stored, or 0
	// if it no longer follows the stream.
	seq     uint64
	journal JournalID // the standby's, in a reply
	leaving bool      // in a reply with seq 0: the standby is shutting down
	records []journal.Record
	chunk   chunk

	purpose purpose
	// at is the standby's position after this part of the stream, or at the time of this reply. In
	// a fetch, it is the position that the requested records follow.
	at position
}

// chunk is a part of a file. An empty file is removed.
type chunk struct {
	name string // empty if the message has no chunk
	data []byte
	last bool
	sync bool // the message is acknowledged only once the file is stored
}

// Decode parses a message. The result refers to b.
func Decode(b []byte) (m Message, err error) {
	c := binenc.Codec{Buf: b, Reading: true, Canonical: true}
	m.code(&c)
	return m, c.End(ErrMessage)
}

func (m *Message) encode() []byte {
	size := 96 + len(m.Account) + len(m.chunk.name) + len(m.chunk.data)
	for i := range m.records {
		size += len(m.records[i].Body) + 8
	}
	c := binenc.Codec{Buf: make([]byte, 0, size)}
	m.code(&c)
	return c.Buf
}

func (m *Message) code(c *binenc.Codec) {
	version := uint8(wireVersion)
	if m.purpose == plainStream {
		version = plainWireVersion
	}
	switch binenc.Uint(c, &version); version {
	case plainWireVersion:
	case wireVersion:
		if binenc.Uint(c, &m.purpose); m.purpose == plainStream || m.purpose > fetchResponse {
			c.Failf("unknown purpose %d", m.purpose)
		}
		binenc.Uint(c, &m.at.count)
		binenc.Uint(c, &m.at.sum)
	default:
		c.Failf("format version %d, want %d to %d", version, plainWireVersion, wireVersion)
	}
	binenc.String(c, &m.Account)
	c.Bool(&m.Reply)
	binenc.Uint(c, &m.stream.taken)
	binenc.Uint(c, &m.stream.inc)
	binenc.Uint(c, &m.stream.number)
	binenc.Uint(c, &m.seq)
	if m.Reply && m.seq == 0 {
		c.Bool(&m.leaving)
	}
	binenc.String(c, &m.journal.Group)
	binenc.Uint(c, &m.journal.Epoch)
	for i, n := 0, c.Len(len(m.records)); i < n && c.Err == nil; i++ {
		if c.Reading {
			m.records = append(m.records, journal.Record{})
		}
		binenc.Uint(c, &m.records[i].Kind)
		binenc.Uint(c, &m.records[i].Version)
		codeBytes(c, &m.records[i].Body)
	}
	if binenc.String(c, &m.chunk.name); m.chunk.name != "" {
		codeBytes(c, &m.chunk.data)
		c.Bool(&m.chunk.last)
		c.Bool(&m.chunk.sync)
	}
}

func codeBytes(c *binenc.Codec, b *[]byte) {
	if n := c.Len(len(*b)); c.Reading {
		*b, c.Buf = c.Buf[:n:n], c.Buf[n:]
		return
	}
	c.Fixed(*b)
}
