package timers

import "github.com/failshut/failshut/strategy/internal/run"

// This file holds the decisions of this package that differ in a backtest, with continuity: false, or in the replay
// of an older recording. Package run has those that several packages share.

// timersAwaitGate reports whether a session timer that is due waits for the gate to open.
func timersAwaitGate(s *run.State) bool { return !s.Config.NoContinuity }

// timersUseSessionEnd reports whether timers at the close count from Session.End, not Session.Close.
func timersUseSessionEnd(s *run.State) bool { return s.Version.AtLeast(2) }

// keepsTimers reports whether the plain timers of a strategy without saved state outlast a restart.
func keepsTimers(s *run.State) bool { return s.Version.AtLeast(4) }
