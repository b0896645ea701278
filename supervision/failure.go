package supervision

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/internal/util/logqueue"
)

// failure describes why a child failed. It is immutable.
type failure struct {
	path   string
	reason Reason
	err    error // nil if there is only a reason, as after a timeout
}

// asError returns an error that names the child and wraps f.err, or nil if f is nil.
func (f *failure) asError() error {
	switch {
	case f == nil:
		return nil
	case f.err == nil:
		return fmt.Errorf("supervision: %s: %s", f.path, f.reason)
	}
	return fmt.Errorf("supervision: %s: %s: %w", f.path, f.reason, f.err)
}

// causes follows a child's error up the tree. Errors cannot be journaled, so the state machine
// knows only reasons, and causes matches its trace lines with the errors.
type causes struct {
	root   string              // name of the root in trace lines
	ended  map[string]*failure // by path, for the children that ended during this Receive
	blamed map[string]*failure // by path of a supervisor, the latest failure below it that may end it
	fatal  *failure            // the first failure that the root escalated
}

func newCauses(root string) *causes {
	return &causes{root: root, ended: map[string]*failure{}, blamed: map[string]*failure{}}
}

// record notes the error of a worker whose end is about to be decided.
func (c *causes) record(path string, reason Reason, err error) {
	c.ended[path] = &failure{path, reason, err}
}

// endBatch drops the failures of the children that ended during this Receive.
func (c *causes) endBatch() {
	if len(c.ended) > 0 {
		c.ended = map[string]*failure{}
	}
}

// follow updates the causes for a trace line.
func (c *causes) follow(d Decision) {
	switch d.Kind { //nolint:exhaustive // Other lines end no child.
	case LineStart:
		delete(c.ended, d.Path)
	case LineExit, LineFailed, LineAbandon:
		c.childEnded(d)
	case LineEscalate:
		f := c.ended[d.Path]
		if d.Path == "" { // The root itself crashed.
			f = &failure{path: c.root, reason: d.Reason}
		}
		c.blamed[parentOf(d.Path)] = f
		if parentOf(d.Path) == "" && c.fatal == nil {
			c.fatal = f
		}
	}
}

func (c *causes) childEnded(d Decision) {
	below := c.blamed[d.Path]
	delete(c.blamed, d.Path)
	switch {
	case below != nil && (d.Reason == Intensity || d.Reason == StartFailed):
		c.ended[d.Path] = below
	case c.ended[d.Path] != nil:
	case d.Path == c.root:
		return
	default:
		c.record(d.Path, d.Reason, nil)
	}
	if d.Kind == LineFailed {
		c.blamed[parentOf(d.Path)] = c.ended[d.Path]
	}
}

// failureLog returns the logger for failures. If the Ended hook is set, reporting them is left to
// the hooks.
func (t *Tree) failureLog() *slog.Logger {
	if t.o.Events.Ended != nil {
		return slog.New(slog.DiscardHandler)
	}
	return t.log()
}

// log returns the actor system's logger, or slog.Default if the system has none.
func (t *Tree) log() *slog.Logger { return logqueue.ForFailures(t.sys.Log()) }

// isFailure reports whether x is an abnormal exit that the tree did not cause itself.
func (in *incarnation) isFailure(x actors.Exit) bool {
	switch {
	case x.Stack != nil:
		return true
	case x.Late || in.abandoned || in.killed || errors.Is(x.Err, ErrIgnore) && x.Part == startPart:
		return false
	case x.Part == startPart && x.Err != nil:
		return !in.stopping // Any error fails a start.
	}
	return !Reason(x.Reason).Orderly()
}

// logExit logs the failure of a child's actor, Start function or Run function.
func logExit(log *slog.Logger, x actors.Exit) {
	attrs := []any{"actor", string(x.Name), "epoch", uint64(x.Epoch), "err", x.Err, "reason", string(x.Reason)}
	if x.Part != "" {
		attrs = append(attrs, "part", x.Part)
	}
	if x.MessageType != "" {
		attrs = append(attrs, "message_type", x.MessageType)
	}
	message := "supervised actor failed"
	if x.Stack != nil {
		message = "supervised actor panicked"
		attrs = append(attrs, "stack", string(x.Stack))
	}
	if x.Reason == actors.ReasonHung {
		message = "supervised actor hung"
	}
	log.Error(message, attrs...)
}

// logDecision queues the log line of a failure for which there is no actors.Exit.
func (k *treeActor) logDecision(d Decision) {
	var message string
	switch {
	case d.Kind == LineEscalate:
		k.later = append(k.later, func() {
			log := k.tree.failureLog()
			log.Error("supervisor failed", "supervisor", d.Sup, "child", d.Path, "reason", string(d.Reason))
		})
		return
	case d.Kind == LineAbandon && d.Reason != HungEnd && d.Reason != causeStart:
		message = "supervised actor did not stop in time and was abandoned"
	case d.Kind == LineFailed && (d.Reason == NotReady || d.Reason == TimedOut):
		message = "supervised actor did not start in time"
	default:
		return
	}
	k.later = append(k.later, func() {
		k.tree.failureLog().Error(message, "actor", d.Path, "epoch", d.Epoch, "reason", string(d.Reason))
	})
}
