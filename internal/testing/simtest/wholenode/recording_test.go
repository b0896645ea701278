package wholenode

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/cli/replaying"
	"github.com/failshut/failshut/internal/ops/harness/portfolio"
	"github.com/failshut/failshut/internal/storage/runlog"
	"github.com/failshut/failshut/internal/testing/busy"
	"github.com/failshut/failshut/internal/testing/soak"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
)

// recordedKeys returns the keys that replace the portfolio with the strategies of recordedDefs.
func recordedKeys() []string {
	row := func(use, params string) string {
		return fmt.Sprintf("{name: %s-A1, use: %[1]s, account: A1, feeds: [sim], instruments: [%s], params: {%s}}", use, portfolio.Symbol, params)
	}
	return []string{
		"recording={enabled: true}",
		`risk.limits[1].max_repeat_executions="1000"`, // busy trades about 100 times in the window
		`risk.limits[7].max_long_qty="30"`,            // leaves room for busy once clock and maps hold 9 each
		"strategies=[" + strings.Join([]string{row("busy", "crash_after: 5"), row("peer", "qty: 0"), row("clock", ""), row("maps", ""), row("coin", "")}, ",") + "]",
		"risk.controls.entitlements[0].strategies=[busy-A1, peer-A1, clock-A1, maps-A1, coin-A1]",
		"risk.controls.entitlements[1].strategies=[]", "risk.controls.entitlements[2].strategies=[]",
	}
}

func recordedDefs() strategy.Defs {
	return strategy.Defs{
		"busy":  busy.Def(),
		"peer":  strategy.Define("peer", busy.New),
		"coin":  strategy.Define("coin", func() *coin { return &coin{} }),
		"clock": strategy.Define("clock", func() *careless { return &careless{pick: func() int { return time.Now().Nanosecond() / 1000 }} }),
		"maps":  strategy.Define("maps", func() *careless { return &careless{pick: anyKey} }),
	}
}

// careless bids at a price that depends on pick. If that yields at least eight values at random,
// the chance that two runs make the same twenty bids is below 1e-18.
type careless struct {
	Qty  int
	pick func() int
}

func anyKey() int {
	for key := range map[int]bool{0: true, 1: true, 2: true, 3: true, 4: true, 5: true, 6: true, 7: true} {
		return key
	}
	return 0
}

func (*careless) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("bid", 100*time.Millisecond)
	return nil
}

func (s *careless) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	price := dollars(99.9 - float64(s.pick()%100)/1000)
	c.Buy(c.Instruments()[0], market.Qty(1+s.Qty)*market.Unit, strategy.Limit(price), strategy.TimeInForce(market.IOC))
	return nil
}

// coin publishes coinSide, which stands for a choice that seldom changes.
type coin struct{}

var coinSide = func() string { return "heads" }

func (*coin) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Publish("coin", coinSide())
	return nil
}

// sendBook sends the changes from the book of the quote old to that of q.
func sendBook(to feeds.Sink, old, q feeds.Quote) {
	for i, level := range []feeds.Level{{Price: old.Bid.Price}, {Price: old.Ask.Price}, q.Bid, q.Ask} {
		to.Depth(feeds.Depth{
			Pos: q.Pos, Instrument: q.Instrument, State: feeds.Live, Side: []market.Side{market.Buy, market.Sell}[i%2],
			Price: level.Price, Qty: level.Qty, Complete: i == 3, Event: q.Event, Recv: q.Recv, Mono: q.Mono,
		})
	}
}

// saveRecordings copies a member's recordings into a data directory.
func (m *member) saveRecordings() string {
	t, dir := m.w.t, filepath.Join(m.w.t.TempDir(), runlog.Dir)
	names, err := m.recordings.List(runlog.Dir)
	must(t, err)
	must(t, os.Mkdir(dir, 0o700))
	for _, name := range names {
		must(t, os.WriteFile(filepath.Join(dir, name), m.recordings.Bytes(runlog.Dir+"/"+name), 0o600))
	}
	return filepath.Dir(dir)
}

// A soak run trades for ten minutes.
func TestTradingThroughCrashAndFailoverReplays(t *testing.T) {
	w := newWorld(t, setup{seed: 1, standbys: 1, recorded: true}, opening)
	for _, m := range w.members {
		m.start()
		defer m.kill()
	}
	half, a1 := soak.N(4*time.Second, 5*time.Minute), w.accounts[0]
	w.run(warmup + half)
	w.members[0].crashFor(time.Hour)
	w.runUntil(failoverWithin+reopen, func() bool {
		mode, _ := w.members[1].node.Risk.Mode(a1.name, w.members[1].node.Now())
		return a1.owner() == w.members[1] && mode == risk.Open
	})
	sent := len(a1.origins)
	if w.run(half); a1.owner() != w.members[1] || len(a1.origins) == sent {
		t.Fatalf("%s owns A1, and no order followed the failover", a1.owner().plan.Node)
	}

	dirs := []string{w.members[1].saveRecordings(), w.members[0].saveRecordings()}
	replay := func(name, params string) *replaying.Report {
		runs, err := replaying.Find(name, dirs)
		must(t, err)
		o := replaying.Options{Defs: recordedDefs(), Params: params, Before: 3, Replays: 4, Log: slog.New(slog.DiscardHandler)}
		report, err := replaying.Replay(t.Context(), name, runs, o)
		must(t, err)
		return report
	}
	got := replay("busy-A1", "")
	if got.Failure() != "" || got.Decisions != got.Recorded || len(got.Runs) != 3 {
		t.Fatalf("want three runs without a difference:\n%s", got.Text())
	}
	for i, node := range []string{"n1", "n1", "n2"} {
		if run := got.Runs[i]; run.Node != node || run.Decisions < 5 || !run.SameCode || !run.SameParams {
			t.Errorf("run %d is %+v, want decisions on %s", i, run, node)
		}
	}
	if p := got.Runs[0].Panic; p == nil || !p.Recorded || !strings.Contains(p.Value, busy.Crash) || !strings.Contains(p.Stack, "busy.(*Strategy).OnFill") {
		t.Errorf("the first run ends with %+v, want the live panic and its stack", p)
	}
	t.Log(got.Text())

	if got := replay("peer-A1", ""); got.Failure() != "" || got.Decisions < 20 || got.Runs[0].Replays != 4 {
		t.Errorf("want four identical replays of the subscriber:\n%s", got.Text())
	}
	tosses, heads := 0, coinSide
	defer func() { coinSide = heads }()
	coinSide = func() string {
		if tosses++; tosses == 5 { // the third replay of the first run
			return "tails"
		}
		return heads()
	}
	if got := replay("coin-A1", ""); got.Verdict != replaying.NotDeterministic || got.Runs[0].Replays != 3 || got.First == nil {
		t.Errorf("want the verdict not deterministic, with the difference of the third replay:\n%s", got.Text())
	}

	got = replay("busy-A1", "{qty: 3}")
	if d := got.First; got.Verdict != replaying.Different || d.Recorded == nil || d.Replayed == nil || len(d.Before) != 3 {
		t.Errorf("with another quantity, want a changed decision after three events:\n%s", got.Text())
	}
	// With other parameters, only repeated replays reveal that a strategy is not deterministic.
	for _, c := range [][2]string{{"clock-A1", ""}, {"maps-A1", ""}, {"clock-A1", "{qty: 1}"}, {"maps-A1", "{qty: 1}"}} {
		if got := replay(c[0], c[1]); got.Verdict != replaying.NotDeterministic || got.Decisions < 20 || !strings.Contains(got.Text(), "map order") {
			t.Errorf("%q: want the verdict not deterministic, with the usual causes:\n%s", c, got.Text())
		}
	}
}
