package backtesting

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/strategy"
)

const defaultStrategy = "sma"

// choice names what a backtest runs.
type choice struct {
	name   string
	params string // as YAML on one line
	group  bool   // name lists the members of job.group, and params are those of the group
}

// chooseStrategy resolves --strategy, --params and --config.
func (j *job) chooseStrategy() (err error) {
	s := &j.settings
	base := config.Raw{}
	if file := s.Config; file != nil {
		all := file.Node.Strategies
		chosen := selectStrategies(all, s.Strategy)
		switch {
		case len(all) == 0:
			return usagef("--config %s has no strategies to backtest", file.Name)
		case len(all) > 1:
			if j.group, err = j.newGroup(all); err != nil {
				return err
			}
			if chosen = j.group.members; len(chosen) > 1 || j.qualifies() {
				return j.chooseGroup()
			}
		}
		s.Config = withStrategies(file, chosen)
		s.Strategy, base = chosen[0].Use, chosen[0].Params
	}
	if names := s.Defs.Names(); s.Strategy == "" && len(names) == 1 {
		s.Strategy = names[0]
	} else if s.Strategy == "" && slices.Contains(names, defaultStrategy) {
		s.Strategy = defaultStrategy
	}
	if err := CheckStrategy(s.Defs, s.Strategy); err != nil {
		return err
	}
	overrides := config.RawParams(s.Params)
	j.strategy = choice{name: s.Strategy, params: config.MergeParams(s.Defs.Params(s.Strategy), base, overrides)}
	switch {
	case strings.TrimSpace(s.Params) != "" && !overrides.Set():
		return CheckParams(s.Defs, s.Strategy, s.Params) // a syntax error
	case j.grid != nil:
		j.planned, err = j.planSweep()
		return err
	}
	return CheckParams(s.Defs, s.Strategy, j.strategy.params)
}

// CheckStrategy returns a UsageError unless defs contains the named strategy.
func CheckStrategy(defs strategy.Defs, name string) error {
	switch names := defs.Names(); {
	case name == "":
		return usagef("--strategy is required; this binary has %s", strings.Join(names, ", "))
	case !slices.Contains(names, name):
		return usagef("--strategy is %q, want one of %s", name, strings.Join(names, ", "))
	}
	return nil
}

// CheckParams returns a UsageError unless params are valid for the named strategy, which must exist.
func CheckParams(defs strategy.Defs, name, params string) error {
	if err := config.ReadParams(params, defs.Params(name)); err != nil {
		if wrong, ok := errors.AsType[config.Mistakes](err); ok {
			return usagef("%s", wrong.Text("--params"))
		}
		return usagef("--params: %v", err)
	}
	return nil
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

// merge combines layers with the parameters of the choice. It also returns the result if that is
// invalid.
func (j *job) merge(layers ...config.Raw) (params string, invalid error) {
	layers = append([]config.Raw{config.RawParams(j.strategy.params)}, layers...)
	if j.strategy.group {
		return j.group.merge(layers...)
	}
	defs, name := j.settings.Defs, j.strategy.name
	params = config.MergeParams(defs.Params(name), layers...)
	return params, config.ReadParams(params, defs.Params(name))
}

// withStrategies returns a copy of file that runs the given strategies.
func withStrategies(file *config.File, strategies []config.Strategy) *config.File {
	copied, node := *file, *file.Node
	node.Strategies, copied.Node = strategies, &node
	return &copied
}

// settingsFor returns the settings of a run with the given parameters.
func (j *job) settingsFor(params string) backtest.Settings {
	s := j.settings
	switch {
	case s.Config == nil:
		s.Params = params
	case j.strategy.group:
		s.Config = withStrategies(s.Config, j.group.with(params))
	case params != "":
		only := s.Config.Node.Strategies[0]
		only.Params = config.RawParams(params)
		s.Config = withStrategies(s.Config, []config.Strategy{only})
	}
	return s
}

// describe returns the strategy's name, followed by params unless they are empty.
func (s choice) describe(params string) string {
	if cmp.Or(params, "{}") == "{}" {
		return s.name
	}
	return s.name + " " + params
}
