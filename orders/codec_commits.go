package orders

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/storage/binenc"
	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

// kindCommit is the kind of a commitPart. Releases without commits store and skip it.
const kindCommit = KindReserve + 1

// The first byte of a payload. The numbers are on disk.
const (
	payloadChange byte = iota + 1 // a strategyChange
	payloadResume                 // commitStore.resumed
	payloadCopy                   // commitStore.incoming
)

// commitPart is the journal record of one part of a payload, which takes effect at its last part.
type commitPart struct {
	strategy string // empty if the payload is about the whole account
	offset   int
	data     []byte // after decoding, valid as long as the record
	last     bool
}

func (commitPart) input() {}

// partAt returns the part of payload that begins at offset.
func partAt(strategy string, payload []byte, offset int) commitPart {
	end := min(offset+copyPartSize, len(payload))
	return commitPart{strategy, offset, payload[offset:end], end == len(payload)}
}

func (c *coder) commitPart(v *commitPart) {
	code(c, &v.strategy)
	number64(c, &v.offset)
	c.bool(&v.last)
	if n := c.Len(len(v.data)); c.Reading {
		v.data, c.Buf = c.Buf[:n], c.Buf[n:]
	} else {
		c.Fixed(v.data)
	}
}

func writerOf(buf []byte) stateCoder { return stateCoder{coder: coder{Codec: binenc.Codec{Buf: buf}}} }

func readerOf(b []byte) stateCoder {
	return stateCoder{coder: coder{Codec: binenc.Codec{Buf: b, Reading: true}}}
}

func (v *strategyChange) encode(buf []byte) []byte {
	s := writerOf(append(buf, payloadChange))
	s.strategyChange(v)
	return s.Buf
}

func encodeResume(strategies []string) []byte {
	s := writerOf([]byte{payloadResume})
	list(&s, &strategies, s.text)
	return s.Buf
}

// encodeCopy returns the payload that adds c to the copy of an encoded accountState.
func (c *commitStore) encodeCopy(state []byte) []byte {
	s := writerOf(append([]byte{payloadCopy}, state[len(state)-sumSize:]...))
	s.commitStore(c)
	if state[0] > undatedStateVersion {
		s.eventTimes(c)
	}
	return s.Buf
}

// adopt loads what has preceded the copy of state, unless that belongs to an interrupted copy.
func (c *commitStore) adopt(incoming, state []byte) error {
	b, matches := bytes.CutPrefix(incoming, state[len(state)-sumSize:])
	if !matches {
		return nil
	}
	s := readerOf(b)
	s.commitStore(c)
	if state[0] > undatedStateVersion {
		s.eventTimes(c)
	}
	return s.End(ErrRecord)
}

// fold applies a record that was written in the given journal epoch.
func (c *commitStore) fold(epoch uint32, v commitPart) error {
	payload := v.data
	switch {
	case v.offset == 0 && v.last:
	case v.offset != 0 && v.offset != len(c.parts[v.strategy]):
		return nil // an older release has left the first parts out of a checkpoint
	case !v.last:
		c.parts[v.strategy] = append(c.parts[v.strategy][:v.offset], v.data...)
		return nil
	default:
		payload = append(c.parts[v.strategy], v.data...)
		delete(c.parts, v.strategy)
	}
	s := readerOf(payload)
	var kind byte
	switch small(&s.coder, &kind); kind {
	case payloadChange:
		var change strategyChange
		if s.strategyChange(&change); s.Err == nil {
			c.apply(v.strategy, &change)
		}
	case payloadResume:
		c.resumed, c.resumedEpoch = nil, epoch
		list(&s, &c.resumed, s.text)
	case payloadCopy:
		c.incoming, s.Buf = bytes.Clone(s.Buf), nil
	default:
		return fmt.Errorf("%w: unknown type of commit %d", ErrRecord, kind)
	}
	return s.End(ErrRecord)
}

func (s *stateCoder) text(v *string) { code(&s.coder, v) }

func (s *stateCoder) bytes(v *[]byte) {
	if n := s.Len(len(*v)); s.Reading {
		*v = make([]byte, n)
	}
	s.Fixed(*v)
}

func (s *stateCoder) strategyChange(v *strategyChange) {
	list(s, &v.entries, func(e *commit.Entry) { s.text(&e.Key); s.bytes(&e.Value) })
	list(s, &v.handled, func(fingerprint *uint64) {
		var b [8]byte
		binary.LittleEndian.PutUint64(b[:], *fingerprint)
		if s.Fixed(b[:]); s.Reading {
			*fingerprint = binary.LittleEndian.Uint64(b[:])
		}
	})
	list(s, &v.events, s.event)
}

func (s *stateCoder) commitStore(c *commitStore) {
	table(s, c.strategies, strings.Compare, s.text, s.storedStrategy)
	table(s, c.parts, strings.Compare, s.text, s.bytes)
	list(s, &c.resumed, s.text)
	narrowInt(s, &c.resumedEpoch)
	s.bytes(&c.incoming)
}

// eventTimes reads or writes the times of the unhandled events, which commitStore leaves out.
func (s *stateCoder) eventTimes(c *commitStore) {
	for _, name := range slices.Sorted(maps.Keys(c.strategies)) {
		events := c.strategies[name].unhandled
		for i := range events {
			number64(&s.coder, &events[i].Time)
		}
	}
}

func (s *stateCoder) storedStrategy(p **storedStrategy) {
	if s.Reading {
		*p = &storedStrategy{entries: map[string][]byte{}}
	}
	v := *p
	s.uint(&v.missed)
	small(&s.coder, &v.loss)
	s.uint(&v.losses)
	table(s, v.entries, strings.Compare, s.text, s.bytes)
	list(s, &v.unhandled, func(e *unhandledEvent) {
		s.event(&e.Event)
		e.fingerprint = e.Fingerprint()
	})
}

// event leaves out Evidence, because a standby numbers its records differently.
func (s *stateCoder) event(e *Event) {
	c := &s.coder
	small(c, &e.Kind)
	small(c, &e.Status)
	small(c, &e.Side)
	code(c, &e.Order)
	code(c, &e.Request)
	code(c, &e.Reason)
	for _, text := range []*string{&e.OrderID, &e.Strategy, &e.Exec, &e.Ref} {
		code(c, text)
	}
	c.cause(&e.Cause)
	c.cause(&e.Of)
	c.instrument(&e.Instrument)
	for _, qty := range []*market.Qty{&e.Qty, &e.Cum, &e.Leaves, &e.LastQty} {
		number64(c, qty)
	}
	for _, price := range []*market.Price{&e.Price, &e.StopPrice, &e.LastPx} {
		number64(c, price)
	}
	c.notional(&e.Fee)
	c.bool(&e.Paper)
}
