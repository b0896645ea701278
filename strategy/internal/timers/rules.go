package timers

import "github.com/failshut/failshut/strategy/internal/run"

// This file holds the decisions of this package that differ in a backtest, with continuity: false,
// or in the replay of an older recording. Package run has those that several packages share.

// sessionsAwaitGate reports whether a session timer that is due waits for the gate to open.
func sessionsAwaitGate(s *run.State) bool { return !s.Config.NoContinuity }

// usesSessionEnd reports whether timers at the close count from Session.End, not Session.Close.
func usesSessionEnd(s *run.State) bool { return s.Version.AtLeast(2) }

// keepsTimers reports whether the plain timers of a strategy without saved state outlast a restart.
func keepsTimers(s *run.State) bool { return s.Version.AtLeast(4) }
