package actors

import "fmt"

// resumer is a periodic timer that was parked by PausePeriodic.
type resumer interface{ resume(now int64) }

// PausePeriodic stops all timers set with [Context.Every], present and future, until ResumePeriodic
// is called. A simulation can then skip idle virtual time without running every periodic tick.
// Other timers are unaffected. PausePeriodic returns ErrConfig unless dispatch is deterministic.
func (s *System) PausePeriodic() error {
	if s.ordered == nil {
		return fmt.Errorf("%w: System.PausePeriodic requires a system configured with Deterministic dispatch", ErrConfig)
	}
	s.timers.mu.Lock()
	defer s.timers.mu.Unlock()
	s.timers.paused = true
	return nil
}

// ResumePeriodic undoes PausePeriodic. Each timer next fires when its original schedule says; the
// skipped ticks are neither delivered nor reported as missed.
func (s *System) ResumePeriodic() {
	now, ts := s.Mono(), &s.timers
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for _, t := range ts.parked {
		t.resume(now)
	}
	ts.paused, ts.parked = false, nil
}

// resume arms the tick again, unless it was cancelled or reset. The caller holds timers.mu.
func (t *tick[M]) resume(now int64) {
	if t.parked {
		t.parked = false
		t.in.sys.timers.arm(&t.timer, now+t.period-(now-t.when)%t.period)
	}
}
