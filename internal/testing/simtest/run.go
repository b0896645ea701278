package simtest

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/venues/sim"
)

// Result is the outcome of Run. Findings is empty if every check passed.
type Result struct {
	InFlight int // unanswered requests at the crash; 0 makes the run inconclusive
	Unknown  int // orders UNKNOWN after the restart
	Unheard  int // of those, new orders without any report
	Moving   int // of those, orders with a replace that may have been sent
	Names    int // reserved IDs looked up at the venue (horizon mode)
	Used     int // of those, IDs of orders that the journal lost
	Regained int // of those, orders that the venue knew
	Resolved Resolved
	Lost     string // which unsynced bytes were lost: all, tail or nothing
	Lives    int
	Orders   int // new orders that the venue applied
	Replaced int // replaces that the venue applied
	Fills    int
	// Checkpoints counts checkpoints written, and FromCheckpoint the restarts that loaded one.
	Checkpoints, FromCheckpoint int

	Findings []string
	Journal  [32]byte   // hash of every byte of the journal
	Ledger   []sim.Line // the exchange's ledger
}

// ErrNotReached means that the run never reached its crash point.
var ErrNotReached = errors.New("simtest: the point was not reached")

// Run trades, crashes the node at cfg.Point, restarts it and trades again. Failed checks are
// returned as findings. An error means that the simulation could not run.
func Run(cfg Config) (Result, error) {
	w, err := newWorld(cfg)
	if err != nil {
		return Result{}, err
	}
	r := &run{world: w}
	if err := r.play(); err != nil {
		return r.Result, fmt.Errorf("seed %d, point %d, %s: %w", cfg.Seed, cfg.Point.Number, w.at(), err)
	}
	return r.Result, nil
}

type run struct {
	*world
	Result
	before [32]byte // digest at the crash
	exact  bool     // all state was durable, so replay must reproduce the digest
}

func (r *run) find(format string, args ...any) {
	r.Findings = append(r.Findings, r.at()+": "+fmt.Sprintf(format, args...))
}

func (r *run) play() error {
	if err := r.start(); err != nil {
		return err
	}
	if !r.untilOpen() {
		return nil
	}
	if err := r.reach(r.cfg.Point); err != nil {
		return err
	}
	victim := r.node.victim
	if err := r.start(); err != nil {
		return err
	}
	r.afterRestart(victim)
	if r.untilOpen() {
		r.Resolved.Add(r.node.restart.how)
		r.Regained = r.node.restart.regained
		if err := r.tradeOn(); err != nil {
			return err
		}
	}
	if r.broken != nil {
		r.find("%v", r.broken)
	}
	r.Lives, r.Fills, r.Checkpoints, r.FromCheckpoint = r.lives, r.fills, r.checkpoints, r.began
	return r.hash()
}

// reach crashes the node at p. For a point inside reconciliation, it first causes another crash
// that leaves several orders to reconcile.
func (r *run) reach(p Point) error {
	if !p.again {
		return r.crashAt(p, 1)
	}
	var err error
	for range 24 {
		if err = r.crashAt(Points()[3+r.rng.IntN(6)], 3); err != nil {
			return err
		}
		if err = r.start(); err != nil {
			return err
		}
		if err = r.crashAt(p, 1); !errors.Is(err, ErrNotReached) {
			return err
		}
	}
	return err
}

// crashAt runs the node until it crashes at p. least is the minimum number of requests in flight.
func (r *run) crashAt(p Point, least int) error {
	l := r.node
	r.armCrash(l, p, least)
	for n := 0; l.crashedAt == 0; n++ {
		if n == maxActions || p.again && l.isOpen() {
			return fmt.Errorf("%w in %d actions", ErrNotReached, n)
		}
		r.action(!p.again)
	}
	r.InFlight = l.inFlight()
	return r.crash(p)
}

// crash simulates a machine failure: the connection drops and unsynced data may be lost.
func (r *run) crash(p Point) error {
	l := r.node
	fate := p.disk[r.rng.IntN(len(p.disk))]
	r.exact = fate == diskWhole && p.hook != orders.CrashEvidence && p.hook != orders.CrashCancelled && !l.crashedBeforeCancel()
	l.manager.Machine().Step(r.now.Mono, orders.Crash{}) // recovery applies the same transition, so the digests are comparable
	r.before = l.manager.Machine().Digest()
	r.lose(l, fate)
	if err := r.keepReplica(l.risk); err != nil {
		return err
	}
	dead := l.wire
	dead.sever()
	read := r.rng.IntN(len(dead.out) + 1)
	switch p.wire {
	case wireAny:
	case wireCut:
		read = len(dead.out) - 1
	case wireLater:
		read = 0
	case wireRead:
		read = len(dead.out)
	}
	for range read {
		dead.toVenue()
	}
	down := func() { _ = r.venue.Logout(session, "crash") } // does nothing if the session is already down
	late := p.wire == wireLater
	notice := r.rng.IntN(3) // the venue notices at once, later or at the next logon
	if notice == 0 && !late {
		down()
	}
	life := r.node
	r.node = nil
	r.pass(time.Duration(r.rng.IntN(1200)) * time.Millisecond)
	r.node = life
	for late && dead.toVenue() {
		continue
	}
	if notice == 1 {
		down()
	}
	return r.venue.Err()
}

// lose crashes the disk, keeping synced data and a random part of the rest.
func (r *run) lose(l *incarnation, fate diskFate) {
	loss := r.rng.IntN(3)
	r.Lost = []string{"all", "tail", "nothing"}[loss]
	switch fate {
	case diskNone:
	case diskTorn:
		r.disk.Inject(journal.Fault{Call: journal.CallSync, At: r.disk.Calls(journal.CallSync) + 1, Err: journal.ErrCrashed, Halt: true})
		_, _ = l.log.Commit() // fails at the injected crash
	case diskWhole:
		for l.log.Queued() > 0 && l.log.State() == journal.OK {
			_, _ = l.log.Commit()
		}
	}
	r.disk.Crash([]journal.Loss{journal.LoseAll, journal.LoseTail, journal.LoseNothing}[loss])
}

// afterRestart checks the recovered state against the expectations of the crash point.
func (r *run) afterRestart(victim market.ClOrdID) {
	l, p := r.node, r.cfg.Point
	r.Unknown, r.Unheard, r.Moving = l.restart.total, l.restart.unheard, l.restart.moving
	r.Names, r.Used = l.restart.names, l.restart.used
	r.checkAllReserved()
	if p.victim != nil {
		o, known := l.manager.Machine().Order(orders.Ref{ID: victim})
		if why := p.victim(o, known); why != "" {
			r.find("%s after the restart: %s", idOf(victim), why)
		}
	}
	if r.exact && l.restart.digest != r.before {
		r.find("replayed state differs although every record was durable")
	}
	for o := range l.manager.Machine().Orders() {
		if !o.Closed && o.Status != orders.StatusUnknown {
			r.find("%s is %v after the restart, want it closed or UNKNOWN", o.ID, o.Status)
		}
	}
	early := risk.Cause{0xff, byte(r.lives)}
	r.place(early, false)
	if len(r.ids[early]) > 0 {
		r.find("an order was permitted before the venue was reconciled")
	}
}

// untilOpen runs the node until it can trade.
func (r *run) untilOpen() bool {
	within := openWithin
	if r.cfg.scenario == losses { // lost status requests are retried after up to 30 s
		within = openRough
	}
	end := r.now.Mono + int64(within)
	for !r.node.isOpen() {
		if r.now.Mono > end || r.venue.Err() != nil {
			s := r.node.manager.Status()
			r.find("not open within %v: session %s, %d UNKNOWN, gate %+v, venue %v", within, s.Session, s.Unknown, r.node.risk.engine.Gatez(r.now, "").Why, r.venue.Err())
			return false
		}
		r.action(false)
	}
	return true
}

// tradeOn verifies the reconciled state, trades (sometimes through another crash) and finishes the
// run.
func (r *run) tradeOn() error {
	r.resume()
	if r.rng.IntN(3) == 0 {
		flying, lost := r.InFlight, r.Lost
		if err := r.crashAt(Points()[r.rng.IntN(13)], 1); err != nil {
			return err
		}
		r.InFlight, r.Lost = flying, lost
		if err := r.start(); err != nil {
			return err
		}
		if !r.untilOpen() {
			return nil
		}
		r.resume()
	}
	for range 300 {
		r.action(true)
	}
	r.finish()
	return nil
}

// resume verifies the reconciled state and repeats the last decisions, which must not create
// duplicates.
func (r *run) resume() {
	r.quiet()
	r.verify(false)
	for _, c := range r.causes[max(0, len(r.causes)-3):] {
		if _, known := r.node.manager.Machine().ByCause(strategy, c); r.cfg.Horizon && !known {
			continue // horizon mode does not deduplicate decisions that the journal lost
		}
		r.place(c, false)
	}
}

// finish cancels all orders, waits until they have ended and runs the final checks.
func (r *run) finish() {
	r.node.dispatch(orders.CancelAll{Why: "end"})
	most := maxActions
	// A node that sends orders twice may never settle, so it gets no extra time.
	if (r.cfg.scenario == losses || r.cfg.scenario == brokers) && !r.cfg.Defect.Resend {
		most *= 50
	}
	for n := 0; ; n++ {
		s := r.node.manager.Status()
		if s.Live == 0 && s.Unknown == 0 && s.Session == "open" {
			break
		}
		if n == most {
			r.find("after a cancel-all %d orders are live, %d UNKNOWN, session %s", s.Live, s.Unknown, s.Session)
			break
		}
		r.action(false)
		for _, id := range r.node.held { // held orders never reached the venue and need individual cancels
			r.node.dispatch(orders.CancelOrder{ID: id})
		}
		r.node.held = nil
	}
	r.pass(100 * time.Millisecond) // wait for delayed reports
	r.quiet()
	r.verify(true)
}

// hash records the hash of the journal and the lines of the ledger.
func (r *run) hash() error {
	names, err := r.disk.List(journalDir)
	if err != nil {
		return err
	}
	h := sha256.New()
	for _, n := range names {
		if n != "lock" {
			h.Write(r.disk.Disk().Bytes(journalDir + "/" + n))
		}
	}
	r.Journal, r.Ledger = [32]byte(h.Sum(nil)), r.ledger.Kept()
	return nil
}
