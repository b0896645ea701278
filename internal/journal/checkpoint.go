package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
)

// ErrCheckpoint is returned for a checkpoint that is empty, covers records that are not durable,
// covers nothing new, or has been superseded.
var ErrCheckpoint = errors.New("journal: invalid checkpoint")

// Checkpoint locates a snapshot of the caller's state in the log, which lets recovery skip earlier
// records. It takes effect once its closing record is durable. The zero value means no checkpoint.
type Checkpoint struct {
	// Covers is the last record included in the snapshot. Replay continues after it.
	Covers LSN
	// First is the first part and Close is the closing record. Other records may lie between them.
	First, Close LSN
	// Parts is the number of parts. Size is the log space used, in bytes, including the closing
	// record.
	Parts int
	Size  int64
}

const (
	checkpointVersion = 1
	partHead          = 16
	closeSize         = partHead + 16

	// MaxPart is the maximum size of one checkpoint part, in bytes.
	MaxPart = MaxBody - partHead
)

// Checkpoint record bodies, little endian:
//
//	part:  u8 1 · 3 zero bytes · u32 index from 0 · u64 covers · payload
//	close: u8 2 · 3 zero bytes · u32 part count · u64 covers · u64 LSN of the first part ·
//	       u32 CRC32C of all payloads · u32 zero
const (
	isPart  = 1
	isClose = 2
)

// Part is a decoded checkpoint record.
type Part struct {
	// Index is the 0-based part number. In the closing record it is the number of parts.
	Index int
	// Covers is the last record included in the checkpoint.
	Covers LSN
	// Last marks the closing record, which has no payload.
	Last bool
	// Bytes is the payload. It aliases the record's body.
	Bytes []byte

	first LSN
	sum   uint32
}

// PartOf decodes a checkpoint record. It returns ErrCorrupt if the format is not recognized.
func PartOf(r Record) (Part, error) {
	b := r.Body
	if r.Kind != KindCheckpoint || r.Version != checkpointVersion || len(b) < partHead || b[0] != isPart && b[0] != isClose ||
		b[0] == isClose && len(b) != closeSize {
		return Part{}, fmt.Errorf("%w: record %d is not a checkpoint in a supported format", ErrCorrupt, r.LSN)
	}
	p := Part{Index: int(binary.LittleEndian.Uint32(b[4:])), Covers: LSN(binary.LittleEndian.Uint64(b[8:]))}
	if b[0] == isPart {
		p.Bytes = b[partHead:]
		return p, nil
	}
	p.Last = true
	p.first, p.sum = LSN(binary.LittleEndian.Uint64(b[16:])), binary.LittleEndian.Uint32(b[24:])
	return p, nil
}

func (p Part) encode(b []byte) []byte {
	what := byte(isPart)
	if p.Last {
		what = isClose
	}
	b = append(b, what, 0, 0, 0)
	b = binary.LittleEndian.AppendUint32(b, uint32(p.Index))
	b = binary.LittleEndian.AppendUint64(b, uint64(p.Covers))
	if !p.Last {
		return append(b, p.Bytes...)
	}
	b = binary.LittleEndian.AppendUint64(b, uint64(p.first))
	b = binary.LittleEndian.AppendUint32(b, p.sum)
	return binary.LittleEndian.AppendUint32(b, 0)
}

// checkpointScanner finds complete checkpoints in a sequence of records. It ignores parts that a
// crash left without a closing record.
type checkpointScanner struct {
	c     Checkpoint
	epoch uint32
	sum   uint32
	open  bool
}

// scan consumes r and returns the checkpoint that it completes, if any.
func (g *checkpointScanner) scan(r Record) (Checkpoint, bool) {
	if r.Kind != KindCheckpoint {
		return Checkpoint{}, false
	}
	p, err := PartOf(r)
	size := int64(frameSize(len(r.Body)))
	switch {
	case err != nil:
		g.open = false
	case p.Last:
		whole := g.open && p.Index == g.c.Parts && p.Covers == g.c.Covers && p.first == g.c.First && p.sum == g.sum && r.Epoch == g.epoch
		g.open = false
		g.c.Close, g.c.Size = r.LSN, g.c.Size+size
		return g.c, whole
	case p.Index == 0:
		*g = checkpointScanner{
			c: Checkpoint{Covers: p.Covers, First: r.LSN, Parts: 1, Size: size}, epoch: r.Epoch, sum: crc32.Checksum(p.Bytes, crcTable),
			open: p.Covers < r.LSN,
		}
	case g.open && p.Index == g.c.Parts && p.Covers == g.c.Covers && r.Epoch == g.epoch:
		g.c.Parts, g.c.Size, g.sum = g.c.Parts+1, g.c.Size+size, crc32.Update(g.sum, crcTable, p.Bytes)
	default:
		g.open = false
	}
	return Checkpoint{}, false
}

// CheckpointWriter appends the parts of one checkpoint. It is not safe for concurrent use.
type CheckpointWriter struct {
	l   *Log
	c   Checkpoint
	sum uint32
	buf []byte
}

// BeginCheckpoint starts a checkpoint of the state up to LSN covers, abandoning any unfinished one.
// It writes nothing itself. It returns ErrCheckpoint unless that LSN is durable and later than the
// previous checkpoint's.
func (l *Log) BeginCheckpoint(covers LSN) (*CheckpointWriter, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	good := l.checkpoint()
	if covers > l.Watermark() || covers <= good.Covers {
		return nil, fmt.Errorf("%w: it ends at record %d, but must end after %d (previous checkpoint) and no later than %d (last record on disk)", ErrCheckpoint, covers, good.Covers, l.Watermark())
	}
	l.writer = &CheckpointWriter{l: l, c: Checkpoint{Covers: covers}}
	return l.writer, nil
}

// Part appends a copy of b, of at most MaxPart bytes. It returns the errors of Append, or
// ErrCheckpoint if a newer checkpoint was started. It may be retried after ErrFull. To avoid
// delaying other records, wait for the watermark after every few parts.
func (w *CheckpointWriter) Part(b []byte) (LSN, error) {
	if len(b) > MaxPart {
		return 0, fmt.Errorf("%w: checkpoint part of %d bytes, want at most %d", ErrTooLarge, len(b), MaxPart)
	}
	lsn, err := w.append(Part{Index: w.c.Parts, Covers: w.c.Covers, Bytes: b})
	if err != nil {
		return 0, err
	}
	if w.c.Parts == 0 {
		w.c.First = lsn
	}
	w.c.Parts, w.sum = w.c.Parts+1, crc32.Update(w.sum, crcTable, b)
	return lsn, nil
}

// Close appends the closing record. The checkpoint must have at least one part.
func (w *CheckpointWriter) Close() (LSN, error) {
	if w.c.Parts == 0 {
		return 0, fmt.Errorf("%w: it was closed before any data was written", ErrCheckpoint)
	}
	return w.append(Part{Last: true, Index: w.c.Parts, Covers: w.c.Covers, first: w.c.First, sum: w.sum})
}

func (w *CheckpointWriter) append(p Part) (LSN, error) {
	w.buf = p.encode(w.buf[:0])
	w.l.mu.Lock()
	if w.l.writer != w {
		w.l.mu.Unlock()
		return 0, fmt.Errorf("%w: its writer is already closed, or a newer checkpoint has begun", ErrCheckpoint)
	}
	lsn, wake, err := w.l.queue(KindCheckpoint, checkpointVersion, w.buf, false)
	if err == nil {
		w.c.Size += int64(frameSize(len(w.buf)))
	}
	if err == nil && p.Last {
		w.c.Close = lsn
		w.l.closing, w.l.writer = w.c, nil
	}
	w.l.mu.Unlock()
	w.l.afterQueue(wake, err)
	return lsn, err
}

// checkpoint returns the latest durable checkpoint. The caller holds mu.
func (l *Log) checkpoint() Checkpoint {
	if l.closing.Close > 0 && l.Watermark() >= l.closing.Close {
		l.good, l.closing = l.closing, Checkpoint{}
	}
	return l.good
}

// Checkpoint returns the latest complete, durable checkpoint, or the zero value.
func (l *Log) Checkpoint() Checkpoint {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.checkpoint()
}

// Due returns the last LSN of the newest full segment and reports whether to checkpoint there. A
// checkpoint is due once a full segment follows the previous one and the log has grown by twice
// that checkpoint's size. None is due while disk space is low, to save the space for order records.
func (l *Log) Due() (covers LSN, due bool) {
	if l.State() != OK || l.Low() || l.o.Files > 0 {
		return 0, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	good, n := l.checkpoint(), len(l.segments)
	if n < 2 {
		return 0, false
	}
	from, _ := slices.BinarySearch(l.segments, good.Covers+1)
	grown := int64(n-1-from)*l.o.Segment - good.Size // excluding the checkpoint itself
	return l.segments[n-1] - 1, n-1 > from && grown >= 2*good.Size
}
