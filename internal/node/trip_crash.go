package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/risk"
)

// ByCrash is Latch.By for the stop of a strategy that has crashed a node. It is stored and must not change.
const ByCrash = "crash recovery"

// CrashRunbook is the page that describes the steps after a fatal error.
const CrashRunbook = "docs/operations/crash.md"

// StopAfterCrash stops a strategy on every node, and keeps its protective stops. It does not depend on
// ownership, because the next owner runs the same code. After an error the strategy is stopped, but that may
// not survive a restart.
func StopAfterCrash(engine *risk.Engine, s *nodeplan.StrategyPlan, cause string, now risk.Reading) (err error) {
	for _, a := range s.Accounts() {
		k := risk.Scope{Account: string(a), Strategy: s.Name, Instrument: risk.All}
		if !slices.ContainsFunc(stopsOf(engine, s.Name), func(l risk.Latch) bool { return l.Scope == k && l.By == ByCrash }) {
			_, errTrip := engine.Trip(risk.TripRequest{Scope: k, By: ByCrash, Reason: StopPrefix + cause, Stops: risk.StopsKept}, now)
			err = errors.Join(err, errTrip)
		}
	}
	return err
}

// crashWarnings describes each strategy that is stopped because of a crash.
func crashWarnings(latches []risk.Latch) (out []string) {
	seen := map[string]bool{}
	for _, l := range latches {
		if name := l.Scope.Strategy; l.By == ByCrash && isStop(l) && !seen[name] {
			seen[name] = true
			out = append(out, fmt.Sprintf("strategy %s is stopped after a crash of node %s (%s); fix it and run "+
				"`failshut strategy start %[1]s --reason TEXT`, see %[4]s", name, l.Origin, strings.TrimPrefix(l.Reason, StopPrefix), CrashRunbook))
		}
	}
	return out
}
