package node

import "github.com/failshut/failshut/internal/telemetry"

// warmupProblems returns a problem for each strategy that is loading its past bars. It has an age once the
// load has kept failing.
func (ss *strategies) warmupProblems() (out []telemetry.Problem) {
	for _, s := range ss.all {
		p := telemetry.Problem{Topic: telemetry.Topic{Kind: telemetry.Warmup, Account: s.spec.Account, Strategy: s.name}}
		outage, failing := s.warmup.Outage()
		if failing {
			p.Age = s.sys.Now().Sub(outage.Since)
			p.Cause = outage.String()
		}
		if failing || s.warmup.Loading() {
			out = append(out, p)
		}
	}
	return out
}

// hasResumed reports whether the tracker has every target that a strategy continues from an earlier run.
func (ss *strategies) hasResumed(name string) bool {
	s := ss.byID[name]
	return s.commits == nil || s.targets.HasResumed(s.id) || len(stopsOf(s.risk, name)) > 0
}
