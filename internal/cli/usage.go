package cli

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/failshut/failshut/internal/config"
)

// wrapArgErrors makes cmd report an unknown subcommand or a wrong number of arguments as a usage
// error that shows the correct form.
func wrapArgErrors(cmd *cobra.Command) {
	check := cmd.Args
	if check == nil {
		check = cobra.ArbitraryArgs
		if len(cmd.Commands()) > 0 {
			check = cobra.NoArgs
		}
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if check(cmd, args) == nil {
			return nil
		}
		if names := subcommandNames(cmd); len(names) > 0 && !takesArgs(cmd) {
			return usagef("unknown command %q for %q, want one of %s", args[0], cmd.CommandPath(), strings.Join(names, ", "))
		}
		return usagef("got %s; usage: %s", describeArgs(args), strings.TrimSuffix(cmd.UseLine(), " [flags]"))
	}
}

// subcommandNames returns the names of the visible subcommands of cmd.
func subcommandNames(cmd *cobra.Command) (names []string) {
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	return names
}

// takesArgs reports whether the usage line of cmd has anything after the command name.
func takesArgs(cmd *cobra.Command) bool { return strings.Contains(cmd.Use, " ") }

func describeArgs(args []string) string {
	switch len(args) {
	case 0:
		return "no arguments"
	case 1:
		return fmt.Sprintf("the argument %q", args[0])
	}
	return fmt.Sprintf("%d arguments %q", len(args), args)
}

// flagError rewrites a pflag parsing error to name the flag, its value and the accepted values.
func flagError(err error) error {
	bad, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	why := bad.Unwrap().Error()
	if _, number := errors.AsType[*strconv.NumError](err); number {
		why = "want " + describeFlagType(bad.GetFlag().Value.Type())
	}
	return fmt.Errorf("--%s is %q, %s", bad.GetFlag().Name, bad.GetValue(), why)
}

// describeFlagType describes the values that a built-in pflag type accepts.
func describeFlagType(kind string) string {
	switch {
	case strings.HasPrefix(kind, "uint"):
		return "a non-negative whole number"
	case strings.HasPrefix(kind, "int"):
		return "a whole number"
	case strings.HasPrefix(kind, "float"):
		return "a number"
	case kind == "bool":
		return "true or false"
	}
	return "a " + kind
}

// boundedDuration is a duration flag that rejects values outside an inclusive range.
type boundedDuration struct {
	value       *time.Duration
	least, most time.Duration
}

func durationVar(flags *pflag.FlagSet, value *time.Duration, name string, initial time.Duration, least, most time.Duration, usage string) {
	*value = initial
	flags.Var(&boundedDuration{value, least, most}, name, usage)
}

func (s *boundedDuration) String() string {
	if s.value == nil { // pflag may call String on the zero value
		return "0s"
	}
	return s.value.String()
}

func (s *boundedDuration) Set(text string) error {
	d, err := config.ParseDuration(text)
	if err != nil || d < s.least || d > s.most {
		return fmt.Errorf("want a duration with a unit, from %v to %v", s.least, s.most)
	}
	*s.value = d
	return nil
}

// Type returns the value's placeholder in help text.
func (s *boundedDuration) Type() string { return "duration" }

// helpFiles holds the long help, one file per top-level command, with each command's text under a
// line "# failshut COMMAND". It is also rendered as Markdown in docs/reference/cli.md; run
// "make docs" after changing it.
//
//go:embed help/*.txt
var helpFiles embed.FS

// helpText returns the concatenation of helpFiles.
var helpText = sync.OnceValue(func() string {
	var all strings.Builder
	names, _ := fs.Glob(helpFiles, "help/*.txt") // the pattern is valid
	for _, name := range names {
		text, _ := helpFiles.ReadFile(name) // embedded files can always be read
		all.Write(text)
	}
	return all.String()
})

// longHelp returns the summary of cmd followed by its section of helpText, if there is one.
func longHelp(cmd *cobra.Command) string {
	_, rest, _ := strings.Cut(helpText(), "# "+cmd.CommandPath()+"\n")
	section, _, _ := strings.Cut(rest, "\n# ")
	return strings.TrimSpace(cmd.Short + ".\n\n" + section)
}
