package replaying

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/replay"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/strategy"
)

// ErrParams is wrapped by the error for parameters that the strategy rejects.
var ErrParams = errors.New("invalid parameters")

// repeats is how often a run that differs under other code or parameters is replayed again, to
// find out whether the replays agree with each other.
const repeats = 3

// Options configures Replay.
type Options struct {
	Defs   strategy.Defs
	Params string       // YAML that overrides the recorded parameters; may be empty
	Before int          // number of events to show before a difference
	Panic  bool         // do not recover a panic, so that a debugger stops at it
	Log    *slog.Logger // receives the strategy's log
}

// Replay replays runs in order. A recording that ends early is not an error: the report names it.
func Replay(ctx context.Context, name string, runs []Run, o Options) (*Report, error) {
	report := &Report{Schema: "failshut.strategy.replay/1", Strategy: name, Verdict: Identical, Complete: true, Runs: []RunReport{}}
	for _, run := range runs {
		p := player{Options: o, run: run}
		result, err := p.play(ctx)
		if err != nil {
			return nil, fmt.Errorf("replay %s: %w", run.File, err)
		}
		verdict, err := p.verdict(ctx, &result)
		if err != nil {
			return nil, fmt.Errorf("replay %s again: %w", run.File, err)
		}
		report.add(&p, &result, verdict)
	}
	report.Complete = report.Complete && report.Events > 0
	return report, nil
}

// player replays one run.
type player struct {
	Options
	run                  Run
	sameCode, sameParams bool // as in the live run; set by play
}

// play replays the run once.
func (p *player) play(ctx context.Context) (result replay.Result, err error) {
	var stopped error
	openErr := p.run.read(func(r *runlog.Reader) {
		code, _ := runlog.Executable() // after an error it matches no recording
		p.sameCode = code == r.Header.Code
		src := &source{cancelled: ctx.Err, reader: r}
		var freshErr error
		result, err = replay.Run(src, replay.Options{
			Before: p.Before, Log: p.Log, Repanic: p.Panic,
			Fresh: func(recorded []replay.Param) (user any, params []replay.Param, _ error) {
				user, params, freshErr = p.fresh(&r.Header, recorded)
				return user, params, freshErr
			},
		})
		if freshErr != nil {
			err = freshErr
		} else if err != nil && src.err != nil { // it ends before the strategy's configuration does
			stopped, err = src.err, nil
		}
	})
	switch {
	case ctx.Err() != nil:
		return result, ctx.Err()
	case errors.Is(openErr, runlog.ErrTruncated), errors.Is(openErr, runlog.ErrDamaged):
		result.Stopped = openErr
	case openErr != nil:
		return result, openErr
	case stopped != nil && !errors.Is(stopped, io.EOF):
		result.Stopped = stopped
	}
	if errors.Is(result.Stopped, runlog.ErrTruncated) && p.run.growing() {
		result.Stopped = runlog.ErrUnfinished // the node was writing the last block
	}
	return result, err
}

// fresh returns a new instance of the recorded strategy, and its parameters.
func (p *player) fresh(h *runlog.Header, recorded []replay.Param) (any, []replay.Param, error) {
	user := p.Defs.Params(h.Use)
	if user == nil {
		return nil, nil, fmt.Errorf("the run used the strategy %q, but this binary has only %v; replay it with the binary that ran the node", h.Use, p.Defs)
	}
	flag := config.RawParams(p.Params)
	if p.Params != "" && !flag.Set() {
		return nil, nil, fmt.Errorf("%w: --params is %q, want a YAML mapping such as {qty: 2}", ErrParams, p.Params)
	}
	merged := config.MergeParams(user, config.RawParams(h.Params), flag)
	if err := config.ReadParams(merged, user); err != nil {
		return nil, nil, fmt.Errorf("%w %s: %w", ErrParams, merged, err)
	}
	var params []replay.Param
	for _, x := range config.ParamsInForce(flag, user) {
		param := replay.Param{Name: x.Name, Text: x.Text, From: string(strategy.FromDefault)}
		if x.Set {
			param.From = string(strategy.FromFlag)
		}
		if i := slices.IndexFunc(recorded, func(r replay.Param) bool { return r.Name == x.Name && r.Text == x.Text }); i >= 0 {
			param = recorded[i]
		}
		params = append(params, param)
	}
	p.sameParams = slices.Equal(params, recorded)
	return user, params, nil
}

// verdict judges the result of the first replay.
func (p *player) verdict(ctx context.Context, first *replay.Result) (Verdict, error) {
	switch {
	case first.Differences == 0:
		return Identical, nil
	case p.sameCode && p.sameParams:
		return NotDeterministic, nil
	}
	quiet := *p
	quiet.Log = slog.New(slog.DiscardHandler)
	for range repeats {
		again, err := quiet.play(ctx)
		if err != nil || again.Digest != first.Digest {
			return NotDeterministic, err
		}
	}
	return Different, nil
}

// source passes the frames of a recording to the engine until the command is cancelled.
type source struct {
	cancelled func() error
	reader    *runlog.Reader
	err       error // that Next has returned
}

// Next implements replay.Source.
func (s *source) Next() (frame []byte, err error) {
	if s.err = s.cancelled(); s.err == nil {
		frame, s.err = s.reader.Next()
	}
	return frame, s.err
}
