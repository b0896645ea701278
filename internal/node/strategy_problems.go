package node

import (
	"time"

	"github.com/failshut/failshut/internal/node/warmup"
	"github.com/failshut/failshut/internal/telemetry"
)

// warmupProblems returns a problem for each strategy that is loading its past bars. It has an age once the
// load has kept failing.
func (ss *strategies) warmupProblems() (out []telemetry.Problem) {
	for _, s := range ss.all {
		p := telemetry.Problem{Topic: telemetry.Topic{Kind: telemetry.Warmup, Account: s.spec.Account, Strategy: s.name}}
		outage, failing := s.warmup.Lasting(s.risk.Records())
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

// saveWarmupNotes keeps the cluster's notes of failing loads up to date, at most once a second.
// Only one goroutine may call it at a time.
func (ss *strategies) saveWarmupNotes(now int64) {
	if now < ss.notesDue {
		return
	}
	ss.notesDue = now + int64(time.Second)
	engine := ss.shared.risk
	for _, s := range ss.all {
		if r, due := s.warmup.NextNote(engine.Records()); due {
			engine.ProposeRecord(r, nil)
		}
	}
	for _, r := range warmup.ExpiredNotes(engine.Records(), ss.shared.sys.Now()) {
		engine.ProposeRecord(r, nil)
	}
}

// hasResumed reports whether the tracker has every target that a strategy continues from an earlier run.
func (ss *strategies) hasResumed(name string) bool {
	s := ss.byID[name]
	return s.commits == nil || s.targets.HasResumed(s.id) || len(stopsOf(s.risk, name)) > 0
}
