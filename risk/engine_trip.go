package risk

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/failshut/failshut/market"
)

// Latch is an activated kill switch. It restricts trading in a [Scope], such as one account, and
// stays active across restarts until an operator clears it with a [Reset] that the cluster has
// committed.
type Latch struct {
	ID     string
	Scope  Scope
	Mode   Mode
	By     string
	Reason string
	Origin string // node it was set on
	At     market.Timestamp
}

// TripRequest is a request to activate a kill switch with [Engine.Trip]. Mode may be CLOSED,
// CANCEL_ONLY or REDUCE_ONLY; the zero Mode is CLOSED.
type TripRequest struct {
	Scope  Scope
	Mode   Mode
	By     string
	Reason string
	Stops  StopPolicy
}

// ErrTripNotKept means that a kill switch is active but its file could not be written, so it may
// not survive a restart.
var ErrTripNotKept = errors.New("kill switch is active, but its state could not be saved to disk")

// Trip activates the kill switch for a scope. It is safe for concurrent use and works without the
// journal, the cluster or any actor.
//
// The restriction applies immediately, even to orders that are approved but unsent. Trip then calls
// Deps.OnTrip, saves the kill switch to disk and requests its replication to the cluster. If the
// write fails, it returns the active [Latch] and ErrTripNotKept.
func (e *Engine) Trip(r TripRequest, now Reading) (Latch, error) { return e.tripAs(e.tripID(), r, now) }

func (e *Engine) tripAs(id string, r TripRequest, now Reading) (Latch, error) {
	if err := r.Scope.validate(false); err != nil {
		return Latch{}, err
	}
	if r.Mode == Open || !r.Mode.Valid() {
		return Latch{}, fmt.Errorf("%w: kill switch mode is %s, want CLOSED, CANCEL_ONLY or REDUCE_ONLY", ErrInvalid, r.Mode)
	}
	l := Latch{
		ID:    id + r.Stops.idSuffix(),
		Scope: r.Scope, Mode: r.Mode, By: clip(r.By), Reason: clip(r.Reason), Origin: e.cfg.Node, At: market.Timestamp(now.Wall),
	}
	write := e.files.claim(l)
	e.latch(l)
	err := write()
	if err != nil {
		err = fmt.Errorf("%w: %s: %w", ErrTripNotKept, l.ID, err)
	}
	_ = e.post(Tripped{ID: l.ID}) // if this fails, the holder finds the latch at its next renewal
	return l, err
}

// tripID returns a unique ID built from the node name, the process nonce and a counter. It uses no
// timestamp, because a repeated clock reading would make a new trip look like a duplicate.
func (e *Engine) tripID() string {
	return "t-" + e.cfg.Node + "-" + strconv.FormatUint(e.nonce, 36) + "-" + strconv.FormatUint(e.trips.Add(1), 36)
}

// Latches returns a copy of the active kill switches, sorted by ID. It is safe for concurrent use.
func (e *Engine) Latches() []Latch {
	if p := e.latches.Load(); p != nil {
		return slices.Clone(*p)
	}
	return nil
}

// latch sets a latch and calls Deps.OnTrip, unless it is already set.
func (e *Engine) latch(l Latch) {
	if e.add(l) && e.onTrip != nil {
		e.onTrip(l)
	}
}

// add adds a latch to the set that gates read, and reports whether it is new there.
func (e *Engine) add(l Latch) bool {
	for {
		old := e.latches.Load()
		var set []Latch
		if old != nil {
			set = slices.Clone(*old)
		}
		at, found := slices.BinarySearchFunc(set, l.ID, func(a Latch, id string) int { return strings.Compare(a.ID, id) })
		if found {
			return false
		}
		set = slices.Insert(set, at, l)
		if e.latches.CompareAndSwap(old, &set) {
			break
		}
	}
	e.narrowed.Add(1)
	if e.events.Tripped != nil {
		e.events.Tripped(l)
	}
	return true
}

// unlatch removes a latch. It must be called only after the ledger has applied its reset.
func (e *Engine) unlatch(id string) {
	for {
		old := e.latches.Load()
		if old == nil {
			return
		}
		set := slices.DeleteFunc(slices.Clone(*old), func(l Latch) bool { return l.ID == id })
		next := &set
		if len(set) == 0 {
			next = nil
		}
		if len(set) == len(*old) {
			return
		}
		if e.latches.CompareAndSwap(old, next) {
			e.narrowed.Add(1)
			if e.events.Reset != nil {
				e.events.Reset(id)
			}
			return
		}
	}
}

// latched returns the strictest mode that any latch imposes on a scope, or Open if none covers it.
func (e *Engine) latched(k Scope) (Mode, Code, Scope) { return e.latchedDespite(nil, k) }

// latchedDespite is like latched, but ignores the latches that x lifts.
func (e *Engine) latchedDespite(x *Exemption, k Scope) (Mode, Code, Scope) {
	set := e.latches.Load()
	if set == nil {
		return Open, "", Scope{}
	}
	mode, scope := Open, Scope{}
	for i := range *set {
		l := &(*set)[i]
		if l.Mode.Severity() > mode.Severity() && l.Scope.Covers(k) && !x.lifts(l) {
			mode, scope = l.Mode, l.Scope
		}
	}
	if mode == Open {
		return Open, "", Scope{}
	}
	return mode, CodeTripped, scope
}

// restoreTrips loads the stored latches and daily PnL. An unreadable file latches the whole firm,
// because its scope is unknown.
func (e *Engine) restoreTrips() {
	names, err := e.files.store.Names()
	if err != nil {
		e.add(unreadable(e.cfg.Node, "directory", err))
		return
	}
	for _, name := range names {
		body, err := e.files.store.Read(name)
		if !IsTripFile(name) {
			if err == nil {
				err = e.restoreDay(name, body)
			}
			if err != nil { // use a new ID on each start, so an earlier reset does not clear it
				e.add(unreadable(e.cfg.Node, name+strconv.FormatUint(e.nonce, 36), err))
			}
			continue
		}
		e.files.found(strings.TrimSuffix(name, tripSuffix))
		if err != nil {
			e.add(unreadable(e.cfg.Node, name, err))
			continue
		}
		l, err := decodeTrip(body)
		if err != nil || tripName(l.ID) != name {
			e.add(unreadable(e.cfg.Node, name, errors.Join(err, errors.New("the kill switch file is corrupt, or the ID in it differs from its name"))))
			continue
		}
		e.add(l.inForce())
	}
}

// clip keeps free text short enough for a command and free of control characters.
func clip(s string) string {
	s = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, "?"))
	if len(s) <= 500 {
		return s
	}
	return strings.ToValidUTF8(s[:500], "")
}

// replayState tells entries that a starting node replays from new ones.
type replayState struct {
	began int64       // wall time at which the engine was created; 0 without Deps.Now
	over  atomic.Bool // this process has registered, so its replica has every older entry
}

// latchCommitted sets a latch of the ledger. One from before this process waits until the replay is
// over: a later entry may reset it, and it would cancel the stops placed since. The gates are closed
// meanwhile, and the latches that the node knew to be active have been restored from their files.
func (e *Engine) latchCommitted(l Latch) {
	l = l.inForce()
	if e.onLogged != nil {
		e.onLogged(l)
	}
	if e.replay.over.Load() || int64(l.At) >= e.replay.began {
		e.latch(l)
	}
}

// Hear activates and saves a kill switch that another node sent directly, bypassing the replicated
// log, and reports whether it is new. It ignores a kill switch that has already been reset.
// [ErrInvalid] means that nothing was activated. [ErrTripNotKept] means that the kill switch is
// active but was not saved to disk.
func (e *Engine) Hear(l Latch) (fresh bool, err error) {
	if err := l.Scope.validate(false); err != nil {
		return false, err
	}
	if !goodTripID(l.ID) || l.Mode == Open || !l.Mode.Valid() {
		return false, fmt.Errorf("%w: kill switch activation has ID %q and mode %s, want a valid ID and a mode other than OPEN", ErrInvalid, clip(l.ID), l.Mode)
	}
	l.By, l.Reason, l.Origin = clip(l.By), clip(l.Reason), clip(l.Origin)
	l = l.inForce()
	if _, reset := e.machine.trip(l.ID); reset {
		return false, nil
	}
	for _, own := range e.Latches() {
		if own.ID == l.ID {
			return false, nil
		}
	}
	write := e.files.claim(l)
	e.latch(l)
	if err = write(); err != nil {
		err = fmt.Errorf("%w: %s: %w", ErrTripNotKept, l.ID, err)
	}
	_ = e.post(Tripped{ID: l.ID}) // if this fails, the holder finds the latch at its next renewal
	return true, err
}

// Committed reports whether the kill switch activation with the given ID is in this node's copy of
// the replicated risk state. If so, no node can renew its right to trade without applying that kill
// switch first.
func (e *Engine) Committed(id string) bool {
	known, _ := e.machine.trip(id)
	return known
}

// ErrEvidence means that a kill switch reset was refused because an execution report of the account
// is quarantined (set aside unprocessed), so its position may be missing a fill.
var ErrEvidence = errors.New("a quarantined fill has not been processed yet")

// quarantine holds the execution reports that this process has yet to handle.
type quarantine struct {
	mu   sync.Mutex
	kept []Evidence
}

func (e *quarantine) find(id uint64) int {
	return slices.IndexFunc(e.kept, func(x Evidence) bool { return x.ID == id })
}

// add stores x, or returns false if its ID is already present.
func (e *quarantine) add(x Evidence) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.find(x.ID) >= 0 {
		return false
	}
	e.kept = append(e.kept, x)
	return true
}

func (e *quarantine) tripped(id uint64, trip string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if i := e.find(id); i >= 0 {
		e.kept[i].Trip = trip
	}
}

// Evidence identifies an execution report that was quarantined before its receiver processed it.
type Evidence struct {
	ID      uint64 // chosen by the caller; unique in this process
	Account market.Account
	What    string // human-readable description
	Trip    string // ID of the latch set by Withhold; empty until Withhold returns
}

// Withhold stops trading on an account because one of its execution reports was set aside
// unprocessed (quarantined). It activates the account's kill switch, which is stored on disk and
// survives a restart. Until [Engine.Handle] is called with the same ID, this node refuses to reset
// the kill switch, and keeps the account CLOSED even if another node resets it.
//
// An unknown account or duplicate ID returns ErrInvalid and changes nothing. Other errors come from
// [Engine.Trip], and the account is closed regardless. Withhold is safe for concurrent use.
func (e *Engine) Withhold(report Evidence, now Reading) (Latch, error) {
	g := e.gates[report.Account]
	if g == nil {
		return Latch{}, fmt.Errorf("%w: account %q has no pre-trade risk gate on this node", ErrInvalid, report.Account)
	}
	if !e.quarantine.add(report) {
		return Latch{}, fmt.Errorf("%w: execution report %d is already quarantined", ErrInvalid, report.ID)
	}
	g.withheld.Add(1) // set first: unlike the latch, other nodes cannot clear it
	l, err := e.tripAs(e.automaticTripID(report.Account, now), TripRequest{
		Scope: AccountScope(report.Account), Mode: Closed, By: "quarantine", Reason: "report quarantined: " + report.What,
		Stops: StopsKeptAfterFailure,
	}, now) // no lock is held, because the file write may hang
	e.quarantine.tripped(report.ID, l.ID)
	return l, err
}

// Handle marks an execution report that was passed to [Engine.Withhold] as processed, and reports
// whether id was known. The account's kill switch stays active, and can be reset once all of the
// account's reports are handled. It is safe for concurrent use.
func (e *Engine) Handle(id uint64) bool {
	e.quarantine.mu.Lock()
	defer e.quarantine.mu.Unlock()
	i := e.quarantine.find(id)
	if i < 0 {
		return false
	}
	e.gates[e.quarantine.kept[i].Account].withheld.Add(-1)
	e.quarantine.kept = slices.Delete(e.quarantine.kept, i, i+1)
	return true
}

// Withheld returns a copy of the list of unprocessed execution reports recorded by
// [Engine.Withhold], oldest first.
func (e *Engine) Withheld() []Evidence {
	e.quarantine.mu.Lock()
	defer e.quarantine.mu.Unlock()
	return slices.Clone(e.quarantine.kept)
}

// checkQuarantine returns ErrEvidence if any of the latches covers an account with a quarantined
// report.
func (e *Engine) checkQuarantine(latches []Latch) error {
	for _, report := range e.Withheld() {
		for _, l := range latches {
			if l.Scope.Covers(AccountScope(report.Account)) {
				return fmt.Errorf("%w: report %d of account %s (%s)", ErrEvidence, report.ID, report.Account, report.What)
			}
		}
	}
	return nil
}
