package strategy

import "github.com/failshut/failshut/market"

// startPhase is how far a run has started. A run may skip some phases, and repeats only the last two.
type startPhase uint8

const (
	phaseAttaching  startPhase = iota // the order manager has not supplied positions and orders
	phaseRestoring                    // Restore
	phaseOnStart                      // OnStart; orders are refused
	phaseAnnouncing                   // the run reports that it is ready

	phaseLoading // past bars load; brackets are managed, but no handler runs
	phaseOverdue // they are late, and there is nothing to reduce yet

	// These three let a strategy reduce its positions without bars; see shell_overdue.go.
	phaseCatchingUpEarly // missed order events, stored targets and timers
	phaseReducing        // live order events and timers
	phaseWarmingLate     // the bars have loaded at last

	phaseWarming    // past data is replayed
	phaseCatchingUp // the events of the downtime are delivered, and stored requests resume
	phaseRefilling  // the same for the bars of a feed outage; see shell_refill.go
	phaseLive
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
	until    market.Timestamp // Config.WarmupUntil, or 0 once the clock has passed it
	replayed market.Timestamp // the time of the last replayed event
	rebuild  rebuildState
}

// advance enters a later phase.
func (st *startup) advance(to startPhase) {
	if to < st.phase {
		panic("strategy: the start cannot return to an earlier phase")
	}
	st.phase = to
}

// beginOnStart precedes OnStart. Orders are suppressed until warmupUntil, if that is after now.
func (st *startup) beginOnStart(restored bool, now, warmupUntil market.Timestamp) {
	st.advance(phaseOnStart)
	st.restored = restored
	if now < warmupUntil {
		st.until = warmupUntil
	}
}

// beginLoading allows orders from the monotonic time now.
func (st *startup) beginLoading(now int64) {
	st.advance(phaseLoading)
	st.readyAt = now
}

// beginWarming ends the wait for past bars, if there was one.
func (st *startup) beginWarming() {
	if st.reducesOnly() {
		st.advance(phaseWarmingLate)
	} else {
		st.advance(phaseWarming)
	}
}

// endCatchUp ends a catch-up, or its first part.
func (st *startup) endCatchUp() {
	if st.phase == phaseCatchingUpEarly {
		st.advance(phaseReducing)
	} else {
		st.advance(phaseLive)
	}
}

// passWarmupUntil ends the period before Config.WarmupUntil if the replay and the clock allow it, and
// reports whether it did.
func (st *startup) passWarmupUntil(now market.Timestamp) bool {
	if st.beforeCatchUp() || now < st.until {
		return false
	}
	st.until = 0
	return true
}

// replayAt sets the clock of the replay.
func (st *startup) replayAt(t market.Timestamp) { st.replayed = t }

// replayTime returns the time of the last replayed event.
func (st *startup) replayTime() market.Timestamp { return st.replayed }

// readySince returns the monotonic time of OnStart, or 0 until it has returned.
func (st *startup) readySince() int64 { return st.readyAt }

// hasState reports whether Restore has received the state of an earlier run.
func (st *startup) hasState() bool { return st.restored }

// early reports whether the run is still before Config.WarmupUntil.
func (st *startup) early() bool { return st.until != 0 }

// attached reports whether positions and orders have arrived.
func (st *startup) attached() bool { return st.phase > phaseAttaching }

// inOnStart reports whether OnStart is running.
func (st *startup) inOnStart() bool { return st.phase == phaseOnStart }

// ready reports whether OnStart has returned, so that orders are allowed.
func (st *startup) ready() bool { return st.phase >= phaseLoading }

// awaitsBars reports whether past bars are loading, so that market data is held.
func (st *startup) awaitsBars() bool { return phaseLoading <= st.phase && st.phase <= phaseReducing }

// barsLate reports whether that wait is overdue.
func (st *startup) barsLate() bool { return phaseOverdue <= st.phase && st.phase <= phaseReducing }

// holdsHandlers reports whether no handler may run until the bars have loaded.
func (st *startup) holdsHandlers() bool { return st.phase == phaseLoading || st.phase == phaseOverdue }

// runsWithoutBars reports whether order events and timers reach the handlers while the bars load.
func (st *startup) runsWithoutBars() bool {
	return st.phase == phaseCatchingUpEarly || st.phase == phaseReducing
}

// reducesOnly reports whether nothing may add risk, because the strategy has yet to see its bars.
func (st *startup) reducesOnly() bool {
	return phaseCatchingUpEarly <= st.phase && st.phase <= phaseWarmingLate
}

// beforeCatchUp reports whether past data is still loading or being replayed.
func (st *startup) beforeCatchUp() bool { return phaseLoading <= st.phase && st.phase <= phaseWarming }

// replaysPast reports whether past data is being replayed.
func (st *startup) replaysPast() bool {
	return st.phase == phaseWarmingLate || st.phase == phaseWarming
}

// catchingUp reports whether the events of the downtime are being delivered.
func (st *startup) catchingUp() bool {
	return st.phase == phaseCatchingUp || st.phase == phaseCatchingUpEarly || st.refilling()
}

// isLive reports whether the run has caught up.
func (st *startup) isLive() bool { return st.phase == phaseLive }

// beginRefill takes a live run into another catch-up.
func (st *startup) beginRefill() { st.phase = phaseRefilling }

// refilling reports whether the bars of a feed outage are being delivered.
func (st *startup) refilling() bool { return st.phase == phaseRefilling }
