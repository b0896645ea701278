package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"syscall"

	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/util/safetext"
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

// ErrorSchema is the schema of a JSON error, from a command or from the admin API.
const ErrorSchema = api.ErrorSchema

// CodeNames maps each exit status to the "code" field of a JSON error.
var CodeNames = map[int]string{
	ExitFailure: "failure", ExitUsage: "usage", ExitConfig: "config", ExitUnreachable: "unreachable",
	ExitForbidden: "forbidden", ExitPrecondition: "precondition", ExitPartial: "partial",
	ExitVerification: "verification", ExitTripped: "tripped", ExitInterrupted: "interrupted",
}

// ExitError is an error with an exit status. If Quiet is set, the command has already printed its
// result, so no JSON error object follows.
type ExitError struct {
	Code    int
	APICode string // error code from the node, if any; overrides CodeNames
	Quiet   bool
	Err     error
}

func (e *ExitError) Error() string { return e.Err.Error() }
func (e *ExitError) Unwrap() error { return e.Err }

// WithExit attaches an exit status to err. It returns nil if err is nil.
func WithExit(code int, err error) error {
	if err == nil {
		return nil
	}
	return &ExitError{Code: code, Err: err}
}

// ExitAfterOutput returns the error for a command that has already printed its result. It returns
// nil for ExitOK.
func ExitAfterOutput(code int, why string) error {
	if code == ExitOK {
		return nil
	}
	return &ExitError{Code: code, Quiet: true, Err: errors.New(why)}
}

// Usagef returns an error for an invalid command line.
func Usagef(format string, args ...any) error {
	return WithExit(ExitUsage, fmt.Errorf(format, args...))
}

// AsExitError returns the ExitError in err's chain, or wraps err with ExitFailure.
func AsExitError(err error) *ExitError {
	if e, ok := errors.AsType[*ExitError](err); ok {
		return e
	}
	return &ExitError{Code: ExitFailure, Err: err}
}

func (e *ExitError) json() api.Error {
	return api.Error{Schema: ErrorSchema, Code: cmp.Or(e.APICode, CodeNames[e.Code]), Message: e.Error(), Exit: e.Code}
}

// StoppedBy reports whether err was caused by the cancellation of ctx.
func StoppedBy(ctx context.Context, err error) bool {
	return ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx)))
}

// Fail prints err and returns the exit status for it. A closed output pipe counts as success.
func (env *Env) Fail(err error, interrupted, asJSON bool) int {
	e := AsExitError(err)
	if interrupted {
		e = &ExitError{Code: ExitInterrupted, Err: err}
	}
	if errors.Is(err, syscall.EPIPE) {
		return ExitOK
	}
	if !e.Quiet && asJSON {
		b, _ := json.Marshal(e.json())
		_, _ = fmt.Fprintf(env.Stdout, "%s\n", b)
	}
	if env.JSONLog != nil {
		env.JSONLog.Exit(e.Code, err)
		return e.Code
	}
	_, _ = fmt.Fprintf(env.Stderr, "failshut: %s\n", safetext.Lines(err.Error()))
	return e.Code
}
