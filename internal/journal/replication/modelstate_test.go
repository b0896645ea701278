package replication

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/failshut/failshut/internal/journal"
)

// A field that the model does not copy or hash would make it skip states unnoticed.
func TestModelCoversEveryField(t *testing.T) {
	for typ, fields := range map[reflect.Type]int{
		reflect.TypeFor[Owner](): 12, reflect.TypeFor[peer](): 11, reflect.TypeFor[stream](): 14, reflect.TypeFor[sent](): 5,
		reflect.TypeFor[Standby](): 14, reflect.TypeFor[received](): 3, reflect.TypeFor[history](): 7,
		reflect.TypeFor[fetch](): 3,
	} {
		if typ.NumField() != fields {
			t.Errorf("%v has %d fields, want %d; update its clone and its hash in this file", typ, typ.NumField(), fields)
		}
	}
}

// clone returns a state that shares the hosts until it changes them.
func (m *model) clone() *model {
	m.private = 0
	return new(*m)
}

// edit returns a host that may be changed.
func (m *model) edit(node int) *host {
	if !m.private.has(node) {
		h := *m.hosts[node]
		h.owner, h.standby = h.owner.clone(), h.standby.clone()
		h.standby.cfg.Owner = h.owner
		h.records, h.builds, h.waiting = slices.Clip(h.records), slices.Clip(h.builds), slices.Clip(h.waiting)
		m.hosts[node], m.private = &h, m.private|1<<node
	}
	m.hosts[node].sum = stateSum{}
	return m.hosts[node]
}

func (o *Owner) clone() *Owner {
	n := &Owner{cfg: o.cfg, limits: o.limits, log: o.log, view: o.view, last: o.last, streams: o.streams, proposal: o.proposal}
	n.replicated.Store(o.replicated.Load())
	n.awaited.Store(o.awaited.Load())
	h := &o.history
	n.history = history{
		journal: h.journal, end: h.end, last: h.last, ring: slices.Clone(h.ring), kept: h.kept, bytes: h.bytes,
	}
	for _, p := range o.peers {
		if p = new(*p); p.stream != nil {
			s := *p.stream
			s.queue, s.files, s.inFlight = slices.Clip(s.queue), maps.Clone(s.files), slices.Clone(s.inFlight)
			p.stream = &s
		}
		n.peers = append(n.peers, p)
	}
	return n
}

func (s *Standby) clone() *Standby {
	return &Standby{
		cfg: s.cfg, latest: s.latest, from: s.from, log: s.log, seq: s.seq, unacked: slices.Clone(s.unacked), partial: slices.Clip(s.partial),
		files: maps.Clone(s.files), storing: s.storing, failed: s.failed, claimRefused: s.claimRefused,
		purpose: s.purpose, fetch: fetch{s.fetch.log, slices.Clone(s.fetch.pending), s.fetch.until},
	}
}

type stateSum [16]byte

// hasher collects what determines a state's future. It stores times relative to the present, and only as
// far as a timeout can tell them apart.
type hasher struct{ buf []byte }

func (x *hasher) sum() stateSum {
	sum := sha256.Sum256(x.buf)
	x.buf = x.buf[:0]
	return stateSum(sum[:16])
}

func (x *hasher) uint(values ...uint64) {
	for _, v := range values {
		x.buf = binary.AppendUvarint(x.buf, v)
	}
}

func (x *hasher) int(values ...int) {
	for _, v := range values {
		x.uint(uint64(v))
	}
}

func (x *hasher) bool(values ...bool) {
	bits := 0
	for i, v := range values {
		if v {
			bits |= 1 << i
		}
	}
	x.int(bits)
}

func (x *hasher) string(values ...string) {
	x.int(len(values))
	for _, v := range values {
		x.int(len(v))
		x.buf = append(x.buf, v...)
	}
}

func (x *hasher) streamID(id streamID) { x.uint(id.taken, id.inc, id.number) }

func (x *hasher) journalID(id JournalID) {
	x.string(id.Group)
	x.uint(uint64(id.Epoch))
}

func (x *hasher) model(m *model, nodes int) stateSum {
	for _, h := range m.hosts[:nodes] {
		if h.sum == (stateSum{}) {
			x.host(h)
			h.sum = x.sum()
		}
	}
	for node, h := range m.hosts[:nodes] {
		x.buf = append(x.buf, h.sum[:]...)
		for _, link := range m.links[node][:nodes] {
			x.int(len(link))
			for _, message := range link {
				x.string(string(message))
			}
		}
	}
	x.uint(m.head.id, m.base, uint64(m.isolated), uint64(m.placed), uint64(m.owed), uint64(m.excused))
	x.buf = append(x.buf, m.used[:]...)
	return x.sum()
}

func (x *hasher) host(h *host) {
	x.journalID(h.id)
	x.int(h.damage, h.durable, len(h.records), len(h.proposals), len(h.builds), len(h.waiting), int(h.phase))
	x.uint(h.replica.id, h.taken, uint64(h.memory.orders), h.memory.rebuilt, h.written)
	x.bool(h.hasFile, h.released, h.ticked && h.owner.log != nil)
	x.string(h.request.fields)
	for _, r := range h.records {
		x.uint(uint64(r.kind), uint64(r.orders), r.rebuilt, r.id)
	}
	for _, p := range h.proposals {
		x.string(p.command)
	}
	for _, r := range h.builds {
		x.string(r.standby)
		x.streamID(r.stream)
		x.uint(uint64(r.Covers))
		x.bool(r.FilesOnly)
	}
	for _, w := range h.waiting {
		x.uint(uint64(w.lsn))
	}
	x.owner(h.owner, h.now)
	x.standby(h.standby, h.now)
}

func (x *hasher) owner(o *Owner, now int64) {
	x.uint(o.replicated.Load(), o.awaited.Load(), o.view.Taken, o.view.Revision, o.view.Incarnation, uint64(o.last), o.streams)
	x.bool(o.log != nil, o.proposal != nil, o.view.Provisional, o.view.Continues)
	x.journalID(o.history.journal)
	x.uint(o.history.end.count, o.history.end.sum, uint64(o.history.last), o.history.kept)
	x.string(o.view.InSync...)
	x.string(o.view.Live...)
	for _, p := range o.peers {
		j, named := o.proposal[p.name]
		x.journalID(j)
		x.bool(named, p.first, p.mayContinue, p.joining, p.proposed, p.stream != nil)
		x.uint(uint64(p.from), uint64(max(0, p.openAt-now)), uint64(max(0, p.joinAt-now)), uint64(min(now-p.behindAt, int64(abandonAfter))))
		if p.stream != nil {
			x.stream(p.stream, now)
		}
	}
}

func (x *hasher) stream(s *stream, now int64) {
	x.streamID(s.id)
	x.journalID(s.journal)
	x.bool(s.continued)
	x.int(int(s.state), len(s.queue), s.copy, len(s.files), len(s.sending.name), len(s.inFlight))
	x.uint(s.seq, uint64(s.acked), uint64(min(now-s.sentAt, int64(heartbeatEvery))))
	for _, r := range s.queue {
		x.record(r)
	}
	for _, f := range s.inFlight {
		x.uint(f.seq, uint64(now-f.at), uint64(f.lsn))
		x.bool(f.chunk, f.copy)
	}
}

func (x *hasher) record(r journal.Record) {
	x.uint(uint64(r.LSN), uint64(r.Kind))
	x.buf = append(x.buf, r.Body...)
}

func (x *hasher) standby(s *Standby, now int64) {
	x.string(s.fetch.pending...)
	x.int(int(s.purpose), len(s.fetch.pending)*int(max(0, s.fetch.until-now)))
	x.streamID(s.latest)
	x.string(s.from)
	x.bool(s.log != nil, s.storing, s.failed) // claimRefused affects only TakeRefusedClaim, which the model never calls
	x.int(int(s.seq), len(s.unacked), len(s.partial), len(s.files))
	for _, r := range s.unacked {
		x.uint(r.seq, uint64(r.lsn))
		x.bool(r.sync)
	}
}
