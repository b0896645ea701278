package bars

import (
	"encoding/binary"
	"strconv"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
)

// This file encodes the closed bars of one length for the commit log. add appends a bar in memory,
// flush and dropOldest return the entries to write or delete, and load reads the chunks back at a
// start. Bars are numbered from 0 in the order in which they were added.
//
// A bar is encoded as its instrument's id and flags, its end and duration unless they equal those
// of the previous bar, its open, its other prices as differences from the open, and its volume.

const (
	chunkSize = 8 << 10 // at which a chunk is full
	// Each write is a chunk of its own. Chunks below smallChunk are later joined, so that no bar is
	// written more than twice.
	smallChunk    = 1 << 10
	maxSmallCount = 64 // small chunks are joined at this number, or once they fill a chunk
)

// barLog is the stored sequence of the closed bars of one length, in the order of their delivery.
// It consists of chunks, each of which is one entry of the commit log. Old chunks are dropped
// whole.
type barLog struct {
	prefix string // of its keys
	chunks []barChunk
	small  int        // how many of the last chunks wait to be joined
	size   int        // of all chunks
	fresh  int        // how many of the last chunks are not stored yet
	last   compactBar // the bar that was added last, for flagSameTimes

	count int64            // of the bars ever added
	floor market.Timestamp // the latest end of a dropped bar
	logCursor
}

// logCursor counts the bars of a log that OnBar and OnBars have received.
type logCursor struct{ handled, batched int64 }

// barChunk is one entry of a log.
type barChunk struct {
	first int64            // number of its first bar
	end   market.Timestamp // the latest end among its bars
	data  []byte
}

// loggedBar is a bar in a chunk.
type loggedBar struct {
	compactBar
	id       int  // into barIndex.instruments
	supplied bool // by a file or the venue
}

// The flags that share the first number of a loggedBar with its id.
const (
	flagPartial = 1 << iota
	flagSupplied
	flagSameTimes // as the previous bar
	idFactor      // multiplies the id, which moves it above the flags
)

// floorName ends the key of the entry that holds barLog.floor.
const floorName = "floor"

func logPrefix(length time.Duration) string { return barLogsKey + length.String() + "/" }

// key returns the key of a chunk. Its number is padded, so that keys sort in the order of the log.
func (l *barLog) key(c *barChunk) string {
	digits := strconv.FormatInt(c.first, 36)
	return l.prefix + strings.Repeat("0", max(0, 8-len(digits))) + digits
}

// add appends a bar. It is stored by the next flush.
func (l *barLog) add(b loggedBar) {
	if l.fresh == 0 || len(l.chunks[len(l.chunks)-1].data) >= chunkSize {
		l.chunks = append(l.chunks, barChunk{first: l.count})
		l.fresh++
	}
	c := &l.chunks[len(l.chunks)-1]
	same := len(c.data) > 0 && b.start == l.last.start && b.end == l.last.end
	flags := bit(b.partial)*flagPartial + bit(b.supplied)*flagSupplied + bit(same)*flagSameTimes
	data := binary.AppendUvarint(c.data, uint64(int64(b.id)*idFactor+flags))
	if !same {
		data = appendNumbers(data, int64(b.end), int64(b.end-b.start))
	}
	data = appendNumbers(data, int64(b.open),
		int64(b.high-b.open), int64(b.low-b.open), int64(b.close-b.open), int64(b.volume))
	l.size += len(data) - len(c.data)
	c.data, c.end, l.last = data, max(c.end, b.end), b.compactBar
	l.count++
}

// decodeChunk appends the bars in data, whose ids are below ids. It returns false if data is
// damaged.
func decodeChunk(to []loggedBar, data []byte, ids int) ([]loggedBar, bool) {
	var b loggedBar
	r := numberReader{rest: data}
	for len(r.rest) > 0 && !r.bad {
		head, size := binary.Uvarint(r.rest)
		if size <= 0 || head/idFactor >= uint64(ids) {
			return to, false
		}
		r.take(size)
		b.id, b.partial, b.supplied = int(head/idFactor), head&flagPartial != 0, head&flagSupplied != 0
		if head&flagSameTimes == 0 {
			b.end = market.Timestamp(r.number())
			b.start = b.end - market.Timestamp(r.number())
		}
		b.open = market.Price(r.number())
		b.high = b.open + market.Price(r.number())
		b.low = b.open + market.Price(r.number())
		b.close = b.open + market.Price(r.number())
		b.volume = market.Qty(r.number())
		to = append(to, b)
	}
	return to, !r.bad
}

// load reads the stored chunks, and passes each bar to visit with its number. It returns the keys
// of the damaged chunks.
func (l *barLog) load(stored commit.Entries, ids int, visit func(n int64, b *loggedBar)) (damaged []string) {
	floor, _ := binary.Varint(stored.Get(l.prefix + floorName))
	l.floor, l.count = market.Timestamp(floor), l.handled
	var all []loggedBar
	for _, e := range stored.Under(l.prefix) {
		name := e.Key[len(l.prefix):]
		if name == floorName {
			continue
		}
		first, err := strconv.ParseInt(name, 36, 64)
		var whole bool
		if all, whole = decodeChunk(all[:0], e.Value, ids); err != nil || !whole {
			damaged = append(damaged, e.Key)
			continue
		}
		c := barChunk{first: first, data: e.Value}
		for n := range all {
			c.end = max(c.end, all[n].end)
			if all[n].end > l.floor {
				visit(first+int64(n), &all[n])
			}
		}
		l.chunks, l.size, l.count = append(l.chunks, c), l.size+len(c.data), max(l.count, first+int64(len(all)))
	}
	return damaged
}

// exceeds reports whether the log would still have n bars without its oldest chunk.
func (l *barLog) exceeds(n int) bool {
	return len(l.chunks) > 1 && l.count-l.chunks[1].first >= int64(n)
}

// dropOldest removes a chunk, and appends the entries that record it. An entry without a value is a
// deletion.
func (l *barLog) dropOldest(changes []commit.Entry) []commit.Entry {
	c := &l.chunks[0]
	if l.fresh < len(l.chunks) { // or else it was never stored
		changes = append(changes, commit.Entry{Key: l.key(c)})
	}
	l.size, l.floor, c.data = l.size-len(c.data), max(l.floor, c.end), nil
	l.chunks = l.chunks[1:]
	l.fresh = min(l.fresh, len(l.chunks))
	l.small = min(l.small, len(l.chunks)-l.fresh)
	return append(changes, commit.Entry{Key: l.prefix + floorName, Value: binary.AppendVarint(nil, int64(l.floor))})
}

// flush appends the entries for the bars that were added.
func (l *barLog) flush(changes []commit.Entry) []commit.Entry {
	switch {
	case l.fresh == 0:
	// Only consecutive small chunks can be joined, so a large write begins the count again.
	case l.fresh > 1 || len(l.chunks[len(l.chunks)-1].data) >= smallChunk:
		l.small = 0
	default:
		l.small++
		changes = l.join(changes)
	}
	for ; l.fresh > 0; l.fresh-- {
		c := &l.chunks[len(l.chunks)-l.fresh]
		changes = append(changes, commit.Entry{Key: l.key(c), Value: c.data})
	}
	return changes
}

// join replaces the small chunks, of which the last is fresh, with one if there are enough of them.
func (l *barLog) join(changes []commit.Entry) []commit.Entry {
	from, size := len(l.chunks)-l.small, 0
	for _, c := range l.chunks[from:] {
		size += len(c.data)
	}
	if l.small < maxSmallCount && size < chunkSize {
		return changes
	}
	joined := barChunk{first: l.chunks[from].first, data: make([]byte, 0, size)}
	for n, c := range l.chunks[from:] {
		joined.data, joined.end = append(joined.data, c.data...), max(joined.end, c.end)
		// The joined chunk overwrites the first, and the last is not stored yet.
		if n > 0 && n < l.small-1 {
			changes = append(changes, commit.Entry{Key: l.key(&c)})
		}
	}
	l.chunks, l.small = append(l.chunks[:from], joined), 0
	return changes
}
