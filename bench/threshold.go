package bench

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// ErrThreshold means that a threshold is malformed or refers to an unknown figure or row.
var ErrThreshold = errors.New("invalid benchmark threshold")

// Threshold is the result of checking a user-supplied bound, such as "p99<=2us".
type Threshold struct {
	Text  string  `json:"text"`
	Value float64 `json:"value"`
	Pass  bool    `json:"pass"`

	unmeasured bool // Value is 0 and Pass is false
}

// bound is a parsed threshold.
type bound struct {
	text, name string
	atLeast    bool
	value      float64
}

// parseBound parses NAME<=NUMBER or NAME>=NUMBER. NUMBER may have the suffix ns, us, µs, ms or s.
func parseBound(s string) (bound, error) {
	for _, rel := range []string{"<=", ">="} {
		name, number, ok := strings.Cut(s, rel)
		if !ok {
			continue
		}
		factor := 1.0
		unit := number[len(strings.TrimRight(number, "nuµms")):]
		if f, ok := map[string]float64{"ns": 1, "us": 1e3, "µs": 1e3, "ms": 1e6, "s": 1e9}[unit]; ok {
			number, factor = strings.TrimSuffix(number, unit), f
		}
		v, err := strconv.ParseFloat(number, 64)
		if err != nil || name == "" {
			break
		}
		return bound{s, strings.TrimSpace(name), rel == ">=", v * factor}, nil
	}
	return bound{}, fmt.Errorf("%w: %q, want NAME<=NUMBER or NAME>=NUMBER", ErrThreshold, s)
}

// verify checks v, which is NaN if it was not measured.
func (b bound) verify(v float64) Threshold {
	if math.IsNaN(v) {
		return Threshold{Text: b.text, unmeasured: true}
	}
	return Threshold{Text: b.text, Value: v, Pass: b.atLeast && v >= b.value || !b.atLeast && v <= b.value}
}

// checkThresholds checks each bound against figures. An unknown figure name is an error.
func checkThresholds(texts []string, figures map[string]float64) ([]Threshold, error) {
	out := []Threshold{}
	for _, text := range texts {
		b, err := parseBound(text)
		if err != nil {
			return nil, err
		}
		v, ok := figures[b.name]
		if !ok {
			return nil, fmt.Errorf("%w: %q names the unknown measurement %q", ErrThreshold, text, b.name)
		}
		out = append(out, b.verify(v))
	}
	return out, nil
}

// Failed reports whether a threshold was not met.
func (a Answer) Failed() bool {
	return slices.ContainsFunc(a.Thresholds, func(t Threshold) bool { return !t.Pass })
}
