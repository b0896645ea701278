package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/control"
)

// clientFlags say at which node's door a command knocks.
type clientFlags struct {
	addr      string
	tokenFile string
	files     control.Files // by which node and client know each other over https
}

// longestToken is what is read of a token file, in bytes.
const longestToken = 4096

const defaultAddr = "unix:./data/n1/admin.sock"

func (f *clientFlags) on(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.addr, "addr", "", "unix:PATH, http://HOST:PORT or https://HOST:PORT (else FAILSHUT_ADDR, else "+defaultAddr+")")
	cmd.Flags().StringVar(&f.files.CA, "ca", "", "file of the authorities of an https node's certificate (else those that this machine trusts)")
	cmd.Flags().StringVar(&f.files.Cert, "cert", "", "file of the certificate to show to a node that wants one")
	cmd.Flags().StringVar(&f.files.Key, "key", "", "file of its private key")
	cmd.Flags().StringVar(&f.tokenFile, "token-file", "", "file that holds the token (else FAILSHUT_TOKEN)")
}

// door is the address that was given, else FAILSHUT_ADDR; nothing when there is neither.
func (f *clientFlags) door() string { return cmp.Or(f.addr, os.Getenv("FAILSHUT_ADDR")) }

// unanswered adds where it was that a command knocked, when nobody told it where.
func (f *clientFlags) unanswered(err error) error {
	if f.door() != "" {
		return err
	}
	return fmt.Errorf("%w (%s is the default; another node is named by --addr or FAILSHUT_ADDR)", err, defaultAddr)
}

func (f *clientFlags) dial() (*control.Client, error) {
	addr := cmp.Or(f.door(), defaultAddr)
	token := os.Getenv("FAILSHUT_TOKEN")
	if f.tokenFile != "" {
		b, err := readSmall(f.tokenFile, longestToken)
		if err != nil {
			return nil, endWith(ExitFailure, fmt.Errorf("reading the token: %w", err))
		}
		token = strings.TrimSpace(config.Text(b))
	}
	client, err := control.DialTLS(addr, token, f.files)
	if errors.Is(err, control.ErrPapers) {
		return nil, endWith(ExitFailure, err)
	}
	return client, endWith(ExitUsage, err)
}

// mutationFlags are those of every command that changes a node.
type mutationFlags struct {
	clientFlags
	reason, by, expect string
}

func (f *mutationFlags) on(cmd *cobra.Command) {
	f.clientFlags.on(cmd)
	cmd.Flags().StringVar(&f.reason, "reason", "", "why (required)")
	cmd.Flags().StringVar(&f.by, "by", "", "who, for the record; proves nothing")
}

// reasoned wants a reason for a change that is evidence.
func (f *mutationFlags) reasoned() error {
	if f.reason == "" {
		return endWith(ExitPrecondition, errors.New("--reason is missing: a change of the cluster is evidence"))
	}
	return nil
}

// show prints an answer of the API and ends with the code that its status and body stand for.
func (c *cli) show(status int, body []byte, schema string) error {
	var head struct {
		Schema  string `json:"schema"`
		Code    string `json:"code"`
		Message string `json:"message"`
		Exit    int    `json:"exit"`
	}
	if err := json.Unmarshal(body, &head); err != nil {
		return endWith(ExitUnreachable, fmt.Errorf("the answer is no JSON object: %w", err))
	}
	if head.Schema == schemaOfErrors {
		return refusedBy(head.Exit, head.Code, head.Message)
	}
	if head.Schema != schema {
		return endWith(ExitUnreachable, fmt.Errorf("the answer's schema is %q, want %q", head.Schema, schema))
	}
	if err := answer(c.stdout, c.output, json.RawMessage(body)); err != nil {
		return err
	}
	switch status {
	case http.StatusOK:
		return nil
	case http.StatusAccepted:
		return answered(ExitPrecondition, "it waits for the same command by another person")
	case http.StatusMultiStatus:
		return answered(ExitPartial, "not all of it is done")
	case http.StatusServiceUnavailable:
		return answered(ExitPrecondition, "the gate is not open")
	}
	return endWith(ExitUnreachable, fmt.Errorf("the answer's status is %d, which says nothing", status))
}

// refusedBy is the node's no. One that names no code this binary knows, or success, is no answer: it is never green (P2).
func refusedBy(exit int, word, message string) error {
	if _, known := codeNames[exit]; !known {
		return endWith(ExitUnreachable, fmt.Errorf("the answer is an error with exit %d, which says nothing: %s", exit, message))
	}
	return &ending{code: exit, word: word, err: errors.New(message)}
}

func (c *cli) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.timeout)
}

// get asks and shows. Says, which may be nil, has the last word on a body that came with a good status.
func (c *cli) get(ctx context.Context, f clientFlags, path, schema string, says func(body []byte) error) error {
	client, err := f.dial()
	if err != nil {
		return err
	}
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	status, body, err := client.Get(ctx, path)
	if err != nil {
		return endWith(ExitUnreachable, f.unanswered(err))
	}
	if err := c.show(status, body, schema); err != nil || says == nil {
		return err
	}
	return says(body)
}

func (c *cli) post(ctx context.Context, f mutationFlags, path, schema string, request any) error {
	client, err := f.dial()
	if err != nil {
		return err
	}
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	key := control.NewKey()
	status, body, err := client.Post(ctx, path, key, request)
	switch {
	case errors.Is(err, control.ErrUntrusted): // it was not asked
		return endWith(ExitUnreachable, err)
	case err != nil:
		return endWith(ExitUnreachable, fmt.Errorf(
			"%w; what became of it is unknown: to repeat it as the same change, send it to the API with the header Idempotency-Key: %s", f.unanswered(err), key,
		))
	}
	return c.show(status, body, schema)
}
