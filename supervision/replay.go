package supervision

import (
	"fmt"
	"hash/crc64"
	"time"
)

// decisionRecord is one journaled decision: its sequence number, its arguments and a hash of the
// resulting actions.
type decisionRecord struct {
	seq     uint64
	in      Input
	at      At
	actions uint64 // number of actions
	sum     uint64
}

func (c *codec) decisionRecord(n *decisionRecord) {
	uvarint(c, &n.seq)
	c.time(&n.at.Now)
	c.float(&n.at.Draw)
	c.input(&n.in)
	uvarint(c, &n.actions)
	c.fixed64(&n.sum)
}

// stateRecord is the full state of a tree before decision seq+1. Its times are relative to base.
type stateRecord struct {
	seq  uint64
	base int64 // Unix time in nanoseconds
	t    *treeState
}

func (c *codec) stateRecord(w *stateRecord) {
	uvarint(c, &w.seq)
	varint(c, &w.base)
	if c.Reading {
		c.base, w.t = time.Unix(0, w.base).UTC(), &treeState{}
	}
	c.state(w.t)
}

// Replay is the result of ReplayJournal.
type Replay struct {
	Records uint64      // number of decisions read
	Judged  uint64      // number recomputed; excludes those between a gap and the next state record
	Dropped uint64      // number missing, according to the sequence numbers
	First   *Difference // first mismatch, or nil if there is none
	Damage  error       // first read error; lost decisions count in Dropped if a later record was readable
}

// Difference describes a mismatch between a replay and the journal.
type Difference struct {
	Seq   uint64   // sequence number of the decision, starting at 1
	Input string   // the decision's input, or "state" if the state record after it differs
	Want  []string // recorded result
	Got   []string // recomputed result
}

// replayer recomputes journaled decisions, starting from the most recent state record.
type replayer struct {
	Replay

	t    *treeState // nil from a gap until the next state record
	c    codec      // encodes recomputed results for comparison
	base time.Time
	next uint64 // expected sequence number; 0 if unknown
}

// newRun handles a restart of the tree, after which sequence numbers start at 1 again.
func (j *replayer) newRun() { j.t, j.next = nil, 1 }

// state loads a state record and compares it with the state reached by replay.
func (j *replayer) state(body []byte, keepsAll bool) error {
	var w stateRecord
	in := newDecoder(body)
	in.keepsAll = keepsAll
	in.stateRecord(&w)
	if err := in.end(); err != nil {
		return fmt.Errorf("supervisor state record at decision %d: %w", w.seq, err)
	}
	if err := j.missing(w.seq + 1); err != nil {
		return err
	}
	if j.t != nil && j.First == nil {
		j.c.reset()
		j.c.base = j.base
		j.c.stateRecord(&stateRecord{j.next - 1, j.base.UnixNano(), j.t})
		if want, got := sumOf(body), sumOf(j.c.Buf); want != got {
			j.First = &Difference{Seq: w.seq, Input: "state", Want: []string{hashText(want)}, Got: []string{hashText(got)}}
		}
	}
	j.t, j.next, j.base = w.t, w.seq+1, in.base
	return nil
}

// decision replays one decision record.
func (j *replayer) decision(body []byte) error {
	var n decisionRecord
	in := newDecoder(body)
	in.base = j.base
	in.decisionRecord(&n)
	if err := in.end(); err != nil {
		return fmt.Errorf("replay supervisor decision %d: %w", n.seq, err)
	}
	j.Records++
	if err := j.missing(n.seq); err != nil {
		return err
	}
	j.next = n.seq + 1
	if j.t == nil || j.First != nil {
		return nil
	}
	j.Judged++
	actions, broke := j.decide(n)
	if sum := j.c.sum(actions); broke != "" || sum != n.sum {
		j.First = &Difference{Seq: n.seq, Input: inputText(n.in), Want: []string{actionsText(n.actions, n.sum)}}
		j.First.Got = append([]string{actionsText(uint64(len(actions)), sum)}, j.lines(actions)...)
		if broke != "" {
			j.First.Got = []string{broke}
		}
	}
	return nil
}

// missing counts the decisions lost before seq. A gap suspends replay until the next state record.
func (j *replayer) missing(seq uint64) error {
	switch {
	case j.next == 0 || seq == j.next:
	case seq < j.next:
		return fmt.Errorf("%w: decision %d is out of order, want %d or later", errCodec, seq, j.next)
	default:
		j.Dropped += seq - j.next
		j.t, j.next = nil, seq
	}
	return nil
}

// decide recomputes one decision. It recovers from panics because a corrupt journal may hold an
// impossible state.
func (j *replayer) decide(n decisionRecord) (actions []Action, broke string) {
	defer func() {
		if p := recover(); p != nil {
			broke = fmt.Sprint("panic: ", p)
		}
	}()
	return j.t.Decide(n.in, n.at), ""
}

// lines returns the trace lines contained in actions.
func (j *replayer) lines(actions []Action) (out []string) {
	for _, a := range actions {
		if a.Do == DoEmit || a.Do == DoReply {
			out = append(out, a.Line.String())
		}
	}
	return out
}

func sumOf(b []byte) uint64 { return crc64.Checksum(b, sumTable) }

func hashText(sum uint64) string { return fmt.Sprintf("hash %016x", sum) }

func actionsText(n, sum uint64) string { return fmt.Sprintf("%d actions, %s", n, hashText(sum)) }
