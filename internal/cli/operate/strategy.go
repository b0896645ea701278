package operate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/cli/replaying"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/internal/util/outside"
)

func strategyCommand(env *command.Env) *cobra.Command {
	var f clientFlags
	var local bool
	list := &cobra.Command{
		Use:     "list",
		Short:   "List the strategies with their node, state and parameters",
		Example: "  failshut strategy list --addr unix:./data/n1/admin.sock",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return getFirst(cmd.Context(), env, f, firmPaths("/api/v1/strategies", url.Values{}, local), response{schema: control.StrategiesSchema})
		},
	}
	f.register(list)
	list.Flags().BoolVar(&local, "local", false, "list only the strategies that the node at --addr runs or is a standby for")
	return command.Parent("strategy", "List, stop, start, reconfigure and reload strategies",
		list, strategyStopCommand(env), strategyStartCommand(env), strategySetCommand(env), strategyReloadCommand(env),
		strategySendCommand(env), strategyReplayCommand(env))
}

func strategyPath(name, action string) string {
	return "strategies/" + url.PathEscape(name) + "/" + action
}

func strategyStopCommand(env *command.Env) *cobra.Command {
	var f operationFlags
	cmd := &cobra.Command{
		Use:     "stop NAME --reason TEXT",
		Short:   "Stop a strategy on all nodes and cancel its orders",
		Example: "  failshut strategy stop cross1 --reason 'bad signal'",
		Args:    oneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			return postOperation(env, cmd, f, strategyPath(args[0], "stop"), control.StrategySchema, control.StopRequest{Operation: f.operation(), WaitMS: f.wait.Milliseconds()})
		},
	}
	f.registerWait(cmd, 5*time.Second, "how long to wait for all nodes to confirm")
	return cmd
}

func strategyStartCommand(env *command.Env) *cobra.Command {
	var f operationFlags
	cmd := &cobra.Command{
		Use:     "start NAME --reason TEXT",
		Short:   "Start a strategy that is stopped, or that the node has given up on",
		Example: "  failshut strategy start cross1 --reason 'signal repaired'",
		Args:    oneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			return postOperation(env, cmd, f, strategyPath(args[0], "start"), control.StrategySchema, f.operation())
		},
	}
	f.register(cmd)
	return cmd
}

func strategySetCommand(env *command.Env) *cobra.Command {
	var f operationFlags
	r := control.ParamsRequest{KeepState: new(true)} // always sent, because earlier releases default to false
	cmd := &cobra.Command{
		Use:     "set NAME --params YAML --reason TEXT",
		Short:   "Change a strategy's parameters on all nodes and restart it",
		Example: "  failshut strategy set cross1 --params '{fast: 8, qty: 2}' --reason 'less noise'\n  failshut strategy set cross1 --clear --reason 'trial over'",
		Args:    oneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			if r.Clear == (r.Params != "") {
				return command.Usagef("give either --params or --clear")
			}
			r.Operation = f.operation()
			return postOperation(env, cmd, f, strategyPath(args[0], "params"), control.StrategySchema, r)
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&r.Params, "params", "", "parameters to change, as a YAML mapping; the others keep their values")
	cmd.Flags().BoolVar(&r.Clear, "clear", false, "return to the parameters in the config file")
	cmd.Flags().BoolVar(r.KeepState, "keep-state", true, "continue from the saved state; --keep-state=false discards it")
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "show the effect without applying the change")
	return cmd
}

// outcomeWait is how long after --timeout `strategy send` waits to learn whether the node has
// withdrawn the message.
const outcomeWait = time.Second

func strategySendCommand(env *command.Env) *cobra.Command {
	var f operationFlags
	var file string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "send NAME TOPIC [DATA]",
		Short: "Send a message to a strategy and show its reply",
		Example: "  failshut strategy send news1 score 0.8\n" +
			"  failshut strategy send news1 mood --json",
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			if asJSON {
				env.Output = "json"
			}
			if err := oneName(cmd, args[:1]); err != nil {
				return err
			}
			text, err := messageText(cmd.InOrStdin(), args[2:], file)
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("timeout") && !cmd.Flags().Changed("wait") {
				f.wait = min(env.Timeout, control.LongestWait)
				env.Timeout = outcomeWait
			}
			f.once, env.Timeout = true, env.Timeout+f.wait
			r := control.MessageRequest{Operation: f.operation(), Topic: args[1], Text: text, WaitMS: f.wait.Milliseconds()}
			status, body, err := send(cmd.Context(), env, f.mutationFlags, "/api/v1/"+strategyPath(args[0], "messages"), r)
			if err != nil {
				return err
			}
			return showMessage(env, status, body)
		},
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if e, ok := errors.AsType[*pflag.NotExistError](err); ok && strings.IndexAny(e.GetSpecifiedShortnames(), ".0123456789") == 0 {
			return command.Usagef("put -- before DATA that starts with a minus sign, and any flags before that: strategy send NAME TOPIC -- -%s",
				e.GetSpecifiedShortnames())
		}
		return command.FlagError(cmd, err)
	})
	f.registerWait(cmd, 5*time.Second, "how long to wait for the strategy")
	cmd.Flags().Lookup("reason").Usage = "reason for the message, for the audit log"
	cmd.Flags().StringVar(&file, "file", "", "read DATA from this file; - is standard input")
	cmd.Flags().BoolVar(&asJSON, "json", false, "same as --output json")
	return cmd
}

// messageText returns the optional DATA argument, or the content of file without its last newline.
func messageText(stdin io.Reader, data []string, file string) (text string, err error) {
	switch text = strings.Join(data, ""); {
	case len(data) > 0 && file != "":
		return "", command.Usagef("give either DATA or --file")
	case text == "-" || file == "-":
		text, err = readMessage(stdin)
	case file != "":
		var f *os.File
		if f, err = os.Open(file); err == nil {
			defer func() { _ = f.Close() }() // read only
			text, err = readMessage(f)
		}
	}
	switch {
	case err != nil:
		return "", fmt.Errorf("read the message: %w", err)
	case len(text) > outside.MaxPayload:
		return "", command.Usagef("the message is too large, want at most %d bytes", outside.MaxPayload)
	case !utf8.ValidString(text):
		return "", command.Usagef("the message is not UTF-8 text")
	}
	return text, nil
}

func readMessage(r io.Reader) (string, error) {
	const limit = 4 * outside.MaxPayload // still too large after decoding UTF-16
	b, err := io.ReadAll(io.LimitReader(r, limit))
	return strings.TrimSuffix(strings.TrimSuffix(config.Text(b), "\n"), "\r"), err
}

// showMessage prints the outcome of a message, and returns its exit status.
func showMessage(env *command.Env, status int, body []byte) error {
	if status == http.StatusNotFound && bytes.Contains(body, []byte("no such endpoint")) {
		return apiError(command.ExitPrecondition, "NODE_TOO_OLD", "the message was not sent: the node runs an older release, which cannot deliver messages")
	}
	var a api.Message
	_ = json.Unmarshal(body, &a) // show reports an invalid response
	err := show(env, status, body, response{schema: control.MessageSchema, view: func([]byte) (any, bool) {
		if string(a.Reply) != "null" {
			return command.Preformatted(string(a.Reply) + "\n"), true
		}
		return command.Preformatted(fmt.Sprintf("%s (strategy %s on node %s)\n", a.Outcome, a.Name, a.Node)), true
	}})
	switch {
	case status != http.StatusMultiStatus || a.Error == nil:
		return err
	case a.Outcome == outside.Code(outside.ErrTimeout):
		return command.ExitAfterOutput(command.ExitPartial, *a.Error)
	}
	return command.ExitAfterOutput(command.ExitFailure, *a.Error)
}

type strategyReplayFlags struct {
	replaying.Options
	data, runs []string
	list       bool
}

// maxEventsBefore bounds --before.
const maxEventsBefore = 100_000

func strategyReplayCommand(env *command.Env) *cobra.Command {
	var f strategyReplayFlags
	cmd := &cobra.Command{
		Use:   "replay [NAME]",
		Short: "Run a recorded strategy again and compare its decisions",
		Example: "  failshut strategy replay --list\n" +
			"  failshut strategy replay sma\n" +
			"  failshut strategy replay sma --run last --params '{fast: 5}'\n" +
			"  failshut strategy replay sma-A1 --data n1/data --data n2/data",
		Args: func(cmd *cobra.Command, args []string) error {
			if f.list && len(args) == 0 {
				return nil
			}
			return oneName(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, name := range []string{"params", "before", "replays", "panic"} {
				if f.list && cmd.Flags().Changed(name) {
					return command.Usagef("--%s has no effect with --list", name)
				}
			}
			return strategyReplay(cmd.Context(), env, strings.Join(args, ""), &f)
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&f.data, "data", []string{"./data"}, "data directory of a node, or the parent of several (repeatable)")
	flags.BoolVar(&f.list, "list", false, "list the recorded runs, of all strategies if there is no NAME")
	flags.StringArrayVar(&f.runs, "run", nil, "only the runs whose ID begins with this text, or 'last' for the latest (repeatable)")
	flags.StringVar(&f.Params, "params", "", "parameters that override the recorded ones, as YAML such as '{qty: 2}'")
	flags.IntVar(&f.Before, "before", 10, "number of events to show before the first difference")
	flags.IntVar(&f.Replays, "replays", 0, "replay each run this often to check that it is deterministic; 0 means up to 40 times, within 3s")
	flags.BoolVar(&f.Panic, "panic", false, "do not recover the strategy's panic, so that a debugger stops at it")
	return cmd
}

// runsOutput is the output of --list.
type runsOutput struct {
	Schema string          `json:"schema"`
	Runs   []replaying.Run `json:"runs"`
}

func strategyReplay(ctx context.Context, env *command.Env, name string, f *strategyReplayFlags) error {
	if f.Before < 0 || f.Before > maxEventsBefore {
		return command.Usagef("--before is %d, want 0 to %d", f.Before, maxEventsBefore)
	}
	if f.Replays < 0 || f.Replays > 1 && f.Panic {
		return command.Usagef("--replays is %d, want at least 0, and at most 1 with --panic", f.Replays)
	}
	runs, err := replaying.Find(name, f.data)
	if err != nil {
		return err
	}
	if runs, err = replaying.Select(runs, f.runs); err != nil {
		return command.WithExit(command.ExitUsage, err)
	}
	if f.list {
		return env.Print(runsOutput{"failshut.strategy.runs/1", runs})
	}
	f.Defs, f.Log = env.Defs, env.Log()
	report, err := replaying.Replay(ctx, name, runs, f.Options)
	if errors.Is(err, replaying.ErrParams) && f.Params != "" {
		return command.WithExit(command.ExitUsage, err)
	}
	if err != nil {
		return err
	}
	switch err := env.PrintView(report, command.Preformatted(report.Text())); {
	case err != nil:
		return err
	case report.Verdict == replaying.Different || report.Verdict == replaying.NotDeterministic:
		return command.ExitAfterOutput(command.ExitVerification, report.Failure())
	case !report.Complete:
		return command.ExitAfterOutput(command.ExitPartial, report.Failure())
	}
	return nil
}
