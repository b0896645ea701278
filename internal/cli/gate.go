package cli

import (
	"encoding/json"
	"errors"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/risk"
)

func (c *cli) gateCommand() *cobra.Command {
	var f clientFlags
	var scope string
	cmd := &cobra.Command{
		Use:     "gate [--scope S]",
		Short:   "Whether orders may leave, and why not (exit 0 open, 6 otherwise)",
		Example: "  failshut gate --addr unix:./data/n1/admin.sock\n  failshut gate --scope 'A1/*/*'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			path := "/gatez"
			if cmd.Flags().Changed("scope") {
				path += "?scope=" + url.QueryEscape(scope)
			}
			return c.get(cmd.Context(), f, path, "failshut.gate/1", gateIsOpen)
		},
	}
	f.on(cmd)
	cmd.Flags().StringVar(&scope, "scope", "", "account/strategy/instrument; the whole node without it")
	cmd.AddCommand(c.gateReplayCommand())
	return cmd
}

// gateIsOpen wants the body to say what the status says. A mode that is not known here is shut (P2).
func gateIsOpen(body []byte) error {
	var gate struct {
		Open bool   `json:"open"`
		Mode string `json:"mode"`
	}
	if err := json.Unmarshal(body, &gate); err != nil || !gate.Open || gate.Mode != risk.Open.String() {
		return answered(ExitPrecondition, "the gate is not open")
	}
	return nil
}

func (c *cli) tripCommand() *cobra.Command {
	var f mutationFlags
	var scope, mode string
	var wait time.Duration
	cmd := &cobra.Command{
		Use:     "trip --scope S --reason TEXT",
		Short:   "Shut a scope at once and latch it; needs no leader and no journal",
		Example: "  failshut trip --scope 'A1/*/*' --reason 'fat finger'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.reason == "" {
				return usagef("--reason is missing, want why, for the record")
			}
			if m, err := risk.ParseMode(mode); err != nil || m == risk.Open {
				return usagef("--mode is %q, want CLOSED, CANCEL_ONLY or REDUCE_ONLY", mode)
			}
			if _, err := risk.ParseScope(scope, false); err != nil {
				return usagef("--scope: %v", err)
			}
			c.timeout += wait // which only lengthens the answer
			return c.post(cmd.Context(), f, "/api/v1/trips", "failshut.trip/1", control.TripRequest{
				Scope: scope, Mode: mode, Reason: f.reason, By: f.by, WaitMS: wait.Milliseconds(),
			})
		},
	}
	f.on(cmd)
	cmd.Flags().StringVar(&scope, "scope", "*/*/*", "account/strategy/instrument")
	cmd.Flags().StringVar(&mode, "mode", "CLOSED", "CLOSED, CANCEL_ONLY or REDUCE_ONLY")
	spanVar(cmd.Flags(), &wait, "wait", 5*time.Second, 0, control.LongestWait, "how long to wait for confirmation; the latch waits for nothing")
	return cmd
}

func (c *cli) resetCommand() *cobra.Command {
	var f mutationFlags
	var scope string
	var trips []string
	cmd := &cobra.Command{
		Use:     "reset --scope S --reason TEXT",
		Short:   "Clear latches of a scope; opens nothing by itself",
		Example: "  failshut reset --scope 'A1/*/*' --reason 'checked with the desk'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.reason == "" {
				return endWith(ExitPrecondition, errors.New("--reason is missing: a reset is evidence"))
			}
			if scope == "" {
				return usagef("--scope is missing, want account/strategy/instrument, such as A1/*/*")
			}
			if _, err := risk.ParseScope(scope, false); err != nil {
				return usagef("--scope: %v", err)
			}
			return c.post(cmd.Context(), f, "/api/v1/resets", "failshut.reset/1", control.ResetRequest{
				Scope: scope, Trips: trips, Reason: f.reason, By: f.by, Expect: f.expect,
			})
		},
	}
	f.on(cmd)
	cmd.Flags().StringVar(&scope, "scope", "", "account/strategy/instrument")
	cmd.Flags().StringVar(&f.expect, "expect", "", "only at this revision")
	cmd.Flags().StringArrayVar(&trips, "trip", nil, "the latch to clear (repeatable); all of the scope without it")
	return cmd
}
