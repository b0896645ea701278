package simtest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/risk/risktest"
)

// member is a machine of the fleet: what no end of its process takes.
type member struct {
	f       *fleet
	at      int
	name    string
	group   string
	account market.Account
	disk    *journal.FaultFS
	trips   risk.MemTrips
	replica []byte // a snapshot of the ledger of risk
	lives   int
	skew    int64 // of its wall clock

	asleep, cutOff, linkOut int64 // instants until which it sleeps, hears nothing of the log, and nothing of the exchange
	cutSince                int64 // when it heard of the log last, while it is cut off
	starts                  int64 // of its next process, while there is none

	old []*wire // connections of processes that are over, which the exchange may still read
	p   *process
}

// process is a whole node but for the actors around its parts: it is driven one message at a time.
type process struct {
	m      *member
	log    *journal.Log
	risk   *risk.Desk
	holder *risk.Holder
	queue  []risk.Message
	pipe   []proposal // of the holder, which go to the log one after the other
	next   int64      // when the log takes the next one
	seats  []*seat
	used   map[market.Account]uint64 // the highest number of a message that each account has come to

	applied        int   // entries of the log
	heard          int64 // when the last one was applied
	term           uint64
	leads          bool
	ticks          int64
	renews         int64
	ends           int // hooks of the owner until the process ends at one; 0: it does not
	causes, amends int
}

func newMember(f *fleet, at int) *member {
	return &member{
		f: f, at: at, name: fmt.Sprintf("n%d", at+1), group: fmt.Sprintf("1%d", at), account: market.Account(fmt.Sprintf("A%d", at+1)),
		disk: journal.NewFaultFS(journal.NewMemFS(f.cfg.Seed + uint64(at))),
	}
}

// talks reports whether the node hears of the log and can propose.
func (m *member) talks() bool { return m.awake() && m.f.now >= m.cutOff }

func (m *member) awake() bool { return m.p != nil && m.f.now >= m.asleep }

// reading is what the clocks of the machine show.
func (m *member) reading() risk.Reading {
	return risk.Reading{Wall: int64(started) + m.f.now + m.skew, Mono: int64(time.Hour) + m.f.now}
}

// start begins a process on what the machine has kept.
func (m *member) start() error {
	m.lives++
	p := &process{m: m, heard: -int64(time.Hour), used: map[market.Account]uint64{}}
	var err error
	p.log, _, err = journal.Open(m.disk, journalDir, journal.Options{
		Node: m.name, Group: m.group, Segment: journal.SegmentMin, Wall: func() int64 { return m.reading().Wall },
	})
	if err != nil {
		return err
	}
	if s := p.log.State(); s != journal.OK {
		return fmt.Errorf("journal of %s is %v in life %d: %w", m.name, s, m.lives, p.log.Err())
	}
	if err := p.startRisk(); err != nil {
		return err
	}
	m.p = p
	_ = p.risk.Tell(risk.Journal{State: risk.JournalOK, Group: m.group, Epoch: p.log.Epoch()}) // kept, whoever hears it
	return nil
}

func (p *process) startRisk() error {
	m, f := p.m, p.m.f
	c, err := fleetRules(m)
	if err != nil {
		return err
	}
	p.risk, err = risk.NewDesk(c, risk.Parts{
		Nonce: uint64(m.lives), Catalogue: f.catalogue, Prices: p, Trips: &m.trips, OnTrip: p.tripped,
		Events: risk.Events{
			Fatal: func(err error) { f.find("%s: %v", m.name, err) },
			Checked: func(_ risk.Intent, err error) {
				if no, ok := errors.AsType[risk.Refusal](err); ok {
					f.seen["refused for "+string(cmp.Or(no.Why, no.Code))]++
				}
			},
			Capacity: func(a market.Account) {
				if s := p.seat(a); s != nil {
					s.inbox = append(s.inbox, orders.Capacity{})
				}
			},
			Mode: func(k risk.Scope, from, _ risk.Mode, why risk.Code) {
				if k != risk.Firm && from == risk.Open {
					f.seen["shut"]++
					f.seen["shut for "+string(why)]++
				}
			},
		},
	})
	if err != nil {
		return err
	}
	if m.replica != nil {
		if err := p.risk.Machine().Restore(bytes.NewReader(m.replica)); err != nil {
			return err
		}
	}
	index, _ := p.risk.Machine().Applied()
	p.applied = int(index)
	p.holder = risk.NewHolder(p.risk, p, "simtest")
	p.risk.Post(func(x risk.Message) error {
		p.queue = append(p.queue, x)
		return nil
	})
	return nil
}

// crash ends the process. Its machine keeps what was synced, and its connection what the exchange has not read.
func (m *member) crash() {
	m.f.seen["crashes"]++
	p := m.p
	m.p, m.starts = nil, m.f.within(mostTrouble)
	for _, s := range p.seats {
		s.leave()
	}
	m.disk.Crash([]journal.Loss{journal.LoseAll, journal.LoseTail, journal.LoseNothing}[m.f.rng.IntN(3)])
}

// Term is the newest one that the node has heard of.
func (p *process) Term() uint64 { return p.term }

// Propose implements risk.Log, and is not how a fleet proposes.
func (*process) Propose(context.Context, []byte) (uint64, error) { return 0, risk.ErrNotAppended }

// Price implements risk.Prices: the feeds of a node are not troubled here.
func (p *process) Price(i market.Instrument) (risk.Price, bool) {
	at := slices.Index(instruments[:], i)
	if at < 0 {
		return risk.Price{}, false
	}
	return risktest.Live(mids[at], p.reading().Mono), true
}

// reading is what the process sees of the clocks.
func (p *process) reading() risk.Reading {
	now := p.m.reading()
	if f := p.m.f; f.cfg.Defect.Frozen && f.now < p.m.cutOff {
		now.Wall, now.Mono = now.Wall-(f.now-p.m.cutSince), now.Mono-(f.now-p.m.cutSince)
	}
	return now
}
