package capture

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// The pcapng block types that matter for reading frames. Others are skipped.
const (
	sectionHeader        = 0x0a0d0d0a
	interfaceDescription = 1
	oldPacket            = 2
	simplePacket         = 3
	enhancedPacket       = 6
)

// Options of an interface description.
const (
	endOfOptions   = 0
	timeResolution = 9  // if_tsresol
	timeOffset     = 14 // if_tsoffset
)

// pcapng reads a pcapng file, which may have several sections, interfaces and timestamp
// resolutions.
type pcapng struct {
	stream     *stream
	in         *bufio.Reader
	order      binary.ByteOrder // of the current section
	interfaces []ngInterface    // of the current section
	block      []byte
	used       int64 // offset of the end of the last valid block
	net        network
	broken     bool
	unread     int64
	torn       bool
}

// ngInterface describes the frames captured on one network interface.
type ngInterface struct {
	link      uint32
	snapshot  uint32 // the most bytes captured of a frame, or 0 for no limit
	perSecond uint64 // timestamp units
	offset    uint64 // seconds to add to each timestamp, in two's complement
}

// ngFrame is a captured frame. The zero value stands for a block that holds none.
type ngFrame struct {
	on   *ngInterface
	data []byte
	at   market.Timestamp // 0 if the block has no time
}

var errBlock = errors.New("capture: invalid pcapng block")

func newPcapng(st *stream, in *bufio.Reader) (source, error) {
	p := &pcapng{stream: st, in: in, order: binary.LittleEndian}
	_, err := p.nextBlock() // the caller has recognized a section header
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		p.broken, p.torn, p.unread = true, true, st.n
	} else if err != nil {
		return nil, errors.Join(ErrNoCapture, err)
	}
	return p, nil
}

func (p *pcapng) network() *network { return &p.net }

func (p *pcapng) at() position { return p.net.at() }

func (p *pcapng) rest() (bool, int64) { return p.torn || p.stream.torn, p.unread }

func (p *pcapng) next() (feeds.Input, error) {
	for !p.broken {
		f, err := p.nextBlock()
		if err != nil {
			return p.end(err)
		}
		if f.on == nil {
			continue
		}
		if payload, line, ok := p.net.udp(f.on.link, f.data); ok {
			return feeds.Input{Kind: feeds.Packet, Line: line, Data: payload, Recv: f.at}, nil
		}
	}
	return feeds.Input{}, io.EOF
}

// end classifies a read error as a clean end, a truncated file or a corrupt block. The rest of the
// file is skipped after a corrupt block.
func (p *pcapng) end(err error) (feeds.Input, error) {
	p.broken = true
	switch {
	case errors.Is(err, ErrCompression):
		return feeds.Input{}, err
	case errors.Is(err, errBlock):
		p.net.damage = "damaged pcapng block: " + err.Error()
		if _, err := skipRest(p.in); err != nil {
			return feeds.Input{}, err
		}
		p.unread = p.stream.n - p.used
		return feeds.Input{Kind: feeds.Garbled}, nil
	}
	p.unread = p.stream.n - p.used
	p.torn = p.unread > 0
	return feeds.Input{}, io.EOF
}

// nextBlock reads and applies one block. The frame is valid until the next call.
func (p *pcapng) nextBlock() (f ngFrame, err error) {
	if err := p.readBlock(); err != nil {
		return f, err
	}
	switch kind, body := p.order.Uint32(p.block), p.block[8:len(p.block)-4]; kind {
	case sectionHeader:
		err = p.beginSection(body)
	case interfaceDescription:
		err = p.addInterface(body)
	case enhancedPacket, oldPacket:
		f, err = p.timedFrame(kind, body)
	case simplePacket:
		f, err = p.simpleFrame(body)
	}
	if err == nil {
		p.used += int64(len(p.block))
	}
	return f, err
}

// readBlock reads a whole block into p.block, and checks the lengths at its start and its end.
func (p *pcapng) readBlock() error {
	head, err := p.in.Peek(12)
	if err != nil {
		if errors.Is(err, io.EOF) && len(head) > 0 {
			_, _ = p.in.Discard(len(head)) // cannot fail after Peek
		}
		return err
	}
	if p.order.Uint32(head) == sectionHeader { // the same in either byte order
		p.order = binary.LittleEndian
		if head[8] == 0x1a {
			p.order = binary.BigEndian
		}
	}
	size := p.order.Uint32(head[4:])
	if size < 12 || size%4 != 0 || size > maxFrame+4096 {
		return errBlock
	}
	p.block = slices.Grow(p.block[:0], int(size))[:size]
	if _, err := io.ReadFull(p.in, p.block); err != nil {
		return err
	}
	if p.order.Uint32(p.block[size-4:]) != size {
		return errBlock
	}
	return nil
}

func (p *pcapng) beginSection(body []byte) error {
	if len(body) < 16 || p.order.Uint32(body) != 0x1a2b3c4d {
		return errBlock
	}
	if major := p.order.Uint16(body[4:]); major != 1 {
		return fmt.Errorf("%w: section has major version %d, want 1", errBlock, major)
	}
	p.interfaces = p.interfaces[:0]
	return nil
}

func (p *pcapng) addInterface(body []byte) error {
	if len(body) < 8 {
		return errBlock
	}
	i := ngInterface{link: uint32(p.order.Uint16(body)), snapshot: p.order.Uint32(body[4:]), perSecond: 1e6}
	for options := body[8:]; len(options) > 0 && p.order.Uint16(options) != endOfOptions; {
		code, size := p.order.Uint16(options), int(p.order.Uint16(options[2:]))
		end := 4 + (size+3)&^3 // values are padded to 32 bits, like the body
		switch {
		case end > len(options), code == timeResolution && size < 1, code == timeOffset && size < 8:
			return fmt.Errorf("%w: interface option %d has a length of %d", errBlock, code, size)
		case code == timeResolution:
			if i.perSecond = unitsPerSecond(options[4]); i.perSecond == 0 {
				return fmt.Errorf("%w: time resolution %#x does not fit 64 bits", errBlock, options[4])
			}
		case code == timeOffset:
			i.offset = p.order.Uint64(options[4:])
		}
		options = options[end:]
	}
	p.interfaces = append(p.interfaces, i)
	return nil
}

// unitsPerSecond decodes if_tsresol, an exponent of 2 if its top bit is set and otherwise of 10. It
// returns 0 on overflow.
func unitsPerSecond(resolution byte) uint64 {
	if resolution&0x80 != 0 {
		return 1 << (resolution &^ 0x80)
	}
	if resolution > 19 {
		return 0
	}
	n := uint64(1)
	for range resolution {
		n *= 10
	}
	return n
}

// timedFrame decodes an enhanced or an old packet block. They differ only in the width of the
// interface number.
func (p *pcapng) timedFrame(kind uint32, body []byte) (ngFrame, error) {
	const fixed = 20
	if len(body) < fixed {
		return ngFrame{}, errBlock
	}
	number := p.order.Uint32(body)
	if kind == oldPacket {
		number = uint32(p.order.Uint16(body))
	}
	on, err := p.interfaceAt(number)
	if err != nil {
		return ngFrame{}, err
	}
	captured := p.order.Uint32(body[12:])
	if int64(captured) > int64(len(body)-fixed) {
		return ngFrame{}, errBlock
	}
	units := uint64(p.order.Uint32(body[4:]))<<32 | uint64(p.order.Uint32(body[8:]))
	return ngFrame{on: on, data: body[fixed:][:captured], at: on.stamp(units)}, nil
}

// simpleFrame decodes a simple packet block, which belongs to the first interface and has no time.
func (p *pcapng) simpleFrame(body []byte) (ngFrame, error) {
	on, err := p.interfaceAt(0)
	if err != nil {
		return ngFrame{}, err
	}
	if len(body) < 4 {
		return ngFrame{}, errBlock
	}
	captured := p.order.Uint32(body)
	if on.snapshot != 0 {
		captured = min(captured, on.snapshot)
	}
	if int64(captured) > int64(len(body)-4) {
		return ngFrame{}, errBlock
	}
	return ngFrame{on: on, data: body[4:][:captured]}, nil
}

func (p *pcapng) interfaceAt(number uint32) (*ngInterface, error) {
	if int64(number) >= int64(len(p.interfaces)) {
		return nil, fmt.Errorf("%w: packet of interface %d, and the section describes %d", errBlock, number, len(p.interfaces))
	}
	return &p.interfaces[number], nil
}

// stamp converts a timestamp in the interface's units, rounding down to a nanosecond.
func (i *ngInterface) stamp(units uint64) market.Timestamp {
	hi, lo := bits.Mul64(units%i.perSecond, uint64(time.Second))
	nanos, _ := bits.Div64(hi, lo, i.perSecond)
	return market.StampOf(time.Unix(int64(units/i.perSecond+i.offset), int64(nanos)))
}
