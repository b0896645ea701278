package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/cli/scaffold"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/datadir"
	"github.com/failshut/failshut/internal/telemetry/logging"
	"github.com/failshut/failshut/internal/util/safetext"
	"github.com/failshut/failshut/strategy"
)

func initCommand(env *command.Env) *cobra.Command {
	var n scaffold.Node
	cmd := &cobra.Command{
		Use:     "init [FILE]",
		Short:   "Create a node config file and data directory for trading on a simulated exchange",
		Example: "  failshut init\n  failshut init two.yaml --strategy cross --symbols ACME,BOLT --data data/two",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return initNode(cmd.Context(), env, append(args, "node.yaml")[0], n)
		},
	}
	cmd.Flags().StringVar(&n.Strategy, "strategy", "", "name of the strategy to run (default: sma, or else the first in this binary)")
	cmd.Flags().StringSliceVar(&n.Symbols, "symbols", []string{"ACME"}, "symbols to trade, separated by commas")
	cmd.Flags().StringVar(&n.Data, "data", "./data/n1", "data directory, relative to FILE")
	return cmd
}

type initOutput struct {
	Schema   string   `json:"schema"`
	File     string   `json:"file"`
	Data     string   `json:"data"`
	Strategy string   `json:"strategy"`
	Symbols  []string `json:"symbols"`
	Next     []string `json:"next"`
	Token    string   `json:"token_file"`
}

// initNode writes a node file and bootstraps its data directory. It does both or neither: if it
// accepted an existing file, it would recreate a lost directory.
func initNode(ctx context.Context, env *command.Env, name string, n scaffold.Node) error {
	if len(n.Symbols) == 0 {
		return command.Usagef("--symbols is empty, want at least one symbol")
	}
	if err := setInitStrategy(env, &n); err != nil {
		return err
	}
	token := scaffold.NewToken("console")
	n.Token = token
	text, err := n.Text()
	if err != nil {
		return err
	}
	defs, paramsErr := defsForNewFile(env, n.Strategy)
	f := config.Read(name, text, defs)
	if err := checkNewNode(ctx, env, f, paramsErr == nil); err != nil {
		return command.Usagef("cannot create a working node file: %v", err)
	}
	switch err := scaffold.Create(name, text); {
	case errors.Is(err, fs.ErrExist):
		return command.WithExit(command.ExitPrecondition, fmt.Errorf("%s already exists; remove it or name another file", name))
	case err != nil:
		return command.WithExit(command.ExitFailure, fmt.Errorf("create config file: %w", err))
	}
	dir := command.DataDir("", name, f)
	if err := daemon.InitCluster(f, dir, filepath.Dir(name), false, env.Now()); err != nil {
		if errors.Is(err, datadir.ErrNotEmpty) || errors.Is(err, datadir.ErrLocked) {
			err = fmt.Errorf("%w; choose another data directory with --data", err)
		}
		return startupError(errors.Join(err, os.Remove(name)))
	}
	tokenFile := filepath.Join(dir, "console.token")
	if err := token.Write(tokenFile); err != nil {
		return command.WithExit(command.ExitFailure, fmt.Errorf("write the console's token: %w", err))
	}
	askForParams(env, name, paramsErr)
	next := commandsAfterInit(name, dir)
	out := initOutput{"failshut.init/1", name, dir, n.Strategy, n.Symbols, next, tokenFile}
	return env.PrintView(out, command.Preformatted(safetext.Lines(fmt.Sprintf(
		"Created %s and the data directory %s. Review the limits in the file, then:\n\n  %s\n  %s\n  %s    # in another terminal\n\n"+
			"The web console's token is in %s. It also gives the second approval that a reset of the\n"+
			"firm-wide kill switch needs: repeat `failshut reset` with --token-file %s.",
		name, dir, next[0], next[1], next[2], tokenFile, safetext.ShellWord(tokenFile)))+"\n"))
}

// setInitStrategy validates or picks the strategy, and lists its default parameters.
func setInitStrategy(env *command.Env, n *scaffold.Node) error {
	names := slices.Sorted(slices.Values(env.Defs.Names()))
	switch {
	case n.Strategy != "":
	case len(names) == 0:
		return command.Usagef("this binary has no strategy; pass one to failshut.Main")
	case slices.Contains(names, "sma"):
		n.Strategy = "sma"
	default:
		n.Strategy = names[0]
	}
	if err := env.CheckStrategy(n.Strategy); err != nil {
		return err
	}
	user := env.Defs.Params(n.Strategy)
	n.Params = config.ParamsLine(user)
	n.Bars = strategy.NeedsOf(user).Bars
	return nil
}

// defsForNewFile returns the strategies that a new file is validated with. If the default parameters of the named
// strategy are invalid, it returns none and the cause, so that the user gets a file to complete.
func defsForNewFile(env *command.Env, name string) (config.Strategies, error) {
	if m, invalid := errors.AsType[config.Mistakes](config.ReadParams("", env.Defs.Params(name))); invalid {
		return nil, fmt.Errorf("strategy %s: %s", name, m[0].Message)
	}
	return env.Defs, nil
}

func askForParams(env *command.Env, file string, paramsErr error) {
	if paramsErr != nil {
		env.Progressf("%s", logging.Warning(fmt.Sprintf("%v; complete its params in %s before you start a node", paramsErr, file)))
	}
}

// checkNewNode returns the errors that `run` would find, without positions in the unwritten file.
func checkNewNode(ctx context.Context, env *command.Env, f *config.File, hasParams bool) error {
	if f.Err() == nil && hasParams {
		daemon.Check(ctx, f, env.Defs, command.DataDir("", f.Name, f))
	}
	if len(f.Mistakes) > 0 {
		return errors.New(f.Mistakes[0].Message)
	}
	_, err := daemon.BuiltinExchange(f)
	return err
}

func commandsAfterInit(name, dir string) []string {
	self, addr := safetext.ShellWord(os.Args[0]), ""
	if socket := filepath.Join(dir, "admin.sock"); socket != filepath.Clean(strings.TrimPrefix(command.DefaultAddr, "unix:")) {
		addr = " --addr " + safetext.ShellWord("unix:"+socket)
	}
	return []string{
		self + " config show " + safetext.ShellWord(name),
		self + " run --config " + safetext.ShellWord(name),
		self + " positions" + addr,
	}
}
