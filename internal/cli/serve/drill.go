package serve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/cli/report"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/drill"
	"github.com/failshut/failshut/internal/ops/drill/result"
)

type drillFlags struct {
	source                      drill.Source
	report, postmortem, targets string
	keep                        bool
}

func drillCommand(env *command.Env) *cobra.Command {
	return command.Parent("drill", "Test your strategies under faults on a simulated exchange", drillRunCommand(env), &cobra.Command{
		Use: "list", Short: "List the built-in drills (fault injection scenarios)", Example: "  failshut drill list", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			all, err := drill.List()
			if err != nil {
				return err
			}
			return env.Print(struct {
				Schema string          `json:"schema"`
				Drills []drill.Summary `json:"drills"`
			}{"failshut.drill.list/1", all})
		},
	}, &cobra.Command{
		Use: "show NAME", Short: "Print a built-in fault injection scenario as YAML", Args: cobra.ExactArgs(1),
		Example: "  failshut drill show venue-outage",
		RunE: func(_ *cobra.Command, args []string) error {
			text, ok := drill.Builtin(args[0])
			if !ok {
				return command.Usagef("%q is not a built-in drill; see `failshut drill list`", args[0])
			}
			_, err := env.Stdout.Write(text)
			return err
		},
	}, &cobra.Command{
		Use: "node", Short: "Run one node of a fault injection scenario", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return drill.ServeNode(cmd.Context(), os.Stdin, env.Stderr, env.Defs)
		},
	})
}

func drillRunCommand(env *command.Env) *cobra.Command {
	var f drillFlags
	cmd := &cobra.Command{
		Use:     "run NAME|FILE",
		Short:   "Run a fault injection scenario and check the outcome",
		Example: "  failshut drill run venue-outage --report outage.html",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.source.Name = args[0]
			return runDrill(cmd.Context(), env, f)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.source.Strategy, "strategy", "", "run only this strategy (default: the strategies that the drill file lists, or all if it lists none)")
	flags.StringVar(&f.source.Params, "params", "", "parameters of --strategy as YAML, such as '{fast: 5, slow: 20}'")
	flags.StringVar(&f.source.ConfigName, "config", "", "take the limits, SLOs and strategies of this node file; its venues, feeds, notifications and credentials are not used")
	flags.StringVar(&f.report, "report", "", "write an HTML report to this file")
	flags.StringVar(&f.postmortem, "postmortem", "", "write a postmortem draft in Markdown to this file")
	flags.StringVar(&f.targets, "targets", "", "write the nodes' addresses to this file for Prometheus file_sd_configs")
	flags.BoolVar(&f.keep, "keep", false, "keep the temporary directory with the nodes' logs and data and the exchange's trade records")
	return cmd
}

func loadDrill(env *command.Env, src drill.Source) (_ *drill.Drill, err error) {
	var builtin bool
	if src.Text, builtin = drill.Builtin(src.Name); !builtin {
		src.Text, err = command.ReadLimited(src.Name, config.MaxBytes)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, command.Usagef("%q is neither a file nor a built-in drill; see `failshut drill list`", src.Name)
	case err != nil:
		return nil, fmt.Errorf("read drill file: %w", err)
	}
	if src.ConfigName != "" {
		if src.Config, err = command.ReadLimited(src.ConfigName, config.MaxBytes); err != nil {
			return nil, command.WithExit(command.ExitFailure, fmt.Errorf("read config file: %w", err))
		}
	}
	src.Workers = env.OwnsProcess
	d, err := drill.Load(src, env.Defs)
	if errors.Is(err, drill.ErrOverride) {
		return nil, command.WithExit(command.ExitUsage, err)
	}
	return d, command.WithExit(command.ExitConfig, err)
}

// checkOutputs rejects output paths that would fail only after the drill, or overwrite its other files.
func (f drillFlags) checkOutputs() error {
	input, _ := os.Stat(f.source.Name) // nil for a built-in drill
	node, _ := os.Stat(f.source.ConfigName)
	used := map[string]bool{}
	for _, name := range []string{f.report, f.postmortem, f.targets} {
		if name == "" {
			continue
		}
		dir, errDir := os.Stat(filepath.Dir(name))
		switch existing, err := os.Stat(name); {
		case errDir != nil || !dir.IsDir():
			return command.Usagef("cannot write %s: %s is not a directory", name, filepath.Dir(name))
		case err == nil && !existing.Mode().IsRegular():
			return command.Usagef("cannot write %s: it is not a regular file", name)
		case used[filepath.Clean(name)] || os.SameFile(existing, input) || os.SameFile(existing, node):
			return command.Usagef("cannot write %s: it is also the drill file, the node file or another output", name)
		}
		used[filepath.Clean(name)] = true
	}
	return nil
}

// drillNodeCommand returns the command line that runs a drill's node in this binary.
func drillNodeCommand() ([]string, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the path of the running executable: %w", err)
	}
	return []string{program, "drill", "node"}, nil
}

func runDrill(ctx context.Context, env *command.Env, f drillFlags) error {
	d, err := loadDrill(env, f.source)
	if err != nil {
		return err
	}
	if err := f.checkOutputs(); err != nil {
		return err
	}
	argv, err := drillNodeCommand()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "failshut-drill-")
	if err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	if f.keep {
		env.Progressf("data: %s", dir)
	} else {
		defer func() { _ = os.RemoveAll(dir) }()
	}
	r, err := d.Run(ctx, drill.Options{Command: argv, Dir: dir, Targets: f.targets, Progress: env.Progressf})
	if err != nil {
		return err
	}
	printed := printDrill(env, r)
	if err := errors.Join(saveDrill(f.report, report.Drill, r), saveDrill(f.postmortem, report.Postmortem, r)); err != nil {
		return command.ExitAfterOutput(command.ExitFailure, err.Error())
	}
	if !r.Passed {
		return command.ExitAfterOutput(command.ExitVerification, fmt.Sprintf("drill %q failed", r.Name))
	}
	return printed
}

func printDrill(env *command.Env, r *result.Result) error {
	if env.Output != "json" {
		return drill.Print(env.Stdout, r)
	}
	return env.Print(struct {
		Schema string `json:"schema"`
		*result.Result
	}{"failshut.drill/1", r})
}

func saveDrill(name string, render func(io.Writer, *result.Result) error, r *result.Result) error {
	if name == "" {
		return nil
	}
	var page bytes.Buffer
	if err := render(&page, r); err != nil {
		return err
	}
	return os.WriteFile(name, page.Bytes(), 0o666)
}
