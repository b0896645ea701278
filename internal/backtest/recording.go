package backtest

import (
	"context"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds/capture"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
)

// Recording is market data held in memory, so that it can be replayed repeatedly without disk reads
// or decompression.
type Recording struct {
	cfg         ReplayConfig
	report      judge.Report
	instruments []market.Instrument
	packets     []capture.Packet
	changeHooks hooksChange // may be nil
}

type hooksChange = func(*actors.System, node.Hooks) node.Hooks

// Load verifies a recording and reads it into memory.
func Load(ctx context.Context, cfg ReplayConfig) (*Recording, error) {
	report, instruments, err := survey(ctx, cfg)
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
	return &Recording{cfg: cfg, report: report, instruments: instruments, packets: k.packets}, nil
}

// Report returns the result of verifying the recording.
func (p *Recording) Report() judge.Report { return p.report }

// WithHooks returns a copy of p whose replays pass the node's hooks through change.
func (p *Recording) WithHooks(change func(*actors.System, node.Hooks) node.Hooks) *Recording {
	c := *p
	c.changeHooks = change
	return &c
}

// Prepared is a replay whose node is running with open gates.
type Prepared struct{ r *replayer }

// Ready starts a node for one replay.
func (p *Recording) Ready(ctx context.Context) (*Prepared, error) {
	r, err := prepare(ctx, p.cfg, p.report, p.instruments, &memoryPackets{packets: p.packets}, p.changeHooks)
	return &Prepared{r}, err
}

// Play feeds the recording through the node. This is the part that benchmarks time.
func (r *Prepared) Play(ctx context.Context) error { return r.r.play(ctx) }

// End stops the node and returns the replay's summary.
func (r *Prepared) End(ctx context.Context) (ReplaySummary, error) { return r.r.end(ctx) }
