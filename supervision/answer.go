package supervision

import (
	"errors"
	"fmt"
)

// Errors returned by Start, Answer.Err and Tree.Inject.
var (
	ErrNotRunning     = errors.New("supervision: supervisor is not running")                                  // the supervisor is down, starting or stopping
	ErrAlreadyStarted = errors.New("supervision: child is already started")                                   // a child with that name is running
	ErrAlreadyPresent = errors.New("supervision: a stopped child with this name is already present")          // a child with that name exists but is stopped
	ErrNameTaken      = errors.New("supervision: child name taken by another supervisor")                     // another supervisor has a child with that name
	ErrBadSpec        = errors.New("supervision: invalid supervisor or child specification")                  // the error text names the child and the field
	ErrStartFailed    = errors.New("supervision: start failed")                                               // the error text has the path and the reason
	ErrInterrupted    = errors.New("supervision: child start was interrupted")                                // a group restart or TerminateChild cancelled the start
	ErrNotFound       = errors.New("supervision: child not found")                                            // no such child
	ErrRunning        = errors.New("supervision: child is still running")                                     // the child must be stopped first
	ErrRestarting     = errors.New("supervision: child is waiting to restart")                                // the child is waiting to be restarted
	ErrSimple         = errors.New("supervision: operation not supported by a simple_one_for_one supervisor") // from RestartChild and DeleteChild
	ErrBusy           = errors.New("supervision: too many pending calls (the limit is 1,024)")                // retry later
	ErrFault          = errors.New("supervision: cannot inject fault")                                        // the fault does not apply to the child
	ErrStalled        = errors.New("supervision: startup cannot finish because every actor is waiting")       // only under deterministic dispatch
)

var answerErrors = map[string]error{
	"not_running": ErrNotRunning, "already_started": ErrAlreadyStarted, "already_present": ErrAlreadyPresent, "name_taken": ErrNameTaken,
	"bad_spec": ErrBadSpec, "start_failed": ErrStartFailed, "interrupted": ErrInterrupted, "not_found": ErrNotFound, "running": ErrRunning,
	"restarting": ErrRestarting, "simple_one_for_one": ErrSimple, "busy": ErrBusy,
}

// Err returns nil if the call succeeded, and otherwise an error that matches one of the package's
// Err variables. After a failed start it also wraps the child's own error or panic value.
func (a Answer) Err() error {
	if a.OK {
		return nil
	}
	err := answerErrors[a.Word]
	switch {
	case err == nil:
		return fmt.Errorf("supervision: %s", a.Word)
	case a.cause != nil && a.cause.err != nil:
		return fmt.Errorf("%w: %s: %s: %w", err, a.At, a.Detail, a.cause.err)
	case a.At != "":
		return fmt.Errorf("%w: %s: %s", err, a.At, a.Detail)
	}
	return err
}
