package hosting

import (
	"errors"
	"fmt"
	"time"

	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node/warmup"
	"github.com/failshut/failshut/internal/telemetry"
	"github.com/failshut/failshut/supervision"
)

// startBackfill returns the source of past bars for a new run, or nil. It stops with the run.
func (s *hostedStrategy) startBackfill(b *supervision.StartContext) backfill.Source {
	loader := s.warmup.NewLoader()
	if loader == nil {
		return nil
	}
	b.Run(loader.Run)
	return loader
}

// CheckWarmup warns of warm-up files that are out of date.
func (m *Manager) CheckWarmup(f *config.File) {
	for i, keys := range f.Node.Strategies {
		if s := m.byID[keys.Name]; s != nil {
			if text := s.warmup.Stale(&s.spec.Bars); text != "" {
				f.Warn(fmt.Sprintf("strategies[%d].warmup", i), errors.New(text))
			}
		}
	}
}

// warmupProblems returns a problem for each strategy that is loading its past bars. It has an age
// once the load has kept failing.
func (m *Manager) warmupProblems() (out []telemetry.Problem) {
	for _, s := range m.all {
		p := telemetry.Problem{Topic: telemetry.Topic{Kind: telemetry.Warmup, Account: s.spec.Account, Strategy: s.name}}
		outage, failing := s.warmup.Lasting(s.Risk.Records())
		if failing {
			p.Age = s.System.Now().Sub(outage.Since)
			p.Cause = outage.String()
		}
		if failing || s.warmup.Loading() {
			out = append(out, p)
		}
	}
	return out
}

// SaveWarmupNotes updates the cluster's records of failing loads of past bars, at most once a
// second. Only one goroutine may call it at a time.
func (m *Manager) SaveWarmupNotes(now int64) {
	if now < m.notesDue {
		return
	}
	m.notesDue = now + int64(time.Second)
	engine := m.env.Risk
	for _, s := range m.all {
		if r, due := s.warmup.NextNote(engine.Records()); due {
			engine.ProposeRecord(r, nil)
		}
	}
	for _, r := range warmup.ExpiredNotes(engine.Records(), m.env.System.Now()) {
		engine.ProposeRecord(r, nil)
	}
}
