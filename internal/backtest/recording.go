package backtest

import (
	"context"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/internal/node"
)

// Recording is market data held in memory, so that it can be replayed repeatedly without disk reads
// or decompression.
type Recording struct {
	cfg         ReplayConfig
	found       *recordingSurvey
	packets     []capture.Packet
	changeHooks hooksChange // may be nil
}

type hooksChange = func(*actors.System, node.Hooks) node.Hooks

// Load verifies a recording and reads it into memory.
func Load(ctx context.Context, cfg ReplayConfig) (*Recording, error) {
	found, err := surveyRecording(ctx, cfg.Format, cfg.Files, cfg.Snapshots, nil)
	if err != nil {
		return nil, err
	}
	rec, err := cfg.Format.Open(ctx, cfg.Files, cfg.Snapshots)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rec.Close() }() // read only
	k, err := readPackets(rec)
	if err != nil {
		return nil, err
	}
	return &Recording{cfg: cfg, found: found, packets: k.packets}, nil
}

// Report returns the result of verifying the recording.
func (p *Recording) Report() judge.Report { return p.found.report }

// WithHooks returns a copy of p whose replays pass the node's hooks through change.
func (p *Recording) WithHooks(change func(*actors.System, node.Hooks) node.Hooks) *Recording {
	c := *p
	c.changeHooks = change
	return &c
}

// Prepared is a replay whose node is running with open gates.
type Prepared struct{ r *runner }

// Ready starts a node for one replay.
func (p *Recording) Ready(ctx context.Context) (*Prepared, error) {
	r, err := prepare(ctx, p.cfg, p.found, &memoryPackets{packets: p.packets}, p.changeHooks)
	return &Prepared{r}, err
}

// Play feeds the recording through the node. This is the part that benchmarks time.
func (r *Prepared) Play(ctx context.Context) error { return r.r.play(ctx) }

// End stops the node and returns the replay's summary.
func (r *Prepared) End(ctx context.Context) (ReplaySummary, error) {
	result, err := r.r.end(ctx)
	return result.ReplaySummary, err
}
