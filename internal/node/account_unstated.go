package node

import (
	"maps"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/internal/util/advice"
)

// This file reports the strategies that may only exit, because the config file leaves a setting open.

// unstated returns the open settings of each strategy of the account that has any.
func (a *Account) unstated() map[string][]config.Unstated {
	open := map[string][]config.Unstated{}
	for _, u := range a.n.plan.Unstated {
		for _, name := range u.Strategies {
			if s, _ := a.n.plan.Strategy(name); s.Trades(a.ID()) {
				open[name] = append(open[name], u)
			}
		}
	}
	return open
}

// unstatedProblems returns a problem for each such strategy, if the account is on this node.
func (a *Account) unstatedProblems() (out []telemetry.Problem) {
	if len(a.n.plan.Unstated) == 0 || !a.mayRun() {
		return nil
	}
	open := a.unstated()
	for _, name := range slices.Sorted(maps.Keys(open)) {
		var causes, steps []string
		for _, u := range open[name] {
			causes = append(causes, u.Message)
			steps = append(steps, u.Suggestion)
		}
		out = append(out, telemetry.Problem{
			Kind: telemetry.Removed, Account: a.ID(), Strategy: name,
			Cause: strings.Join(causes, "; "),
			Step:  strings.Join(steps, "; ") + "; then deploy the file",
		})
	}
	return out
}

func (a *Account) unstatedWarnings() (out []string) {
	for _, p := range a.unstatedProblems() {
		out = append(out, advice.Attach("strategy "+p.Strategy+" may only exit: "+p.Cause, p.Step))
	}
	return out
}
