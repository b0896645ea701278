package node

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/internal/util/advice"
	"github.com/failshut/failshut/internal/util/condition"
	"github.com/failshut/failshut/internal/util/reasons"
)

// problems returns the problems that do not show in the status of an account's order manager.
func (n *Node) problems() []telemetry.Problem {
	out := n.nameObstacles(n.Targets.Problems())
	add := func(t telemetry.Topic, c condition.Condition, otherwise telemetry.ProblemKind) {
		if c.IsZero() {
			return
		}
		t.Kind = cmp.Or(denials[c.Code], otherwise)
		p := telemetry.Problem{Topic: t, Age: time.Duration(max(0, n.Now().Wall-int64(c.Since)))}
		switch {
		case c.Code == condition.WrongAccount, c.Code == condition.GaveUp: // the text is ours
			p.Reason = reasons.Of(reasons.Gate, string(c.Code))
			p.Cause = c.Text
		case t.Kind == otherwise:
			p.Cause = "the last error was " + c.Quoted()
			if t.Kind == telemetry.SessionLost {
				adviseOnSession(&p, c.Text)
			}
		default:
			p.Reason = reasons.Of(reasons.Gate, string(c.Code))
			p.Text = c.Text
		}
		out = append(out, p)
	}
	for _, a := range n.OwnedAccounts() {
		for _, c := range a.Conditions() {
			add(telemetry.Topic{Account: a.ID(), Venue: a.plan.Venue}, c, telemetry.SessionLost)
		}
		out = slices.Concat(out, a.pauseProblems(), a.editProblems())
	}
	for _, f := range n.plan.Feeds {
		add(telemetry.Topic{Feed: f.Name, Venue: f.Venue}, n.FeedCondition(&f), telemetry.FeedLost)
	}
	return slices.Concat(out, n.strategies.Problems(), n.leftoverProblems(), n.delayProblems(), n.limitsProblem())
}

// leftoverProblems returns a problem for each position or strategy that the config file lets only exit.
func (n *Node) leftoverProblems() (out []telemetry.Problem) {
	for _, a := range n.all {
		for _, x := range a.leftovers.all() {
			topic := telemetry.Topic{Kind: telemetry.Removed, Account: a.ID(), Strategy: x.strategy, Instrument: x.Instrument}
			cause, step := x.describe(a)
			out = append(out, telemetry.Problem{Topic: topic, Cause: cause, Step: step})
		}
		out = append(out, a.unstatedProblems()...)
	}
	return out
}

// denials holds the conditions that have an alert of their own.
var denials = map[condition.Code]telemetry.ProblemKind{
	condition.WrongAccount:    telemetry.WrongAccount,
	condition.KeyRefused:      telemetry.KeyRefused,
	condition.Banned:          telemetry.Banned,
	condition.ConnectionLimit: telemetry.ConnectionLimit,
}

// delayProblems returns a problem for each feed whose delay blocks entries.
func (n *Node) delayProblems() (out []telemetry.Problem) {
	for _, f := range n.plan.Feeds {
		if delay := n.feedDelays[f.Name].Blocking(n.Now().Mono); delay > 0 {
			out = append(out, telemetry.Problem{
				Topic: telemetry.Topic{Kind: telemetry.FeedDelayed, Feed: f.Name, Venue: f.Venue},
				Age:   delay, Cause: "its data is " + delay.Round(time.Second).String() + " behind",
			})
		}
	}
	return out
}

// adviseOnSession gives p the step for the error that ended its FIX session, unless a new
// connection is enough.
func adviseOnSession(p *telemetry.Problem, lastError string) {
	switch {
	case strings.Contains(lastError, "MsgSeqNum too low"):
		p.Step = advice.For(advice.SessionLost, advice.Sequence, p.Args())
		p.Reason.Runbook = "docs/operations/sequence-reset.md"
	case strings.HasPrefix(lastError, "venue: "): // the text of its Logout follows
		p.Step = advice.For(advice.SessionLost, advice.LoggedOut, p.Args())
	}
}
