package cli

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/ops/simserver"
	"github.com/failshut/failshut/internal/telemetry/logging"
	"github.com/failshut/failshut/risk"
)

type configCheckOutput struct {
	Schema        string              `json:"schema"`
	Files         []configCheckedFile `json:"files"`
	SeedHash      *string             `json:"seed_hash"`
	ControlsHash  *string             `json:"controls_hash"`
	MissingLimits []missingLimit      `json:"missing_limits"`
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

func (c *cli) configCommand() *cobra.Command {
	parent := &cobra.Command{Use: "config", Short: "Work with config files", Args: cobra.NoArgs, RunE: help}
	parent.AddCommand(&cobra.Command{
		Use:     "check FILE...",
		Short:   "Validate config files and report every error with its line",
		Example: "  failshut config check examples/cluster/venue.example.yaml",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			return c.configCheck(cmd.Context(), files)
		},
	}, c.configShowCommand())
	return parent
}

func (c *cli) configCheck(ctx context.Context, names []string) error {
	a := configCheckOutput{
		Schema: "failshut.config.check/1", Files: []configCheckedFile{},
		MissingLimits: []missingLimit{},
	}
	bad := 0
	for _, name := range names {
		members, err := c.readLocalMembers(name)
		if err != nil {
			return err
		}
		var f *config.File
		for _, f = range members {
			if c.checkConfig(ctx, f); len(f.Mistakes) > 0 {
				break
			}
		}
		checked := configCheckedFile{
			File: name, Kind: f.Kind, OK: len(f.Mistakes) == 0,
			Errors: orEmpty(f.Mistakes), Warnings: orEmpty(f.Warnings),
		}
		if !checked.OK {
			bad++
			c.progressf("%s", f.Mistakes.Text(name))
		}
		c.printWarnings(f)
		a.Files = append(a.Files, checked)
		a.addRisk(f)
	}
	var shown any = a
	if c.output != "json" {
		shown = a.view()
	}
	if err := printResult(c.stdout, c.output, shown); err != nil {
		return err
	}
	if bad > 0 {
		return exitAfterOutput(ExitConfig, fmt.Sprintf("%d of %d files have errors", bad, len(names)))
	}
	return nil
}

// checkConfig adds to f the errors that only starting its node or exchange would show.
func (c *cli) checkConfig(ctx context.Context, f *config.File) {
	switch {
	case len(f.Mistakes) > 0:
	case f.Kind == config.KindNode:
		f.WarnOfCalendars(c.now())
		daemon.Check(ctx, f, c.defs, dataDir("", f.Name, f))
		if len(f.Mistakes) == 0 { // only a warning: backtests and --venue do not need that exchange
			_, err := daemon.BuiltinExchange(f)
			f.Warn("venues[0].kind", err)
			daemon.WarnOfUnusedAddresses(f.Node, f.Warn)
		}
	case f.Kind == config.KindVenue:
		f.Reject("", simserver.CheckVenue(f.Exchange, filepath.Dir(f.Name)))
	}
}

// printWarnings prints the warnings of a config file, one per line.
func (c *cli) printWarnings(f *config.File) {
	for _, w := range f.Warnings {
		w.Message, w.Excerpt = "warning: "+w.Message, ""
		c.progressf("%s", logging.Warning(config.Mistakes{w}.Text(f.Name)))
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
	return struct {
		configCheckOutput
		Files []row `json:"files"`
	}{a, rows}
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

// readConfig reads and parses a config file. It returns only I/O errors; validation errors are
// recorded in the File.
func (c *cli) readConfig(name string) (*config.File, error) {
	return c.readMember(name, c.selectedMember())
}

func (c *cli) readMember(name, member string) (*config.File, error) {
	src, err := readLimited(name, config.MaxBytes)
	if err != nil {
		return nil, withExit(ExitFailure, fmt.Errorf("read config file: %w", err))
	}
	return config.ReadMember(name, src, member, c.defs, c.registry), nil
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

func (c *cli) configShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "show FILE",
		Short:   "Show every setting of a config file, including defaults and derived limits",
		Example: "  failshut config show node.yaml",
		Args:    cobra.ExactArgs(1),
		RunE:    func(_ *cobra.Command, args []string) error { return c.configShow(args[0]) },
	}
}

func (c *cli) configShow(name string) error {
	f, err := c.readConfig(name)
	if err != nil {
		return err
	}
	if len(f.Mistakes) > 0 {
		return withExit(ExitConfig, errors.New(f.Mistakes.Text(name)))
	}
	c.printWarnings(f)
	settings, yaml := f.Effective(c.defs)
	if c.output != "json" {
		return printResult(c.stdout, c.output, preformatted(yaml))
	}
	return printResult(c.stdout, c.output, configShowOutput{"failshut.config.show/1", name, f.Kind, settings})
}
