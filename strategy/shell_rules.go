package strategy

import "github.com/failshut/failshut/strategy/internal/run"

// This file holds the decisions of the shell that differ in a backtest, with continuity: false, or in the replay
// of an older recording. Package run has those that several packages share.

// keepsStateThroughCrash reports whether a run without commits saves its state when it crashes.
func keepsStateThroughCrash(s *run.State) bool { return !s.Config.NoContinuity }

// warmsBesideSaved reports whether handled bars are replayed for the fields beside Saved.
func warmsBesideSaved(s *run.State) bool { return s.Version.AtLeast(3) && s.CommitsState() }

// showsPastPositions reports whether a handled bar is replayed with the position of its time.
func showsPastPositions(s *run.State) bool { return s.Version.AtLeast(3) && s.CommitsState() }

// readsClockPerHandler reports whether each handler call has its own time. Otherwise it has that of
// its message.
func readsClockPerHandler(s *run.State) bool { return s.Version.AtLeast(3) }
