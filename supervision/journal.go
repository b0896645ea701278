package supervision

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/failshut/failshut/internal/journal"
)

// Journal configures the log of supervisor decisions, which [ReplayJournal] can verify. Each record
// holds an input, its time, its random number and a hash of the resulting actions.
//
// The log is written asynchronously and without fsync. A full queue or a failed disk is reported
// through Events and never delays or stops the tree.
type Journal struct {
	Dir   string     // dedicated directory; "" disables the journal
	Node  string     // owner name, 1 to 64 bytes, default "tree"; must match existing files
	Size  int64      // file size in bytes, 64 KiB to 1 GiB; default 16 MiB
	Files int        // number of old files to keep; default 4
	Disk  journal.FS // nil means the operating system's file system

	queue int // write queue capacity; default queueMax
}

const (
	// stateEvery is the number of decisions between full state records. After a gap, replay resumes
	// at the next such record.
	stateEvery = 1000
	// queueMax is the default capacity of the write queue, in records.
	queueMax = 4096

	// group is the name that identifies a file as part of a decision journal.
	group = "supervision"

	// Version 2 has the same layout as version 3, but its restart budget was first come, first
	// served. Version 4 forgets finished children, and lists the latest ones in the state record.
	// Version 5 has the same layout, and continues a group restart after TerminateChild.
	fifoVersion     = 2
	keepsAllVersion = 3
	cancelsVersion  = 4
	recordVersion   = 5
	kindDecision    = journal.KindFirst
	kindState       = journal.KindFirst + 1
	// A long body is split across records. Flags in each record's first byte mark the first and
	// last piece.
	pieceFirst byte = 1
	pieceLast  byte = 2
	pieceMax        = journal.MaxBody - 1
)

func (o Journal) options() journal.Options {
	size := cmp.Or(o.Size, 16<<20)
	return journal.Options{
		Node: cmp.Or(o.Node, "tree"), Group: group, Segment: size, Floor: 2 * size, Files: cmp.Or(o.Files, 4), NoSync: true,
		Queue: queueMax,
	}
}

// pieces splits body into pieces that each fit in one record.
func pieces(body []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		mark := pieceFirst
		for {
			n := min(len(body), pieceMax)
			if n == len(body) {
				mark |= pieceLast
			}
			if !yield(append([]byte{mark}, body[:n]...)) || mark&pieceLast != 0 {
				return
			}
			body, mark = body[n:], 0
		}
	}
}

// reassembler joins the pieces of a split body. It discards a body whose first piece is missing.
type reassembler struct {
	kind journal.Kind
	body []byte
	open bool
}

// take adds a piece and returns the body once it is complete. The body is valid until the next
// call.
func (g *reassembler) take(r journal.Record) (body []byte, whole bool) {
	switch {
	case len(r.Body) == 0:
		return nil, false
	case r.Body[0]&pieceFirst != 0:
		g.kind, g.body, g.open = r.Kind, g.body[:0], true
	case !g.open || g.kind != r.Kind:
		g.open = false
		return nil, false
	}
	g.body = append(g.body, r.Body[1:]...)
	whole = r.Body[0]&pieceLast != 0
	g.open = !whole
	return g.body, whole
}

// ReplayJournal recomputes the recorded decisions and compares the results with the journal. It
// stops with an error at a record that is malformed, has an unsupported version or belongs to
// another kind of journal. Read errors are reported in Replay.Damage.
func ReplayJournal(records iter.Seq2[journal.Record, error]) (Replay, error) {
	var j replayer
	var g reassembler
	for r, err := range records {
		if err != nil {
			j.Damage = cmp.Or(j.Damage, err)
			g.open = false
			continue
		}
		if r.Kind == journal.KindEpoch {
			if of, err := journal.DecodeEpochBody(r.Body); err == nil && of.Group != group {
				return j.Replay, fmt.Errorf("%w: not a supervision log: the file header has type %q, want %q", errCodec, of.Group, group)
			}
			j.newRun()
			g.open = false
			continue
		}
		if err := j.take(&g, r); err != nil {
			return j.Replay, fmt.Errorf("record %d: %w", r.LSN, err)
		}
	}
	return j.Replay, nil
}

func (j *replayer) take(g *reassembler, r journal.Record) error {
	if !slices.Contains([]journal.Kind{kindDecision, kindState}, r.Kind) {
		return fmt.Errorf("%w: record kind = %d, want %d or %d", errCodec, r.Kind, kindDecision, kindState)
	}
	if r.Version < fifoVersion || r.Version > recordVersion {
		return fmt.Errorf("%w: format version = %d, want %d to %d", errCodec, r.Version, fifoVersion, recordVersion)
	}
	body, whole := g.take(r)
	switch {
	case !whole:
		return nil
	case r.Kind == kindState:
		return j.state(body, r.Version <= keepsAllVersion)
	}
	if j.t != nil {
		j.t.budget.fifo = r.Version == fifoVersion
		j.t.ledger.cancelsGroups = r.Version <= cancelsVersion
	}
	return j.decision(body)
}
