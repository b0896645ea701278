package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
)

// batchSize is how many scenarios are ordered by their cost at a time. Most faults are caught
// early, so the later scenarios seldom have to run.
const batchSize = 10

// search finds a scenario that catches each planted fault. Each scenario runs once without a fault,
// as a control. If that passes, it runs again for each remaining fault that it has reached.
type search struct {
	out      io.Writer
	play     func(ctx context.Context, s scenario, fault string) (simulation, error)
	left     []mutant // not caught yet
	controls map[scenario]simulation
}

// run tries each fault's own pinned scenario, and then the given ones. It prints each catch, and
// returns an error for each survivor.
func (s *search) run(ctx context.Context, scenarios []scenario) error {
	total := len(s.left)
	for _, m := range slices.Clone(s.left) {
		if m.pinned == "" {
			continue
		}
		if err := s.tryBatch(ctx, []scenario{{pinned: m.pinned}}, m); err != nil {
			return err
		}
	}
	for batch := range slices.Chunk(scenarios, batchSize) {
		for _, m := range slices.Clone(s.left) {
			if err := s.tryBatch(ctx, batch, m); err != nil {
				return err
			}
		}
	}
	_, err := fmt.Fprintf(s.out, "caught %d of %d planted faults\n", total-len(s.left), total)
	for _, m := range s.left {
		err = errors.Join(err, fmt.Errorf("%s SURVIVED (%s); reached by %v", m.id, m.what, s.reaching(scenarios, m)))
	}
	return err
}

// tryBatch runs m in the scenarios that reach it, until one catches it.
func (s *search) tryBatch(ctx context.Context, batch []scenario, m mutant) error {
	for _, one := range batch {
		if err := s.runControl(ctx, one); err != nil {
			return err
		}
	}
	for _, one := range s.reaching(batch, m) {
		result, err := s.play(ctx, one, m.id)
		if err != nil {
			return err
		}
		if result.oracle != "" && result.reached[m.id] {
			s.left = slices.DeleteFunc(s.left, func(x mutant) bool { return x.id == m.id })
			_, err := fmt.Fprintf(s.out, "%s: caught by %s, as %q (%s)\n", m.id, one, result.oracle, m.what)
			return err
		}
	}
	return nil
}

// runControl runs a scenario without a fault, unless it has been run so.
func (s *search) runControl(ctx context.Context, one scenario) error {
	if _, done := s.controls[one]; done {
		return nil
	}
	result, err := s.play(ctx, one, "")
	if err != nil {
		return err
	}
	s.controls[one] = result
	if !result.passed {
		why := cmp.Or(result.oracle, "the run did not complete")
		_, err = fmt.Fprintf(s.out, "%s is not used, because it fails without a planted fault: %s\n", one, why)
	}
	return err
}

// reaching returns the scenarios whose control has passed and reached m, cheapest first.
func (s *search) reaching(scenarios []scenario, m mutant) []scenario {
	all := slices.DeleteFunc(slices.Clone(scenarios), func(one scenario) bool {
		return !s.controls[one].passed || !s.controls[one].reached[m.id]
	})
	slices.SortStableFunc(all, func(a, b scenario) int { return cmp.Compare(s.controls[a].cost, s.controls[b].cost) })
	return all
}
