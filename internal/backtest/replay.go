// Package backtest runs a node on a virtual clock against recorded or scripted market data.
package backtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/judge"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/supervision"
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
	EventHash      *string               `json:"event_hash"`
	Failures       []StrategyFailure     `json:"failures"`

	// Report is the result of verifying the recording before the replay.
	Report judge.Report `json:"-"`
}

// ErrNotOpen means that nothing was replayed because trading could not start because the risk gates did not open.
var ErrNotOpen = errors.New("trading could not start because the risk engine is still blocking orders")

// lead is the virtual time before the first packet in which the node starts, reconciles and opens.
const lead = time.Minute

// tail is the virtual time after the last packet in which messages in flight can arrive.
const tail = 2 * time.Second

// Replay verifies a recording and then runs it. A failed verification is reported in the summary's
// Report, not as an error.
func Replay(ctx context.Context, cfg ReplayConfig) (ReplaySummary, error) {
	report, instruments, err := survey(ctx, cfg)
	if err != nil {
		return ReplaySummary{}, err
	}
	rec, err := cfg.Format.Open(ctx, cfg.Files, cfg.Snapshots)
	if err != nil {
		return ReplaySummary{}, err
	}
	defer func() { _ = rec.Close() }() // read only
	return replay(ctx, cfg, report, instruments, rec)
}

// survey verifies the recording and returns the instruments that have book updates or trades in it.
func survey(ctx context.Context, cfg ReplayConfig) (judge.Report, []market.Instrument, error) {
	found := &instrumentCollector{seen: map[market.Instrument]bool{}}
	f := cfg.Format
	f.New = func(c feeds.Config) (feeds.Feed, error) {
		c.Sink = found
		return cfg.Format.New(c)
	}
	report, err := judge.Verify(ctx, f, cfg.Files, cfg.Snapshots)
	slices.SortFunc(found.all, market.Instrument.Compare)
	return report, found.all, err
}

// instrumentCollector is a feed sink that collects distinct instruments.
type instrumentCollector struct {
	seen map[market.Instrument]bool
	all  []market.Instrument
	last market.Instrument
}

func (c *instrumentCollector) see(i market.Instrument) {
	if i == c.last || c.seen[i] || !i.Valid() {
		return
	}
	c.last = i
	c.seen[i] = true
	c.all = append(c.all, i)
}

// Quote records the instrument.
func (c *instrumentCollector) Quote(q feeds.Quote) { c.see(q.Instrument) }

// Depth records the instrument.
func (c *instrumentCollector) Depth(d feeds.Depth) { c.see(d.Instrument) }

// Trade records the instrument.
func (c *instrumentCollector) Trade(t feeds.Trade) { c.see(t.Instrument) }

// State does nothing: a state change does not imply that the instrument has data.
func (c *instrumentCollector) State(feeds.StateChange) {}

// replayer holds the state of one replay.
type replayer struct {
	cfg     ReplayConfig
	sys     *actors.System
	node    *node.Node
	channel *recorded
	log     *eventLog
	summary ReplaySummary

	changeHooks hooksChange // may be nil
}

func replay(ctx context.Context, cfg ReplayConfig, report judge.Report, instruments []market.Instrument, source packets) (ReplaySummary, error) {
	if report.FirstTime == nil {
		return blank(cfg, report), nil // the report already flags an empty recording
	}
	r, err := prepare(ctx, cfg, report, instruments, source, nil)
	if err != nil {
		return ReplaySummary{}, err
	}
	if err := r.play(ctx); err != nil {
		return ReplaySummary{}, errors.Join(err, r.sys.Stop(context.WithoutCancel(ctx)))
	}
	return r.end(ctx)
}

// blank returns a summary that has only the verification results filled in.
func blank(cfg ReplayConfig, report judge.Report) ReplaySummary {
	return ReplaySummary{
		Schema: "failshut.replay/1", Format: cfg.Format.Name, Strategy: cfg.Strategy, Seed: cfg.Seed, Packets: report.Packets,
		Messages: report.Messages, StateChanges: map[string]uint64{}, Refused: map[string]uint64{}, Positions: map[string]market.Qty{},
		FinalState: report.FinalState, Failures: []StrategyFailure{}, Report: report,
	}
}

// ErrWindow means that the recording has no data between From and Until.
var ErrWindow = errors.New("no data in the requested time range")

// prepare starts a node and runs it until it is ready for the first packet.
func prepare(
	ctx context.Context, cfg ReplayConfig, report judge.Report, instruments []market.Instrument, source packets,
	change hooksChange,
) (*replayer, error) {
	r := &replayer{cfg: cfg, changeHooks: change, log: newEventLog(cfg.Events), summary: blank(cfg, report)}
	first, last := max(market.Timestamp(*report.FirstTime), cfg.From), market.Timestamp(*report.LastTime)
	if cfg.Until > 0 {
		last = min(last, cfg.Until)
	}
	if cfg.From > market.Timestamp(*report.LastTime) || cfg.Until > 0 && cfg.Until <= market.Timestamp(*report.FirstTime) {
		return nil, fmt.Errorf("%w: the recording is from %s to %s", ErrWindow, market.Timestamp(*report.FirstTime), market.Timestamp(*report.LastTime))
	}
	r.summary.VirtualStart, r.summary.VirtualEnd = nanos(first), nanos(last)
	plan, err := planFor(cfg, instruments)
	if err != nil {
		return nil, err
	}
	clock := actors.Virtual(time.Unix(0, int64(first)).Add(-lead))
	r.cfg.Log = slog.New(slog.DiscardHandler)
	if cfg.Log != nil {
		r.cfg.Log = slog.New(marketTimeHandler{cfg.Log.Handler(), clock.Now})
	}
	if err := checkSymbols(plan.Strategies, instruments, r.cfg.Log); err != nil {
		return nil, err
	}
	if err := r.build(plan, &window{stamped{source, cfg.Format.Time}, cfg.Until}, clock); err != nil {
		return nil, err
	}
	if err := r.start(ctx); err != nil {
		return nil, errors.Join(err, r.sys.Stop(context.WithoutCancel(ctx)))
	}
	return r, nil
}

func planFor(cfg ReplayConfig, instruments []market.Instrument) (*nodeplan.Plan, error) {
	if cfg.Config != nil {
		return nodeplan.PaperFromFile(cfg.Config, cfg.Format.Venue, cfg.Defs)
	}
	plan, err := nodeplan.Paper(cfg.Format.Venue, instruments, cfg.Strategy, cfg.Defs)
	if err != nil {
		return nil, err
	}
	return plan, plan.Strategies[0].SetParams(cfg.Params, strategy.FromFlag, cfg.Defs)
}

// build creates an in-memory node on a deterministic, single-threaded actor system.
func (r *replayer) build(plan *nodeplan.Plan, source packets, clock actors.Clock) error {
	var err error
	r.sys, err = actors.New(node.SystemConfig("replay", clock, actors.Deterministic(), r.cfg.Seed, r.cfg.Log))
	if err != nil {
		return err
	}
	var out sim.Outlets
	if r.cfg.Ledger != nil {
		out.Ledger = sim.NewLedger(r.cfg.Ledger, false)
	}
	exchange, book, err := PaperVenue(plan, r.cfg.Seed, sim.DedupeStrict, nil, out)
	if err != nil {
		return err
	}
	world := PaperEnv(r.sys, r.cfg.Seed, r.cfg.Log, exchange, book, func(n *node.Node, readers *feeds.Fanout) supervision.Child {
		r.channel = &recorded{format: r.cfg.Format, source: source, page: n.Board.Page(nil), readers: readers, from: r.cfg.From}
		if f := r.cfg.Config; f != nil && len(f.Node.Feeds) > 0 {
			r.channel.silence = f.Node.Feeds[0].Staleness.Heartbeats
		}
		return r.channel.child()
	})
	r.connectShow(&world)
	r.head(plan)
	r.node, err = node.New(plan, world, r.hooks(plan))
	return err
}

// connectShow lets a strategy get the current books after a restart or a gap, as on a live node.
func (r *replayer) connectShow(w *node.Env) {
	var strategies []feeds.Subscriber
	channels := w.Feeds
	w.Feeds = func(n *node.Node, subscribers node.Subscribers) ([]supervision.Child, error) {
		return channels(n, func(feed uint8) (_ []feeds.Subscriber, err error) {
			strategies, err = subscribers(feed)
			return strategies, err
		})
	}
	w.Show = func(name string) error {
		at := slices.IndexFunc(strategies, func(s feeds.Subscriber) bool { return s.Name == name })
		if at < 0 || !r.channel.playing {
			return nil
		}
		reader, err := feeds.NewFanout(strategies[at])
		if err != nil {
			return err
		}
		return actors.Follow[turn](r.sys, recordedName).Tell(turn{show: reader})
	}
}

// hooks feed the summary and the event log.
func (r *replayer) hooks(plan *nodeplan.Plan) node.Hooks {
	t := &tally{
		summary: &r.summary, strategies: plan.Strategies, log: r.cfg.Log, pending: map[intentKey]int{},
		now: func() market.Timestamp { return market.StampOf(r.sys.Now()) },
	}
	h := t.hooks()
	h.Delivered = r.log
	h.Order = func(o node.OrderEvent) {
		r.log.order(o.Event)
		t.order(o.Event)
	}
	if r.changeHooks != nil {
		return r.changeHooks(r.sys, h)
	}
	return h
}

// head writes the effective settings as the first line of the events file.
func (r *replayer) head(plan *nodeplan.Plan) {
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
		"failshut.replay.events/1", r.cfg.Format.Name, r.cfg.Strategy, r.cfg.Seed, plan.Venue, plan.Contracts, plan.Risk.Limits,
		int64(sim.PaperLatency),
	})
	if err == nil {
		r.log.head(b)
	}
}

// start brings the node up and waits until its gates are open.
func (r *replayer) start(ctx context.Context) error {
	if err := r.node.Start(ctx); err != nil {
		return err
	}
	return openGates(ctx, r.node)
}

// play runs the recording from its first packet to its last.
func (r *replayer) play(ctx context.Context) error {
	if err := actors.Follow[turn](r.sys, recordedName).Tell(turn{}); err != nil {
		return fmt.Errorf("start replaying the market data recording: %w", err)
	}
	if err := r.sys.Drive(ctx, r.channel.finished.Load); err != nil {
		return err
	}
	return r.channel.failed
}

func nanos(t market.Timestamp) *string {
	s := strconv.FormatInt(int64(t), 10)
	return &s
}

// end waits for messages in flight, stops the node and returns the summary.
func (r *replayer) end(ctx context.Context) (ReplaySummary, error) {
	err := r.sys.Advance(ctx, tail)
	if err == nil {
		maps.Copy(r.summary.Positions, r.node.Positions())
		err = takeDown(ctx, r.node)
	}
	if err := errors.Join(err, r.sys.Stop(context.WithoutCancel(ctx))); err != nil {
		return ReplaySummary{}, err
	}
	hash, err := r.log.close()
	r.summary.EventHash = &hash
	r.summary.Events, r.summary.StateChanges = r.log.events, r.log.states
	return r.summary, err
}
