package operate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node/risklog"
	"github.com/failshut/failshut/internal/ops/api"
	"github.com/failshut/failshut/internal/ops/control"
	"github.com/failshut/failshut/risk"
)

func gateCommand(env *command.Env) *cobra.Command {
	var f clientFlags
	var scope string
	cmd := &cobra.Command{
		Use:     "gate [--scope S]",
		Short:   "Show whether a node may send new orders, and if not, why",
		Example: "  failshut gate --addr unix:./data/n1/admin.sock\n  failshut gate --scope 'A1/*/*'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			paths := []string{"/gatez?standby=ok"}
			scoped := cmd.Flags().Changed("scope")
			if !scoped && f.anyMember() {
				scope, scoped = risk.Firm.String(), true
			}
			if query := "?scope=" + url.QueryEscape(scope); scoped {
				paths = []string{"/api/v1/gate" + query, "/gatez" + query} // the second needs no token
			}
			return getFirst(cmd.Context(), env, f, paths, response{schema: "failshut.gate/1", check: requireOpenGate})
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&scope, "scope", "", "show whether this account/strategy/instrument may trade, on whichever node (default: the node at --addr, or the firm if there are several addresses)")
	cmd.AddCommand(gateReplayCommand(env))
	return cmd
}

// requireOpenGate checks that the response body agrees with its HTTP status 200. An unknown mode
// counts as closed.
func requireOpenGate(body []byte) error {
	var gate api.Gate
	err := json.Unmarshal(body, &gate)
	open := gate.Open && gate.Mode == risk.Open || gate.StandsBy()
	if err != nil || !open {
		return command.ExitAfterOutput(command.ExitPrecondition, "the gate is not open: risk controls are restricting or blocking new orders")
	}
	return nil
}

func tripCommand(env *command.Env) *cobra.Command {
	var f mutationFlags
	var scope, mode string
	var wait time.Duration
	var keepStops bool
	cmd := &cobra.Command{
		Use:     "trip --scope S --reason TEXT",
		Short:   "Activate the kill switch for an account, strategy, instrument or the whole firm",
		Example: "  failshut trip --scope 'A1/*/*' --reason 'fat finger'",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.reason == "" {
				return command.Usagef("--reason is required: use of the kill switch is recorded in the audit log")
			}
			if m, err := risk.ParseMode(mode); err != nil || m == risk.Open {
				return command.Usagef("--mode is %q, want CLOSED, CANCEL_ONLY or REDUCE_ONLY", mode)
			}
			if _, err := risk.ParseScope(scope, false); err != nil {
				return command.Usagef("--scope: %v", err)
			}
			env.Timeout += wait // the node can delay its response for this long
			r := control.TripRequest{Scope: scope, Mode: mode, Reason: f.reason, By: f.by, WaitMS: wait.Milliseconds()}
			if cmd.Flags().Changed("keep-stops") {
				r.KeepStops = &keepStops
			}
			return post(cmd.Context(), env, f, "/api/v1/trips", "failshut.trip/1", r)
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&scope, "scope", "*/*/*", "where to stop trading, as account/strategy/instrument; * means all")
	cmd.Flags().StringVar(&mode, "mode", "CLOSED", "trading restriction: CANCEL_ONLY, REDUCE_ONLY or CLOSED (block new orders and cancel open ones)")
	cmd.Flags().BoolVar(&keepStops, "keep-stops", false, "leave protective stops at the venue; --keep-stops=false cancels them (default: the node's orders.keep_stops)")
	command.DurationVar(cmd.Flags(), &wait, "wait", 5*time.Second, 0, control.LongestWait, "how long to wait for the venue to confirm that trading has stopped (at most 1m; does not count towards --timeout)")
	return cmd
}

func resetCommand(env *command.Env) *cobra.Command {
	var f mutationFlags
	var scope string
	var trips []string
	var fenced, release bool
	cmd := &cobra.Command{
		Use:     "reset --scope S --reason TEXT",
		Short:   "Allow trading after a kill switch, or in a new cluster (alias: allow)",
		Aliases: []string{"allow"},
		Example: "  failshut reset --scope 'A1/*/*' --reason 'checked with the desk'",
		Args:    cobra.NoArgs,
		RunE: f.withReason(func(cmd *cobra.Command, _ []string) error {
			if scope == "" {
				return command.Usagef("--scope is missing, want account/strategy/instrument, such as A1/*/*")
			}
			if _, err := risk.ParseScope(scope, false); err != nil {
				return command.Usagef("--scope: %v", err)
			}
			return post(cmd.Context(), env, f, "/api/v1/resets", "failshut.reset/1", control.ResetRequest{
				Scope: scope, Trips: trips, Fenced: fenced, Reason: f.reason, By: f.by, Expect: f.expect,
				ReleaseSuspended: release,
			})
		}),
	}
	f.register(cmd)
	cmd.Flags().StringVar(&scope, "scope", "", "scope of the kill switch, as account/strategy/instrument, exactly as it was tripped (required)")
	cmd.Flags().StringVar(&f.expect, "expect", "", "guard against concurrent changes: fail unless the revision shown by 'failshut gate' is still this number")
	cmd.Flags().BoolVar(&fenced, "fenced", false, "after the restore of a cluster, attest that its old members can no longer send orders")
	cmd.Flags().BoolVar(&release, "release-suspended", false,
		"also release the strategies in the scope that a restore or a takeover has suspended, and list the risk of each")
	cmd.Flags().StringArrayVar(&trips, "trip", nil, "clear only the kill switch with this ID, as shown by 'failshut gate' (repeatable; default: every kill switch with this scope)")
	return cmd
}

func gateReplayCommand(env *command.Env) *cobra.Command {
	var list bool
	var code string
	cmd := &cobra.Command{
		Use:     "rejections FILE...",
		Aliases: []string{"replay"},
		Short:   "List the orders that a node's risk checks rejected, or verify those rejections",
		Example: "  failshut gate rejections ./data/n1/decisions\n  failshut gate rejections --code COLLAR ./data/n1/decisions",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			if cmd.Flags().Changed("code") && code == "" {
				return command.Usagef("--code is empty, want a rejection code such as COLLAR")
			}
			return gateReplay(env, files, list || code != "", risk.Code(code))
		},
	}
	cmd.Flags().BoolVar(&list, "list", false, "print each rejected order and each change in trading restrictions as a JSON line, instead of printing the summary")
	cmd.Flags().StringVar(&code, "code", "", "list only the rejected orders with this rejection code, such as COLLAR (price collar)")
	return cmd
}

// gateReplayOutput sums the results of all replayed logs.
type gateReplayOutput struct {
	Schema  string          `json:"schema"`
	Records uint64          `json:"records"`
	Judged  uint64          `json:"judged"`
	Dropped uint64          `json:"dropped"`
	First   *gateDifference `json:"first_difference"`
	Damage  *string         `json:"damage"`
}

type gateDifference struct {
	Record uint64 `json:"record"`
	Order  string `json:"order"`
	Want   string `json:"want"`
	Got    string `json:"got"`
	Input  string `json:"input"` // "same" or "altered", by the hash of the recorded inputs
}

func gateReplay(env *command.Env, files []string, list bool, code risk.Code) error {
	a := gateReplayOutput{Schema: "failshut.gate.replay/1"}
	journals, err := decisionJournals(files)
	if err != nil {
		return command.WithExit(command.ExitFailure, err)
	}
	var writeErr error // first error from writing to stdout
	lines := json.NewEncoder(env.Stdout)
	lines.SetEscapeHTML(false)
	see := func(no *risklog.Refusal, mode *risklog.Mode) {
		switch {
		case !list, writeErr != nil:
		case no != nil && (code == "" || no.Code == code):
			writeErr = lines.Encode(no)
		case mode != nil && code == "":
			writeErr = lines.Encode(mode)
		}
	}
	for _, j := range journals {
		r, err := risklog.Judge(journal.Read(j, j.dir, 0), see)
		if r.Records == 0 {
			err = cmp.Or(err, r.Damage, errors.New("no records found, want a node's risk decision log"))
		}
		if err := cmp.Or(err, writeErr); err != nil {
			return command.WithExit(command.ExitFailure, fmt.Errorf("%s: %w", j.dir, err))
		}
		a.add(r)
	}
	if !list {
		if err := env.Print(a); err != nil {
			return err
		}
	}
	switch {
	case a.First != nil:
		return command.ExitAfterOutput(command.ExitVerification, fmt.Sprintf("record %d differs: the replay gives %s, but the log has %s", a.First.Record, a.First.Got, a.First.Want))
	case a.Dropped > 0:
		return command.ExitAfterOutput(command.ExitPartial, fmt.Sprintf("%d records are missing from the log", a.Dropped))
	case a.Damage != nil:
		return command.ExitAfterOutput(command.ExitPartial, *a.Damage)
	}
	return nil
}

func (a *gateReplayOutput) add(r risklog.Replay) {
	a.Records, a.Judged, a.Dropped = a.Records+r.Records, a.Judged+r.Judged, a.Dropped+r.Lost
	if d := r.First; d != nil && a.First == nil {
		a.First = &gateDifference{d.Record, string(d.Of.Order), d.Of.Ruling().Error(), cmp.Or(d.Got.Error(), "admitted"), "same"}
		if d.Input {
			a.First.Input = "altered"
		}
	}
	if r.Damage != nil && a.Damage == nil {
		text := r.Damage.Error()
		a.Damage = &text
	}
}
