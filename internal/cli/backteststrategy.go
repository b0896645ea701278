package cli

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
)

const defaultStrategy = "sma"

// backtestStrategy names what a backtest runs. For a config file with several strategies, name
// lists them and params is empty.
type backtestStrategy struct {
	name   string
	params string // as YAML on one line
}

// chooseStrategy resolves --strategy, --params and --config.
func (c *cli) chooseStrategy(job *backtestJob, f *backtestFlags) (err error) {
	name, base := f.strategy, config.Raw{}
	if f.config != "" {
		file, err := c.readNodeConfig(f.config)
		if err != nil {
			return err
		}
		chosen := selectStrategies(file.Node.Strategies, f.strategy)
		job.settings.Config = withStrategies(file, chosen)
		if len(chosen) != 1 {
			return job.runAll(f, file.Node.Strategies)
		}
		name, base = chosen[0].Use, chosen[0].Params
	}
	if names := c.defs.Names(); name == "" && len(names) == 1 {
		name = names[0]
	} else if name == "" && slices.Contains(names, defaultStrategy) {
		name = defaultStrategy
	}
	if err := c.checkStrategy(name); err != nil {
		return err
	}
	job.settings.Strategy = name
	overrides := config.RawParams(f.params)
	job.strategy = backtestStrategy{name, config.MergeParams(c.defs.Params(name), base, overrides)}
	switch {
	case strings.TrimSpace(f.params) != "" && !overrides.Set():
		return c.checkParams(name, f.params) // a syntax error
	case job.grid != nil:
		job.planned, err = c.planSweep(job)
		return err
	}
	return c.checkParams(name, job.strategy.params)
}

// selectStrategies applies --strategy to the strategies of a config file. It selects by instance
// name, or else by strategy name. If neither matches the file's only strategy, the named one takes
// its place, with its account, instruments and limits.
func selectStrategies(all []config.Strategy, name string) []config.Strategy {
	if name == "" {
		return all
	}
	if n := slices.IndexFunc(all, func(s config.Strategy) bool { return s.Name == name }); n >= 0 {
		return all[n : n+1]
	}
	chosen := slices.DeleteFunc(slices.Clone(all), func(s config.Strategy) bool { return s.Use != name })
	if len(chosen) == 0 && len(all) == 1 {
		s := all[0]
		s.Use, s.Params = name, config.Raw{}
		return []config.Strategy{s}
	}
	return chosen
}

// runAll prepares a run of several strategies from a config file, with their own parameters.
func (j *backtestJob) runAll(f *backtestFlags, all []config.Strategy) error {
	names := func(strategies []config.Strategy) string {
		var out []string
		for _, s := range strategies {
			out = append(out, s.Name)
		}
		return strings.Join(out, ", ")
	}
	chosen := j.settings.Config.Node.Strategies
	switch {
	case len(all) == 0:
		return withExit(ExitConfig, errors.New(f.config+" has no strategies to backtest"))
	case len(chosen) == 0:
		return usagef("--strategy is %q, want one of the strategies in %s: %s", f.strategy, f.config, names(all))
	case f.params != "" || j.grid != nil:
		return usagef("--params and --sweep apply to one strategy; set --strategy to one of %s", names(chosen))
	}
	j.strategy.name = names(chosen)
	return nil
}

// withStrategies returns a copy of file that runs the given strategies.
func withStrategies(file *config.File, strategies []config.Strategy) *config.File {
	copied, node := *file, *file.Node
	node.Strategies, copied.Node = strategies, &node
	return &copied
}

// settingsFor returns the settings of a run with the given parameters.
func (j *backtestJob) settingsFor(params string) backtest.Settings {
	s := j.settings
	switch {
	case s.Config == nil:
		s.Params = params
	case params != "":
		only := s.Config.Node.Strategies[0]
		only.Params = config.RawParams(params)
		s.Config = withStrategies(s.Config, []config.Strategy{only})
	}
	return s
}

// describe returns the strategy's name, followed by params unless they are empty.
func (s backtestStrategy) describe(params string) string {
	if cmp.Or(params, "{}") == "{}" {
		return s.name
	}
	return s.name + " " + params
}
