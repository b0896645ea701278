package bracket

import "github.com/failshut/failshut/strategy/internal/run"

// This file holds the decisions of this package that differ in a backtest, with continuity: false,
// or in the replay of an older recording. Package run has those that several packages share.

// trailsFromFill reports whether a trailing stop starts from the fill of its entry.
func trailsFromFill(s *run.State) bool { return s.Version.AtLeast(2) }

// toleratesSlowStops reports whether a bracket waits for a stop that has triggered, and places one
// in a quiet market or after a failed exit.
func toleratesSlowStops(s *run.State) bool { return s.Version.AtLeast(2) }

// pollsBlockedBrackets reports whether a bracket whose stop is working is reviewed when its gate
// opens. Otherwise that waits for the next change of the quote.
func pollsBlockedBrackets(s *run.State) bool { return s.Version.AtLeast(3) && !s.OnHistory() }

// keepsForeignBrackets reports whether the levels of a position in an instrument that the run lacks
// stay in the journal, for a run that has it again.
func keepsForeignBrackets(s *run.State) bool { return s.Version.AtLeast(3) }
