package replication

import (
	"maps"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal"
)

const (
	window         = 8        // messages that may be unacknowledged
	maxQueued      = 32 << 20 // bytes of records that may wait, besides the copy
	heartbeatEvery = 100 * time.Millisecond
)

// limits holds window and maxBatch. The model check lowers them, to reach both with a few records.
type limits struct{ window, batch int }

type streamState uint8

const (
	opening  streamState = iota // the standby has not accepted the stream
	building                    // the copy is being built; later records are queued
	copying                     // the copy and the files are being sent
	current                     // the standby has stored them
)

// stream is the sending side of one stream.
type stream struct {
	id      streamID
	limits  limits
	state   streamState
	journal JournalID // the standby's
	// continued means that the standby keeps its records, and the copy consists only of the files.
	// Records are then sent and acknowledged without waiting for those.
	continued bool

	queue  []journal.Record // not sent yet; of the copy, only the last record has an LSN
	queued int              // bytes in queue, besides the copy
	copy   int              // records in queue that belong to the copy

	files   map[string]file // not sent yet
	sending file            // the rest of the file that is being sent

	seq      uint64 // of the last message
	sentAt   int64
	inFlight []sent
	acked    journal.LSN // the standby has every record of the account up to this one
}

type file struct {
	name string
	body []byte
	sync bool // it belongs to the copy
}

// sent is an unacknowledged message.
type sent struct {
	seq   uint64
	at    int64
	lsn   journal.LSN // of its last record, or 0
	chunk bool
	copy  bool // it has a part of the copy or of its files
}

// flows reports whether the standby has the account's state, so that each record that it
// acknowledges counts. s may be nil.
func (s *stream) flows() bool { return s != nil && (s.state == current || s.continued) }

// pastCopy reports whether the queue holds exactly the records that the standby will lack once it
// has the messages so far.
func (s *stream) pastCopy() bool { return s.continued || s.state >= copying && s.copy == 0 }

// continueWith queues the records that the standby lacks. last is the owner's last record.
func (s *stream) continueWith(missing []journal.Record, last journal.LSN) {
	s.continued = true
	s.queue = missing
	s.acked = last
	for _, r := range missing {
		s.queued += len(r.Body)
		s.acked = min(s.acked, r.LSN-1)
	}
}

// age returns how long the oldest message has been unacknowledged.
func (s *stream) age(now int64) time.Duration {
	if len(s.inFlight) == 0 {
		return 0
	}
	return time.Duration(now - s.inFlight[0].at)
}

// install puts the copy, which covers the records up to at, ahead of the records that followed.
func (s *stream) install(at journal.LSN, records []journal.Record) {
	for len(s.queue) > 0 && s.queue[0].LSN <= at {
		s.queued, s.queue = s.queued-len(s.queue[0].Body), s.queue[1:]
	}
	s.copy, s.queue = len(records), slices.Concat(records, s.queue)
	s.queue[s.copy-1].LSN = at
}

// installFiles completes the copy.
func (s *stream) installFiles(files map[string][]byte) {
	s.state = copying
	for name, body := range files {
		if newer, changed := s.files[name]; changed {
			body = newer.body
		}
		s.files[name] = file{name, body, true}
	}
}

// next returns the next message, if there is one and the window has room.
func (s *stream) next(now int64) (m Message, ok bool) {
	if len(s.inFlight) >= s.limits.window {
		return m, false
	}
	out := sent{seq: s.seq + 1, at: now}
	if s.state >= copying || s.continued {
		m.records = s.takeRecords(&out)
	}
	// A file must not delay orders.
	if s.state >= copying && !slices.ContainsFunc(s.inFlight, func(f sent) bool { return f.chunk }) {
		m.chunk = s.takeChunk(&out)
	}
	if len(m.records) == 0 && !out.chunk && s.seq > 0 && now-s.sentAt < int64(heartbeatEvery) {
		return m, false
	}
	s.seq, s.sentAt, s.inFlight = out.seq, now, append(s.inFlight, out)
	m.stream, m.seq = s.id, s.seq
	return m, true
}

func (s *stream) takeRecords(out *sent) []journal.Record {
	n := batchOf(s.queue, s.limits.batch)
	records := s.queue[:n]
	for _, r := range records {
		out.lsn = max(out.lsn, r.LSN)
		if s.copy > 0 {
			s.copy, out.copy = s.copy-1, true
		} else {
			s.queued -= len(r.Body)
		}
	}
	if s.queue = s.queue[n:]; len(s.queue) == 0 {
		s.queue = nil // releases the copy
	}
	return records
}

// takeChunk returns the next part of a file. Short files go first, so that a strategy that keeps
// saving large snapshots does not hold back the others.
func (s *stream) takeChunk(out *sent) chunk {
	if s.sending.name == "" {
		if len(s.files) == 0 {
			return chunk{}
		}
		name := slices.MinFunc(slices.Sorted(maps.Keys(s.files)), func(a, b string) int { return s.files[a].rank() - s.files[b].rank() })
		s.sending = s.files[name]
		delete(s.files, name)
	}
	f := s.sending
	n := min(len(f.body), maxChunk)
	if s.sending.body = f.body[n:]; n == len(f.body) {
		s.sending = file{}
	}
	out.chunk, out.copy = true, out.copy || f.sync
	return chunk{f.name, f.body[:n], n == len(f.body), f.sync}
}

func (f file) rank() int {
	if f.sync {
		return -1
	}
	return len(f.body)
}

// acknowledge records that the standby has stored the messages up to seq.
func (s *stream) acknowledge(seq uint64) {
	n := 0
	for ; n < len(s.inFlight) && s.inFlight[n].seq <= seq; n++ {
		s.acked = max(s.acked, s.inFlight[n].lsn)
	}
	s.inFlight = slices.Delete(s.inFlight, 0, n)
	if s.state != copying || s.copy > 0 || s.sending.sync || slices.ContainsFunc(s.inFlight, func(f sent) bool { return f.copy }) {
		return
	}
	for _, f := range s.files {
		if f.sync {
			return
		}
	}
	s.state = current
}

// drained reports whether the standby has received everything.
func (s *stream) drained() bool {
	return s.state == current && len(s.queue) == 0 && len(s.files) == 0 && s.sending.name == "" &&
		!slices.ContainsFunc(s.inFlight, func(f sent) bool { return f.chunk || f.lsn != 0 })
}

// sentLSN returns the LSN of the last record that was sent.
func (s *stream) sentLSN() journal.LSN {
	lsn := s.acked
	for _, f := range s.inFlight {
		lsn = max(lsn, f.lsn)
	}
	return lsn
}
