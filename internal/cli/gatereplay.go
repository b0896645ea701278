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
		Short:   "Judge again what the gates of a node have refused, and name the first difference; or print the refusals",
		Example: "  failshut gate replay ./data/n1/decisions\n  failshut gate replay --code COLLAR ./data/n1/decisions",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			if cmd.Flags().Changed("code") && code == "" {
				return usagef("--code is empty, want that of a refusal, such as COLLAR")
			}
			return c.gateReplay(files, list || code != "", risk.Code(code))
		},
	}
	cmd.Flags().BoolVar(&list, "list", false, "print each refusal with all that it rests on, and each change of a mode: one JSON object a line, and no summary")
	cmd.Flags().StringVar(&code, "code", "", "print the refusals of this code alone, such as COLLAR")
	return cmd
}

// gateReplayAnswer is what came of all logs that were named.
type gateReplayAnswer struct {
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
	Input  string `json:"input"` // same, or altered
}

func (c *cli) gateReplay(files []string, list bool, code risk.Code) error {
	a := gateReplayAnswer{Schema: "failshut.gate.replay/1"}
	journals, err := decisionJournals(files)
	if err != nil {
		return endWith(ExitFailure, err)
	}
	var broken error // of the printing
	lines := json.NewEncoder(c.stdout)
	lines.SetEscapeHTML(false)
	see := func(no *risklog.Refusal, mode *risklog.Mode) {
		switch {
		case !list, broken != nil:
		case no != nil && (code == "" || no.Code == code):
			broken = lines.Encode(no)
		case mode != nil && code == "":
			broken = lines.Encode(mode)
		}
	}
	for _, j := range journals {
		r, err := risklog.Judge(journal.Read(j, j.dir, 0), see)
		if r.Records == 0 {
			err = cmp.Or(err, r.Damage, errors.New("found no record, want the decision log of a node"))
		}
		if err := cmp.Or(err, broken); err != nil {
			return endWith(ExitFailure, fmt.Errorf("%s: %w", j.dir, err))
		}
		a.add(r)
	}
	if !list {
		if err := answer(c.stdout, c.output, a); err != nil {
			return err
		}
	}
	switch {
	case a.First != nil:
		return answered(ExitVerification, fmt.Sprintf("record %d is judged otherwise: %s, and was %s", a.First.Record, a.First.Got, a.First.Want))
	case a.Dropped > 0:
		return answered(ExitPartial, fmt.Sprintf("%d records are missing", a.Dropped))
	case a.Damage != nil:
		return answered(ExitPartial, *a.Damage)
	}
	return nil
}

func (a *gateReplayAnswer) add(r risklog.Replay) {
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
