// Package backtest runs a node on a virtual clock against recorded or scripted market data.
package backtest

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/failshut/failshut/feeds/history"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues/sim"
)

// ReplayConfig configures one replay of a recording.
type ReplayConfig = node.ReplayConfig

// ReplaySummary is the result of a replay. Nothing in it depends on the wall clock. Intents is the
// sum of Orders, Refused, Rejected, Repeated and Unanswered.
type ReplaySummary struct {
	Schema         string                `json:"schema"`
	Format         string                `json:"format"`
	Strategy       string                `json:"strategy"`
	Seed           uint64                `json:"seed"`
	Packets        uint64                `json:"packets"`
	Messages       uint64                `json:"messages"`
	Events         uint64                `json:"events"`
	StateChanges   map[string]uint64     `json:"state_changes"`
	Intents        uint64                `json:"intents"`
	Refused        map[string]uint64     `json:"refused"`
	Orders         uint64                `json:"orders"`
	Rejected       uint64                `json:"rejected"`
	Repeated       uint64                `json:"repeated"`
	Unanswered     uint64                `json:"unanswered"`
	CancelsRefused uint64                `json:"cancels_refused"`
	Lapsed         uint64                `json:"lapsed"`
	Remainders     uint64                `json:"remainders"`
	Fills          uint64                `json:"fills"`
	Positions      map[string]market.Qty `json:"positions"`
	VirtualStart   *string               `json:"virtual_start"`
	VirtualEnd     *string               `json:"virtual_end"`
	FinalState     string                `json:"final_state"`
	Calls          []CallSummary         `json:"calls,omitempty"`
	EventHash      *string               `json:"event_hash"`
	Failures       []StrategyFailure     `json:"failures"`

	// Report is the result of verifying the recording before the replay.
	Report judge.Report `json:"-"`
}

// ErrNotOpen means that nothing was replayed because a risk gate did not open or a strategy did not
// start.
var ErrNotOpen = errors.New("trading could not start")

// lead is the virtual time before the first packet in which the node starts, reconciles and opens.
const lead = time.Minute

// tail is the virtual time after the last packet in which messages in flight can arrive.
const tail = 2 * time.Second

// Replay verifies a recording and then runs it. A failed verification is reported in the summary's
// Report, not as an error.
func Replay(ctx context.Context, cfg ReplayConfig) (ReplaySummary, error) {
	return abandonIfStuck(ctx, func() (ReplaySummary, error) { return replay(ctx, cfg) })
}

func replay(ctx context.Context, cfg ReplayConfig) (ReplaySummary, error) {
	found, err := surveyRecording(ctx, cfg.Format, cfg.Files, cfg.Snapshots, nil)
	if err != nil {
		return ReplaySummary{}, err
	}
	rec, err := cfg.Format.Open(ctx, cfg.Files, cfg.Snapshots)
	if err != nil {
		return ReplaySummary{}, err
	}
	defer func() { _ = rec.Close() }() // read only
	if found.report.FirstTime == nil {
		return blank(cfg, found.report), nil // the report already flags an empty recording
	}
	r, err := prepare(ctx, cfg, found, rec, nil)
	if err != nil {
		return ReplaySummary{}, err
	}
	result, err := r.run(ctx)
	return result.ReplaySummary, err
}

// blank returns a summary that has only the verification results filled in.
func blank(cfg ReplayConfig, report judge.Report) ReplaySummary {
	return ReplaySummary{
		Schema: "failshut.replay/1", Format: cfg.Format.Name, Strategy: cfg.Strategy, Seed: cfg.Seed, Packets: report.Packets,
		Messages: report.Messages, StateChanges: map[string]uint64{}, Refused: map[string]uint64{}, Positions: map[string]market.Qty{},
		FinalState: report.FinalState, Failures: []StrategyFailure{}, Report: report,
	}
}

// prepare starts a node for a replay and runs it until it is ready for the first packet.
func prepare(ctx context.Context, cfg ReplayConfig, found *recordingSurvey, source packets, change hooksChange) (*runner, error) {
	r := &runner{
		settings: Settings{
			Defs: cfg.Defs, Strategy: cfg.Strategy, Params: cfg.Params, Config: cfg.Config, From: cfg.From, Until: cfg.Until,
			Latency: sim.PaperLatency, Seed: cfg.Seed, Progress: cfg.Progress, Log: cfg.Log,
		},
		polled: cfg.Config != nil, ledger: cfg.Ledger, events: newEventLog(cfg.Events), changeHooks: change,
		result: Result{ReplaySummary: blank(cfg, found.report)},
	}
	if err := r.setWindow(market.Timestamp(*found.report.FirstTime), market.Timestamp(*found.report.LastTime)); err != nil {
		return nil, err
	}
	contracts, err := selectSymbols(found.contracts, cfg.Symbols)
	if err != nil {
		return nil, err
	}
	files, err := MessageFiles(cfg.Series, cfg.Messages)
	if err != nil {
		return nil, err
	}
	if r.toSend, _, err = readMessages(ctx, files, history.Options{}, history.Summary{}); err != nil {
		return nil, err
	}
	if cfg.Config != nil {
		r.plan, err = nodeplan.PaperFromFile(cfg.Config, cfg.Format.Venue, cfg.Defs)
	} else if r.plan, err = nodeplan.PaperWith(cfg.Format.Venue, contracts, cfg.Strategy, cfg.Defs); err == nil {
		err = r.plan.Strategies[0].SetParams(cfg.Params, strategy.FromFlag, cfg.Defs)
	}
	if err != nil {
		return nil, err
	}
	r.head()
	return r, r.start(ctx, instrumentsOf(contracts), r.newRecorded(cfg.Format, source, found.report.Packets))
}

// head writes the effective settings as the first line of the events file.
func (r *runner) head() {
	b, err := json.Marshal(struct {
		Schema    string            `json:"schema"`
		Format    string            `json:"format"`
		Strategy  string            `json:"strategy"`
		Seed      uint64            `json:"seed"`
		Venue     market.Venue      `json:"venue"`
		Contracts []market.Contract `json:"contracts"`
		Limits    []risk.Limit      `json:"limits"`
		LatencyNS int64             `json:"latency_ns"`
	}{
		"failshut.replay.events/1", r.result.Format, r.result.Strategy, r.result.Seed, r.plan.Venues[0].Venue, r.plan.Contracts, r.plan.Risk.Limits,
		int64(r.settings.Latency),
	})
	if err == nil {
		r.events.head(b)
	}
}
