package cli

import (
	"errors"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/control"
	"github.com/failshut/failshut/risk"
)

func (c *cli) limitsCommand() *cobra.Command {
	parent := &cobra.Command{Use: "limits", Short: "The limits of the replicated ledger, and changes of them", Args: cobra.NoArgs, RunE: help}
	parent.AddCommand(c.limitsGetCommand(), c.limitsSetCommand())
	return parent
}

func (c *cli) limitsGetCommand() *cobra.Command {
	var f clientFlags
	var scope string
	cmd := &cobra.Command{
		Use:     "get",
		Short:   "Each limit, who set it, and what is charged to it",
		Example: "  failshut limits get --scope 'A1/cross1/ACME'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			path := "/api/v1/limits"
			if scope != "" {
				if _, err := risk.ParseScope(scope, true); err != nil {
					return usagef("--scope: %v", err)
				}
				path += "?scope=" + url.QueryEscape(scope)
			}
			return c.get(cmd.Context(), f, path, "failshut.limits/1", nil)
		},
	}
	f.on(cmd)
	cmd.Flags().StringVar(&scope, "scope", "", "only those that may hold for orders in this scope")
	return cmd
}

func (c *cli) limitsSetCommand() *cobra.Command {
	var f mutationFlags
	var r control.LimitRequest
	var lasts time.Duration
	cmd := &cobra.Command{
		Use:     "set --scope S --measure M --value V --reason TEXT",
		Short:   "Another value of one limit, from the next order on",
		Example: "  failshut limits set --scope 'A1/*/*' --measure max_gross --value 50000 --reason 'volatile day'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.reason == "" {
				return endWith(ExitPrecondition, errors.New("--reason is missing: a change of a limit is evidence"))
			}
			if _, err := risk.ParseLimit(r.Scope, r.Measure, r.Value); err != nil {
				return usagef("--scope, --measure and --value: %v", err)
			}
			r.Reason, r.By, r.Expect, r.ForMS = f.reason, f.by, f.expect, lasts.Milliseconds()
			return c.post(cmd.Context(), f, "/api/v1/limits", "failshut.limits.set/1", r)
		},
	}
	f.on(cmd)
	cmd.Flags().StringVar(&r.Scope, "scope", "", "account/strategy/instrument of the row; + is each one by itself")
	cmd.Flags().StringVar(&r.Measure, "measure", "", "such as max_gross; `limits get` names them")
	cmd.Flags().StringVar(&r.Value, "value", "", "decimal; 0 admits nothing")
	cmd.Flags().StringVar(&f.expect, "expect", "", "only at this revision")
	spanVar(cmd.Flags(), &lasts, "for", 0, 0, 365*24*time.Hour, "after which what held before holds again; 0 is for good")
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "only say what it would do")
	return cmd
}
