package capture

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

const maxFrame = 256 << 10 // maximum frame size in bytes, as in tcpdump

// pcap reads a classic capture of either time unit and byte order.
type pcap struct {
	stream *stream
	in     *bufio.Reader
	order  binary.ByteOrder
	unit   time.Duration // of the fraction of a second
	header [16]byte      // of the current record
	frame  []byte
	link   uint32
	net    network
	used   int64
	broken bool
	torn   bool
	unread int64
}

func newPcap(st *stream, in *bufio.Reader) (source, error) {
	var h [24]byte
	_, err := io.ReadFull(in, h[:])
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return &pcap{stream: st, in: in, torn: true, unread: st.n, broken: true}, nil
	}
	if err != nil {
		return nil, errors.Join(ErrNoCapture, err)
	}
	p := &pcap{stream: st, in: in, order: binary.LittleEndian, unit: time.Microsecond, used: int64(len(h))}
	if h[0] == 0xa1 { // the caller has recognized the magic number
		p.order = binary.BigEndian
	}
	if p.order.Uint32(h[:]) == 0xa1b23c4d {
		p.unit = time.Nanosecond
	}
	if major, minor := p.order.Uint16(h[4:]), p.order.Uint16(h[6:]); major != 2 || minor != 4 {
		return nil, errors.Join(ErrNoCapture, fmt.Errorf("pcap version %d.%d, want 2.4", major, minor))
	}
	p.link = p.order.Uint32(h[20:]) & 0xffff // the other bits describe frame checksums
	return p, nil
}

func (p *pcap) network() *network { return &p.net }

func (p *pcap) at() position { return p.net.at() }

func (p *pcap) rest() (bool, int64) { return p.torn || p.stream.torn, p.unread }

func (p *pcap) next() (feeds.Input, error) {
	for !p.broken {
		at, err := p.readRecord()
		if err != nil {
			return p.end(err)
		}
		if payload, line, ok := p.net.udp(p.link, p.frame); ok {
			return feeds.Input{Kind: feeds.Packet, Line: line, Data: payload, Recv: at}, nil
		}
	}
	return feeds.Input{}, io.EOF
}

// readRecord reads the next frame into p.frame and returns its time. It ignores the snapshot length
// in the file header, which some writers exceed.
func (p *pcap) readRecord() (market.Timestamp, error) {
	h := p.header[:]
	if _, err := io.ReadFull(p.in, h); err != nil {
		return 0, err
	}
	captured := p.order.Uint32(h[8:])
	if limit := min(p.order.Uint32(h[12:]), maxFrame); captured > limit {
		return 0, fmt.Errorf("%d bytes captured, want at most %d", captured, limit)
	}
	p.frame = slices.Grow(p.frame[:0], int(captured))[:captured]
	if _, err := io.ReadFull(p.in, p.frame); err != nil {
		return 0, err
	}
	p.used += int64(len(h) + len(p.frame))
	return market.StampOf(time.Unix(int64(p.order.Uint32(h)), int64(p.order.Uint32(h[4:]))*int64(p.unit))), nil
}

// end classifies a read error as a clean end, a truncated file or a corrupt record header. After a
// corrupt header the next record cannot be located, so the rest is skipped.
func (p *pcap) end(err error) (feeds.Input, error) {
	p.broken = true
	if errors.Is(err, ErrCompression) {
		return feeds.Input{}, err
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		p.unread = p.stream.n - p.used
		p.torn = p.unread > 0
		return feeds.Input{}, io.EOF
	}
	p.net.damage = "damaged pcap record: " + err.Error()
	if _, err := skipRest(p.in); err != nil {
		return feeds.Input{}, err
	}
	p.unread = p.stream.n - p.used
	return feeds.Input{Kind: feeds.Garbled}, nil
}
