package tradelog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"iter"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/storage/binenc"
	"github.com/failshut/failshut/market"
)

// A file is a series of frames:
//
//	"FST" · u8 version · u32 CRC32C of the rest · u32 length of the records ·
//	u64 LSN · i64 wall · i64 clock · records
//
// A record is its kind, then its account and its fields, each with a length. Fixed integers are
// little endian, and all others are varints.
const (
	frameVersion = 1
	frameHeader  = 36
)

var (
	frameMagic = []byte{'F', 'S', 'T', frameVersion}
	crcTable   = crc32.MakeTable(crc32.Castagnoli)
	errRecord  = errors.New("invalid record in the trade history")
)

// cursor is how far the history has got.
type cursor struct {
	lsn   journal.LSN // of the last journal record that it includes
	wall  int64       // of that record, because a repaired or new journal repeats its LSN
	clock int64       // the latest time in the history
}

func (c cursor) includes(r journal.Record) bool { return r.LSN <= c.lsn && r.Wall <= c.wall }

//nolint:gosec // times keep their bits, and a frame is far below 4 GiB
func appendFrame(b []byte, at cursor, records []byte) []byte {
	start := len(b)
	b = append(append(b, frameMagic...), 0, 0, 0, 0)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(records)))
	for _, n := range [...]uint64{uint64(at.lsn), uint64(at.wall), uint64(at.clock)} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	b = append(b, records...)
	binary.LittleEndian.PutUint32(b[start+4:], crc32.Checksum(b[start+8:], crcTable))
	return b
}

// readFrames visits the intact frames of a file. It reports whether anything else precedes the last;
// what follows that may be a write in progress or a torn one.
func readFrames(file []byte, visit func(at cursor, records []byte)) (damaged bool) {
	skipped := false
	for len(file) >= frameHeader {
		size := frameHeader + int64(binary.LittleEndian.Uint32(file[8:]))
		if bytes.HasPrefix(file, frameMagic) && size <= int64(len(file)) &&
			crc32.Checksum(file[8:size], crcTable) == binary.LittleEndian.Uint32(file[4:]) {
			word := func(n int) uint64 { return binary.LittleEndian.Uint64(file[12+8*n:]) }
			at := cursor{journal.LSN(word(0)), int64(word(1)), int64(word(2))} //nolint:gosec // as written
			visit(at, file[frameHeader:size])
			file, damaged = file[size:], skipped
			continue
		}
		next := bytes.Index(file[1:], frameMagic)
		if next < 0 {
			break
		}
		file, skipped = file[1+next:], true
	}
	return damaged
}

// encoded is one record.
type encoded struct {
	kind                   kind
	account, fields, whole []byte
}

// eachEncoded splits a series of records.
func eachEncoded(records []byte) iter.Seq2[encoded, error] {
	return func(yield func(encoded, error) bool) {
		c := binenc.Codec{Buf: records, Reading: true}
		take := func() (b []byte) {
			n := c.Len(0)
			b, c.Buf = c.Buf[:n], c.Buf[n:]
			return b
		}
		for len(c.Buf) > 0 {
			e := encoded{whole: c.Buf}
			binenc.Uint(&c, &e.kind)
			e.account = take()
			e.fields = take()
			e.whole = e.whole[:len(e.whole)-len(c.Buf)]
			if c.Err != nil {
				yield(e, c.End(errRecord))
				return
			}
			if !yield(e, nil) {
				return
			}
		}
	}
}

// coder writes and reads the fields of records. Its zero value is ready.
type coder struct {
	binenc.Codec
	names       map[string]string // spares an allocation for each name that is read again
	instruments map[string]market.Instrument
}

func (c *coder) appendRecord(b []byte, r Record) []byte {
	c.Codec = binenc.Codec{Buf: c.Buf[:0]}
	r.code(c)
	out := binenc.Codec{Buf: b}
	k, account := r.header()
	if account == nil {
		account = new(market.Account)
	}
	binenc.Uint(&out, &k)
	binenc.String(&out, account)
	out.Len(len(c.Buf))
	return append(out.Buf, c.Buf...)
}

// decode returns nil for a record of an unknown kind.
func (c *coder) decode(e encoded) (Record, error) {
	r := newRecord(e.kind)
	if r == nil {
		return nil, nil //nolint:nilnil // a later release may add kinds
	}
	if c.names == nil {
		c.names, c.instruments = map[string]string{}, map[string]market.Instrument{}
	}
	if _, account := r.header(); account != nil {
		*account = market.Account(c.intern(e.account))
	}
	c.Codec = binenc.Codec{Buf: e.fields, Reading: true}
	r.code(c)
	return r, c.End(errRecord)
}

func (c *coder) intern(b []byte) string {
	s, known := c.names[string(b)]
	if !known {
		s = string(b)
		c.names[s] = s
	}
	return s
}

// name codes a string that occurs often.
func (c *coder) name(v *string) {
	if !c.Reading {
		binenc.String(&c.Codec, v)
		return
	}
	n := c.Len(0)
	*v, c.Buf = c.intern(c.Buf[:n]), c.Buf[n:]
}

func (c *coder) instrument(v *market.Instrument) {
	s := v.String()
	c.name(&s)
	if !c.Reading || s == "" {
		return
	}
	i, known := c.instruments[s]
	if !known {
		var err error
		if i, err = market.ParseInstrument(s); err != nil {
			c.Failf("%w", err)
			return
		}
		c.instruments[s] = i
	}
	*v = i
}

func numbers[T ~int64](c *coder, all ...*T) {
	for _, v := range all {
		binenc.Int(&c.Codec, v)
	}
}

func (c *coder) notional(v *market.Notional) {
	hi, lo := v.Words()
	binenc.Int(&c.Codec, &hi)
	binenc.Uint(&c.Codec, &lo)
	*v = market.NotionalFromWords(hi, lo)
}

func (c *coder) key(v *Key) {
	c.name(&v.Strategy)
	c.instrument(&v.Instrument)
}

func (c *coder) point(v *Point) {
	binenc.Uint(&c.Codec, &v.Takeover)
	binenc.Uint(&c.Codec, &v.Executed)
}

// fillTerms codes the fields of a Fill after its key and time, for the files and for Pack.
func (c *coder) fillTerms(v *Fill) {
	binenc.String(&c.Codec, &v.Order)
	binenc.String(&c.Codec, &v.Exec)
	numbers(c, &v.Qty)
	numbers(c, &v.Price, &v.Bid, &v.Ask, &v.Level)
	c.notional(&v.Fee)
	binenc.Uint(&c.Codec, &v.Origin)
	c.name(&v.Cause)
	c.Bool(&v.FeeEstimated)
}

func (v *Execution) code(c *coder) {
	c.key(&v.Key)
	c.point(&v.Point)
	numbers(c, &v.At, &v.Time)
	c.Bool(&v.Listed)
	c.fillTerms(&v.Fill)
}

func (v *AssetFee) code(c *coder) {
	c.notional(&v.Amount)
	c.name(&v.Asset)
}

func (v *Charge) code(c *coder) {
	binenc.String(&c.Codec, &v.Order)
	binenc.String(&c.Codec, &v.Exec)
	numbers(c, &v.At)
	v.AssetFee.code(c)
}

func (v *Books) code(c *coder) {
	c.point(&v.Point)
	numbers(c, &v.At)
	c.Bool(&v.Restated)
	c.Bool(&v.owned)
	for i := range c.Len(len(v.Positions)) {
		if c.Err != nil {
			return
		}
		if c.Reading {
			v.Positions = append(v.Positions, Position{Key: Key{Account: v.Account}})
		}
		p := &v.Positions[i]
		c.key(&p.Key)
		inventory, _ := p.Inventory.AppendBinary(nil) // never fails
		c.Fixed(inventory)
		_ = p.Inventory.UnmarshalBinary(inventory) // has the right length
	}
}

func (v *head) code(c *coder) {
	v.Books.code(c)
	c.Bool(&v.current)
}

func (v *Restatement) code(c *coder) {
	c.key(&v.Key)
	c.point(&v.Point)
	numbers(c, &v.Time)
	numbers(c, &v.NewShares, &v.OldShares)
	numbers(c, &v.Qty)
}

func (v *Lapse) code(c *coder) {
	c.key(&v.Key)
	numbers(c, &v.Time)
	binenc.Uint(&c.Codec, &v.Side)
	numbers(c, &v.Qty)
	c.name(&v.Reason)
	binenc.Uint(&c.Codec, &v.Count)
}

func (v *Outage) code(c *coder) {
	numbers(c, &v.From, &v.To)
	c.name(&v.Mode)
	c.name(&v.Reason)
}

func (v *Mark) code(c *coder) {
	c.instrument(&v.Instrument)
	numbers(c, &v.Time)
	numbers(c, &v.Long, &v.Short)
}

func (v *listing) code(c *coder) {
	c.instrument(&v.instrument)
	c.name(&v.Currency)
	numbers(c, &v.Multiplier)
	numbers(c, &v.Lot)
}
