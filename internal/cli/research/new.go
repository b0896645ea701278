package research

import (
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/cli/scaffold"
)

func newCommand(env *command.Env) *cobra.Command {
	return command.Parent("new", "Generate starter code", newStrategyCommand(env))
}

func newStrategyCommand(env *command.Env) *cobra.Command {
	var replace string
	var protoactor bool
	cmd := &cobra.Command{
		Use:     "strategy NAME",
		Short:   "Create a Go module with a strategy, a main function and tests",
		Example: "  failshut new strategy my\n  failshut new strategy dip --protoactor",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			return newStrategy(env, args[0], replace, protoactor)
		},
	}
	cmd.Flags().StringVar(&replace, "replace", "", "directory of the Failshut checkout to build against")
	cmd.Flags().BoolVar(&protoactor, "protoactor", false, "write the strategy as a protoactor-go actor")
	return cmd
}

// newStrategyOutput lists the created files and the commands to run next.
type newStrategyOutput struct {
	Schema  string   `json:"schema"`
	Dir     string   `json:"dir"`
	Files   []string `json:"files"`
	Replace *string  `json:"replace"`
	Next    []string `json:"next"`
}

func newStrategy(env *command.Env, name, replace string, protoactor bool) error {
	if err := scaffold.CheckName(name); err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	s := scaffold.Strategy{Name: name, GoMod: env.Assets.GoMod, GoSum: env.Assets.GoSum, Protoactor: protoactor}
	var err error
	if s.Source, err = moduleSource(replace); err != nil {
		return err
	}
	files, err := scaffold.Write(name, s)
	if err != nil {
		code := command.ExitFailure
		if errors.Is(err, scaffold.ErrTaken) {
			code = command.ExitPrecondition
		}
		return command.WithExit(code, err)
	}
	a := newStrategyOutput{Schema: "failshut.new.strategy/1", Dir: name, Files: files, Next: []string{"cd " + name}}
	if fetch := s.Fetch(); fetch != "" {
		a.Next = append(a.Next, fetch)
	}
	a.Next = append(a.Next, "go test ./...", "go build")
	if s.Modified || s.Source == (scaffold.Source{}) {
		env.Progressf("warning: no published version matches this binary exactly; to build against a checkout, use --replace")
	}
	if s.Replace != "" {
		a.Replace = &s.Replace
	}
	return env.Print(a)
}

// moduleSource returns the --replace directory if it is set, and otherwise the source of this binary.
func moduleSource(replace string) (scaffold.Source, error) {
	if replace != "" {
		dir, err := filepath.Abs(replace)
		if err == nil && !scaffold.IsCheckout(dir) {
			err = fmt.Errorf("--replace is %q, want the root directory of a checkout of %s", replace, scaffold.Module)
		}
		return scaffold.Source{Replace: dir}, command.WithExit(command.ExitUsage, err)
	}
	_, file, _, _ := runtime.Caller(0)
	info, _ := debug.ReadBuildInfo()
	return scaffold.SourceOf(filepath.Join(filepath.Dir(file), "..", "..", ".."), info), nil
}
