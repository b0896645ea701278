package node

import (
	"fmt"
	"slices"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/internal/util/advice"
)

// AccountCount returns the number of accounts in the firm.
func (n *Node) AccountCount() int {
	count := len(n.plan.Elsewhere)
	for _, a := range n.plan.Accounts {
		if !slices.Contains(n.plan.Elsewhere, a.Account) {
			count++
		}
	}
	return count
}

// limitEditProblems returns a problem for each command that an edit of the file's limits needs.
func (n *Node) limitEditProblems() (out []telemetry.Problem) {
	status := n.Risk.Status()
	if status == nil {
		return nil
	}
	for _, c := range config.ChangesFor(status.Unapplied, n.plan.Risk.Limits, n.AccountCount()) {
		out = append(out, telemetry.Problem{
			Kind:  telemetry.LimitsDiffer,
			Cause: fmt.Sprintf("the config file sets %s of %s to %s, which is not in force", c.Name, c.Scope, c.Value),
			Step:  advice.For(advice.LimitsDiffer, "", advice.Args{"scope": c.Scope.String(), "measure": c.Name, "value": c.Value.String()}),
		})
	}
	return out
}

// limitsProblem returns the one problem for the node's alert, or none.
func (n *Node) limitsProblem() []telemetry.Problem {
	all := n.limitEditProblems()
	if len(all) < 2 {
		return all
	}
	all[0].Cause += fmt.Sprintf("; `failshut status` lists %d more", len(all)-1)
	return all[:1]
}

func (n *Node) limitEditWarnings() (out []string) {
	for _, p := range n.limitEditProblems() {
		out = append(out, advice.Attach(p.Cause, p.Step))
	}
	return out
}
