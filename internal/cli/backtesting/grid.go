package backtesting

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/failshut/failshut/internal/config"
)

// maxCombinations bounds the time and memory of a sweep.
const maxCombinations = 10_000

// sweepAxis is one --sweep flag.
type sweepAxis struct {
	name   string
	values []string
}

// paramName matches PARAM and STRATEGY.PARAM.
var paramName = regexp.MustCompile(`^(?:[\pL\pN_][\pL\pN_.-]*\.)?\pL[\pL\pN_-]*$`)

// parseGrid parses the --sweep flags. It returns nil if there are none. A value that looks like a
// range is expanded unless literal accepts it.
func parseGrid(flags []string, literal func(config.Raw) bool) (grid []sweepAxis, err error) {
	plain := strings.NewReplacer("_", "", "-", "").Replace
	for _, text := range flags {
		name, list, found := strings.Cut(text, "=")
		axis := sweepAxis{name: strings.TrimSpace(name)}
		if !found || !paramName.MatchString(axis.name) {
			return nil, fmt.Errorf("--sweep is %q, want a parameter and its values, such as fast=5,10,20 or fast=5..20", text)
		}
		if slices.ContainsFunc(grid, func(a sweepAxis) bool { return strings.EqualFold(plain(a.name), plain(axis.name)) }) {
			return nil, fmt.Errorf("--sweep names %s twice; list all its values in one flag", axis.name)
		}
		for value := range strings.SplitSeq(list, ",") {
			if err := axis.add(strings.TrimSpace(value), literal); err != nil {
				return nil, err
			}
			if gridSize(grid)*len(axis.values) > maxCombinations {
				return nil, errTooMany
			}
		}
		sorted := slices.Sorted(slices.Values(axis.values))
		for n := 1; n < len(sorted); n++ {
			if sorted[n] == sorted[n-1] {
				return nil, fmt.Errorf("--sweep %s lists %s twice", axis.name, sorted[n])
			}
		}
		grid = append(grid, axis)
	}
	return grid, nil
}

// add appends a value, or the values of a range.
func (a *sweepAxis) add(value string, literal func(config.Raw) bool) error {
	if value == "" || strings.ContainsAny(value, "=#\r\n") || !a.layer(value).Set() {
		return fmt.Errorf("--sweep %s has the value %q, want one number, word or range; give each parameter its own --sweep", a.name, value)
	}
	if !rangeSyntax.MatchString(value) || literal(a.layer(value)) {
		a.values = append(a.values, value)
		return nil
	}
	values, err := expandRange(value)
	if err != nil && !errors.Is(err, errTooMany) {
		return fmt.Errorf("--sweep %s has the range %q, %w", a.name, value, err)
	}
	a.values = append(a.values, values...)
	return err
}

// takesLiterally reports whether the strategy accepts a parameter as it is written, such as a time
// of day that looks like a range.
func (j *job) takesLiterally(param config.Raw) bool {
	alone := *j
	_ = alone.chooseStrategy() // newJob reports a wrong choice, and the other parameters may need this one
	var err error
	switch {
	case alone.group != nil:
		_, err = alone.group.merge(config.RawParams(j.settings.Params), param)
	case slices.Contains(j.settings.Defs.Names(), alone.strategy.name):
		_, err = alone.merge(param)
	default:
		return false
	}
	return err == nil
}

// layer returns the parameters that set the axis to value. It is unset if value is not valid YAML.
func (a sweepAxis) layer(value string) config.Raw { return config.RawParams(a.name + ": " + value) }

func gridSize(grid []sweepAxis) int {
	size := 1
	for _, a := range grid {
		size *= len(a.values)
	}
	return size
}

// combination returns the value of each axis at the nth point. The last axis varies fastest.
func combination(grid []sweepAxis, n int) []string {
	values := make([]string, len(grid))
	for i, a := range slices.Backward(grid) {
		values[i], n = a.values[n%len(a.values)], n/len(a.values)
	}
	return values
}
