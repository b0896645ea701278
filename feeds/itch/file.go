package itch

import (
	"encoding/binary"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/market"
)

// maxRecord is the longest record accepted. All ITCH 5.0 messages are shorter.
const maxRecord = 64

// File is the feeds.Feed for a Nasdaq BinaryFILE of ITCH messages. Each Packet input is one
// message, and an empty one ends the session. It is not safe for concurrent use.
//
// Records have no sequence numbers, so a loss is detected only if a later message is inconsistent.
// A record of the wrong length makes the rest of the file unreadable. File then marks every book
// Suspect, sets Counts.Adrift and ignores further input.
type File struct {
	books     feeds.BookSet
	cfg       feeds.Config
	codec     *Codec
	types     [256]uint64
	epoch     uint32
	seq       uint64
	inSession bool
}

// NewFile returns a File that applies messages with codec. It returns an error if cfg.Limits is
// invalid.
func NewFile(cfg feeds.Config, codec *Codec) (*File, error) {
	if err := cfg.Limits.Validate(); err != nil {
		return nil, err
	}
	return &File{books: feeds.NewBookSet(cfg, feeds.Down, false), cfg: cfg, codec: codec}, nil
}

// Desk returns the feed's [feeds.BookSet]: its order books, the state of each book, and its counters.
func (f *File) Desk() *feeds.BookSet { return &f.books }

// Detects returns [feeds.ByReference]: the file has no sequence numbers, so a loss shows only when
// a later message refers to an unknown order or contradicts the book.
func (f *File) Detects() feeds.Detection { return feeds.ByReference }

// Deadline returns 0, because a file has no timeouts.
func (f *File) Deadline() int64 { return 0 }

// ByType returns the number of delivered messages for each type letter.
func (f *File) ByType() map[string]uint64 {
	by := map[string]uint64{}
	for t, n := range f.types {
		if n > 0 {
			by[string(rune(t))] = n
		}
	}
	return by
}

// Step processes one record at monotonic time now. It always returns nil.
func (f *File) Step(now int64, in feeds.Input) []feeds.Output {
	if f.books.Counts.Adrift {
		return nil
	}
	switch in.Kind {
	case feeds.Packet:
		f.books.Counts.Packets++
		f.books.Stamp(in.Recv, now)
		f.record(in)
	case feeds.Garbled:
		f.books.Counts.Packets++
		f.malformed(in, "data after the end of the session")
	case feeds.Body, feeds.Resent, feeds.Control, feeds.Tick, feeds.LineUp, feeds.LineDown, feeds.End, feeds.Retry, feeds.Snapshot:
	}
	return nil
}

func (f *File) record(in feeds.Input) {
	msg := in.Data
	if len(msg) == 0 {
		f.end()
		return
	}
	judged := f.codec.Check(msg)
	if judged == feeds.BadLength || len(msg) > maxRecord {
		f.malformed(in, "wrong message length")
		f.books.Counts.Adrift = true
		f.books.TurnAll(feeds.Suspect, "the rest cannot be read")
		return
	}
	if first := startsDay(msg); first || !f.inSession {
		f.begin(first)
	}
	f.books.Seen(in.Recv, TimeOf(msg))
	if h := f.cfg.Events.Packet; h != nil {
		h(in.Line, len(msg), 1)
	}
	f.books.ProveAll() // a book that no message has changed is still current
	f.deliver(msg, judged == feeds.KnownType)
}

func (f *File) deliver(msg []byte, known bool) {
	f.seq++
	f.books.Counts.Messages++
	if !known {
		f.books.Counts.UnknownTypes++
		if h := f.cfg.Events.UnknownType; h != nil {
			h(msg[0])
		}
		return
	}
	f.types[msg[0]]++
	f.books.At(feeds.Pos{Epoch: f.epoch, Seq: f.seq}, f.books.Counts.Messages-1, 0)
	f.codec.Apply(&f.books, msg)
	f.books.Flush()
}

// startsDay reports whether msg is the Start of Messages event, at which all books are empty.
func startsDay(msg []byte) bool { return msg[0] == systemEvent && msg[11] == startOfMessages }

// begin starts an epoch. The books are Live only if it is read from its first message.
func (f *File) begin(whole bool) {
	old := f.books.Pos()
	f.inSession = true
	f.epoch++
	f.seq = 0
	f.books.At(feeds.Pos{Epoch: f.epoch, Seq: 1}, f.books.Counts.Messages, 0)
	f.codec.Reset(&f.books)
	if whole {
		f.books.Begin(feeds.Live, true, "start of messages")
	} else {
		f.books.Begin(feeds.Syncing, false, "start is missing")
	}
	if f.epoch == 1 {
		f.books.Counts.LateJoin = !whole
		return
	}
	f.books.Counts.Resets++
	if h := f.cfg.Events.Reset; h != nil {
		h(old, f.books.Pos())
	}
}

func (f *File) end() {
	f.inSession = false
	f.books.Counts.EndOfSession = true
	f.books.TurnAll(feeds.Down, "end of session")
	if h := f.cfg.Events.EndOfSession; h != nil {
		h()
	}
}

func (f *File) malformed(in feeds.Input, why string) {
	f.books.Counts.Malformed++
	if h := f.cfg.Events.Malformed; h != nil {
		h(in.Line, why)
	}
}

// TimeOf returns the timestamp of msg in nanoseconds since midnight, or 0 if msg is too short.
func TimeOf(msg []byte) market.Timestamp {
	if len(msg) < headSize {
		return 0
	}
	return market.Timestamp(binary.BigEndian.Uint64(msg[3:]) & maxStamp)
}
