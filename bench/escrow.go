package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/failshut/failshut/bench/load"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// What several nodes that share one limit are to reach.
const (
	escrowFast    = 99.0 // percent of the orders that pass at once
	escrowParked  = 10.0 // percent that wait for capacity at most
	escrowEntries = 25.0 // of the log a second with two nodes, 20 of which are their renewals
	escrowRate    = 100_000
	escrowWait    = 50 * time.Millisecond // after which an order that waits is refused
	escrowCommit  = 2 * time.Millisecond  // from a proposal to every replica
)

// escrowLimit is what all nodes together may have live of one instrument, each way.
const escrowLimit = 100_000 * market.Unit

// Escrow has several nodes share a limit that is almost used up, and counts how their orders fare: real gates, holders and ledgers on a virtual clock and a log that takes two
// milliseconds, so the figures depend on the seed alone.
func Escrow(ctx context.Context, defs strategy.Defs, span time.Duration, seed uint64) (Answer, error) {
	a := Answer{Schema: Schema, Bench: "gate", Mode: "escrow, 80 % of the shared limit in use", Seed: seed, Machine: machine(), Notes: []string{
		fmt.Sprintf("%d orders a second of virtual time, of 1 to 20 lots each; what a node needs of the limit swings by a third", escrowRate),
		"an order that finds no capacity waits for it, 50 ms at most; latencies are those of the orders that waited",
	}}
	for _, nodes := range []int{2, 3} {
		s, err := openShared(ctx, defs, nodes, seed)
		if err != nil {
			return Answer{}, err
		}
		if err := s.trade(ctx, span); err != nil {
			return Answer{}, err
		}
		name := fmt.Sprintf("%d nodes", nodes)
		row := Row{System: name, Achieved: escrowRate}
		row.times(s.waits)
		a.Runs = append(a.Runs, row)
		a.Targets = append(a.Targets,
			atLeast(name+": pass at once, %", new(s.percent(s.fast)), escrowFast), atMost(name+": wait for capacity, %", new(s.percent(s.parked)), escrowParked),
			atMost(name+": entries of the log a second beyond renewals", new(float64(s.entries)/span.Seconds()-10*float64(nodes)), escrowEntries-20),
		)
	}
	a.Medians = a.Runs
	return a, nil
}

// shared are nodes on one log.
type shared struct {
	rng   *rand.Rand
	nodes []*sharer
	log   []committed
	now   int64
	ids   int

	orders, fast, parked, late, entries int
	waits                               *load.Latencies
}

type committed struct {
	at  int64
	cmd []byte
}

// sharer is one node: its risk, and the orders that it has at the venue.
type sharer struct {
	world   *shared
	account market.Account
	desk    *risk.Desk
	holder  *risk.Holder
	queue   []risk.Message
	applied int
	renew   int64
	look    int64 // instant at which the holder wants a step by itself
	phase   float64
	live    [2][]risk.Intent // oldest first, buys and sells
	open    [2]market.Qty
	waiting []waiter
}

type waiter struct {
	in    risk.Intent
	since int64
}

var escrowInstrument = market.MustListed("SIM", "ACME")

// Price implements risk.Prices.
func (s *shared) Price(i market.Instrument) (risk.Price, bool) {
	return risk.Price{Bid: gateMid - 1e7, Ask: gateMid + 1e7, Last: gateMid, State: risk.PriceLive, Mono: s.now}, i == escrowInstrument
}

func openShared(ctx context.Context, defs strategy.Defs, nodes int, seed uint64) (*shared, error) {
	s := &shared{rng: rand.New(rand.NewPCG(seed, uint64(nodes))), now: int64(time.Hour), waits: load.NewLatencies()} //nolint:gosec // a load, not a secret
	for i := range nodes {
		n, err := s.open(defs, i, float64(i)/float64(nodes))
		if err != nil {
			return nil, err
		}
		s.nodes = append(s.nodes, n)
	}
	for end := s.now + int64(deskWait); s.now < end && ctx.Err() == nil; s.now += int64(time.Millisecond) {
		s.turn()
		if !slices.ContainsFunc(s.nodes, func(n *sharer) bool { return !n.desk.Gatez(n.reading(), "").Open }) {
			return s, nil
		}
	}
	return nil, fmt.Errorf("%w: a gate did not open: %+v", errRig, s.nodes[0].desk.Gatez(s.nodes[0].reading(), "").Why)
}

func (s *shared) open(defs strategy.Defs, at int, phase float64) (*sharer, error) {
	plan, err := nodeplan.Paper("SIM", []market.Instrument{escrowInstrument}, "cross", defs)
	if err != nil {
		return nil, err
	}
	n := &sharer{world: s, account: market.Account(fmt.Sprintf("A%d", at+1)), phase: phase}
	c := plan.Risk
	c.Node, c.MaxOrders, c.Permission = fmt.Sprintf("n%d", at+1), 1<<15, risk.DefaultConfig().Permission
	c.Controls.MaxAge, c.Controls.DuplicateWindow = time.Hour, time.Nanosecond
	c.Controls.Entitlements[0].Account = n.account
	for i := range c.Controls.Locates {
		c.Controls.Locates[i].Account = n.account
	}
	for i := range c.Limits {
		switch l := &c.Limits[i]; {
		case l.Scope.Account == risk.All && (l.Measure == risk.MaxLongQty || l.Measure == risk.MaxShortQty):
			l.Value = market.NotionalFromWords(0, uint64(escrowLimit))
		case l.Measure == risk.CollarBps, l.Measure == risk.CollarTicks, l.Measure == risk.MaxConcentrationBps:
		default:
			l.Value = mostMoney
		}
	}
	catalogue, err := market.NewCatalogue(plan.Contracts)
	if err != nil {
		return nil, err
	}
	if n.desk, err = risk.NewDesk(c, risk.Parts{Nonce: 1, Catalogue: catalogue, Prices: s, Trips: &risk.MemTrips{}}); err != nil {
		return nil, err
	}
	n.desk.Gate(n.account).Restore(nil, nil)
	n.holder = risk.NewHolder(n.desk, n, "bench")
	n.desk.Post(func(m risk.Message) error {
		n.queue = append(n.queue, m)
		return nil
	})
	n.queue = append(n.queue, risk.Leading{Term: 1, Yes: at == 0}, risk.Journal{State: risk.JournalOK, Group: fmt.Sprintf("1%d", at), Epoch: 1},
		risk.Session{Account: n.account, Up: true}, risk.Reconciled{Account: n.account, Epoch: 1})
	return n, nil
}

// Term implements risk.Log.
func (*sharer) Term() uint64 { return 1 }

// Propose implements risk.Log: it is committed, and reaches the replicas a moment later.
func (n *sharer) Propose(_ context.Context, cmd []byte) (uint64, error) {
	s := n.world
	s.log = append(s.log, committed{s.now + int64(escrowCommit), slices.Clone(cmd)})
	s.entries++
	return uint64(len(s.log)), nil
}

func (n *sharer) reading() risk.Reading {
	return risk.Reading{Wall: n.world.now, Mono: n.world.now}
}

// turn lets every node do what there is to do now.
func (s *shared) turn() {
	for _, n := range s.nodes {
		was := n.applied
		for ; n.applied < len(s.log) && s.log[n.applied].at <= s.now; n.applied++ {
			n.desk.Machine().Apply(uint64(n.applied)+1, 1, s.log[n.applied].cmd)
		}
		if s.now >= n.renew {
			n.renew = s.now + int64(risk.DefaultConfig().Permission.Renew)
			n.queue = append(n.queue, risk.Renew{})
		} else if n.look != 0 && s.now >= n.look {
			n.queue = append(n.queue, risk.Wake{})
		}
		for len(n.queue) > 0 {
			m := n.queue[0]
			n.queue = n.queue[1:]
			for _, p := range slices.Clone(n.holder.Step(n.reading(), m)) {
				n.queue = append(n.queue, p.Done(n.Propose(context.Background(), p.Command)))
			}
			if n.look = 0; n.holder.Wait() > 0 {
				n.look = s.now + int64(n.holder.Wait())
			}
		}
		if n.applied != was {
			n.again()
		}
	}
}

// again tries what waits, in its order.
func (n *sharer) again() {
	s := n.world
	n.waiting = slices.DeleteFunc(n.waiting, func(w waiter) bool {
		if s.now-w.since > int64(escrowWait) {
			s.late++
			return true
		}
		if _, err := n.desk.Gate(n.account).Check(w.in, n.reading()); err != nil {
			return false
		}
		s.waits.Record(s.now - w.since)
		n.rests(w.in)
		return true
	})
}

func (n *sharer) rests(in risk.Intent) {
	side := sideAt(in.Side)
	n.live[side] = append(n.live[side], in)
	n.open[side] += in.Qty
}

func sideAt(s market.Side) int {
	if s == market.Sell {
		return 1
	}
	return 0
}

// wants is how much a node wants to have live of each side: its part of 80 % of the limit, which swings by a third in ten seconds.
func (n *sharer) wants() market.Qty {
	s := n.world
	t := float64(s.now)/float64(10*time.Second) + n.phase
	t -= float64(int64(t))
	swing := 1 + (4*max(t, 1-t)-3)/3 // a triangle between 2/3 and 4/3, whose sum over the nodes is steady
	return market.Qty(0.8 * swing * float64(escrowLimit) / float64(len(s.nodes)))
}

// trade has the nodes place orders one after the other, each for one that ends.
func (s *shared) trade(ctx context.Context, span time.Duration) error {
	const gap = int64(time.Second / escrowRate)
	s.entries = 0
	for end, i := s.now+int64(span), 0; s.now < end; s.now, i = s.now+gap, i+1 {
		if i%100 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		s.turn()
		if err := s.nodes[i%len(s.nodes)].order(); err != nil {
			return err
		}
	}
	return nil
}

func (n *sharer) order() error {
	s, g := n.world, n.desk.Gate(n.account)
	s.ids++
	in := risk.Intent{
		ID: market.ClOrdID(fmt.Sprintf("10%010d", s.ids)), Account: n.account, Strategy: "cross", Instrument: escrowInstrument, Side: market.Buy, Type: market.Limit,
		TIF: market.Day, Qty: market.Qty(1+s.rng.IntN(20)) * market.Unit, Price: gateMid - 1e9, Confirm: true,
	}
	if s.rng.IntN(2) == 1 {
		in.Side, in.Price = market.Sell, gateMid+1e9
	}
	side := sideAt(in.Side)
	for n.open[side]+in.Qty > n.wants() && len(n.live[side]) > 0 {
		over := n.live[side][0]
		n.live[side] = n.live[side][1:]
		n.open[side] -= over.Qty
		g.Hold(risk.Held{Order: over.ID, Strategy: over.Strategy, Instrument: over.Instrument, Side: over.Side, Price: over.Price})
	}
	s.orders++
	_, err := g.Check(in, n.reading())
	switch {
	case err == nil:
		s.fast++
		n.rests(in)
	case errors.Is(err, risk.ErrNoCapacity):
		s.parked++
		n.waiting = append(n.waiting, waiter{in, s.now})
	default:
		return fmt.Errorf("%w: %w", errRig, err)
	}
	return nil
}

func (s *shared) percent(n int) float64 { return 100 * float64(n) / float64(max(1, s.orders)) }
