package capture

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/bits"
	"time"

	"github.com/gopacket/gopacket"
	"github.com/gopacket/gopacket/pcapgo"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// pcapng reads a pcapng file, which may have several sections, interfaces and timestamp
// resolutions.
type pcapng struct {
	blocks *blocks
	r      *pcapgo.NgReader
	net    network
	broken bool
	unread int64
	torn   bool
}

var errBlock = errors.New("capture: invalid pcapng block")

func newPcapng(st *stream, in *bufio.Reader) (source, error) {
	p := &pcapng{blocks: &blocks{stream: st, in: in}}
	var err error
	if p.r, err = ngReader(p.blocks); err == nil {
		return p, nil
	}
	p.broken = true
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		p.torn, p.unread = true, st.n
		return p, nil
	}
	return nil, errors.Join(ErrNoCapture, err)
}

func ngReader(b *blocks) (r *pcapgo.NgReader, err error) {
	defer recoverBlock(&err)
	return pcapgo.NewNgReader(b, pcapgo.NgReaderOptions{WantMixedLinkType: true, SkipUnknownVersion: true})
}

// recoverBlock converts a panic to an error, because pcapgo panics on some malformed options.
func recoverBlock(err *error) {
	if v := recover(); v != nil {
		*err = fmt.Errorf("%w: %v", errBlock, v)
	}
}

func (p *pcapng) network() *network { return &p.net }

func (p *pcapng) at() position { return p.net.at() }

func (p *pcapng) rest() (bool, int64) { return p.torn || p.blocks.stream.torn, p.unread }

func (p *pcapng) next() (feeds.Input, error) {
	for !p.broken {
		frame, ci, err := p.frame()
		if err != nil {
			return p.end(err)
		}
		intf, err := p.r.Interface(ci.InterfaceIndex)
		if err != nil {
			return p.end(err)
		}
		at := market.Timestamp(0)
		if !ci.Timestamp.IsZero() {
			at = market.StampOf(p.blocks.exactTime(ci.Timestamp, intf))
		}
		if payload, line, ok := p.net.udp(uint32(intf.LinkType), frame); ok {
			return feeds.Input{Kind: feeds.Packet, Line: line, Data: payload, Recv: at}, nil
		}
	}
	return feeds.Input{}, io.EOF
}

func (p *pcapng) frame() (b []byte, ci gopacket.CaptureInfo, err error) {
	defer recoverBlock(&err)
	return p.r.ZeroCopyReadPacketData()
}

func (p *pcapng) end(err error) (feeds.Input, error) {
	p.broken = true
	b := p.blocks
	switch {
	case errors.Is(err, ErrCompression):
		return feeds.Input{}, err
	case b.err == nil || errors.Is(b.err, errBlock):
		// The library or the framing refused a block.
		p.net.damage = "damaged pcapng block: " + err.Error()
		if _, err := skipRest(b.in); err != nil {
			return feeds.Input{}, err
		}
		p.unread = b.stream.n - b.good
		return feeds.Input{Kind: feeds.Garbled}, nil
	}
	p.unread = b.stream.n - b.used
	p.torn = p.unread > 0
	return feeds.Input{}, io.EOF
}

// blocks passes pcapgo only complete blocks with consistent lengths, which pcapgo does not check.
type blocks struct {
	stream *stream
	in     *bufio.Reader
	order  binary.ByteOrder
	buf    []byte
	left   []byte
	good   int64 // offset of the current block
	used   int64 // offset of the end of the current block
	err    error

	described bool   // the section has an interface
	snapshot  uint32 // the most bytes captured of a frame on its first interface, or 0 for no limit
}

func (b *blocks) Read(p []byte) (int, error) {
	if len(b.left) == 0 {
		if b.err == nil {
			b.err = b.fill()
		}
		if b.err != nil {
			return 0, b.err
		}
	}
	n := copy(p, b.left)
	b.left = b.left[n:]
	return n, nil
}

const (
	sectionHeader  = 0x0a0d0d0a
	interfaceBlock = 1
	enhancedPacket = 6
	simplePacket   = 3
	oldPacket      = 2
	nameResolution = 4
	localBlock     = 1 << 31 // reserved for private use, so the library skips it

	maxBlock = maxFrame + 4096 // in bytes
)

// fill reads one block.
func (b *blocks) fill() error {
	head, err := b.in.Peek(12)
	if err != nil {
		if errors.Is(err, io.EOF) && len(head) > 0 {
			_, _ = b.in.Discard(len(head)) // cannot fail after Peek
		}
		return err
	}
	if binary.LittleEndian.Uint32(head) == sectionHeader {
		b.order = binary.LittleEndian
		if binary.BigEndian.Uint32(head[8:]) == 0x1a2b3c4d {
			b.order = binary.BigEndian
		}
		b.described, b.snapshot = false, 0
	}
	if b.order == nil {
		return errBlock
	}
	size := b.order.Uint32(head[4:])
	if size < 12 || size%4 != 0 || size > maxBlock {
		return errBlock
	}
	if cap(b.buf) < int(size) {
		b.buf = make([]byte, size+4096)
	}
	b.buf = b.buf[:size]
	if _, err := io.ReadFull(b.in, b.buf); err != nil {
		return err
	}
	b.good, b.used = b.used, b.used+int64(size)
	if b.order.Uint32(b.buf[size-4:]) != size || !b.holds(b.order.Uint32(b.buf), b.buf[8:size-4]) {
		return errBlock
	}
	switch body := b.buf[8 : size-4]; b.order.Uint32(b.buf) {
	case sectionHeader:
		// Version 1.2 is the same format as 1.0, but the library would skip the section.
		if len(body) >= 8 && b.order.Uint16(body[4:]) == 1 && b.order.Uint16(body[6:]) == 2 {
			b.order.PutUint16(body[6:], 0)
		}
	case interfaceBlock:
		b.describe(body)
	case nameResolution:
		// Names are not needed, and the library loses its position after that of a MAC address.
		b.order.PutUint32(b.buf, localBlock)
	}
	b.left = b.buf
	return nil
}

// describe notes an interface's snapshot length, and limits it, because the library allocates a
// buffer of that size. It also rewrites a time resolution of 10^0, which the library takes for the
// default of microseconds, as the equal 2^0.
func (b *blocks) describe(body []byte) {
	const endOfOptions, timeResolution, binaryFlag = 0, 9, 0x80
	if len(body) < 8 {
		return
	}
	if !b.described {
		b.described, b.snapshot = true, b.order.Uint32(body[4:])
	}
	b.order.PutUint32(body[4:], min(b.order.Uint32(body[4:]), maxBlock))
	for options := body[8:]; len(options) > 4 && b.order.Uint16(options) != endOfOptions; {
		size := int(b.order.Uint16(options[2:]))
		if b.order.Uint16(options) == timeResolution && size > 0 && options[4] == 0 {
			options[4] = binaryFlag
		}
		options = options[min(4+(size+3)&^3, len(options)):] // values are padded to 32 bits
	}
}

// exactTime corrects t, the time that the library read from the current packet block. For a binary
// resolution the library scales by a truncated ratio, which is wrong by up to a factor of two.
func (b *blocks) exactTime(t time.Time, intf pcapgo.NgInterface) time.Time {
	if !intf.TimestampResolution.Binary() || len(b.buf) < 20 {
		return t
	}
	ticks := uint64(b.order.Uint32(b.buf[12:]))<<32 | uint64(b.order.Uint32(b.buf[16:]))
	shift := intf.TimestampResolution.Exponent()
	nanos, _ := bits.Mul64(ticks<<(64-shift), uint64(time.Second))
	return time.Unix(int64(ticks>>shift+intf.TimestampOffset), int64(nanos))
}

// holds reports whether a block is large enough for the packet length that it declares.
func (b *blocks) holds(kind uint32, body []byte) bool {
	var fixed int
	switch kind {
	case enhancedPacket, oldPacket:
		fixed = 20
	case simplePacket:
		// It declares the frame's original length, and holds at most the snapshot length.
		return len(body) >= 4 && int64(min(b.order.Uint32(body), cmp.Or(b.snapshot, math.MaxUint32))) <= int64(len(body)-4)
	default:
		return true
	}
	return len(body) >= fixed && int64(b.order.Uint32(body[12:]))+int64(fixed) <= int64(len(body))
}
