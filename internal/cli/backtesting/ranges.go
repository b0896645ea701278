package backtesting

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"
)

var (
	// rangeSyntax matches FIRST..LAST, FIRST..LAST:STEP and FIRST:LAST:STEP.
	rangeSyntax = regexp.MustCompile(`^(-?\d[^:]*?)(?:\.\.(-?\d[^:]*)(?::([^:]+))?|:(-?\d[^:]*):([^:]+))$`)
	amount      = regexp.MustCompile(`^(-?\d{1,18}(?:\.\d{1,18})?)([a-zµ%]*)$`)

	errTooMany = fmt.Errorf("--sweep gives more than %s; use fewer values", plural(maxCombinations, "combination"))
)

// expandRange returns the values of a range, which includes its last one if a step reaches it. The
// arithmetic is exact. text must match rangeSyntax.
func expandRange(text string) ([]string, error) {
	m := rangeSyntax.FindStringSubmatch(text)
	terms := []string{m[1], m[2] + m[4], m[3] + m[5]}
	if terms[2] == "" {
		terms = terms[:2]
	}
	numbers, format := parseAmounts(terms)
	if numbers == nil && len(terms) == 3 {
		numbers, format = parseDurations(terms)
	}
	if len(numbers) == 2 && numbers[0].IsInt() && numbers[1].IsInt() {
		numbers = append(numbers, big.NewRat(1, 1))
	}
	if len(numbers) != 3 {
		return nil, errors.New("want whole numbers such as 10..20, or FIRST:LAST:STEP such as 0.5:2:0.25 or 30s:2m:30s")
	}
	next, last, step := numbers[0], numbers[1], numbers[2]
	if step.Sign() <= 0 || next.Cmp(last) > 0 {
		return nil, errors.New("want the lowest value first, and a positive step")
	}
	var values []string
	for ; next.Cmp(last) <= 0; next.Add(next, step) {
		if len(values) == maxCombinations {
			return nil, errTooMany
		}
		values = append(values, format(next))
	}
	return values, nil
}

// parseAmounts parses decimals that have the same unit, or none. It returns nil for other terms.
func parseAmounts(terms []string) (numbers []*big.Rat, format func(*big.Rat) string) {
	var units []string
	for _, term := range terms {
		m := amount.FindStringSubmatch(term)
		if m == nil {
			return nil, nil
		}
		n, _ := new(big.Rat).SetString(m[1]) // the pattern allows only decimals
		numbers, units = append(numbers, n), append(units, m[2])
	}
	if len(slices.Compact(units)) > 1 {
		return nil, nil
	}
	return numbers, func(n *big.Rat) string {
		return strings.TrimSuffix(strings.TrimRight(n.FloatString(18), "0"), ".") + units[0]
	}
}

// parseDurations is like parseAmounts for durations in any units.
func parseDurations(terms []string) (numbers []*big.Rat, format func(*big.Rat) string) {
	for _, term := range terms {
		d, err := time.ParseDuration(term)
		if err != nil {
			return nil, nil
		}
		numbers = append(numbers, big.NewRat(int64(d), 1))
	}
	return numbers, func(n *big.Rat) string { return time.Duration(n.Num().Int64()).String() }
}
