package link

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
)

// MaxBody is the most that a frame may say it has.
const MaxBody = maxBody

// ErrFrame is what a bad frame errs with.
var ErrFrame = errFrame

// Alive is the message that says nothing.
var Alive Message = alive{}

// Write writes a frame behind b.
func Write(b []byte, number uint32, m Message) ([]byte, error) {
	return appendFrame(b, frame{number, m})
}

// Reader reads frames.
func Reader(r io.Reader) func() (uint32, Message, error) {
	f := frameReader{from: r}
	return func() (uint32, Message, error) {
		got, err := f.next()
		return got.number, got.message, err
	}
}

// Over gives a link another network than that of sockets.
func (c Config) Over(listen func(string) (net.Listener, error), dial func(context.Context, string) (net.Conn, error)) Config {
	c.network = network{listen, dial}
	return c
}

// Mended is a first frame of b whose version, length and checksum are right, whatever is in it.
func Mended(b []byte) []byte {
	if len(b) < headSize || len(b) > headSize+maxBody {
		return nil
	}
	b = bytes.Clone(b)
	binary.LittleEndian.PutUint32(b, uint32(len(b)-headSize)) //nolint:gosec // compared above
	b[8] = version
	binary.LittleEndian.PutUint32(b[4:], sumOf(b))
	return b
}
