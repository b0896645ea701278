package simulator

import (
	"slices"
	"strings"

	"github.com/failshut/failshut/risk"
)

// doubts begin the reasons of the kill switches that may forbid exits, because the node's state is
// in doubt. A run has no restore, repair or damaged file.
var doubts = []string{"UNEXPECTED_ORDER:"}

// checkOwnKillSwitches requires that no kill switch forbids an exit or cancels a stop, unless an
// operator has set it or the node's state is in doubt. Such a kill switch excuses no delay either,
// so the oracles for protection and reductions judge its effects at the venue.
func (j *judge) checkOwnKillSwitches() {
	for _, v := range j.Views {
		for _, l := range v.KillSwitches {
			doubted := slices.ContainsFunc(doubts, func(cause string) bool { return strings.HasPrefix(l.Reason, cause) })
			if l.Mode != risk.ReduceOnly && !isOperators(l) && !doubted {
				j.fail("kill switch forbids exits", v.At, noSymbol, "%s has set %s to %s: %s", l.By, l.Scope, l.Mode, l.Reason)
			}
		}
	}
}

// isOperators reports whether a command of the script has set l.
func isOperators(l risk.Latch) bool { return strings.Contains(l.Reason, commandReason) }

// lossMetPosition reports whether the upper level of a loss limit was in force beside a position.
func (r *Record) lossMetPosition() bool {
	return slices.ContainsFunc(r.Views, func(v view) bool {
		return v.CancelsEntries && slices.ContainsFunc(r.symbols(), func(symbol int) bool { return r.Books[symbol].holds(v.At) })
	})
}
