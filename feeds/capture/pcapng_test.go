package capture_test

import (
	"encoding/binary"
	"runtime"
	"slices"
	"testing"

	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/iex/iextest"
)

// ngBlocks writes pcapng blocks in one byte order.
type ngBlocks struct{ order binary.ByteOrder }

// block returns a block of the given fields. Each []byte is padded to 32 bits.
func (w ngBlocks) block(kind uint32, fields ...any) []byte {
	var body []byte
	for _, f := range fields {
		body, _ = binary.Append(body, w.order, f)
		if _, ok := f.([]byte); ok {
			body = append(body, make([]byte, -len(body)&3)...)
		}
	}
	size := uint32(len(body) + 12)
	b, _ := binary.Append(nil, w.order, []uint32{kind, size})
	b, _ = binary.Append(append(b, body...), w.order, size)
	return b
}

func (w ngBlocks) section() []byte {
	return w.block(0x0a0d0d0a, uint32(0x1a2b3c4d), uint16(1), uint16(0), int64(-1))
}

func (w ngBlocks) device(link uint16, snapshot uint32, options ...any) []byte {
	return w.block(1, append([]any{link, uint16(0), snapshot}, options...)...)
}

func (w ngBlocks) packet(device uint32, units uint64, frame []byte) []byte {
	n := uint32(len(frame))
	return w.block(6, []uint32{device, uint32(units >> 32), uint32(units), n, n}, frame)
}

func resolution(r byte) []any { return []any{[]uint16{9, 1}, []byte{r}} }

func TestPcapngBlocks(t *testing.T) {
	frame := iextest.Frame([]byte("hello"), 1)
	n := uint32(len(frame))
	le, be := ngBlocks{binary.LittleEndian}, ngBlocks{binary.BigEndian}
	for w, other := range map[ngBlocks]ngBlocks{le: be, be: le} {
		for name, tt := range map[string]struct {
			blocks [][]byte
			want   string // the time of the only packet
		}{
			"microseconds by default": {[][]byte{w.device(1, 0), w.packet(0, 7_000_001, frame)}, "7000001000"},
			"seconds":                 {[][]byte{w.device(1, 0, resolution(0)...), w.packet(0, 7, frame)}, "7000000000"},
			"picoseconds":             {[][]byte{w.device(1, 0, resolution(12)...), w.packet(0, 7e12+1999, frame)}, "7000000001"},
			"1/1024 s":                {[][]byte{w.device(1, 0, resolution(0x8a)...), w.packet(0, 1025, frame)}, "1000976562"},
			"negative offset after a name": {
				[][]byte{w.device(1, 0, []uint16{2, 3}, []byte("eth"), []uint16{14, 8}, int64(-2), uint32(0)), w.packet(0, 7e6, frame)},
				"5000000000",
			},
			"second interface": {[][]byte{w.device(1, 0), w.device(101, 0, resolution(3)...), w.packet(1, 7, frame[14:])}, "7000000"},
			"unknown block":    {[][]byte{w.device(1, 0), w.block(0xbad, []byte("x")), w.packet(0, 7, frame)}, "7000"},
			"old packet block": {[][]byte{w.device(1, 0), w.block(2, []uint16{0, 5}, []uint32{0, 7, n, n}, frame)}, "7000"},
			"simple block":     {[][]byte{w.device(1, 0), w.block(3, n, frame)}, "0"},
			"simple block cut to the snapshot length": {[][]byte{w.device(1, n), w.block(3, n+100, frame)}, "0"},
			"section of version 1.2": {
				[][]byte{w.block(0x0a0d0d0a, uint32(0x1a2b3c4d), []uint16{1, 2}, int64(-1)), w.device(1, 0), w.packet(0, 7, frame)}, "7000",
			},
			"name of a MAC address": {
				[][]byte{w.device(1, 0), w.block(4, []uint16{3, 11}, []byte("\x02\x00\x00\x00\x00\x01host\x00"), uint32(0)), w.packet(0, 7, frame)},
				"7000",
			},
			"section in the other byte order": {
				[][]byte{w.device(101, 0), other.section(), other.device(1, 0), other.packet(0, 7, frame)}, "7000",
			},
		} {
			got, r := read(t, capture.Datagrams, slices.Concat(w.section(), slices.Concat(tt.blocks...)))
			if want := "packet 0 " + tt.want + " hello"; got != want || r.Truncated() || r.Unread() != 0 {
				t.Errorf("%s, %s: %q, truncated %t, unread %d, want %q", name, w.order, got, r.Truncated(), r.Unread(), want)
			}
		}
	}
}

func TestPcapngDamageIsReportedWithTheUnreadBytes(t *testing.T) {
	frame := iextest.Frame([]byte("hello"), 1)
	w := ngBlocks{binary.LittleEndian}
	good := w.packet(0, 7, frame)
	for name, bad := range map[string][]byte{
		"unknown interface":      w.packet(1, 7, frame),
		"short packet block":     w.block(6, uint32(0)),
		"frame beyond the block": w.block(6, []uint32{0, 0, 7, 1<<32 - 1, 9}, frame),
		"empty simple block":     w.block(3),
		"short simple block":     w.block(3, uint32(1000), frame),
	} {
		got, r := read(t, capture.Datagrams, slices.Concat(w.section(), w.device(1, 0), good, bad, good))
		if unread := int64(len(bad) + len(good)); got != "packet 0 7000 hello\ngarbled 0 0 " || r.Truncated() || r.Unread() != unread {
			t.Errorf("%s: %q, truncated %t, unread %d, want a packet, damage and %d unread", name, got, r.Truncated(), r.Unread(), unread)
		}
	}
}

func TestPcapngSnapshotLengthDoesNotSizeTheBuffer(t *testing.T) {
	w := ngBlocks{binary.LittleEndian}
	content := slices.Concat(w.section(), w.device(1, 1<<30), w.packet(0, 7, iextest.Frame([]byte("hello"), 1)))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got, _ := read(t, capture.Datagrams, content)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; got != "packet 0 7000 hello" || allocated > 64<<20 {
		t.Errorf("read %q and allocated %d bytes, want one packet and at most 64 MiB", got, allocated)
	}
}
