package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/risklog"
	"github.com/failshut/failshut/risk"
)

func (c *cli) gateReplayCommand() *cobra.Command {
	var list bool
	var code string
	cmd := &cobra.Command{
		Use:     "replay FILE...",
		Short:   "Recheck or list the orders that a node's pre-trade risk checks rejected",
		Example: "  failshut gate replay ./data/n1/decisions\n  failshut gate replay --code COLLAR ./data/n1/decisions",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			if cmd.Flags().Changed("code") && code == "" {
				return usagef("--code is empty, want a rejection code such as COLLAR")
			}
			return c.gateReplay(files, list || code != "", risk.Code(code))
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

func (c *cli) gateReplay(files []string, list bool, code risk.Code) error {
	a := gateReplayOutput{Schema: "failshut.gate.replay/1"}
	journals, err := decisionJournals(files)
	if err != nil {
		return withExit(ExitFailure, err)
	}
	var writeErr error // first error from writing to stdout
	lines := json.NewEncoder(c.stdout)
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
			return withExit(ExitFailure, fmt.Errorf("%s: %w", j.dir, err))
		}
		a.add(r)
	}
	if !list {
		if err := printResult(c.stdout, c.output, a); err != nil {
			return err
		}
	}
	switch {
	case a.First != nil:
		return exitAfterOutput(ExitVerification, fmt.Sprintf("record %d differs: the replay gives %s, but the log has %s", a.First.Record, a.First.Got, a.First.Want))
	case a.Dropped > 0:
		return exitAfterOutput(ExitPartial, fmt.Sprintf("%d records are missing from the log", a.Dropped))
	case a.Damage != nil:
		return exitAfterOutput(ExitPartial, *a.Damage)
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
