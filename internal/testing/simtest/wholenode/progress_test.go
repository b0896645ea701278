package wholenode

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/failshut/failshut/market"
)

// progressWithin is how long a target or a stop may wait, counted from the latest fault or the return of a quorum.
// A silent feed shows after 3s, a barred standby is passed over for 10s, and a lost order takes 5s to prove absent.
const progressWithin = 20 * time.Second

const partialRounds = 3

const pauseEach kind = "pause of each node in turn"

var partialKinds = []kind{
	disconnect, disconnect, disconnect, feedLoss, feedSilence, slowDisk, journalStall, diskStall, lowSpace, fullDisk,
	pause, pauseEach, noSend, noReceive, noLinkToNext, noLinkToPrev, isolation, crash,
}

// partialRun is a desk that is checked in every step.
type partialRun struct {
	*desk
	pick    func(int) int
	since   time.Time // from which progress is due
	longest time.Duration
	exiting bool // the price has reached an exit of the bracket
}

func TestPartialFailures(t *testing.T) {
	var changes int
	var longest time.Duration
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := playPartial(t, seed)
			changes, longest = changes+len(r.a1.tenures)-1, max(longest, r.longest)
		})
	}
	t.Logf("%d changes of owner; the longest wait was %v", changes, longest)
}

// The disk holds back the exit, and then the stop that was lifted for it, several times.
func TestExitFollowsTheEndOfASlowDisk(t *testing.T) { playPartial(t, 81665044) }

// playPartial runs rounds of faults. In the last, the price reaches the stop or the take-profit.
func playPartial(t *testing.T, seed uint64) *partialRun {
	pick := rand.New(rand.NewPCG(seed, 5)).IntN
	s := setup{seed: seed, standbys: min(2, 1+pick(6)), cancelOnDisconnect: pick(2) == 0, oneLogon: pick(4) == 0}
	r := &partialRun{desk: newDesk(t, s), pick: pick}
	for round := range partialRounds {
		// There are no more faults than standbys, so a fit node with a current copy remains.
		for range min(s.standbys, 1+pick(4)) {
			r.beginFault()
		}
		if round == partialRounds-1 {
			r.pass(r.steps(600))
			r.exiting = true
			r.Trade("ACME", dollars([]float64{97, 104, 104}[pick(3)]))
		}
		for end := r.now.Add(9 * time.Second); r.now.Before(end); { // beyond the faults that end
			r.pass(r.steps(300))
			if pick(2) == 0 {
				r.require("the earlier target is reached", r.reached)
			}
			r.changeTarget()
			r.require("the target is reached", r.reached)
		}
		r.healAll()
		r.require("all nodes have recovered", r.Recovered)
		r.pass(grace)
	}
	r.require("the node's positions are the venue's", r.booksAgree)
	return r
}

func (r *partialRun) steps(most int) time.Duration { return step * time.Duration(1+r.pick(most)) }

func (r *partialRun) reached() bool {
	if r.exiting {
		return r.exited() && r.holding("BOLT").held == r.target
	}
	return r.settled()
}

// beginFault injects a fault, often while an order is under way. Half last as long as their round.
func (r *partialRun) beginFault() {
	if r.pass(r.steps([]int{10, 600, 600}[r.pick(3)])); r.pick(2) == 0 {
		r.changeTarget()
	}
	r.pass(r.steps(20))
	r.awaitCopy()
	m := r.a1.owner()
	m = []*member{m, m, m, m.next(), m.next().next(), cmp.Or(r.raft.leader, m.process).member}[r.pick(6)]
	f := fault{partialKinds[r.pick(len(partialKinds))], slices.Index(r.members, m), r.now.Sub(opening) - warmup, forever}
	if f.kind == pause || f.kind == pauseEach {
		f.lasts = r.steps(300)
	} else if r.pick(2) == 0 {
		f.lasts = r.steps(800)
	}
	r.trace("FAULT %v", f)
	r.faults = append(r.faults, f)
	if f.kind == pauseEach {
		for _, each := range []*member{m, m.next(), m.next().next()} {
			r.inject(pause.lasting(f.lasts/3), each)
			r.pass(f.lasts / 3)
		}
	} else {
		r.inject(f, m)
	}
	r.since = r.now
}

// awaitCopy lets a standby rejoin. One brief fault of the owner can unlist both until their
// streams are replaced, and a further fault would then leave no node with a current copy.
func (r *partialRun) awaitCopy() {
	for end := r.now.Add(7 * time.Second); r.now.Before(end); r.pass(step) {
		if m := r.a1.owner(); m.dead || len(m.node.Risk.Standbys(r.a1.name, nil).InSync) > 0 {
			return
		}
	}
}

func (r *partialRun) changeTarget() { r.setTarget((r.target + 1 + r.pick(99)) % 100) }

func (r *partialRun) healAll() {
	r.trace("FAULT all end")
	r.since = r.now
	for _, m := range r.members {
		m.heal()
	}
}

// require runs until done. If the faults leave no quorum for ten seconds, it ends them.
func (r *partialRun) require(what string, done func() bool) {
	for quorumAt := r.now; !done(); r.pass(step) {
		if slices.ContainsFunc(r.members, func(m *member) bool { return m.hasQuorum() }) {
			quorumAt = r.now
		} else if r.now.Sub(quorumAt) < 10*time.Second {
			r.since = r.now
		} else if r.now.Sub(quorumAt) == 10*time.Second {
			r.healAll()
		}
		r.longest = max(r.longest, r.now.Sub(r.since))
		if r.longest > progressWithin || r.now.Sub(opening) > 5*time.Minute {
			r.fatal("timed out waiting until " + what)
		}
	}
	r.since = r.now
}

// pass runs for d and checks the safety rules.
func (r *partialRun) pass(d time.Duration) {
	for end := r.now.Add(d); r.now.Before(end); {
		r.run(step)
		switch acme, bolt := r.holding("ACME"), r.holding("BOLT"); {
		case acme.stops > acme.held || acme.held+acme.traded != 200 || !r.exiting && acme.held != 100:
			r.fatal("the bracket has an order too many")
		case !r.cancelOnDisconnect && !r.exiting && acme.stops != 100:
			r.fatal("a node has cancelled the stop")
		case bolt.traded+max(r.target-bolt.held, bolt.held-r.target) > r.turnover:
			r.fatal("more was traded than the targets require")
		case !r.a1.rebuilt.IsZero():
			r.fatal("the account was taken over without a copy")
		case slices.ContainsFunc(r.members, func(m *member) bool { return !m.dead && len(m.node.Risk.Latches()) > 0 }):
			r.fatal("a node has a kill switch")
		case len(r.a1.tenures) > 2+len(r.faults):
			r.fatal("the account bounces")
		}
	}
}

func (r *partialRun) booksAgree() bool {
	booked := map[string]int{}
	for _, p := range r.node().AccountOf(r.a1.name).Blotter().Positions {
		if qty := p.Inventory.Qty(); qty != 0 {
			booked[p.Strategy] += int(qty / market.Unit)
		}
	}
	return r.reached() && booked["target-A1"] == r.target && len(booked) == min(1, r.target)
}

func (r *partialRun) fatal(what string) {
	r.t.Fatalf("%s\n%v\n%v\nrepeat with: make partial-failures SEED=%d ARGS=-trace", what, r.setup, r.desk, r.seed)
}
