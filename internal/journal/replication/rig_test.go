package replication

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/journal"
)

// fakeLog is a Journal whose records are durable at once, unless it is stalled.
type fakeLog struct {
	bodies       [][]byte
	durable      int
	restarts     uint32
	stalled, low bool
	full         bool
	state        journal.State
}

func (l *fakeLog) Append(_ journal.Kind, _ uint8, body []byte) (journal.LSN, error) {
	if l.full {
		return 0, journal.ErrFull
	}
	if l.bodies = append(l.bodies, body); !l.stalled {
		l.durable = len(l.bodies)
	}
	return journal.LSN(len(l.bodies)), nil
}

func (l *fakeLog) Epoch() uint32          { return 1 + l.restarts }
func (l *fakeLog) Group() string          { return "10" }
func (l *fakeLog) Low() bool              { return l.low }
func (l *fakeLog) State() journal.State   { return l.state }
func (l *fakeLog) Watermark() journal.LSN { return journal.LSN(l.durable) }

// pair is the owner n0 and its standby n1. The Raft log accepts each proposal by the next tick.
type pair struct {
	t              *testing.T
	owner          *Owner
	standby        *Standby
	primary, copy  *fakeLog
	now            time.Duration
	view           View
	wire           [][]byte // in both directions
	largest        int      // message so far
	builds         []Request
	copies         int // how many whole ones were requested
	holdCopies     bool
	files, stored  map[string][]byte // of the owner and of the standby
	storeErr       error
	errs           []error // returned by the standby
	whyUnlisted    string
	proposal       map[string]JournalID
	proposalIsOpen bool
}

func newPair(t *testing.T) *pair {
	p := &pair{
		t: t, primary: &fakeLog{state: journal.OK}, copy: &fakeLog{state: journal.OK}, view: View{Live: []string{"n1"}},
		files: map[string][]byte{}, stored: map[string][]byte{},
	}
	send := func(_ string, message []byte) error {
		p.wire, p.largest = append(p.wire, message), max(p.largest, len(message))
		return nil
	}
	p.owner = NewOwner(OwnerConfig{
		Account: account, Standbys: []string{"n1"}, Now: func() int64 { return int64(p.now) }, Send: send, Advanced: func() {},
		Build: func(r Request) bool {
			p.builds = append(p.builds, r)
			if !r.FilesOnly {
				p.copies++
			}
			return true
		},
		Propose: func(_ View, inSync map[string]JournalID) { p.proposal, p.proposalIsOpen = inSync, true },
		Listed:  func(_ string, _ bool, why string) { p.whyUnlisted = why },
	})
	p.standby = NewStandby(StandbyConfig{
		Account: account, Node: "n1", Owner: NewOwner(p.owner.cfg), Send: send, Wake: func() {},
		Admit: func(string, uint64) Journal { return p.copy },
		Store: func(name string, body []byte) error {
			if p.storeErr == nil {
				p.stored[name] = body
			}
			return p.storeErr
		},
	})
	p.note([]byte("start"))
	return p
}

// inSync returns a pair whose standby is listed.
func inSync(t *testing.T) *pair {
	p := newPair(t)
	p.owner.Start(p.primary, p.view)
	p.until(time.Second, "the standby is listed", p.listed)
	return p
}

func (p *pair) listed() bool { return len(p.view.InSync) > 0 }

// append writes an order.
func (p *pair) append(body []byte) journal.LSN {
	lsn := p.note(body)
	p.owner.Await(lsn)
	return lsn
}

// note writes a record that nothing waits for.
func (p *pair) note(body []byte) journal.LSN {
	lsn, err := p.owner.Append(p.primary, journal.KindFirst, 1, body)
	if err != nil {
		p.t.Fatal(err)
	}
	return lsn
}

// step delivers one message and does the work that it causes. A copy is the concatenation of the records.
func (p *pair) step() {
	m, err := Decode(p.wire[0])
	if err != nil {
		p.t.Fatal(err)
	}
	if p.wire = p.wire[1:]; m.Reply {
		p.owner.Receive("n1", &m)
	} else if err := p.standby.Receive("n0", &m); err != nil {
		p.errs = append(p.errs, err)
	}
	if err := p.standby.StoreFiles(); err != nil {
		p.errs = append(p.errs, err)
	}
	for ; len(p.builds) > 0 && !p.holdCopies; p.builds = p.builds[1:] {
		r := p.builds[0]
		var parts []journal.Record
		for part := range slices.Chunk(bytes.Join(p.primary.bodies[:r.Covers], nil), journal.MaxBody) {
			parts = append(parts, journal.Record{Kind: journal.KindFirst, Body: part})
		}
		p.owner.Install(r, r.Covers, parts, p.files)
	}
}

func (p *pair) flush() {
	for len(p.wire) > 0 {
		p.step()
	}
}

// tick lets 20 ms pass, as between two ticks of a node.
func (p *pair) tick() {
	if p.flush(); p.proposalIsOpen {
		p.proposalIsOpen, p.view.InSync = false, nil
		if _, named := p.proposal["n1"]; named {
			p.view.InSync = []string{"n1"}
		}
		p.view.Revision++
	}
	p.now += 20 * time.Millisecond
	p.owner.Tick(p.view)
	p.flush()
}

func (p *pair) pass(d time.Duration) {
	for end := p.now + d; p.now < end; {
		p.tick()
	}
}

func (p *pair) until(limit time.Duration, what string, done func() bool) {
	p.t.Helper()
	for end := p.now + limit; !done(); p.tick() {
		if p.now >= end {
			p.t.Fatalf("%v passed without this: %s; status %+v", limit, what, p.owner.Status())
		}
	}
}

func (p *pair) released(lsn journal.LSN) func() bool {
	return func() bool { return p.owner.Replicated() >= lsn }
}
