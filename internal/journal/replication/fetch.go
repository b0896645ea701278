package replication

import (
	"slices"

	"github.com/failshut/failshut/internal/journal"
)

// fetchWithin bounds the time by which a fetch delays a takeover.
const fetchWithin = StallAfter / 2

// fetch is a new owner's request for the records of its predecessor that only other standbys
// received. A journal cannot take records back, so a standby that stayed ahead would need a whole
// copy.
//
// No order depends on a fetch: a listed node already has all that were released.
type fetch struct {
	log     Journal
	pending []string // the standbys that may have more records
	until   int64
}

// beginFetch asks each listed standby that is running. The caller holds mu.
func (s *Standby) beginFetch(log Journal, v View) {
	s.fetch = fetch{log: log, until: s.cfg.Owner.cfg.Now() + int64(fetchWithin)}
	if log == nil || !v.Continues || v.Provisional {
		return
	}
	for _, name := range v.InSync {
		if slices.Contains(v.Live, name) && s.ask(name) {
			s.fetch.pending = append(s.fetch.pending, name)
		}
	}
}

// ask requests the records that follow this node's, and reports whether a response can be expected.
func (s *Standby) ask(to string) bool {
	at, _ := s.history().position(s.fetch.log)
	m := Message{Account: s.cfg.Account, stream: streamID{taken: s.latest.taken}, purpose: fetchRequest, at: at}
	return at.known() && s.cfg.Send(to, m.encode()) == nil
}

// serveFetch sends the next records that the new owner lacks, if any. It ends the stream of the
// previous owner first, which may still be running.
func (s *Standby) serveFetch(from string, m *Message) {
	if m.stream.taken > s.latest.taken {
		s.log = nil
		s.latest = streamID{taken: m.stream.taken}
	}
	response := Message{Account: s.cfg.Account, stream: m.stream, purpose: fetchResponse, at: m.at}
	if m.stream.taken == s.latest.taken {
		records, _ := s.history().since(m.at)
		response.records = records[:batchOf(records, s.cfg.Owner.limits.batch)]
	}
	_ = s.cfg.Send(from, response.encode()) // otherwise the fetch times out
}

// takeFetched appends the records of a response, and asks for more until there are none.
func (s *Standby) takeFetched(from string, m *Message) (err error) {
	i := slices.Index(s.fetch.pending, from)
	if i < 0 || m.stream.taken != s.latest.taken {
		return nil
	}
	if at, _ := s.history().position(s.fetch.log); at == m.at { // otherwise another standby sent them first
		_, err = s.appendAll(s.fetch.log, m.records)
	}
	if err != nil || len(m.records) == 0 || !s.ask(from) {
		s.fetch.pending = slices.Delete(s.fetch.pending, i, i+1)
		s.cfg.Wake()
	}
	return err
}

// Tick ends a fetch that has timed out. Call it several times within StallAfter.
func (s *Standby) Tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.fetch.pending) > 0 && s.cfg.Owner.cfg.Now() >= s.fetch.until {
		s.fetch = fetch{}
		s.cfg.Wake()
	}
}

// batchOf returns how many of the records one message takes.
func batchOf(records []journal.Record, limit int) (n int) {
	for size := 0; n < len(records) && size < limit; n++ {
		size += len(records[n].Body) + 8
	}
	return n
}
