package serve

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/cli/operate"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/ops/daemon"
)

// planFlags selects the node with which `config check` compares a file.
type planFlags struct {
	data   string
	strict bool
	remote *operate.Remote
}

func (p *planFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&p.data, "data", "", "data directory (default: node.data in the config file)")
	cmd.Flags().BoolVar(&p.strict, "strict", false, "fail if a start would restrict a strategy, or if that is unknown")
	p.remote = operate.NewRemote(cmd)
	cmd.MarkFlagsMutuallyExclusive("data", "addr")
	cmd.MarkFlagsMutuallyExclusive("data", "profile")
}

// selected returns the readings of a shared file that --member leaves.
func (p *planFlags) selected(members []*config.File) []*config.File {
	for _, f := range members {
		if f.Node != nil && p.remote.Member() != "" && f.Node.Node.ID == p.remote.Member() {
			return []*config.File{f}
		}
	}
	return members
}

// plan compares a valid node file with what its node holds. It returns false if the node has never
// traded, or if a start would reject the file, which then has that error.
func (p *planFlags) plan(ctx context.Context, env *command.Env, f *config.File) (redeploy.Report, bool) {
	held, err := p.read(ctx, env, f)
	if err == nil && len(held.Accounts) == 0 && held.Vote == nil && held.Settings == nil {
		if p.strict { // a first start and a changed node.data look alike
			env.Progressf("note: nothing was compared, because node %s has never run in this data directory; "+
				"if `node.data` has changed, name the old directory with --data", f.Node.Node.ID)
		}
		return redeploy.Report{}, false
	}
	var plan redeploy.Plan
	if err == nil {
		plan, err = daemon.PlanStart(f, env.Defs, held)
	}
	var ofVote []string
	if err == nil {
		ofVote, err = daemon.PlanVote(f, env.Defs, held)
	}
	if errors.Is(err, nodeplan.ErrKind) {
		f.Reject("strategies", err)
		return redeploy.Report{}, false
	}
	if err != nil {
		return redeploy.Unknown(f.Node.Node.ID, err), true
	}
	report := plan.Report(f.Node.Node.ID)
	report.Risks = append(report.Risks, ofVote...)
	return report, len(held.Accounts)+len(report.Risks) > 0 || plan.VoteUnknown
}

func (p *planFlags) read(ctx context.Context, env *command.Env, f *config.File) (redeploy.Holdings, error) {
	ctx, cancel := context.WithTimeout(ctx, env.Timeout)
	defer cancel()
	if !p.remote.Selected() {
		return daemon.ReadHoldings(ctx, f, command.DataDir(p.data, f.Name, f))
	}
	body, err := p.remote.Get(ctx, env, f.Node.Node.ID, daemon.HoldingsPath)
	if err != nil {
		return redeploy.Holdings{}, err
	}
	return daemon.DecodeHoldings(body)
}
