package daemon

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/crashlog"
)

// warnOfCrashFor is how long status shows a crash for which no strategy was stopped.
const warnOfCrashFor = 24 * time.Hour

// handleCrashes acts on a crash of the previous process, and prepares for one of this process. Call it before
// the node starts.
func (s *process) handleCrashes(n *node.Node, dir string) {
	crash, err := crashlog.Read(filepath.Join(dir, crashlog.Pending))
	if crash.Cause != "" {
		trace := filepath.Join(dir, crashlog.Last)
		previous, _ := crashlog.Read(trace) // without it, the crash counts as the first
		stopped := stopCrashed(n, crash, previous)
		n.Log().Error("the previous process crashed", "event", "crash", "cause", crash.Cause, "stopped", stopped, "trace", trace)
		n.AddWarnings(func() []string {
			if len(stopped) > 0 || n.System().Now().Sub(crash.At) > warnOfCrashFor {
				return nil
			}
			return []string{fmt.Sprintf("this node crashed at %s (%s) and has stopped no strategy; see %s",
				crash.At.UTC().Format(time.RFC3339), crash.Cause, node.CrashRunbook)}
		})
	}
	limit, errCapture := crashlog.Capture(dir)
	if limit != nil {
		s.files = append(s.files, limit)
	}
	if err := errors.Join(err, errCapture); err != nil {
		n.Log().Warn("cannot record crashes; a strategy that causes one may not be stopped", "event", "crash", "err", err)
	}
}

// stopCrashed stops the strategies that a crash is attributed to, and returns their names.
func stopCrashed(n *node.Node, crash, previous crashlog.Report) (stopped []string) {
	types := map[string]reflect.Type{}
	for _, s := range n.Plan().Strategies {
		user, _ := s.Fresh() // its start reports the error
		types[s.Name] = reflect.TypeOf(user)
	}
	names, certain := crash.Blame(previous, types)
	cause := crash.Cause
	if !certain {
		cause += "; the second such crash, with the suspects " + strings.Join(names, ", ")
	}
	for _, s := range n.Plan().Strategies {
		// A standby has long since run the strategy, and an operator may have repaired it.
		outdated := n.System().Now().Sub(crash.At) > crashlog.Recent && len(n.Risk.FailoverOrder(s.Account)) > 1
		if slices.Contains(names, s.Name) && !outdated {
			if err := node.StopAfterCrash(n.Risk, &s, cause, n.Now()); err != nil {
				n.Log().Error("failed to save the strategy's stop to disk; it may not survive a restart", "event", "trip", "strategy", s.Name, "err", err)
			}
			stopped = append(stopped, s.Name)
		}
	}
	return stopped
}
