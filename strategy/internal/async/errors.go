package async

import "errors"

// The errors of calls and requests. Package strategy exports and documents them.
var (
	ErrTooManyCalls = errors.New("too many calls are in flight")
	ErrCallPanicked = errors.New("the call panicked")
	ErrWarmingUp    = errors.New("calls do not run during warm-up")
	ErrChildExited  = errors.New("the child exited before it replied")
)
