package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/util/deaths"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
)

// ByCrash is Latch.By for the stop of a strategy that has crashed a node. It is stored and must not change.
const ByCrash = "crash recovery"

// isCrashStop reports whether l is the node's own stop of a strategy.
func isCrashStop(l risk.Latch) bool { return l.By == ByCrash && isStop(l) }

// asIntervention returns l as it applies to waiting requests. The node's own stop of a strategy ends
// only their entries.
func asIntervention(l risk.Latch) risk.Latch {
	if isCrashStop(l) {
		l.Mode = risk.ReduceOnly
	}
	return l
}

// CrashRunbook is the page that describes the steps after a fatal error.
const CrashRunbook = "docs/operations/crash.md"

// StopAfterCrash stops a strategy on every node, and keeps its protective stops and its exits. It does not
// depend on ownership, because the next owner runs the same code. After an error the strategy is stopped, but
// that may not survive a restart.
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

// deathsCause starts the cause of a stop that rests on the deaths of owners, and not on a trace.
const deathsCause = "the owners of account "

// StoppedAfterDeaths reports whether l stops a strategy because the owners of its account kept
// dying. Its Origin is then the node that found that, and not one that crashed.
func StoppedAfterDeaths(l risk.Latch) bool {
	return l.By == ByCrash && strings.HasPrefix(l.Reason, StopPrefix+deathsCause)
}

// stopAfterDeaths stops those strategies of an account that were not stopped before.
func stopAfterDeaths(n *Node, a market.Account, counted []deaths.Process) {
	var nodes, names []string
	for _, p := range counted {
		nodes = append(nodes, p.Node)
	}
	for _, s := range n.strategies.suspects(a) {
		names = append(names, s.name)
	}
	cause := fmt.Sprintf("%s%s keep dying (%s); once fixed, run `failshut strategy start NAME --reason TEXT` for %s",
		deathsCause, a, strings.Join(nodes, ", "), strings.Join(names, ", "))
	for _, name := range names {
		n.log.Error("stopping a strategy because the owners of its account keep dying",
			"event", "crash", "account", a, "strategy", name, "died", nodes)
		if err := StopAfterCrash(n.Risk, n.strategies.named(name).spec, cause, n.Now()); err != nil {
			n.log.Error("failed to save the strategy's stop to disk; it may not survive a restart",
				"event", "trip", "strategy", name, "err", err)
		}
	}
}

// crashStopAt returns when a strategy of the account was last stopped because of a crash, or 0.
func crashStopAt(engine *risk.Engine, a market.Account) (at int64) {
	for _, l := range engine.Latches() {
		if isCrashStop(l) && l.Scope.Account == string(a) {
			at = max(at, int64(l.At))
		}
	}
	return at
}

// crashWarnings describes each strategy that is stopped because of a crash.
func crashWarnings(latches []risk.Latch) (out []string) {
	seen := map[string]bool{}
	for _, l := range latches {
		name, cause := l.Scope.Strategy, strings.TrimPrefix(l.Reason, StopPrefix)
		switch {
		case !isCrashStop(l) || seen[name]:
			continue
		case StoppedAfterDeaths(l):
			out = append(out, fmt.Sprintf("strategy %s is stopped because %s; see %s", name, cause, CrashRunbook))
		default:
			out = append(out, fmt.Sprintf("strategy %s is stopped after a crash of node %s (%s); fix it and run "+
				"`failshut strategy start %[1]s --reason TEXT`, see %[4]s", name, l.Origin, cause, CrashRunbook))
		}
		seen[name] = true
	}
	return out
}
