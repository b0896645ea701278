package capture

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"

	"github.com/failshut/failshut/feeds"
)

// records reads messages that each have a 2-byte big-endian length prefix. A length of 0 ends the
// session, and any data after it is reported as one Garbled packet.
type records struct {
	stream  *stream
	in      *bufio.Reader
	buf     []byte
	over    bool
	torn    bool
	unread  int64
	number  int  // number of the last record read
	skipped bool // the rest of the file was skipped
}

func (r *records) at() position { return position{unit: "record", n: r.number} }

const lengthSize = 2 // size of the length prefix

func (r *records) rest() (bool, int64) { return r.torn || r.stream.torn, r.unread }

func (r *records) next() (feeds.Input, error) {
	if r.skipped {
		return feeds.Input{}, io.EOF
	}
	r.number++
	if r.over {
		return r.trailing()
	}
	var size [lengthSize]byte
	n, err := io.ReadFull(r.in, size[:])
	if err != nil {
		return feeds.Input{}, r.end(err, n)
	}
	want := int(binary.BigEndian.Uint16(size[:]))
	if cap(r.buf) < want {
		r.buf = make([]byte, 1<<16)
	}
	r.buf = r.buf[:want]
	if n, err = io.ReadFull(r.in, r.buf); err != nil {
		return feeds.Input{}, r.end(err, n+lengthSize)
	}
	r.over = want == 0
	return feeds.Input{Kind: feeds.Packet, Data: r.buf}, nil
}

// end handles a read error n bytes into a record. If the input ended and n > 0, the file is
// truncated.
func (r *records) end(err error, n int) error {
	if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	if n > 0 {
		r.torn, r.unread = true, int64(n)
	}
	return io.EOF
}

// trailing reports any data after the end of the session as one Garbled packet.
func (r *records) trailing() (feeds.Input, error) {
	n, err := skipRest(r.in)
	r.skipped = true
	r.unread += n
	switch {
	case err != nil:
		return feeds.Input{}, err
	case n == 0:
		return feeds.Input{}, io.EOF
	}
	return feeds.Input{Kind: feeds.Garbled}, nil
}

// abandon counts the last record and the rest of the file as unread.
func (r *records) abandon() error {
	n, err := skipRest(r.in)
	r.unread += lengthSize + int64(len(r.buf)) + n
	r.skipped = true
	return err
}
