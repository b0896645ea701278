package replication

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/failshut/failshut/internal/journal"
)

// maxFiles bounds the files of one account that wait for the disk.
const maxFiles = 4096

// StandbyConfig configures a Standby. Only Store may block.
type StandbyConfig struct {
	Account string
	Node    string // this node
	Owner   *Owner // the account's other role on this node
	Send    func(to string, message []byte) error
	// Admit returns the journal for a new stream, or for a fetch if from is Node. It returns nil
	// unless the Raft replica is current and shows that from has owned the account since the
	// takeover taken, and nothing on this node still writes the account's records or files.
	Admit func(from string, taken uint64) Journal
	// Wake asks for a call of Standby.StoreFiles, and then of Standby.Claim if that is due. It must
	// not call the Standby.
	Wake func()
	// Store durably replaces a file, or removes it if body is empty.
	Store func(name string, body []byte) error
}

// Standby stores the stream of an account's owner. It is safe for concurrent use.
type Standby struct {
	cfg StandbyConfig

	mu      sync.Mutex
	latest  streamID // no stream up to this one is admitted
	from    string
	log     Journal // nil if there is no stream
	seq     uint64  // of the last message
	purpose purpose // of the last message, and so of the replies
	unacked []received
	partial []byte // the chunks of the file that is being received
	fetch   fetch

	files   map[string][]byte // not stored yet
	storing bool
	failed  bool // a file could not be stored, and waits in files

	claimRefused bool // since the last call of TakeRefusedClaim
}

// received is a message that has not been acknowledged.
type received struct {
	seq  uint64
	lsn  journal.LSN // of its last record in the standby's journal
	sync bool        // it waits for the files
}

// NewStandby returns a Standby without a stream.
func NewStandby(cfg StandbyConfig) *Standby { return &Standby{cfg: cfg, files: map[string][]byte{}} }

func (s *Standby) history() *history { return &s.cfg.Owner.history }

// admit returns the journal for records of another node, or nil. It stops the Owner, whose streams
// would otherwise take the positions of those records for their own.
func (s *Standby) admit(from string, taken uint64) Journal {
	log := s.cfg.Admit(from, taken)
	if log == nil || log.State() != journal.OK || log.Low() {
		return nil
	}
	s.cfg.Owner.stopBefore(taken)
	return log
}

// Receive handles a message that is not a reply. It returns an error if it had to end the stream or
// a fetch.
func (s *Standby) Receive(from string, m *Message) (err error) {
	var log Journal
	if m.seq == 1 {
		log = s.admit(from, m.stream.taken) // outside the lock; a Claim since then has raised latest
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case m.purpose == fetchRequest:
		s.serveFetch(from, m)
		return nil
	case m.purpose == fetchResponse:
		return s.takeFetched(from, m)
	case log != nil && m.stream.compare(s.latest) > 0:
		s.latest, s.from, s.log, s.seq, s.unacked, s.partial = m.stream, from, log, 0, nil, nil
	}
	if s.log != nil && m.stream == s.latest && from == s.from {
		if err = s.take(m); err == nil {
			s.acknowledge()
			return nil
		}
		s.log = nil
	}
	s.reply(from, m.stream, 0)
	return err
}

func (s *Standby) take(m *Message) (err error) {
	switch {
	case m.seq != s.seq+1:
		return fmt.Errorf("message %d follows message %d", m.seq, s.seq)
	case s.log.State() != journal.OK:
		return fmt.Errorf("the journal is %v", s.log.State())
	case s.log.Low():
		return errors.New("free disk space is below the minimum")
	case len(s.unacked) > window || len(s.partial) > maxFile || len(s.files) > maxFiles:
		return errors.New("the owner sent too much")
	}
	r := received{seq: m.seq, sync: m.chunk.sync && m.chunk.last}
	if r.lsn, err = s.appendAll(s.log, m.records); err != nil {
		return err
	}
	if len(m.records) > 0 || m.at.known() {
		s.history().set(s.log, m.at)
	}
	if m.seq == 1 {
		_, r.lsn = s.history().position(s.log) // the reply acknowledges every record up to its position
	}
	if s.partial = append(s.partial, m.chunk.data...); m.chunk.last {
		s.files[m.chunk.name], s.partial = s.partial, nil
		s.cfg.Wake()
	}
	s.seq, s.unacked = m.seq, append(s.unacked, r)
	s.purpose = m.purpose
	return nil
}

// appendAll appends the records of another node to log, and returns the LSN of the last one.
func (s *Standby) appendAll(log Journal, records []journal.Record) (last journal.LSN, err error) {
	at, _ := s.history().position(log)
	for _, r := range records {
		if last, err = log.Append(r.Kind, r.Version, r.Body); err != nil {
			return 0, err
		}
		if at.known() { // the history retains nothing otherwise
			r.Body = bytes.Clone(r.Body)
		}
		r.LSN = last
		s.history().add(log, r)
	}
	return last, nil
}

// Durable acknowledges the records that have reached the disk. Call it after each commit.
func (s *Standby) Durable() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acknowledge()
}

func (s *Standby) acknowledge() {
	if s.log == nil {
		return
	}
	n, stored := 0, len(s.files) == 0 && !s.storing
	for n < len(s.unacked) && s.unacked[n].lsn <= s.log.Watermark() && (stored || !s.unacked[n].sync) {
		n++
	}
	if n > 0 {
		s.reply(s.from, s.latest, s.unacked[n-1].seq)
		s.unacked = slices.Delete(s.unacked, 0, n)
	}
}

func (s *Standby) reply(to string, id streamID, seq uint64) {
	m := Message{Account: s.cfg.Account, Reply: true, stream: id, seq: seq}
	if seq > 0 {
		m.journal = idOf(s.log)
		m.purpose = s.purpose
		m.at, _ = s.history().position(s.log)
	}
	_ = s.cfg.Send(to, m.encode()) // the reply to the next heartbeat covers a lost one
}

// Leave ends the stream, and tells the owner that its orders need not wait for this node. Admit must
// refuse new streams.
func (s *Standby) Leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.log != nil {
		s.log = nil
		m := Message{Account: s.cfg.Account, Reply: true, stream: s.latest, leaving: true}
		_ = s.cfg.Send(s.from, m.encode()) // otherwise the owner waits for StallAfter
	}
}

// StoreFiles writes the files that have arrived. A failure ends the stream, and the file waits for the
// next call. Calls must not overlap.
func (s *Standby) StoreFiles() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.files) > 0 {
		name := slices.Min(slices.Collect(maps.Keys(s.files)))
		body := s.files[name]
		delete(s.files, name)
		s.storing = true
		s.mu.Unlock()
		err := s.cfg.Store(name, body)
		s.mu.Lock()
		if s.storing, s.failed = false, err != nil; s.failed {
			if _, newer := s.files[name]; !newer {
				s.files[name] = body
			}
			s.log = nil
			return fmt.Errorf("store %s: %w", name, err)
		}
	}
	s.acknowledge()
	return nil
}

// Claim ends the stream for good, because this node has owned the account since the takeover
// v.Taken. It reports whether the account may start, which it may once the fetch has ended and the
// files are stored or have failed.
func (s *Standby) Claim(v View) bool {
	log := s.admit(s.cfg.Node, v.Taken)
	s.mu.Lock()
	defer s.mu.Unlock()
	if v.Taken < s.latest.taken {
		return false // the account has moved on, and the stream is its next owner's
	}
	if claimed := (streamID{v.Taken, math.MaxUint64, math.MaxUint64}); s.latest != claimed {
		s.log, s.latest = nil, claimed
		s.beginFetch(log, v)
	}
	if s.failed && !s.storing {
		clear(s.files) // they must not overwrite the new owner's
	}
	ready := len(s.files) == 0 && !s.storing && len(s.fetch.pending) == 0
	s.claimRefused = s.claimRefused || !ready
	return ready
}

// TakeRefusedClaim reports whether a call of Claim has had to wait since the last call of this method.
// Its caller must then try again, even if another caller has succeeded meanwhile.
func (s *Standby) TakeRefusedClaim() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	refused := s.claimRefused
	s.claimRefused = false
	return refused
}
