package exec

import "github.com/failshut/failshut/strategy/internal/run"

// This file names the decisions of this package that differ in a backtest, with the setting
// continuity: false, or in the replay of an older recording. A recording replays under the rules of
// its version. Package run has the decisions that several packages share.
//
// s.Version is that of the recording in a replay, and otherwise the latest. KeepsExits means
// version 4 or later. WaitsOutOutages means that targets stand and the run is not on history.

// refusesLateEntries reports whether a timer that fires after its session may only reduce
// positions.
func refusesLateEntries(s *run.State) bool { return s.CommitsState() }

// restsAfterLift reports whether stops that were lifted in vain are not lifted again for a time
// that grows with how long they were away.
func restsAfterLift(s *run.State) bool { return s.Version.AtLeast(2) && !s.OnHistory() }

// reusesUnsentKeys reports whether the key of an order that never reached the venue may be used
// again.
func reusesUnsentKeys(s *run.State) bool { return s.Version.AtLeast(2) }

// reviewsTargets reports whether the queue's timer also advances the targets that wait.
func reviewsTargets(s *run.State) bool { return s.Version.AtLeast(2) }

// sizesByOwnEquity reports whether weights leave out the holdings that the strategy cannot sell.
func sizesByOwnEquity(s *run.State) bool { return s.Version.AtLeast(2) }

// boundsByFirstFill reports whether the rest of a partly filled entry is bounded by the limit of
// the first order that filled. Otherwise it is that of the first order, which an outdated quote may
// have priced.
func boundsByFirstFill(s *run.State) bool { return s.Version.AtLeast(3) && !s.OnHistory() }

// ordersAwaitOpen reports whether plain orders and brackets from a session's last bar wait for the
// open. On history files the venue holds them.
func ordersAwaitOpen(s *run.State) bool { return s.Version.AtLeast(3) && s.WaitsOutOutages() }

// targetsOverruleEntries reports whether a target withdraws its handler call's earlier market
// entries.
func targetsOverruleEntries(s *run.State) bool { return s.KeepsExits() && s.TargetsStand() }

// targetsAwaitEntries reports whether a target stands until the entries that are under way have
// ended. On history files they end before the next price reaches a handler.
func targetsAwaitEntries(s *run.State) bool { return s.KeepsExits() && s.WaitsOutOutages() }

// followsExits reports whether a plain exit that is not sent waits or pages; see exits.go. On
// history files it gets one attempt, and the result lists its refusal.
func followsExits(s *run.State) bool { return s.KeepsExits() && !s.OnHistory() }

// defersStartCancels reports whether the current handler is an OnStart whose cancels of exits
// wait for the catch-up; see startCancels.
func defersStartCancels(s *run.State) bool {
	return s.Startup.InOnStart() && s.KeepsExits() && s.CommitsState()
}
