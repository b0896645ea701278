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

// member is one machine in the fleet. Its state survives a process crash.
type member struct {
	f       *fleet
	at      int
	name    string
	group   string
	account market.Account
	disk    *journal.FaultFS
	trips   risk.MemTrips
	replica []byte // snapshot of the risk ledger
	lives   int
	skew    int64 // wall clock offset

	asleep, cutOff, linkOut int64 // when the pause, partition and venue outage end
	cutSince                int64 // when the partition began
	starts                  int64 // when to restart after a crash

	old []*wire // abandoned connections that the exchange may still read
	p   *process
}

// process is a node without its actors, driven one message at a time.
type process struct {
	m        *member
	log      *journal.Log
	risk     *risk.Engine
	holder   *risk.Holder
	queue    []risk.Message
	pipe     []proposal // the lease holder's queued proposals
	next     int64      // when to submit the next proposal
	sessions []*accountSession
	used     map[market.Account]uint64 // highest outbound sequence number per account

	applied        int   // number of log entries applied
	heard          int64 // when the last one was applied
	term           uint64
	leads          bool
	ticks          int64
	renews         int64
	ends           int // hooks left until a crash; 0 for no crash, -1 once crashed
	causes, amends int
}

func newMember(f *fleet, at int) *member {
	return &member{
		f: f, at: at, name: fmt.Sprintf("n%d", at+1), group: fmt.Sprintf("1%d", at), account: market.Account(fmt.Sprintf("A%d", at+1)),
		disk: journal.NewFaultFS(journal.NewMemFS(f.cfg.Seed + uint64(at))),
	}
}

// connected reports whether the node can read from and propose to the replicated log.
func (m *member) connected() bool { return m.awake() && m.f.now >= m.cutOff }

func (m *member) awake() bool { return m.p != nil && m.f.now >= m.asleep }

// reading returns the machine's clocks.
func (m *member) reading() risk.Reading {
	return risk.Reading{Wall: int64(started) + m.f.now + m.skew, Mono: int64(time.Hour) + m.f.now}
}

// start starts a process from the machine's stored state.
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
		return fmt.Errorf("journal of %s is %v in incarnation %d: %w", m.name, s, m.lives, p.log.Err())
	}
	if err := p.startRisk(); err != nil {
		return err
	}
	m.p = p
	_ = p.risk.Tell(risk.Journal{State: risk.JournalOK, Group: m.group, Epoch: p.log.Epoch()}) // the engine retains the message
	return nil
}

func (p *process) startRisk() error {
	m, f := p.m, p.m.f
	c, err := fleetRules(m)
	if err != nil {
		return err
	}
	p.risk, err = risk.NewEngine(c, risk.Deps{
		Nonce: uint64(m.lives), Catalogue: f.catalogue, Prices: p, Trips: &m.trips, OnTrip: p.tripped,
		Events: risk.Events{
			Fatal: func(err error) { f.find("%s: %v", m.name, err) },
			Checked: func(_ risk.Intent, err error) {
				if no, ok := errors.AsType[risk.Refusal](err); ok {
					f.seen["refused for "+string(cmp.Or(no.Why, no.Code))]++
				}
			},
			Capacity: func(a market.Account) {
				if s := p.sessionOf(a); s != nil {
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

// crash kills the process. Synced data survives, and the exchange may still read what was sent.
func (m *member) crash() {
	m.f.seen["crashes"]++
	p := m.p
	m.p, m.starts = nil, m.f.within(maxFaultTime)
	for _, s := range p.sessions {
		s.leave()
	}
	m.disk.Crash([]journal.Loss{journal.LoseAll, journal.LoseTail, journal.LoseNothing}[m.f.rng.IntN(3)])
}

// Term returns the latest term that the node has seen.
func (p *process) Term() uint64 { return p.term }

// Propose implements risk.Log. It always fails; the simulation uses sharedLog.propose instead.
func (*process) Propose(context.Context, []byte) (uint64, error) { return 0, risk.ErrNotAppended }

// Price implements risk.Prices with constant, live prices.
func (p *process) Price(i market.Instrument) (risk.Price, bool) {
	at := slices.Index(instruments[:], i)
	if at < 0 {
		return risk.Price{}, false
	}
	return risktest.Live(mids[at], p.reading().Mono), true
}

// reading returns the clocks as the process sees them, which Defect.Frozen can stop.
func (p *process) reading() risk.Reading {
	now := p.m.reading()
	if f := p.m.f; f.cfg.Defect.Frozen && f.now < p.m.cutOff {
		now.Wall, now.Mono = now.Wall-(f.now-p.m.cutSince), now.Mono-(f.now-p.m.cutSince)
	}
	return now
}
