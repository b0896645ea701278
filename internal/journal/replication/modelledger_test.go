package replication

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
)

const (
	account  = "A"
	maxNodes = 3
)

var names = []string{"n0", "n1", "n2"}

// raftLog applies the model's commands to the real ledger. It caches each result, because many states of
// the model share a log.
type raftLog struct {
	t       *testing.T
	engine  *risk.Engine
	members []string
	entries uint64
}

// entry is an accepted command, and the ledger after it.
type entry struct {
	risk.Standbys
	id, index uint64
	parent    *entry
	next      map[string]*entry // by command; nil if the ledger rejects it
	snapshot  []byte

	nodes   [maxNodes]registration
	lastInc uint64
	damaged bool    // the owner may have lost records, and the list has not changed since
	former  nodeSet // the nodes that have been listed ever since they owned the account

	upgraded bool // at some entry so far, no node was registered with an older release
}

// registration is a node's latest accepted hello.
type registration struct {
	journal JournalID
	damage  int // how often the node had lost records by then
	inc     uint64

	released bool
}

func newRaftLog(t *testing.T, nodes int) (*raftLog, *entry) {
	acme := market.MustListed("SIM", "ACME")
	catalogue, err := market.NewCatalogue([]market.Contract{{
		Instrument: acme, Currency: "USD", Tick: 1, Lot: market.Unit, MinQty: market.Unit, MaxQty: market.Unit, Multiplier: market.One,
	}})
	if err != nil {
		t.Fatal(err)
	}
	cfg := risktest.Config(risk.Entitlement{Account: account, Strategies: []string{"s"}, Instruments: []market.Instrument{acme}})
	cfg.Node, cfg.Duties = "observer", []risk.Duty{{Account: account, Before: names[:nodes]}}
	engine, err := risk.NewEngine(cfg, risk.Deps{Catalogue: catalogue, Prices: risktest.Quotes{}, Trips: &risk.MemTrips{}, Nonce: 1})
	if err != nil {
		t.Fatal(err)
	}
	l := &raftLog{t: t, engine: engine, members: names[:nodes]}
	return l, l.capture(&entry{})
}

// capture completes e from the engine's state.
func (l *raftLog) capture(e *entry) *entry {
	var snapshot bytes.Buffer
	if err := l.engine.Machine().Freeze()(&snapshot); err != nil {
		l.t.Fatal(err)
	}
	l.entries++
	e.id, e.snapshot, e.next, e.Standbys = l.entries, snapshot.Bytes(), map[string]*entry{}, l.engine.Standbys(account, l.members)
	return e
}

// proposal is a command that may still be committed.
type proposal struct {
	command string
	node    int
	hello   registration // zero for other commands
}

// apply returns the entry that p adds after head, or nil if it would change nothing.
func (l *raftLog) apply(head *entry, p proposal) *entry {
	if e, known := head.next[p.command]; known {
		return e
	}
	head.next[p.command] = nil
	if head.live(p.node) && head.nodes[p.node].journal == p.hello.journal {
		return nil
	}
	machine := l.engine.Machine()
	if err := machine.Restore(bytes.NewReader(head.snapshot)); err != nil {
		l.t.Fatal(err)
	}
	switch result := string(machine.Apply(head.index+1, 1, []byte(p.command))); result {
	case "OK":
	case "MALFORMED", "FROZEN":
		l.t.Fatalf("command %x: %s", p.command, result)
	default:
		return nil
	}
	e := l.capture(&entry{index: head.index + 1, parent: head, nodes: head.nodes, lastInc: head.lastInc})
	if p.hello != (registration{}) {
		e.lastInc++
		e.nodes[p.node] = registration{p.hello.journal, p.hello.damage, e.lastInc, p.hello.released}
	}
	older := func(r registration) bool { return r.inc == 0 || r.released }
	e.upgraded = head.upgraded || !slices.ContainsFunc(e.nodes[:len(l.members)], older)
	was := head.nodes[p.node]
	mayBeRepaired := p.hello.journal.Epoch >= 1<<21 && p.hello.journal.Epoch > was.journal.Epoch+1
	lost := p.hello != (registration{}) && head.owner() == p.node && (p.hello.damage != was.damage || mayBeRepaired)
	e.damaged = e.Taken == head.Taken && (lost || head.damaged && e.Revision == head.Revision)
	for node := range l.members {
		if e.listed(node) && (head.former.has(node) || head.owner() == node) {
			e.former |= 1 << node
		}
	}
	head.next[p.command] = e
	return e
}

func (e *entry) live(node int) bool   { return slices.Contains(e.Live, names[node]) }
func (e *entry) listed(node int) bool { return slices.Contains(e.InSync, names[node]) }
func (e *entry) owner() int           { return slices.Index(names, e.Owner) }

// The commands are in the ledger's stored format, which risk/testdata/commands.golden freezes.

func helloCommand(node int, j JournalID, released bool) string {
	reads := 8
	if released {
		reads = 7
	}
	return command(1, 2, names[node], j.Group, j.Epoch, j.Epoch, 1, account, "", reads)
}

func keepCopiesCommand() string { return command(7, 23) }

func evictCommand(e *entry, node int) string {
	return command(3, 11, names[node], e.nodes[node].inc, 0, "silent")
}

func adoptCommand(e *entry, node int) string {
	return command(3, 12, account, names[node], e.nodes[node].inc, e.Owner)
}

func moveCommand(e *entry, to int) string {
	return command(5, 15, account, e.nodes[e.owner()].inc, e.Taken, names[to], e.nodes[to].inc, 0, 0, 0, 0, 0, 0, 0)
}

// inSyncFields returns the part of an in_sync command that follows the owner's incarnation.
func inSyncFields(v View, inSync map[string]JournalID) string {
	b, journals := appendFields(nil, v.Taken, v.Revision, len(inSync)), []byte(nil)
	for _, name := range names {
		if j, listed := inSync[name]; listed {
			b, journals = appendFields(b, name), appendFields(journals, j.Group, j.Epoch)
		}
	}
	return string(b) + string(journals)
}

func inSyncCommand(inc uint64, fields string) string { return command(6, 16, account, inc) + fields }

func command(version, kind int, body ...any) string {
	return string(appendFields(appendFields(nil, version, kind, "model", "", 0), body...))
}

func appendFields(b []byte, fields ...any) []byte {
	for _, f := range fields {
		switch f := f.(type) {
		case string:
			b = append(binary.AppendUvarint(b, uint64(len(f))), f...)
		case int:
			b = binary.AppendUvarint(b, uint64(f))
		case uint32:
			b = binary.AppendUvarint(b, uint64(f))
		default:
			b = binary.AppendUvarint(b, f.(uint64))
		}
	}
	return b
}
