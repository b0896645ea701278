package node

import (
	"errors"
	"fmt"

	"github.com/failshut/failshut/internal/backfill"
	"github.com/failshut/failshut/internal/config"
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

// checkWarmup warns of warm-up files that are out of date.
func (ss *strategies) checkWarmup(f *config.File) {
	for i, keys := range f.Node.Strategies {
		if s := ss.byID[keys.Name]; s != nil {
			if text := s.warmup.Stale(&s.spec.Bars); text != "" {
				f.Warn(fmt.Sprintf("strategies[%d].warmup", i), errors.New(text))
			}
		}
	}
}
