package serve

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/cli/command"
	"github.com/failshut/failshut/internal/cli/operate"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/node/redeploy"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/simserver"
	"github.com/failshut/failshut/risk"
)

type configCheckOutput struct {
	Schema        string              `json:"schema"`
	Files         []configCheckedFile `json:"files"`
	SeedHash      *string             `json:"seed_hash"`
	ControlsHash  *string             `json:"controls_hash"`
	MissingLimits []missingLimit      `json:"missing_limits"`
	Plans         []redeploy.Report   `json:"plans"` // of the nodes that have traded
}

type configCheckedFile struct {
	File     string          `json:"file"`
	Kind     config.Kind     `json:"kind"`
	OK       bool            `json:"ok"`
	Errors   config.Mistakes `json:"errors"`
	Warnings config.Mistakes `json:"warnings"`
}

type missingLimit struct {
	Scope   string `json:"scope"`
	Measure string `json:"measure"`
}

func configCommand(env *command.Env) *cobra.Command {
	var plans planFlags
	check := &cobra.Command{
		Use:     "check FILE...",
		Short:   "Validate config files and show what a start would do with open positions",
		Example: "  failshut config check examples/cluster/venue.example.yaml",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			return configCheck(cmd.Context(), env, files, &plans)
		},
	}
	plans.register(check)
	return command.Parent("config", "Work with config files", check, configShowCommand(env))
}

func configCheck(ctx context.Context, env *command.Env, names []string, plans *planFlags) error {
	a := configCheckOutput{
		Schema: "failshut.config.check/1", Files: []configCheckedFile{},
		MissingLimits: []missingLimit{}, Plans: []redeploy.Report{},
	}
	bad := 0
	for _, name := range names {
		members, err := env.ReadLocalMembers(name)
		if err != nil {
			return err
		}
		var f *config.File
		for _, f = range plans.selected(members) {
			checkConfig(ctx, env, f)
			if len(f.Mistakes) == 0 && f.Kind == config.KindNode {
				if report, traded := plans.plan(ctx, env, f); traded {
					a.Plans = append(a.Plans, report)
				}
			}
			if len(f.Mistakes) > 0 {
				break
			}
		}
		checked := configCheckedFile{
			File: name, Kind: f.Kind, OK: len(f.Mistakes) == 0,
			Errors: orEmpty(f.Mistakes), Warnings: orEmpty(f.Warnings),
		}
		if !checked.OK {
			bad++
			env.Progressf("%s", f.Mistakes.Text(name))
		}
		env.PrintWarnings(f)
		a.Files = append(a.Files, checked)
		a.addRisk(f)
	}
	if err := env.PrintView(a, a.view()); err != nil {
		return err
	}
	for _, report := range a.Plans {
		operate.WarnOfPlan(env, report)
	}
	if bad > 0 {
		return command.ExitAfterOutput(command.ExitConfig, fmt.Sprintf("%d of %d files have errors", bad, len(names)))
	}
	if plans.strict && slices.ContainsFunc(a.Plans, func(r redeploy.Report) bool { return !r.Safe() }) {
		return command.ExitAfterOutput(command.ExitPrecondition, "the plan has warnings, and --strict is set")
	}
	return nil
}

// checkConfig adds to f the errors that only starting its node or exchange would show.
func checkConfig(ctx context.Context, env *command.Env, f *config.File) {
	switch {
	case len(f.Mistakes) > 0:
	case f.Kind == config.KindNode:
		f.WarnOfCalendars(env.Now())
		daemon.Check(ctx, f, env.Defs, command.DataDir("", f.Name, f))
		daemon.CheckWorkers(f, true) // the file may be for another program
		if len(f.Mistakes) == 0 {    // only a warning: backtests and --venue do not need that exchange
			_, err := daemon.BuiltinExchange(f)
			f.Warn("venues[0].kind", err)
			daemon.WarnOfUnusedAddresses(f.Node, f.Warn)
			daemon.CheckStated(f, env.Defs)
		}
	case f.Kind == config.KindVenue:
		f.Reject("", simserver.CheckVenue(f.Exchange, filepath.Dir(f.Name)))
	}
}

// view returns the table output, which only counts errors and warnings. Their text goes to stderr.
func (a configCheckOutput) view() any {
	type row struct {
		File     string      `json:"file"`
		Kind     config.Kind `json:"kind"`
		OK       bool        `json:"ok"`
		Errors   int         `json:"errors"`
		Warnings int         `json:"warnings"`
	}
	rows := []row{}
	for _, f := range a.Files {
		rows = append(rows, row{f.File, f.Kind, f.OK, len(f.Errors), len(f.Warnings)})
	}
	type planRow struct {
		Node string `json:"node"`
		redeploy.Row
	}
	type cancelRow struct {
		Node string `json:"node"`
		redeploy.Cancel
	}
	type changeRow struct {
		Node string `json:"node"`
		redeploy.KeyChange
	}
	var changes []changeRow
	var plan []planRow
	var cancels []cancelRow
	for _, report := range a.Plans {
		for _, r := range report.Strategies {
			plan = append(plan, planRow{report.Node, r})
		}
		for _, c := range report.Changes {
			changes = append(changes, changeRow{report.Node, c})
		}
		for _, c := range report.Cancels {
			cancels = append(cancels, cancelRow{report.Node, c})
		}
	}
	return struct {
		configCheckOutput
		Files   []row       `json:"files"`
		Changes []changeRow `json:"changes,omitzero"`
		Plans   []planRow   `json:"plans,omitzero"`
		Cancels []cancelRow `json:"cancels,omitzero"`
	}{a, rows, changes, plan, cancels}
}

// addRisk adds the file's missing limits, and the hashes used to compare risk settings across
// nodes.
func (a *configCheckOutput) addRisk(f *config.File) {
	if f.Node == nil {
		return
	}
	for _, m := range f.Missing {
		a.MissingLimits = append(a.MissingLimits, missingLimit{m.Scope.String(), m.Measure.String()})
	}
	if len(f.Mistakes) > 0 {
		return
	}
	if limits, err := f.Node.Seed(); err == nil {
		hash := risk.LimitsHash(limits)
		a.SeedHash = &hash
	}
	if b, err := json.Marshal(f.Node.Risk.Controls); err == nil && f.Kind == config.KindNode {
		sum := sha256.Sum256(b)
		hash := hex.EncodeToString(sum[:])
		a.ControlsHash = &hash
	}
}

func orEmpty(m config.Mistakes) config.Mistakes {
	if m == nil {
		return config.Mistakes{}
	}
	return m
}

type configShowOutput struct {
	Schema   string           `json:"schema"`
	File     string           `json:"file"`
	Kind     config.Kind      `json:"kind"`
	Settings []config.Setting `json:"settings"`
}

func configShowCommand(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "show FILE",
		Short:   "Show every setting of a config file, including defaults and derived limits",
		Example: "  failshut config show node.yaml",
		Args:    cobra.ExactArgs(1),
		RunE:    func(_ *cobra.Command, args []string) error { return configShow(env, args[0]) },
	}
}

func configShow(env *command.Env, name string) error {
	f, err := env.ReadConfig(name)
	if err != nil {
		return err
	}
	if len(f.Mistakes) > 0 {
		return command.WithExit(command.ExitConfig, errors.New(f.Mistakes.Text(name)))
	}
	env.PrintWarnings(f)
	settings, yaml := f.Effective(env.Defs)
	return env.PrintView(configShowOutput{"failshut.config.show/1", name, f.Kind, settings}, command.Preformatted(yaml))
}
