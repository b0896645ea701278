package snapshots

import (
	"strings"

	"github.com/failshut/failshut/risk"
)

// RiskAfterRecovery describes the state of a strategy that a restore or a takeover without a
// current copy has suspended with l, and what it may do after a reset. It returns "" for any other
// kill switch.
func RiskAfterRecovery(l risk.Latch) string {
	switch {
	case !l.Suspends():
	case strings.Contains(l.Reason, backupState):
		return "runs on the state and timers of the backup, so it may repeat each trade that it made after the backup"
	case strings.Contains(l.Reason, explanations[errSuperseded]):
		return "runs on fresh state without its timers, so it may repeat any earlier entry and miss a timed exit"
	}
	return ""
}
