package bench

import (
	"context"
	"flag"
	"log/slog"
	"maps"
	"math"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/daemon"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
)

// By default, measuring starts once the strategy's list of 32,768 recent executions is full, and
// covers one cycle of that list.
var (
	ordersBefore   = flag.Int("orders-before", 36_000, "filled orders before BenchmarkClosedOrderMemory starts to measure")
	ordersMeasured = flag.Int("orders-measured", 16_384, "filled orders that BenchmarkClosedOrderMemory measures")
)

// flipper buys one share and sells it again, as fast as its orders end.
type flipper struct{}

func (f *flipper) OnQuote(c *strategy.Context, _ feeds.Quote) error { return f.trade(c) }

func (f *flipper) OnOrder(c *strategy.Context, _ strategy.OrderEvent) error { return f.trade(c) }

func (*flipper) trade(c *strategy.Context) error {
	switch {
	case len(c.Working(benchInstrument)) > 0:
	case c.Position(benchInstrument).Qty > 0:
		c.Sell(benchInstrument, market.Unit)
	default:
		c.Buy(benchInstrument, market.Unit)
	}
	return nil
}

// BenchmarkClosedOrderMemory reports how much a node's live heap grows with each filled order. The
// node runs a strategy and trades over FIX, with metrics, tracing and a journal on disk. The
// simulated exchange is in the same process, so the heap profile is used to leave it out.
func BenchmarkClosedOrderMemory(b *testing.B) {
	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	runtime.MemProfileRate = profileRate
	d := openFlipper(b)
	heapAt := func(fills int) (map[string]float64, float64) {
		for d.Fills() < uint64(fills) {
			if err := pause(b.Context(), 10*time.Millisecond); err != nil {
				b.Fatal(err)
			}
		}
		return liveHeapByPackage(), float64(d.Fills())
	}
	before, from := heapAt(*ordersBefore)
	after, to := heapAt(int(from) + *ordersMeasured)
	total := 0.0
	for _, name := range slices.Sorted(maps.Keys(after)) {
		growth := (after[name] - before[name]) / (to - from)
		if total += growth; math.Abs(growth) >= 2 {
			b.Logf("%7.1f bytes an order in %s", growth, name)
		}
	}
	b.ReportMetric(total, "live-B/order")
	b.ReportMetric(0, "ns/op")
}

func openFlipper(b *testing.B) *daemon.Demo {
	nodeFile, venueFile, err := exampleFiles("fix")
	if err != nil {
		b.Fatal(err)
	}
	raiseLimits(nodeFile)
	nodeFile.Node.Orders.AnswerAfter = 5 * time.Second // a request's timer is kept this long
	nodeFile.Node.Strategies = nodeFile.Node.Strategies[:1]
	nodeFile.Node.Strategies[0].Use, nodeFile.Node.Strategies[0].Params = "flipper", config.Raw{}
	venueFile.Exchange.Faults = nil
	metrics, hooks := node.NewMetrics()
	d, err := daemon.OpenDemo(b.Context(), daemon.DemoConfig{
		Node: nodeFile, Venue: venueFile, Seed: 1, Listen: "127.0.0.1:0", Dir: filepath.Join(b.TempDir(), "data"),
		Defs: strategy.Defs{"flipper": strategy.Define("flipper", func() *flipper { return &flipper{} })},
		Log:  slog.New(slog.DiscardHandler), Metrics: metrics, Hooks: hooks, Progress: func(string, ...any) {},
		Change: func(p *nodeplan.Plan) {
			p.Rate, p.Risk.Controls.VenueRate, p.Orders.TTL = config.Rate{}, 0, time.Minute
			p.Journal.Segment, p.Supervision.Watchdogs, p.Disk = 64*config.MiB, config.Timeouts{}, config.DiskWatch{}
		},
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		d.Shutdown()
		if _, err := d.Close(context.WithoutCancel(b.Context()), <-d.Ended()); err != nil {
			b.Error(err)
		}
	})
	return d
}

const profileRate = 2048 // bytes per sample

// liveHeapByPackage estimates the live bytes that each package of the node has allocated.
func liveHeapByPackage() map[string]float64 {
	runtime.GC()
	runtime.GC() // the profile is one collection behind
	records := make([]runtime.MemProfileRecord, 1<<15)
	n, _ := runtime.MemProfile(records, false)
	live := map[string]float64{}
	for _, r := range records[:n] {
		if name := allocator(r.Stack()); name != "" {
			size := float64(r.AllocBytes) / float64(r.AllocObjects)
			live[name] += float64(r.InUseBytes()) / (1 - math.Exp(-size/profileRate))
		}
	}
	return live
}

// allocator returns the innermost package of this module in a stack, or else the innermost package
// of all. It returns "" for the exchange and for this benchmark.
func allocator(stack []uintptr) (name string) {
	const module = "github.com/failshut/failshut/"
	innermost, frames := "", runtime.CallersFrames(stack)
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		path, ours := strings.CutPrefix(f.Function, module)
		path, _, _ = strings.Cut(path, "[")
		dir, last := filepath.Split(path)
		last, _, _ = strings.Cut(last, ".")
		switch pkg := dir + last; {
		case pkg == "venues/sim", pkg == "venues/fix", pkg == "internal/simserver", strings.HasSuffix(path, "liveHeapByPackage"):
			return ""
		case ours && name == "":
			name = pkg
		case innermost == "" && pkg != "runtime":
			innermost = pkg
		}
	}
	if name == "" {
		return "(" + innermost + ")"
	}
	return name
}
