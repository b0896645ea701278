package cli

import (
	"errors"
	"fmt"
)

// Exit statuses, which package failshut exports and documents. Scripts rely on the values.
const (
	ExitOK           = 0
	ExitFailure      = 1
	ExitUsage        = 2
	ExitConfig       = 3
	ExitUnreachable  = 4
	ExitForbidden    = 5
	ExitPrecondition = 6
	ExitPartial      = 7
	ExitVerification = 8
	ExitTripped      = 70
	ExitInterrupted  = 130
)

const errorSchema = "failshut.error/1"

// codeNames maps each exit status to the "code" field of a JSON error.
var codeNames = map[int]string{
	ExitFailure: "failure", ExitUsage: "usage", ExitConfig: "config", ExitUnreachable: "unreachable",
	ExitForbidden: "forbidden", ExitPrecondition: "precondition", ExitPartial: "partial",
	ExitVerification: "verification", ExitTripped: "tripped", ExitInterrupted: "interrupted",
}

// exitError is an error with an exit status. If quiet is set, the command has already printed its
// result, so no JSON error object follows.
type exitError struct {
	code    int
	apiCode string // error code from the node, if any; overrides codeNames
	quiet   bool
	err     error
}

func (e *exitError) Error() string { return e.err.Error() }
func (e *exitError) Unwrap() error { return e.err }

// withExit attaches an exit status to err. It returns nil if err is nil.
func withExit(code int, err error) error {
	if err == nil {
		return nil
	}
	return &exitError{code: code, err: err}
}

// exitAfterOutput returns the error for a command that has already printed its result. It returns
// nil for ExitOK.
func exitAfterOutput(code int, why string) error {
	if code == ExitOK {
		return nil
	}
	return &exitError{code: code, quiet: true, err: errors.New(why)}
}

// usagef returns an error for an invalid command line.
func usagef(format string, args ...any) error {
	return withExit(ExitUsage, fmt.Errorf(format, args...))
}

// asExitError returns the exitError in err's chain, or wraps err with ExitFailure.
func asExitError(err error) *exitError {
	if e, ok := errors.AsType[*exitError](err); ok {
		return e
	}
	return &exitError{code: ExitFailure, err: err}
}

// errorOutput is the JSON form of an error.
type errorOutput struct {
	Schema       string  `json:"schema"`
	Code         string  `json:"code"`
	Message      string  `json:"message"`
	Exit         int     `json:"exit"`
	Where        *string `json:"where"`
	RetryAfterMS *int64  `json:"retry_after_ms"`
}

func (e *exitError) json() errorOutput {
	f := errorOutput{Schema: errorSchema, Code: codeNames[e.code], Message: e.Error(), Exit: e.code}
	if e.apiCode != "" {
		f.Code = e.apiCode
	}
	return f
}
