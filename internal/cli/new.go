package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/scaffold"
)

func (c *cli) newCommand() *cobra.Command {
	parent := &cobra.Command{Use: "new", Short: "Generate starter code", Args: cobra.NoArgs, RunE: help}
	parent.AddCommand(c.newStrategyCommand())
	return parent
}

func (c *cli) newStrategyCommand() *cobra.Command {
	var replace string
	cmd := &cobra.Command{
		Use:     "strategy NAME",
		Short:   "Create a Go module with a strategy, a main function and tests",
		Example: "  failshut new strategy my",
		Args:    cobra.ExactArgs(1),
		RunE:    func(_ *cobra.Command, args []string) error { return c.newStrategy(args[0], replace) },
	}
	cmd.Flags().StringVar(&replace, "replace", "", "directory of the Failshut checkout to build against")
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

func (c *cli) newStrategy(name, replace string) error {
	if err := scaffold.CheckName(name); err != nil {
		return withExit(ExitUsage, err)
	}
	s := scaffold.Strategy{Name: name, GoMod: c.assets.GoMod, GoSum: c.assets.GoSum}
	var err error
	if s.Replace, s.Version, err = moduleSource(replace); err != nil {
		return err
	}
	files, err := scaffold.Write(name, s)
	if err != nil {
		code := ExitFailure
		if errors.Is(err, scaffold.ErrTaken) {
			code = ExitPrecondition
		}
		return withExit(code, err)
	}
	a := newStrategyOutput{Schema: "failshut.new.strategy/1", Dir: name, Files: files, Next: []string{"cd " + name, "go test ./..."}}
	if s.Replace != "" {
		a.Replace = &s.Replace
	}
	return printResult(c.stdout, c.output, a)
}

// moduleSource returns where a new module gets Failshut from. It prefers the --replace directory,
// then the checkout that this binary was built in, then the binary's published version.
func moduleSource(replace string) (dir, version string, err error) {
	if replace != "" {
		dir, err = filepath.Abs(replace)
		if err == nil && !isCheckout(dir) {
			err = fmt.Errorf("--replace is %q, want the root directory of a checkout of %s", replace, scaffold.Module)
		}
		return dir, "", withExit(ExitUsage, err)
	}
	_, file, _, ok := runtime.Caller(0)
	if root := filepath.Join(filepath.Dir(file), "..", ".."); ok && isCheckout(root) {
		return root, "", nil
	}
	if v := builtVersion(); v != "" {
		return "", v, nil
	}
	return "", "", usagef("cannot find the source of this binary: set --replace to a checkout of %s", scaffold.Module)
}

// isCheckout reports whether dir is the root of the Failshut module.
func isCheckout(dir string) bool {
	mod, err := os.ReadFile(filepath.Join(dir, "go.mod")) //nolint:gosec // the user chooses the directory
	return err == nil && strings.HasPrefix(string(mod), "module "+scaffold.Module+"\n")
}

// builtVersion returns the published Failshut version in this binary, or "" if there is none.
func builtVersion() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) {
		if m.Path == scaffold.Module && m.Replace == nil && strings.HasPrefix(m.Version, "v") && !strings.Contains(m.Version, "+dirty") {
			return m.Version
		}
	}
	return ""
}
