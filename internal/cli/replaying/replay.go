package replaying

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/replay"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/strategy"
)

// ErrParams is wrapped by the error for parameters that the strategy rejects.
var ErrParams = errors.New("invalid parameters")

// A strategy that is not deterministic can agree with its recording by chance, so each run is
// replayed several times. The least likely case is one pass over a map of two keys, which changes
// order with probability 1/8; defaultReplays miss that with probability 0.005.
const (
	defaultReplays = 40
	repeatTime     = 3 * time.Second // for all repeats, unless Options.Replays is set
	// minIfDifferent applies to a run that differs under other code or parameters, whatever the
	// time.
	minIfDifferent = 4
)

// Options configures Replay.
type Options struct {
	Defs    strategy.Defs
	Params  string       // YAML that overrides the recorded parameters; may be empty
	Before  int          // number of events to show before a difference
	Replays int          // of each run; 0 means as many as take a few seconds
	Panic   bool         // do not recover a panic, so that a debugger stops at it
	Log     *slog.Logger // receives the strategy's log
}

// Replay replays runs in order. A recording that ends early is not an error: the report names it.
func Replay(ctx context.Context, name string, runs []Run, o Options) (*Report, error) {
	players := make([]player, len(runs))
	for n, run := range runs {
		players[n] = player{Options: o, run: run}
		if err := players[n].judge(ctx); errors.Is(err, ErrParams) {
			return nil, fmt.Errorf("replay run %s: %w", run.ID, err)
		} else if err != nil {
			return nil, fmt.Errorf("replay %s: %w", run.File, err)
		}
	}
	if err := repeatAll(ctx, players, o.Replays); err != nil {
		return nil, err
	}
	report := &Report{Schema: "failshut.strategy.replay/1", Strategy: name, Verdict: NothingReplayed, Complete: true, Runs: []RunReport{}}
	for n := range players {
		report.add(&players[n])
	}
	report.Complete = report.Complete && report.Events > 0
	return report, nil
}

// repeatAll replays the runs in turn until each has had the given number of replays, or the
// default.
func repeatAll(ctx context.Context, players []player, replays int) error {
	limited := ctx
	if replays == 0 {
		var cancel func()
		limited, cancel = context.WithTimeout(ctx, repeatTime)
		defer cancel()
		replays = defaultReplays
	}
	for count := 2; count <= replays; count++ {
		for n := range players {
			p := &players[n]
			switch err := p.repeat(limited, count); {
			case limited.Err() != nil:
				return ctx.Err()
			case err != nil && !errors.Is(err, fs.ErrNotExist): // a running node deletes old runs
				return fmt.Errorf("replay %s again: %w", p.run.File, err)
			}
		}
	}
	return nil
}

// player replays one run.
type player struct {
	Options
	run                  Run
	sameCode, sameParams bool   // as in the live run; set by play
	release              string // that wrote the recording, or ""; likewise

	result  replay.Result // of the first replay, or of the first that departs from the recording
	verdict Verdict
	replays int
}

// play replays the run once.
func (p *player) play(ctx context.Context) (result replay.Result, err error) {
	var stopped error
	openErr := p.run.read(func(r *runlog.Reader) {
		code, _ := runlog.Executable() // after an error it matches no recording
		p.sameCode = code == r.Header.Code
		p.release = r.Header.Release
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
	if mistakes, _ := errors.AsType[config.Mistakes](config.ReadParams(merged, user)); len(mistakes) > 0 {
		m := mistakes[0] // its position is in merged, which the user has not written
		return nil, nil, fmt.Errorf("%w: %s", ErrParams, strings.TrimSuffix(m.Message+"; "+m.Suggestion, "; "))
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

// judge replays the run for the first time.
func (p *player) judge(ctx context.Context) (err error) {
	if p.result, err = p.play(ctx); err != nil {
		return err
	}
	switch p.replays, p.Log = 1, nil; {
	case p.result.Events == 0:
		p.verdict = NothingReplayed
	case p.result.Differences == 0:
		p.verdict = Identical
	case p.sameCode && p.sameParams:
		p.verdict = NotDeterministic
	default:
		p.verdict = Different
		for count := 2; count <= minIfDifferent && p.Replays == 0 && err == nil; count++ {
			err = p.repeat(ctx, count)
		}
	}
	return err
}

// repeat replays the run once more, unless it has had count replays or the verdict is final.
func (p *player) repeat(ctx context.Context, count int) error {
	if p.replays >= count || p.verdict == NotDeterministic || p.verdict == NothingReplayed || p.Panic { // a breakpoint should be hit once
		return nil
	}
	again, err := p.play(ctx)
	if err != nil {
		return err
	}
	if p.replays++; again.Digest != p.result.Digest {
		if p.verdict == Identical {
			p.result = again
		}
		p.verdict = NotDeterministic
	}
	return nil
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
