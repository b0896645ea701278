package snapshots

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failshut/failshut/internal/util/commit"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/orders"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// Runbook is the page that describes how a suspended strategy continues.
const Runbook = "docs/operations/lost-state.md"

// Unrecorded is the reason that ends a stored target which may have traded without a record.
const Unrecorded = "unrecorded_order"

// reviewWait bounds the wait for a snapshot file, and for the cancels that would leave a strategy flat.
const reviewWait = 5 * time.Second

// Host is the node, as a Guard uses it. Its methods must not block.
type Host interface {
	Now() time.Time
	// Suspend calls risk.Engine.Suspend for each account of the strategy.
	Suspend(reason string, at market.Timestamp) (committed bool)
	// SuspendedAt returns the time of a suspension that is active in all accounts, or 0. Unless reason is
	// empty, the suspension must have that reason, and be known not to have been reset.
	SuspendedAt(reason string) market.Timestamp
	// Suspensions returns the strategy's active suspensions.
	Suspensions() []risk.Latch
	// OrderEvents counts the events of the strategy's orders that passed the gate. It leaves out
	// that an order became unknown or was resolved, which every restart does to an open stop.
	OrderEvents() uint64
	// NeedsFiles reports whether a node that can run the strategy reads only snapshot files.
	NeedsFiles() bool
	// Live reports whether the strategy trades real money.
	Live() bool
}

// Guard is the commit.Log of one run. It keeps unusable entries from the strategy, and suspends it.
//
// Unusable state is replaced in the same write that stores the suspension, so a crash cannot separate the
// two. State that another start could still use is not replaced until the run has an effect or is resumed.
type Guard struct {
	commit.Log
	host  Host
	log   *slog.Logger
	id    Identity
	files *mirror // nil if the strategy has no state

	mu         sync.Mutex // not held while Log is called, which has its own locks during Review
	began      time.Time
	waitsSince time.Time
	local      *localState
	verdict    verdict
	events     uint64 // Host.OrderEvents at the verdict
	reported   bool
	suspended  bool              // by Review
	written    bool              // the strategy has started from the verdict
	defers     bool              // changes stay in unwritten
	unwritten  map[string][]byte // goes with the next write
	suspension []byte            // the entry suspensionKey
}

// NewGuard returns the Guard of a new run. store is nil if the strategy has no state.
func NewGuard(next commit.Log, host Host, log *slog.Logger, id Identity, store *Store, epoch uint64) *Guard {
	g := &Guard{Log: next, host: host, log: log, id: id, began: host.Now(), unwritten: map[string][]byte{}}
	if store != nil {
		g.files = store.mirror(id, epoch, host.NeedsFiles)
	}
	return g
}

// Review changes state to what the strategy may start from, and suspends the strategy if necessary. It
// returns false if the start has to wait. It can be called repeatedly, and on any goroutine.
func (g *Guard) Review(state *strategy.State, f Facts) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.written || !g.readLocal(f.imports(state.Stored)) {
		return false
	}
	v := judge(g.id, state.Stored, f, *g.local)
	lost := v.lost != nil && g.files != nil
	// A suspension has already ended the entries, and a later date would hide that the state is back.
	endsEntries := v.otherParams && !v.recovers(g.losses())
	if lost || endsEntries || errors.Is(v.lost, errElsewhere) { // copies have no record of the parameters
		v.changed = market.StampOf(g.began)
	}
	if f.Loss&commit.LostOrder != 0 {
		v.ended = market.StampOf(g.began)
	}
	if state.Stored.Get(StampKey) == nil { // the Raft log may not have delivered an earlier repair yet
		v.repaired = max(v.repaired, market.StampOf(g.began))
	}
	// An order or a position that the journal lacks belongs to no strategy yet.
	exposed := f.hasPosition(state) || v.dropsAll && f.LacksRecords ||
		slices.ContainsFunc(state.Working, func(w strategy.Working) bool { return !w.Closing })
	suspends := exposed || v.isAccident(f) || len(g.losses()) > 0
	if lost && !suspends && len(state.Working) > 0 && g.mayWait() {
		return false
	}
	g.verdict = v
	g.events = g.host.OrderEvents()
	g.unwritten = v.changesTo(state.Stored)
	g.report(state.Stored, lost)
	if g.suspension == nil {
		g.suspension = state.Stored.Get(suspensionKey)
	}
	g.repeatSuspension()
	if lost && (suspends || len(state.Working) > 0) && !g.suspended {
		g.suspended = true
		g.suspend(explanations[v.lost])
	}
	if v.fromBackup && !g.suspended {
		g.suspended = true
		g.suspend(backupState)
	}
	if g.suspension != nil {
		g.unwritten[suspensionKey] = g.suspension
	}
	g.defers = g.suspended && v.recoverable() && !slices.ContainsFunc(state.Untold, changesOrder)
	g.markRecovery(state, lost)
	state.Stored = apply(state.Stored, g.unwritten)
	return true
}

// changesOrder reports whether an event counts as in Host.OrderEvents.
func changesOrder(u strategy.Untold) bool {
	return u.Event.Order != "" && u.Event.Kind != orders.EventUnknown && u.Event.Kind != orders.EventResolved
}

// markRecovery tells the run whether it has the lost state back. A fresh state is dated, so that no later
// run mistakes it for that one.
func (g *Guard) markRecovery(state *strategy.State, lost bool) {
	v, losses := &g.verdict, g.losses()
	switch {
	case v.recovers(losses):
		state.Stored = apply(state.Stored, map[string][]byte{commit.Recovered: {1}})
	case g.suspended || len(losses) > 0:
		state.Stored = apply(state.Stored, map[string][]byte{commit.Lost: {1}})
	}
	if lost {
		for _, l := range losses {
			v.changed = max(v.changed, l.At)
		}
		g.unwritten[StampKey] = v.encode()
	}
}

// losses returns the suspensions that concern the state.
func (g *Guard) losses() []risk.Latch {
	return slices.DeleteFunc(g.host.Suspensions(), func(l risk.Latch) bool { return strings.Contains(l.Reason, commit.BadBars) })
}

// Recovery describes the state that a suspended strategy runs on. It is empty until the run has started.
func (g *Guard) Recovery() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch losses := g.losses(); {
	case !g.written || len(losses) == 0:
		return ""
	case g.verdict.recovers(losses) && strings.Contains(losses[0].Reason, backupState):
		return "has the state of the backup, and may repeat later trades after a reset; its timers wait until then, even for exits"
	case g.verdict.recovers(losses):
		return "has its saved state back; reset it now, because its timers wait until then, even for exits"
	}
	return "has NOT recovered its saved state, and may repeat trades after a reset"
}

func (g *Guard) mayWait() bool {
	if g.waitsSince.IsZero() {
		g.waitsSince = g.host.Now()
	}
	return g.host.Now().Sub(g.waitsSince) < reviewWait
}

// readLocal sets g.local once, so that all reviews agree.
func (g *Guard) readLocal(needsFile bool) bool {
	if g.local == nil {
		local, known := g.files.read()
		if needsFile && !known && g.mayWait() {
			return false
		}
		g.local = &local
	}
	return true
}

func (g *Guard) report(stored commit.Entries, lost bool) {
	v := &g.verdict
	if g.reported || v.lost == nil && !v.dropsAll {
		return
	}
	g.reported = true
	if lost {
		g.files.setAside(v.aside, v.lost)
	}
	for _, e := range stored.Under(commit.Targets) {
		if v.dropsAll && isTarget(e) {
			g.log.Warn("a stored target is not resumed, because it may have traded since", "event", "target", "instrument", e.Key[len(commit.Targets):])
		}
	}
}

func isTarget(e commit.Entry) bool {
	return strings.HasPrefix(e.Key, commit.Targets) && e.Key != commit.Targets
}

// belongsToState reports whether e is deferred with the state. Waiting exits and their keys must survive a
// restart, and a recovered state needs the bars that it has missed.
func belongsToState(e commit.Entry) bool {
	return e.Key == commit.BarCursor || !isTarget(e) && !strings.HasPrefix(e.Key, commit.Bars) &&
		!commit.IsSpentKey(e.Key)
}

// hasPosition reports whether the strategy holds anything that it could trade.
func (f Facts) hasPosition(s *strategy.State) bool {
	held, prices := map[market.Instrument]market.Qty{}, map[market.Instrument]market.Price{}
	for _, x := range s.Stocks {
		held[x.Instrument] = x.Inventory.Qty()
		prices[x.Instrument], _ = x.Inventory.Average() // without a price, only the lot counts
	}
	for _, x := range s.Executions {
		held[x.Instrument] += x.Qty
		prices[x.Instrument] = max(prices[x.Instrument], x.Price)
	}
	for i, qty := range held {
		if qty != 0 && (f.Tradable == nil || f.Tradable(i, max(qty, -qty), prices[i])) {
			return true
		}
	}
	return false
}

// Sorted returns values as entries.
func Sorted(values map[string][]byte) []commit.Entry {
	out := make([]commit.Entry, 0, len(values))
	for _, key := range slices.Sorted(maps.Keys(values)) {
		out = append(out, commit.Entry{Key: key, Value: values[key]})
	}
	return out
}

func apply(stored commit.Entries, changes map[string][]byte) commit.Entries {
	if len(changes) == 0 {
		return stored
	}
	all := maps.Clone(changes)
	for _, e := range stored {
		if _, changed := all[e.Key]; !changed {
			all[e.Key] = e.Value
		}
	}
	return slices.DeleteFunc(Sorted(all), func(e commit.Entry) bool { return len(e.Value) == 0 })
}

func (g *Guard) suspend(why string) {
	g.log.Error("the strategy is suspended, and may only reduce its positions until its kill switch is reset",
		"event", "snapshot", "code", "STATE_LOST", "why", why, "runbook", Runbook)
	at := g.host.SuspendedAt(why)
	if at == 0 {
		at = market.StampOf(g.host.Now())
	}
	g.suspension = append(binary.BigEndian.AppendUint64(nil, uint64(at)), why...)
	g.unwritten[suspensionKey] = g.suspension
	g.repeatSuspension()
}

// repeatSuspension activates the stored suspension, and deletes it once the ledger has it.
func (g *Guard) repeatSuspension() {
	if s := g.suspension; len(s) >= 8 && g.host.Suspend(string(s[8:])+"; see "+Runbook, market.Timestamp(binary.BigEndian.Uint64(s))) {
		g.suspension, g.unwritten[suspensionKey] = nil, nil
	}
}

// Restriction returns what a target of an earlier run may still do, and why.
func (g *Guard) Restriction(requested market.Timestamp) (risk.Mode, string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case requested < g.verdict.ended:
		return risk.Closed, Unrecorded
	case requested < g.verdict.changed:
		return risk.ReduceOnly, "strategy_changed"
	}
	return risk.Open, ""
}

// complete returns what to write in place of changes, and whether they are deferred.
func (g *Guard) complete(changes []commit.Entry, force bool) (_ []commit.Entry, deferred bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.written {
		g.written = true
		g.files.note([]commit.Entry{{Key: commit.State, Value: g.verdict.state}})
	}
	g.files.note(changes)
	g.repeatSuspension()
	g.defers = g.defers && !force && g.host.OrderEvents() == g.events && g.staysSuspended()
	if !g.defers && len(g.unwritten) == 0 {
		return changes, false
	}
	for _, e := range changes {
		if !g.defers || belongsToState(e) {
			g.unwritten[e.Key] = e.Value
		}
	}
	if g.defers {
		return slices.DeleteFunc(changes, belongsToState), true
	}
	defer clear(g.unwritten)
	return Sorted(g.unwritten), false
}

// staysSuspended reports whether no operator has reset the strategy. A suspension that has yet to reach
// the ledger counts.
func (g *Guard) staysSuspended() bool { return g.suspension != nil || g.host.SuspendedAt("") != 0 }

// Commit implements commit.Log.
func (g *Guard) Commit(changes []commit.Entry, done func(error)) {
	changes, deferred := g.complete(changes, done != nil)
	g.Log.Commit(changes, done)
	if deferred {
		return
	}
	if remove := g.files.update(); remove != nil {
		g.Log.Commit(nil, remove)
	}
}

// Put implements commit.Log.
func (g *Guard) Put(changes []commit.Entry) {
	if changes, _ = g.complete(changes, false); len(changes) > 0 {
		g.Log.Put(changes)
	}
}

// Send implements commit.Log. It follows every message without a commit, so it also notices a reset.
func (g *Guard) Send() {
	if g.written && (g.defers || g.suspension != nil) { // from then on, only this goroutine changes them
		g.Put(nil)
	}
	g.Log.Send()
}

// Suspend implements commit.Log.
func (g *Guard) Suspend(why string, discard bool) {
	g.mu.Lock()
	switch bars := strings.HasPrefix(why, commit.BadBars); {
	case discard: // the run ends, and the next one's Review suspends
		g.files.refuse(g.verdict.state)
	case !bars, g.host.Live():
		g.suspend(why)
	}
	g.mu.Unlock()
	if !discard {
		g.Put(nil)
	}
}
