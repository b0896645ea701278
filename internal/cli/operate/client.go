package operate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
)

// mutationFlags holds the flags shared by commands that change a node's state.
type mutationFlags struct {
	clientFlags
	reason, by, expect string
	once               bool // never retry, because a restarted node would repeat the change
}

func (f *mutationFlags) register(cmd *cobra.Command) {
	f.clientFlags.register(cmd)
	cmd.Flags().StringVar(&f.reason, "reason", "", "reason for the change, for the audit log (required)")
	cmd.Flags().StringVar(&f.by, "by", "", "operator name to record in the audit log; the name is not verified")
}

func (f *mutationFlags) requireReason() error {
	if f.reason == "" {
		return command.WithExit(command.ExitPrecondition, errors.New("--reason is required: this change is recorded in the audit log"))
	}
	return nil
}

// withReason returns a command's RunE, which calls run only if --reason is set.
func (f *mutationFlags) withReason(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := f.requireReason(); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// response describes what a command expects from the admin API. Both functions are optional.
type response struct {
	schema string
	view   func(body []byte) (v any, ok bool) // selects what the table shows; all fields if !ok
	check  func(body []byte) error            // can reject a GET response despite HTTP status 200
}

// show prints an admin API response and maps its HTTP status and body to an exit status.
func show(env *command.Env, status int, body []byte, want response) error {
	var head api.Error
	if err := json.Unmarshal(body, &head); err != nil {
		return command.WithExit(command.ExitUnreachable, fmt.Errorf("the node's response is not a JSON object: %w", err))
	}
	if head.Schema == command.ErrorSchema {
		return apiError(head.Exit, head.Code, head.Message)
	}
	if head.Schema != want.schema {
		return command.WithExit(command.ExitUnreachable, fmt.Errorf("the node's response has schema %q, want %q", head.Schema, want.schema))
	}
	var shown any = json.RawMessage(body)
	if env.Output != "json" && want.view != nil {
		if view, ok := want.view(body); ok {
			shown = view
		}
	}
	if err := env.Print(shown); err != nil {
		return err
	}
	switch status {
	case http.StatusOK:
		return nil
	case http.StatusAccepted:
		return command.ExitAfterOutput(command.ExitPrecondition, "approval pending: a second operator must run the same command")
	case http.StatusMultiStatus:
		return command.ExitAfterOutput(command.ExitPartial, "the result is incomplete or not yet confirmed; see the output for details")
	case http.StatusServiceUnavailable:
		return command.ExitAfterOutput(command.ExitPrecondition, "the gate is not open: risk controls are restricting or blocking new orders")
	}
	return command.WithExit(command.ExitUnreachable, fmt.Errorf("the node responded with unexpected HTTP status %d", status))
}

// apiError converts an error response. An exit status that is zero or unknown makes the response
// invalid, so an error can never be reported as success.
func apiError(exit int, code, message string) error {
	if _, known := command.CodeNames[exit]; !known {
		return command.WithExit(command.ExitUnreachable, fmt.Errorf("the node's error response has an invalid exit status %d: %s", exit, message))
	}
	return &command.ExitError{Code: exit, APICode: code, Err: errors.New(message)}
}

// get sends a GET request and prints the response.
func get(ctx context.Context, env *command.Env, f clientFlags, path string, want response) error {
	return getFirst(ctx, env, f, []string{path}, want)
}

// post sends a POST request and prints the response.
func post(ctx context.Context, env *command.Env, f mutationFlags, path, schema string, request any) error {
	status, body, err := send(ctx, env, f, path, request)
	if err != nil {
		return err
	}
	return show(env, status, body, response{schema: schema})
}

// send sends a POST request and returns the response.
func send(ctx context.Context, env *command.Env, f mutationFlags, path string, request any) (int, []byte, error) {
	client, err := f.dial()
	if err != nil {
		return 0, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, env.Timeout)
	defer cancel()
	var connected atomic.Bool // set by any attempt, not only the last
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	key := control.NewKey()
	post := client.Post
	if f.once {
		post = client.PostOnce
	}
	status, body, err := post(ctx, path, key, request)
	switch {
	case errors.Is(err, control.ErrUntrusted): // the TLS handshake failed, so nothing was changed
		return 0, nil, command.WithExit(command.ExitUnreachable, err)
	case err != nil && !connected.Load():
		return 0, nil, command.WithExit(command.ExitUnreachable, fmt.Errorf("the request was NOT sent; check that the node is running and --addr is correct: %w", f.withAddrHint(err)))
	case err != nil && f.once:
		return 0, nil, command.WithExit(command.ExitPartial, fmt.Errorf("%w; the request may or may not have been handled", err))
	case err != nil && path == "/api/v1/trips" && f.anyMember():
		return 0, nil, command.WithExit(command.ExitUnreachable, fmt.Errorf("%w; the kill switch may or may not be on: repeat the command now", err))
	case err != nil:
		return 0, nil, command.WithExit(command.ExitUnreachable, fmt.Errorf(
			"%w; the change may or may not have been applied: to retry safely, send it to the same node's admin API with the header Idempotency-Key: %s", f.withAddrHint(err), key,
		))
	}
	return status, body, nil
}

// firmPaths returns the paths of a list for getFirst: that of the whole firm unless local is set, and
// then that of one node.
func firmPaths(path string, q url.Values, local bool) []string {
	own := withQuery(path, q)
	if local {
		return []string{own}
	}
	q.Set("firm", "true")
	return []string{withQuery(path, q), own}
}

// getFirst is like get, for the first of the paths that the node serves to this caller.
func getFirst(ctx context.Context, env *command.Env, f clientFlags, paths []string, want response) error {
	client, err := f.dial()
	if err != nil {
		return err
	}
	status, body, err := fetchFirst(ctx, env, client, paths)
	if err != nil {
		return command.WithExit(command.ExitUnreachable, f.withAddrHint(err))
	}
	if err := show(env, status, body, want); err != nil || want.check == nil {
		return err
	}
	return want.check(body)
}

// getWidened prints the firm's version of a list whose JSON rows and exit status are those of the
// addressed node. If no single node is addressed, they are the firm's too.
func getWidened(ctx context.Context, env *command.Env, f clientFlags, path string, q url.Values, want response) error {
	paths := firmPaths(path, q, false)
	switch {
	case f.anyMember():
		return getFirst(ctx, env, f, paths, want)
	case env.Output == "json":
		return getFirst(ctx, env, f, paths[1:], want)
	}
	client, err := f.dial()
	if err != nil {
		return err
	}
	status, body, err := fetchFirst(ctx, env, client, paths)
	if status == http.StatusMultiStatus {
		if own, _, _ := fetchFirst(ctx, env, client, paths[1:]); own == http.StatusOK {
			status = own
			env.Progressf("warning: the data of other nodes is incomplete")
		}
	} else if errors.Is(err, context.DeadlineExceeded) && env.Timeout < firmWait {
		status, body, err = fetchFirst(ctx, env, client, paths[1:])
	}
	if err != nil {
		return command.WithExit(command.ExitUnreachable, f.withAddrHint(err))
	}
	return show(env, status, body, want)
}

// firmWait is how long a node may need for a view of the firm while another member is frozen.
const firmWait = 3 * time.Second

// fetchFirst tries the next path if the caller lacks a role, or a node of an older release does not know
// the route or a parameter.
func fetchFirst(ctx context.Context, env *command.Env, client *control.Members, paths []string) (status int, body []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, env.Timeout)
	defer cancel()
	for _, path := range paths {
		status, body, err = client.Get(ctx, path)
		unknown := bytes.Contains(body, []byte(`"no such endpoint`)) || bytes.Contains(body, []byte(`"unknown query parameter`))
		if status != http.StatusUnauthorized && status != http.StatusForbidden && (status < http.StatusBadRequest || !unknown) {
			break
		}
	}
	return status, body, err
}

// queryOf builds a URL query from the non-empty values.
func queryOf(params map[string]string) url.Values {
	q := url.Values{}
	for key, value := range params {
		if value != "" {
			q.Set(key, value)
		}
	}
	return q
}

func withQuery(path string, q url.Values) string {
	if len(q) == 0 {
		return path
	}
	return path + "?" + q.Encode()
}
