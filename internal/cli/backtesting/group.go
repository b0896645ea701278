package backtesting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/backtest/performance"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/util/handlers"
	"github.com/failshut/failshut/strategy"
)

// group is several strategies of a config file that run together. Its parameters are overrides of
// those in the file, with keys of the form STRATEGY.PARAM.
type group struct {
	defs    strategy.Defs
	all     []config.Strategy // in the file
	chosen  []config.Strategy // by --strategy; a key without a strategy belongs to one of them
	members []config.Strategy // those that run, in the file's order
}

func namesOf(strategies []config.Strategy) string {
	var names []string
	for _, s := range strategies {
		names = append(names, s.Name)
	}
	return strings.Join(names, ", ")
}

func named(name string) func(config.Strategy) bool {
	return func(s config.Strategy) bool { return s.Name == name }
}

func (g *group) has(name string) bool { return slices.ContainsFunc(g.members, named(name)) }

// add makes a strategy a member, and reports whether it is new.
func (g *group) add(name string) bool {
	if g.has(name) {
		return false
	}
	g.members = slices.DeleteFunc(slices.Clone(g.all), func(s config.Strategy) bool { return s.Name != name && !g.has(s.Name) })
	return true
}

// resolve returns the strategy that a key belongs to, and the name of its parameter.
func (g *group) resolve(key string) (s config.Strategy, param string, err error) {
	dot := strings.LastIndexByte(key, '.')
	param, owners := key[dot+1:], g.chosen
	if dot >= 0 {
		if owners = selectStrategies(g.all, key[:dot]); len(owners) != 1 {
			return s, "", fmt.Errorf("%s does not name one strategy; want one of %s before the dot", key, namesOf(g.all))
		}
	} else if len(owners) > 1 {
		owners = slices.DeleteFunc(slices.Clone(owners), func(s config.Strategy) bool {
			_, found := config.ParamKey(g.defs.Params(s.Use), param)
			return !found
		})
	}
	switch len(owners) {
	case 0:
		return s, "", fmt.Errorf("none of the strategies %s has the parameter %s", namesOf(g.chosen), key)
	case 1:
		if known, found := config.ParamKey(g.defs.Params(owners[0].Use), param); found {
			param = known
		}
		return owners[0], param, nil
	}
	return s, "", fmt.Errorf("%s is a parameter of %s; name the strategy, as in %s.%[1]s", key, namesOf(owners), owners[0].Name)
}

// split returns the overrides in layers for each strategy, by name.
func (g *group) split(layers ...config.Raw) (map[string][]config.Raw, error) {
	own := map[string][]config.Raw{}
	for _, layer := range layers {
		entries, ok := config.ParamEntries(layer)
		if !ok {
			return nil, errors.New("want a mapping, such as '{STRATEGY.PARAM: 10}'")
		}
		seen := map[[2]string]bool{}
		for _, e := range entries {
			s, param, err := g.resolve(e.Key)
			if err != nil {
				return nil, err
			}
			if seen[[2]string{s.Name, param}] {
				return nil, fmt.Errorf("%s.%s is set twice", s.Name, param)
			}
			seen[[2]string{s.Name, param}] = true
			own[s.Name] = append(own[s.Name], config.RawParams("{"+yamlKey(param)+": "+e.Value+"}"))
		}
	}
	return own, nil
}

func yamlKey(key string) string {
	if paramName.MatchString(key) {
		return key
	}
	return strconv.Quote(key)
}

// merge combines layers into one line of YAML. It also returns that if a value is invalid.
func (g *group) merge(layers ...config.Raw) (params string, invalid error) {
	own, err := g.split(layers...)
	if err != nil {
		return "", err
	}
	var texts []string
	for _, s := range g.all {
		if own[s.Name] == nil {
			continue
		}
		entries, _ := config.ParamEntries(config.RawParams(config.MergeParams(g.defs.Params(s.Use), own[s.Name]...)))
		for _, e := range entries {
			texts = append(texts, yamlKey(s.Name+"."+e.Key)+": "+e.Value)
		}
		if err := config.ReadParams(g.paramsOf(s, own), g.defs.Params(s.Use)); err != nil && invalid == nil {
			invalid = fmt.Errorf("%s: %s", s.Name, briefParamsError(err))
		}
	}
	return "{" + strings.Join(texts, ", ") + "}", invalid
}

// paramsOf returns the parameters of s in the file, with its overrides.
func (g *group) paramsOf(s config.Strategy, own map[string][]config.Raw) string {
	return config.MergeParams(g.defs.Params(s.Use), append([]config.Raw{s.Params}, own[s.Name]...)...)
}

// with returns the members with the overrides in params, which merge has returned.
func (g *group) with(params string) []config.Strategy {
	own, _ := g.split(config.RawParams(params))
	members := slices.Clone(g.members)
	for n, s := range members {
		if own[s.Name] != nil {
			members[n].Params = config.RawParams(g.paramsOf(s, own))
		}
	}
	return members
}

// newGroup returns the strategies that --strategy selects, and those that --params and --sweep
// name.
func (j *job) newGroup(all []config.Strategy) (*group, error) {
	s := &j.settings
	g := &group{defs: s.Defs, all: all}
	names := []string{s.Strategy}
	if !slices.ContainsFunc(all, named(s.Strategy)) {
		names = strings.Split(s.Strategy, ",")
	}
	for _, name := range names {
		found := selectStrategies(all, strings.TrimSpace(name))
		if len(found) == 0 || len(names) > 1 && strings.TrimSpace(name) == "" {
			return nil, usagef("--strategy is %q, want one of the strategies in %s: %s", name, s.Config.Name, namesOf(all))
		}
		for _, x := range found {
			g.add(x.Name)
		}
	}
	g.chosen = g.members
	entries, _ := config.ParamEntries(config.RawParams(s.Params)) // a mistake is reported with the values
	for _, e := range entries {
		owner, _, err := g.resolve(e.Key)
		if err != nil {
			return nil, usagef("--params: %v", err)
		}
		g.add(owner.Name)
	}
	swept := map[[2]string]bool{}
	for _, axis := range j.grid {
		owner, param, err := g.resolve(axis.name)
		if err != nil {
			return nil, usagef("--sweep: %v", err)
		}
		if swept[[2]string{owner.Name, param}] {
			return nil, usagef("--sweep names %s.%s twice; list all its values in one flag", owner.Name, param)
		}
		swept[[2]string{owner.Name, param}] = true
		g.add(owner.Name)
	}
	return g, nil
}

// qualifies reports whether --params or --sweep has a key of the form STRATEGY.PARAM.
func (j *job) qualifies() bool {
	entries, _ := config.ParamEntries(config.RawParams(j.settings.Params))
	return slices.ContainsFunc(entries, func(e config.ParamEntry) bool { return strings.Contains(e.Key, ".") }) ||
		slices.ContainsFunc(j.grid, func(a sweepAxis) bool { return strings.Contains(a.name, ".") })
}

// chooseGroup prepares a run of j.group.
func (j *job) chooseGroup() (err error) {
	s, g := &j.settings, j.group
	s.Config, j.strategy = withStrategies(s.Config, g.members), choice{name: namesOf(g.members), group: true}
	if strings.TrimSpace(s.Params) != "" {
		overrides := config.RawParams(s.Params)
		if !overrides.Set() {
			return CheckParams(s.Defs, g.members[0].Use, s.Params) // a syntax error
		}
		j.strategy.params, err = g.merge(overrides)
		if err != nil && (j.grid == nil || j.strategy.params == "") { // a swept value may make them valid
			return usagef("--params: %v", err)
		}
		err = nil
	}
	if j.grid != nil {
		j.planned, err = j.planSweep()
	}
	return err
}

func (g *group) subscribes(s config.Strategy) bool {
	return handlers.Has[strategy.SignalHandler](g.defs.Params(s.Use))
}

// addPartners adds to a sweep the strategies that exchange signals with those chosen. Topics are
// known only at run time, so it first runs the whole file once.
func (j *job) addPartners(ctx context.Context) error {
	g := j.group
	if j.grid == nil || g == nil || len(g.members) == len(g.all) || !slices.ContainsFunc(g.all, g.subscribes) {
		return nil
	}
	whole, s := *g, j.settings
	whole.members = g.all
	s.Config, s.Log = withStrategies(s.Config, whole.with(j.planned.Runs[0].Params)), nil
	s.Progress = j.console.Progress("finding the strategies that exchange signals")
	run, err := j.data.Run(ctx, s)
	if _, stuck := errors.AsType[backtest.StuckError](err); stuck || ctx.Err() != nil {
		return cmp.Or(err, context.Cause(ctx))
	}
	if err != nil {
		j.console.Notify(fmt.Sprintf("the sweep leaves out the other strategies and their signals, because the whole file does not run: %v", err))
		return nil
	}
	before := len(g.members)
	if g.link(&run); len(g.members) == before {
		return nil
	}
	j.console.Notify("the sweep runs " + namesOf(g.members) + " together, because they can exchange signals")
	return j.chooseGroup()
}

// link adds the strategies that signals connected to a member in run. If both a member and a
// subscriber had no connection, other parameters might connect them, so all strategies are added.
func (g *group) link(run *backtest.Result) {
	linked := map[string]bool{}
	for grown := true; grown; {
		grown = false
		for _, l := range run.SignalLinks {
			linked[l.Publisher], linked[l.Subscriber] = true, true
			if g.has(l.Publisher) && g.add(l.Subscriber) || g.has(l.Subscriber) && g.add(l.Publisher) {
				grown = true
			}
		}
	}
	if slices.ContainsFunc(g.members, func(s config.Strategy) bool { return !linked[s.Name] }) &&
		slices.ContainsFunc(g.all, func(s config.Strategy) bool { return !linked[s.Name] && g.subscribes(s) }) {
		g.members = g.all
	}
}

// withIdle returns the results by strategy, including the members of a group that had no fills.
func (j *job) withIdle(traded []performance.Strategy) []performance.Strategy {
	if !j.strategy.group {
		return traded
	}
	all := slices.Clone(traded)
	for _, s := range j.group.members {
		if !slices.ContainsFunc(traded, func(x performance.Strategy) bool { return x.Strategy == s.Name }) {
			all = append(all, performance.Strategy{Strategy: s.Name})
		}
	}
	slices.SortFunc(all, func(a, b performance.Strategy) int { return cmp.Compare(a.Strategy, b.Strategy) })
	return all
}
