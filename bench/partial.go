package bench

import (
	"context"
	"errors"
	"slices"
)

// partial returns the results of a benchmark that err has ended. If ctx was cancelled, they hold the
// completed runs and their medians. After any other error they are empty.
func (a Answer) partial(ctx context.Context, err error) (Answer, error) {
	if ctx.Err() == nil {
		return Answer{}, err
	}
	if !errors.Is(err, ctx.Err()) {
		err = errors.Join(ctx.Err(), err)
	}
	if len(a.Runs) == 0 {
		return Answer{}, err
	}
	if a.Medians == nil {
		for _, r := range a.Runs {
			if !slices.ContainsFunc(a.Medians, func(m Row) bool { return m.System == r.System }) {
				a.Medians = append(a.Medians, medianSystem(a.Runs, r.System))
			}
		}
	}
	a.Interrupted, a.Median, a.Targets, a.Thresholds = true, Row{}, nil, []Threshold{}
	return a, err
}
