package run

import "github.com/failshut/failshut/market"

// This file holds the phases of a start, which the package comment describes. If the past bars are
// overdue, the run passes from phaseLoading to PhaseOverdue. With something to reduce, it then
// takes the detour PhaseCatchingUpEarly, phaseReducing and phaseWarmingLate in place of
// phaseWarming. The methods that move the run on come first, and then the predicates, most of which
// test a range of phases.

// startPhase is how far a run has started. A run may skip some phases, and repeats only the last
// two.
type startPhase uint8

// The phases of a start. The predicates below depend on their order.
const (
	phaseAttaching  startPhase = iota // the order manager has not supplied positions and orders
	PhaseRestoring                    // the strategy's Restore runs
	phaseOnStart                      // OnStart; orders are refused
	PhaseAnnouncing                   // the run reports that it is ready

	phaseLoading // past bars load; brackets are managed, but no handler runs
	PhaseOverdue // the bars are late, and there is nothing to reduce yet

	// These three let a strategy reduce its positions while its bars are overdue.
	PhaseCatchingUpEarly // missed order events, stored targets and timers
	phaseReducing        // live order events and timers
	phaseWarmingLate     // the bars have loaded at last

	phaseWarming    // past data is replayed
	PhaseCatchingUp // the events of the downtime are delivered, and stored requests resume
	phaseRefilling  // the same for the bars of a feed outage
	PhaseLive
)

// startup owns the progress of a run from its first message to live trading:
//
//	attaching → restoring → OnStart → announcing → loading → warming → catching up → live
//
// Only a run with commits loads and catches up. The shell moves it on, and the other components ask
// what the phase allows.
type startup struct {
	phase    startPhase
	restored bool             // the strategy's state comes from an earlier run
	readyAt  int64            // monotonic time of OnStart
	until    market.Timestamp // strategy.Config.WarmupUntil, or 0 once the clock has passed it
	replayed market.Timestamp // the time of the last replayed event
	rebuild  rebuildState
}

// Advance enters a later phase, or stays in the current one. It panics for an earlier one.
func (st *startup) Advance(to startPhase) {
	if to < st.phase {
		panic("strategy: the start cannot return to an earlier phase")
	}
	st.phase = to
}

// BeginOnStart precedes OnStart. Orders are suppressed until warmupUntil, if that is after now.
func (st *startup) BeginOnStart(restored bool, now, warmupUntil market.Timestamp) {
	st.Advance(phaseOnStart)
	st.restored = restored
	if now < warmupUntil {
		st.until = warmupUntil
	}
}

// BeginLoading allows orders from the monotonic time now.
func (st *startup) BeginLoading(now int64) {
	st.Advance(phaseLoading)
	st.readyAt = now
}

// BeginWarming ends the wait for past bars, if there was one.
func (st *startup) BeginWarming() {
	if st.ReducesOnly() {
		st.Advance(phaseWarmingLate)
	} else {
		st.Advance(phaseWarming)
	}
}

// EndCatchUp ends a catch-up, or its first part.
func (st *startup) EndCatchUp() {
	if st.phase == PhaseCatchingUpEarly {
		st.Advance(phaseReducing)
	} else {
		st.Advance(PhaseLive)
	}
}

// PassWarmupUntil ends the period before WarmupUntil if the replay and the clock allow it, and
// reports whether it did.
func (st *startup) PassWarmupUntil(now market.Timestamp) bool {
	if st.BeforeCatchUp() || now < st.until {
		return false
	}
	st.until = 0
	return true
}

// ReplayAt sets the clock of the replay.
func (st *startup) ReplayAt(t market.Timestamp) { st.replayed = t }

// ReplayTime returns the time of the last replayed event.
func (st *startup) ReplayTime() market.Timestamp { return st.replayed }

// ReadySince returns the monotonic time of OnStart, or 0 until it has returned.
func (st *startup) ReadySince() int64 { return st.readyAt }

// HasState reports whether Restore has received the state of an earlier run.
func (st *startup) HasState() bool { return st.restored }

// Early reports whether the run is still before strategy.Config.WarmupUntil.
func (st *startup) Early() bool { return st.until != 0 }

// Attached reports whether positions and orders have arrived.
func (st *startup) Attached() bool { return st.phase > phaseAttaching }

// InOnStart reports whether OnStart is running.
func (st *startup) InOnStart() bool { return st.phase == phaseOnStart }

// Ready reports whether OnStart has returned, so that orders are allowed.
func (st *startup) Ready() bool { return st.phase >= phaseLoading }

// AwaitsBars reports whether past bars are loading, so that market data is held.
func (st *startup) AwaitsBars() bool { return phaseLoading <= st.phase && st.phase <= phaseReducing }

// BarsLate reports whether the wait for past bars is overdue.
func (st *startup) BarsLate() bool { return PhaseOverdue <= st.phase && st.phase <= phaseReducing }

// HoldsHandlers reports whether no handler may run until the bars have loaded.
func (st *startup) HoldsHandlers() bool { return st.phase == phaseLoading || st.phase == PhaseOverdue }

// RunsWithoutBars reports whether order events and timers reach the handlers while the bars load.
func (st *startup) RunsWithoutBars() bool {
	return st.phase == PhaseCatchingUpEarly || st.phase == phaseReducing
}

// ReducesOnly reports whether nothing may add risk, because the strategy has yet to see its bars.
func (st *startup) ReducesOnly() bool {
	return PhaseCatchingUpEarly <= st.phase && st.phase <= phaseWarmingLate
}

// BeforeCatchUp reports whether past data is still loading or being replayed.
func (st *startup) BeforeCatchUp() bool { return phaseLoading <= st.phase && st.phase <= phaseWarming }

// ReplaysPast reports whether past data is being replayed.
func (st *startup) ReplaysPast() bool {
	return st.phase == phaseWarmingLate || st.phase == phaseWarming
}

// CatchingUp reports whether the events of the downtime are being delivered.
func (st *startup) CatchingUp() bool {
	return st.phase == PhaseCatchingUp || st.phase == PhaseCatchingUpEarly || st.Refilling()
}

// IsLive reports whether the run has caught up.
func (st *startup) IsLive() bool { return st.phase == PhaseLive }

// BeginRefill takes a live run into another catch-up.
func (st *startup) BeginRefill() { st.phase = phaseRefilling }

// Refilling reports whether the bars of a feed outage are being delivered.
func (st *startup) Refilling() bool { return st.phase == phaseRefilling }
