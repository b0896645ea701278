package e2e_test

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/failshut/failshut"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/feeds/feedtest"
	"github.com/failshut/failshut/internal/testing/binancefeed"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// liveFeed is a Binance recording on a local server, and a command that is connected to it.
type liveFeed struct {
	binancefeed.Recording
	*process
	server *feedtest.Server
	played int
}

func serveFeed(t *testing.T, r binancefeed.Recording) *liveFeed {
	return &liveFeed{Recording: r, server: feedtest.NewServer(t, r.Venue())}
}

// flags returns the flags that select the feed and point it at the server.
func (f *liveFeed) flags(more ...string) []string {
	return append([]string{"--feed", "binance-spot", "--symbols", string(f.Symbol), "--options", binancefeed.Options(f.server)}, more...)
}

// playTo serves the frames before end, with a fault on the first. It slows down until the command
// has reported a live book for the given number of times.
func (f *liveFeed) playTo(t *testing.T, end int, fault feedtest.Fault, live int) {
	t.Helper()
	synced := func() bool { return strings.Count(f.seen.String(), " is live") >= live }
	err := f.server.Play(t.Context(), feedtest.Playback{
		Frames: f.Frames[f.played:end], Faults: map[int]feedtest.Fault{0: fault}, Synced: synced, IsBook: binancefeed.IsDepth,
	})
	if f.played = end; err != nil {
		t.Fatalf("%v\n%s", err, f.seen.String())
	}
	f.until(t, " is live")
}

// playWithFaults serves the whole recording with a cut, a gap and a malformed frame.
func (f *liveFeed) playWithFaults(t *testing.T) {
	t.Helper()
	quarter := len(f.Frames) / 4
	for n, fault := range []feedtest.Fault{0, feedtest.Cut, feedtest.Gap} {
		f.playTo(t, f.DepthFrom((n+1)*quarter), fault, n+1)
		f.wait(t, "ready to trade", f.seen.has)
	}
	f.playTo(t, len(f.Frames), feedtest.Malformed, 4)
}

func (f *liveFeed) interrupt(t *testing.T) ran {
	t.Helper()
	if err := f.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	return ran{f.end(t), f.out.String(), f.seen.String()}
}

func TestPaperTradesThroughCutsAndGaps(t *testing.T) {
	tier.Long(t)
	for name, load := range map[string]func(*testing.T) binancefeed.Recording{
		"real":      func(t *testing.T) binancefeed.Recording { return binancefeed.Real(t, 1600) },
		"synthetic": func(*testing.T) binancefeed.Recording { return binancefeed.Synthetic(400) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, trades := serveFeed(t, load(t)), filepath.Join(t.TempDir(), "trades.csv")
			f.process = start(t, "product", append([]string{"paper"}, f.flags("--strategy", "cross", "--params", "{fast: 2, slow: 5, qty: 0.01}",
				"--fee", "0.1%", "--trades", trades, "--record", filepath.Dir(trades), "--output", "json")...)...)
			f.playWithFaults(t)
			f.wait(t, " bought ", f.seen.has)
			r := f.interrupt(t)
			v := object(t, r.stdout, "failshut.paper/1")
			if r.code != 0 || v["interruptions"] != 3.0 || v["currency"] != "USDT" || v["fees"] == "0" {
				t.Fatal(r)
			}
			for _, want := range []string{"is down (line lost)", "is suspect (update ids do not chain)", "is suspect (malformed frame)"} {
				if !strings.Contains(r.stderr, want) {
					t.Errorf("no line says %q: %v", want, r)
				}
			}
			if fills := readFills(t, trades); float64(len(fills)) != v["fills"] {
				t.Errorf("the trades file has %d fills: %v", len(fills), r)
			}
			if got, r := replayReport("cross", "--data", filepath.Dir(trades)); r.code != 0 || got.Decisions == 0 {
				t.Errorf("want a replay with the same decisions: %v", r)
			}
		})
	}
}

func readFills(t *testing.T, name string) [][]string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	return rows[1:]
}

// mirror ignores the state of the book. It buys the size of every public trade of at least one unit.
type mirror struct{}

func (*mirror) OnTrade(c *strategy.Context, t feeds.Trade) error {
	if t.Qty >= market.Unit {
		c.Buy(t.Instrument, t.Qty)
	}
	return nil
}

func mirrorMain() { failshut.Main(failshut.Strategy("mirror", func() *mirror { return &mirror{} })) }

// inject sends a public trade of the given size.
func (f *liveFeed) inject(t *testing.T, qty int) {
	t.Helper()
	frame := fmt.Appendf(nil, `{"stream":"btcusdt@trade","data":{"e":"trade","E":1,"s":"BTCUSDT","t":%d,"p":"50000.00","q":"%d","T":1,"m":true}}`, 1e6+qty, qty)
	if err := f.server.Inject(t.Context(), frame); err != nil {
		t.Fatal(err)
	}
}

// mirrorUntil makes the strategy order qty, and waits for the given line.
func (f *liveFeed) mirrorUntil(t *testing.T, qty int, line string) {
	t.Helper()
	f.inject(t, qty)
	f.wait(t, line, f.seen.has)
}

func TestPaperSendsNoOrderWhileBookIsSuspect(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	f := serveFeed(t, binancefeed.Synthetic(200))
	f.process = start(t, "mirror", append([]string{"paper"}, f.flags("--borrow", "--slippage", "1bps", "--fee", "10bps", "--output", "json")...)...)
	f.playTo(t, 80, 0, 1) // two full swings, so the ask is back at 50001
	f.wait(t, "ready to trade", f.seen.has)
	f.mirrorUntil(t, 1, "bought 1 BTCUSDT at 50006.0001")

	f.server.FailRequests(1 << 20)
	f.server.Lose(f.Frames[80])
	if err := f.server.Send(t.Context(), f.Frames[82]); err != nil {
		t.Fatal(err)
	}
	f.until(t, "is suspect")
	f.mirrorUntil(t, 2, "order refused: STALE_PRICE")

	f.server.FailRequests(0)
	f.played = 84
	f.playTo(t, 200, 0, 2)
	f.mirrorUntil(t, 3, "bought 3 BTCUSDT at 50006.0001")
	r := f.interrupt(t)
	v := object(t, r.stdout, "failshut.paper/1")
	// 4 units at 50001 plus 1 bp cost 200024.0004.
	got := fmt.Sprintf("%v %v %v %v %v", v["intents"], v["orders"], v["refused"], v["turnover"], v["fees"])
	if want := "3 2 map[STALE_PRICE:1] 200024.0004 200.0240004"; r.code != 0 || got != want {
		t.Errorf("got %s, want %s: %v", got, want, r)
	}
}

func TestPaperAppliesCashAndConfiguredLimits(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		args func(f *liveFeed, config string) []string
		want string
	}{
		"cash":            {func(f *liveFeed, _ string) []string { return f.flags("--cash", "120000") }, "insufficient cash"},
		"feed from flags": {func(f *liveFeed, config string) []string { return f.flags("--config", config) }, "ORDER_NOTIONAL"},
		"feed from file":  {func(_ *liveFeed, config string) []string { return []string{"--config", config} }, "ORDER_NOTIONAL"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := serveFeed(t, binancefeed.Synthetic(80))
			f.process = start(t, "mirror", append([]string{"paper"}, c.args(f, f.writeConfig(t, t.TempDir()))...)...)
			f.playTo(t, 80, 0, 1)
			f.wait(t, "ready to trade", f.seen.has)
			f.mirrorUntil(t, 1, "bought 1 BTCUSDT at 50001; position 1")
			f.mirrorUntil(t, 3, "order refused: "+c.want)
			if r := f.interrupt(t); r.code != 0 || !strings.Contains(r.stdout, "mirror on binance-spot") || !strings.Contains(r.stdout, c.want) {
				t.Error(r)
			}
		})
	}
}

// writeConfig writes a node file with a paper venue on the feed. Orders may be worth 100,000.
func (f *liveFeed) writeConfig(t *testing.T, dir string) string {
	t.Helper()
	name := filepath.Join(dir, "node.yaml")
	text := fmt.Sprintf(`node: {data: data}
admin: {listen: "127.0.0.1:0"}
venues: [{name: X, kind: paper, accounts: [{account: A}]}]
feeds: [{venue: X, format: binance-spot, options: %s}]
instruments: [{symbol: BTCUSDT}]
strategies: [{use: mirror}]
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 100000, max_position_value: 900000, max_daily_loss: 5000}
`, binancefeed.Options(f.server))
	if err := os.WriteFile(name, []byte(withLongTimeouts(text)), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestPaperVenueKeepsPositionsAcrossRestarts(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir, err := os.MkdirTemp("", "paper") //nolint:usetesting // short enough for a socket path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	for n, stop := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL, syscall.SIGINT} {
		f := serveFeed(t, binancefeed.Synthetic(1000))
		config := f.writeConfig(t, dir)
		if n == 0 {
			if p := start(t, "mirror", "cluster", "init", "--config", config); p.end(t) != 0 {
				t.Fatal(p.seen.String())
			}
		}
		f.process = start(t, "mirror", "run", "--config", config)
		ask := func(command string) string {
			return run(command, "--addr", "unix:"+filepath.Join(dir, "data", "admin.sock"), "--output", "json").stdout
		}
		shows := func(command, want string) bool { return strings.Contains(ask(command), want) }
		for ; !shows("status", `"state":"live"`) || !shows("status", `"status":"running"`) || !shows("gate", `"open":true`); nextPoll() {
			if f.played++; f.played > len(f.Frames) || f.server.Send(t.Context(), f.Frames[f.played-1]) != nil {
				t.Fatalf("run %d: the node did not become ready: %s", n, f.seen.String())
			}
		}
		f.inject(t, 1)
		for polls := 0; !shows("positions", fmt.Sprintf(`"qty":"%d"`, n+1)); nextPoll() {
			if polls++; polls > 3000 {
				t.Fatalf("run %d: the position is not %d: %s%s%s", n, n+1, f.seen.String(), ask("status"), ask("orders"))
			}
		}
		if err := f.Process.Signal(stop); err != nil {
			t.Fatal(err)
		}
		if code := f.end(t); stop == syscall.SIGINT && code != 0 {
			t.Fatalf("run %d: exit %d: %s", n, code, f.seen.String())
		}
	}
}

func TestPaperAndRecordRejectBadInput(t *testing.T) {
	f, dir := serveFeed(t, binancefeed.Synthetic(0)), t.TempDir()
	paper := func(args ...string) []string { return append([]string{"paper"}, f.flags(args...)...) }
	record := func(args ...string) []string { return append([]string{"feed", "record"}, f.flags(args...)...) }
	options := binancefeed.Options(f.server)
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"paper"}, 2, `--feed is "", want one of alpaca, binance-coinm, binance-spot`},
		{[]string{"paper", "--feed", "binance-spot", "--options", options}, 2, "--symbols is missing"},
		{paper("--feed", "moldudp64-itch50"), 2, "want one of alpaca"},
		{paper("--symbols", "ethusdt"), 2, "want upper-case letters"},
		{paper("--options", strings.Replace(options, "{", "{dept: 5, ", 1)), 2, `did you mean "depth"`},
		{paper("--strategy", "nope"), 2, `--strategy is "nope"`},
		{paper("--params", "{fast: 0}"), 2, "want 0 < fast"},
		{paper("--bars", "5m"), 2, "has no OnBar handler"},
		{paper("--trades", filepath.Join(dir, "no", "such.csv")), 1, "create --trades"},
		{[]string{"paper", "--feed", "binance-coinm", "--symbols", "BTCUSD_PERP", "--options", options}, 2, "inverse contracts"},
		{[]string{"paper", "--feed", "binance-spot", "--symbols", "NOPEUSDT", "--options", options}, 1, "NOPEUSDT"},
		{paper("--for", "50ms"), 1, "no order book was ever live"},
		{record(filepath.Join(dir, "prices.csv")), 2, "cannot be written as .csv"},
		{record("--for", "50ms", filepath.Join(dir, "quiet.log")), 1, "no order book was ever live"},
		{record(filepath.Join(dir, "quiet.log")), 6, "already exists"},
	} {
		if r := run(c.args...); r.code != c.code || !strings.Contains(r.stderr, c.want) {
			t.Errorf("%q: want exit %d and %q, got %v", c.args, c.code, c.want, r)
		}
	}
}
