package strategy

import (
	"context"
	"runtime/pprof"
	"strconv"

	"github.com/failshut/failshut/strategy/internal/goroutine"
)

// trackLeaks prepares the labels of an incarnation's handlers, if leaks are reported. The name and
// the epoch are not enough to count by, because several nodes can share a process.
func (s *shell) trackLeaks(epoch uint64) {
	if s.cfg.Events.Goroutines == nil {
		return
	}
	s.tag = goroutine.NewTag()
	named := pprof.Labels("strategy", s.cfg.Name, "incarnation", strconv.FormatUint(epoch, 10))
	s.labels = goroutine.LabelsOf(pprof.WithLabels(pprof.WithLabels(context.Background(), named), s.tag.Labels()))
}

// reportLeaks reports how many goroutines an exiting incarnation leaked. It briefly stops the
// world.
func (s *shell) reportLeaks() {
	if f := s.cfg.Events.Goroutines; f != nil {
		f(s.cfg.Name, goroutine.Count(s.tag.Groups()))
	}
}
