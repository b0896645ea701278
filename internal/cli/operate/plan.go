package operate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/util/safetext"
)

// Remote lets a command that works on local files read from a node instead.
type Remote struct{ flags clientFlags }

// NewRemote adds the connection flags to cmd.
func NewRemote(cmd *cobra.Command) *Remote {
	r := &Remote{}
	r.flags.register(cmd)
	cmd.Flag("addr").Usage = "ask the node at this address, instead of the one in the data directory"
	cmd.Flag("profile").Usage = "ask a member of this operator profile, instead of the node in the data directory"
	cmd.Flag("member").Usage = "ask the member with this ID (default: the node of the file)"
	return r
}

// Selected reports whether a connection flag is set. Variables alone do not count, because they may
// belong to another cluster.
func (r *Remote) Selected() bool {
	f := &r.flags
	return cmp.Or(f.addr, f.profile, f.member, f.tokenFile, f.files.CA, f.files.Cert, f.files.Key) != ""
}

// Member returns the value of --member.
func (r *Remote) Member() string { return r.flags.member }

// Get returns the body of a successful response from the selected member, or else from node.
func (r *Remote) Get(ctx context.Context, env *command.Env, node, path string) ([]byte, error) {
	f := r.flags
	if f.anyMember() {
		f.member = node
	}
	return fetchBody(ctx, env, f, path)
}

// fetchBody returns the body of a successful GET request.
func fetchBody(ctx context.Context, env *command.Env, f clientFlags, path string) ([]byte, error) {
	client, err := f.dial()
	if err != nil {
		return nil, err
	}
	status, body, err := fetchFirst(ctx, env, client, []string{path})
	switch {
	case err != nil:
		return nil, command.WithExit(command.ExitUnreachable, f.withAddrHint(err))
	case status == http.StatusNotFound:
		return nil, errors.New("it runs an older release")
	case status != http.StatusOK:
		var problem api.Error
		_ = json.Unmarshal(body, &problem) // the status is enough
		return nil, fmt.Errorf("HTTP status %d: %s", status, problem.Message)
	}
	return body, nil
}

// planWait bounds the time that the plan adds to a drain.
const planWait = 4 * time.Second

// showDrainPlan prints what the successors would do with the strategies. With strict, it returns an
// error unless that restricts nothing.
func showDrainPlan(ctx context.Context, env *command.Env, f clientFlags, strict bool) error {
	ctx, cancel := context.WithTimeout(ctx, planWait)
	defer cancel()
	var all redeploy.Successors
	body, err := fetchBody(ctx, env, f, "/api/v1/node/plan")
	if err == nil && (json.Unmarshal(body, &all) != nil || all.Schema != redeploy.SuccessorsSchema) {
		err = fmt.Errorf("the response lacks the schema %s", redeploy.SuccessorsSchema)
	}
	if _, unreachable := errors.AsType[*command.ExitError](err); unreachable {
		if strict {
			return err
		}
		return nil // the drain reports it
	}
	safe := err == nil
	if err != nil {
		env.Progressf("warning: the node cannot show the plan: %s", safetext.Line(err.Error()))
	}
	for _, r := range all.Plans {
		if len(r.Strategies) > 0 {
			env.Progressf("plan on node %s\n%s", safetext.Line(r.Node), planTable(r.Strategies))
		}
		WarnOfPlan(env, r)
		safe = safe && r.Safe()
	}
	if strict && !safe {
		return apiError(command.ExitPrecondition, "RESTRICTS",
			"nothing was moved: the plan has warnings, and --strict is set")
	}
	return nil
}

func planTable(rows []redeploy.Row) string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 4, 2, ' ', 0)
	_, _ = fmt.Fprint(w, "ACCOUNT\tSTRATEGY\tCHANGE\tPOSITIONS\tSTOPS\tSTATE\tTRADING")
	for _, r := range rows {
		cells := []string{
			string(r.Account), r.Strategy, string(r.Change), r.Positions, r.Stops, string(r.State), r.Trading,
		}
		for i := range cells {
			cells[i] = safetext.Line(cells[i])
		}
		_, _ = fmt.Fprint(w, "\n", strings.Join(cells, "\t"))
	}
	_ = w.Flush() // a Builder does not fail
	return out.String()
}

// WarnOfPlan prints the risks and notes of a plan on stderr.
func WarnOfPlan(env *command.Env, r redeploy.Report) {
	if r.Unknown != "" {
		env.Progressf("%s", safetext.Line("warning: no plan for node "+r.Node+": "+r.Unknown))
	}
	for _, risk := range r.Risks {
		env.Progressf("%s", safetext.Line("warning: on node "+r.Node+", "+risk))
	}
	for _, note := range r.Notes {
		env.Progressf("%s", safetext.Line("note: on node "+r.Node+", "+note))
	}
}
