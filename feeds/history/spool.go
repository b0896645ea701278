package history

import (
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/failshut/failshut/market"
)

const (
	blockSize = 32 // records
	maxRuns   = 50_000
)

var spoolMemory = 8 << 20 // bytes kept before a temporary file is used; tests lower it

// spool holds the records of the files that are not in order of time. All files of a Reader share
// one.
type spool struct {
	file    *tempFile
	flushed int64 // bytes in file
	tail    []byte
}

// block is the place of up to blockSize encoded records in a spool.
type block struct {
	at   int64
	size int32
}

func (s *spool) write(records []record) (block, error) {
	start := len(s.tail)
	var previous record
	for i := range records {
		s.tail = appendRecord(s.tail, &records[i], &previous)
		previous = records[i]
	}
	b := block{s.flushed + int64(start), int32(len(s.tail) - start)}
	if len(s.tail) < spoolMemory {
		return b, nil
	}
	if s.file == nil {
		var err error
		if s.file, err = newTempFile(); err != nil {
			return b, err
		}
	}
	n, err := s.file.Write(s.tail)
	s.flushed, s.tail = s.flushed+int64(n), s.tail[:0]
	return b, err
}

func (s *spool) read(b block, buf []byte) ([]byte, error) {
	if b.at >= s.flushed {
		return append(buf[:0], s.tail[b.at-s.flushed:][:b.size]...), nil
	}
	buf = slices.Grow(buf[:0], int(b.size))[:b.size]
	if _, err := s.file.ReadAt(buf, b.at); err != nil {
		return nil, errors.New("read a temporary file: " + err.Error()) // must not match io.EOF
	}
	return buf, nil
}

func (s *spool) Close() error {
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}

// words lists the fields of a record that a source sets.
func (r *record) words() [22]int64 {
	hi, lo := r.volume.Words()
	var blank int64
	if r.blank {
		blank = 1
	}
	return [...]int64{
		r.key, r.stamp - r.key, r.length, hi, int64(lo), int64(r.id), r.line, int64(r.symbol), int64(r.offset),
		int64(r.Open), int64(r.High), int64(r.Low), int64(r.Close), int64(r.Price | r.Bid), int64(r.Ask),
		int64(r.BidQty), int64(r.AskQty), int64(r.Aggressor), int64(r.actions.dividend), r.actions.split, int64(r.actions.adjusted), blank,
	}
}

// setWords is the inverse of words.
func (r *record) setWords(w *[22]int64, kind Kind) {
	*r = record{
		key: w[0], stamp: w[0] + w[1], length: w[2], volume: market.NotionalFromWords(w[3], uint64(w[4])),
		id: uint64(w[5]), line: w[6], symbol: int32(w[7]), offset: int32(w[8]), blank: w[21] != 0,
		actions: rowActions{market.Price(w[18]), w[19], market.Price(w[20])},
		Row: Row{
			Open: market.Price(w[9]), High: market.Price(w[10]), Low: market.Price(w[11]), Close: market.Price(w[12]),
			Ask: market.Price(w[14]), BidQty: market.Qty(w[15]), AskQty: market.Qty(w[16]), Aggressor: market.Side(w[17]),
		},
	}
	if kind == Quotes {
		r.Bid = market.Price(w[13])
	} else {
		r.Price = market.Price(w[13])
	}
}

// appendRecord encodes r as its differences from previous.
func appendRecord(b []byte, r, previous *record) []byte {
	base := previous.words()
	for i, w := range r.words() {
		b = binary.AppendVarint(b, w-base[i])
	}
	return b
}

// run is a part of a file whose times only rise, or only fall. It is read oldest first.
type run struct {
	order  int // breaks ties
	blocks []block
	buf    []byte
	unread []byte
	words  [22]int64 // of the current record; the first is its key
}

func (u *run) advance(s *spool) (err error) {
	if len(u.unread) == 0 {
		if len(u.blocks) == 0 {
			return io.EOF
		}
		if u.buf, err = s.read(u.blocks[0], u.buf); err != nil {
			return err
		}
		u.blocks, u.unread, u.words = u.blocks[1:], u.buf, [22]int64{}
	}
	for i := range u.words {
		delta, n := binary.Varint(u.unread)
		if n <= 0 {
			return errors.New("a temporary file is damaged")
		}
		u.words[i], u.unread = u.words[i]+delta, u.unread[n:]
	}
	return nil
}

// sorted returns the records of a file in order of time, by merging its runs. A newest-first file
// is one run, and a file that lists one symbol after another has a run for each.
type sorted struct {
	spool *spool
	kind  Kind
	runs  minHeap[*run]
}

func (u *run) before(o *run) bool { //nolint:unused // minHeap calls it
	return u.words[0] < o.words[0] || u.words[0] == o.words[0] && u.order < o.order
}

// sortPass reads p to its end.
func sortPass(p *pass, s *spool) (*sorted, error) {
	out := &sorted{spool: s, kind: p.kind}
	var blocks []block
	pending := make([]record, 0, blockSize)
	var r record
	for last := int64(0); ; last = r.key {
		err := p.next(&r)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		ended := err != nil || r.key != last && r.key < last != p.descending
		if len(pending) == blockSize || ended && len(pending) > 0 {
			if p.descending {
				slices.Reverse(pending)
			}
			b, err := s.write(pending)
			if err != nil {
				return nil, err
			}
			blocks, pending = append(blocks, b), pending[:0]
		}
		if ended && len(blocks) > 0 {
			if err := out.addRun(blocks, p.descending); err != nil {
				return nil, p.file.errorAt(r.line, err)
			}
			blocks = nil
		}
		if err != nil {
			return out, nil
		}
		pending = append(pending, r)
	}
}

func (s *sorted) addRun(blocks []block, descending bool) error {
	if len(s.runs) == maxRuns {
		return fmt.Errorf("the timestamps go backwards in more than %d places; sort the rows by time, or by symbol and time", maxRuns)
	}
	u := &run{order: len(s.runs), blocks: blocks}
	if descending {
		u.order = -u.order
		slices.Reverse(blocks)
	}
	if err := u.advance(s.spool); err != nil {
		return err
	}
	heap.Push(&s.runs, u)
	return nil
}

func (s *sorted) next(r *record) error {
	if len(s.runs) == 0 {
		return io.EOF
	}
	r.setWords(&s.runs[0].words, s.kind)
	err := s.runs[0].advance(s.spool)
	if errors.Is(err, io.EOF) {
		heap.Pop(&s.runs)
		return nil
	}
	s.runs.fixTop()
	return err
}

// minHeap is a heap.Interface with the earliest item first.
type minHeap[T interface{ before(T) bool }] []T

func (h minHeap[T]) Len() int           { return len(h) }
func (h minHeap[T]) Less(i, j int) bool { return h[i].before(h[j]) }
func (h minHeap[T]) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *minHeap[T]) Push(x any)        { *h = append(*h, x.(T)) }

func (h *minHeap[T]) Pop() any {
	last := len(*h) - 1
	x := (*h)[last]
	clear((*h)[last:])
	*h = (*h)[:last]
	return x
}

// fixTop restores the order after the first item changed.
func (h *minHeap[T]) fixTop() {
	if len(*h) > 1 {
		heap.Fix(h, 0)
	}
}
