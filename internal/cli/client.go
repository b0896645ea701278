package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"os"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/control"
)

// clientFlags holds the address and credentials for a node's admin API.
type clientFlags struct {
	addr      string
	tokenFile string
	files     control.Files // TLS files for an https address
}

// maxTokenBytes limits how much of a token file is read.
const maxTokenBytes = 4096

const defaultAddr = "unix:./data/n1/admin.sock"

func (f *clientFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.addr, "addr", "", "node address: unix:PATH or http[s]://HOST:PORT (default: $FAILSHUT_ADDR or "+defaultAddr+")")
	cmd.Flags().StringVar(&f.files.CA, "ca", "", "PEM file of CA certificates for verifying the node's TLS certificate (default: $FAILSHUT_CA, or else the system CAs)")
	cmd.Flags().StringVar(&f.files.Cert, "cert", "", "client certificate file for mutual TLS (default: $FAILSHUT_CERT)")
	cmd.Flags().StringVar(&f.files.Key, "key", "", "private key file for --cert (default: $FAILSHUT_KEY)")
	cmd.Flags().StringVar(&f.tokenFile, "token-file", "", "file that contains the API token (default: the token in $FAILSHUT_TOKEN)")
}

// address returns --addr, or else FAILSHUT_ADDR. It is empty if neither is set.
func (f *clientFlags) address() string { return cmp.Or(f.addr, os.Getenv("FAILSHUT_ADDR")) }

// withAddrHint explains how to select a node if err came from trying the default address.
func (f *clientFlags) withAddrHint(err error) error {
	if f.address() != "" {
		return err
	}
	return fmt.Errorf("%w (tried the default address %s; set --addr or FAILSHUT_ADDR to use another)", err, defaultAddr)
}

func (f *clientFlags) dial() (*control.Client, error) {
	addr := cmp.Or(f.address(), defaultAddr)
	token := os.Getenv("FAILSHUT_TOKEN")
	if f.tokenFile != "" {
		b, err := readLimited(f.tokenFile, maxTokenBytes)
		if err != nil {
			return nil, withExit(ExitFailure, fmt.Errorf("read token file: %w", err))
		}
		token = strings.TrimSpace(config.Text(b))
	}
	files := f.files
	if strings.HasPrefix(addr, "https://") {
		files.CA = cmp.Or(files.CA, os.Getenv("FAILSHUT_CA"))
		if files.Cert == "" && files.Key == "" {
			files.Cert, files.Key = os.Getenv("FAILSHUT_CERT"), os.Getenv("FAILSHUT_KEY")
		}
	}
	client, err := control.DialTLS(addr, token, files)
	if errors.Is(err, control.ErrCertFiles) {
		return nil, withExit(ExitFailure, err)
	}
	return client, withExit(ExitUsage, err)
}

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
		return withExit(ExitPrecondition, errors.New("--reason is required: this change is recorded in the audit log"))
	}
	return nil
}

// response describes what a command expects from the admin API. Both functions are optional.
type response struct {
	schema string
	view   func(body []byte) (v any, ok bool) // selects what the table shows; all fields if !ok
	check  func(body []byte) error            // can reject a GET response despite HTTP status 200
}

// show prints an admin API response and maps its HTTP status and body to an exit status.
func (c *cli) show(status int, body []byte, want response) error {
	var head struct {
		Schema  string `json:"schema"`
		Code    string `json:"code"`
		Message string `json:"message"`
		Exit    int    `json:"exit"`
	}
	if err := json.Unmarshal(body, &head); err != nil {
		return withExit(ExitUnreachable, fmt.Errorf("the node's response is not a JSON object: %w", err))
	}
	if head.Schema == errorSchema {
		return apiError(head.Exit, head.Code, head.Message)
	}
	if head.Schema != want.schema {
		return withExit(ExitUnreachable, fmt.Errorf("the node's response has schema %q, want %q", head.Schema, want.schema))
	}
	var shown any = json.RawMessage(body)
	if c.output != "json" && want.view != nil {
		if view, ok := want.view(body); ok {
			shown = view
		}
	}
	if err := printResult(c.stdout, c.output, shown); err != nil {
		return err
	}
	switch status {
	case http.StatusOK:
		return nil
	case http.StatusAccepted:
		return exitAfterOutput(ExitPrecondition, "approval pending: a second operator must run the same command")
	case http.StatusMultiStatus:
		return exitAfterOutput(ExitPartial, "the result is incomplete or not yet confirmed; see the output for details")
	case http.StatusServiceUnavailable:
		return exitAfterOutput(ExitPrecondition, "the gate is not open: risk controls are restricting or blocking new orders")
	}
	return withExit(ExitUnreachable, fmt.Errorf("the node responded with unexpected HTTP status %d", status))
}

// apiError converts an error response. An exit status that is zero or unknown makes the response
// invalid, so an error can never be reported as success.
func apiError(exit int, code, message string) error {
	if _, known := codeNames[exit]; !known {
		return withExit(ExitUnreachable, fmt.Errorf("the node's error response has an invalid exit status %d: %s", exit, message))
	}
	return &exitError{code: exit, apiCode: code, err: errors.New(message)}
}

func (c *cli) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.timeout)
}

// get sends a GET request and prints the response.
func (c *cli) get(ctx context.Context, f clientFlags, path string, want response) error {
	return c.getFirst(ctx, f, []string{path}, want)
}

// post sends a POST request and prints the response.
func (c *cli) post(ctx context.Context, f mutationFlags, path, schema string, request any) error {
	status, body, err := c.send(ctx, f, path, request)
	if err != nil {
		return err
	}
	return c.show(status, body, response{schema: schema})
}

// send sends a POST request and returns the response.
func (c *cli) send(ctx context.Context, f mutationFlags, path string, request any) (int, []byte, error) {
	client, err := f.dial()
	if err != nil {
		return 0, nil, err
	}
	ctx, cancel := c.withTimeout(ctx)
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
		return 0, nil, withExit(ExitUnreachable, err)
	case err != nil && !connected.Load():
		return 0, nil, withExit(ExitUnreachable, fmt.Errorf("the request was NOT sent; check that the node is running and --addr is correct: %w", f.withAddrHint(err)))
	case err != nil && f.once:
		return 0, nil, withExit(ExitPartial, fmt.Errorf("%w; the request may or may not have been handled", err))
	case err != nil:
		return 0, nil, withExit(ExitUnreachable, fmt.Errorf(
			"%w; the change may or may not have been applied: to retry safely, send it to the admin API with the header Idempotency-Key: %s", f.withAddrHint(err), key,
		))
	}
	return status, body, nil
}
