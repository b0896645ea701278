package node_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/journal"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/risk"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/strategy/indicator"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

// barCounter keeps a history and a 200-bar average, and counts its bars.
type barCounter struct {
	averages strategy.Per[indicator.SMA]
	bars     *int
}

func (u *barCounter) OnBars(_ *strategy.Context, bars []feeds.Bar) error {
	for _, b := range bars {
		u.averages.Of(b.Instrument).Add(b.Close, 200)
	}
	*u.bars += len(bars)
	return nil
}

// BenchmarkStartWithStoredBars starts a node from its journal, until the strategy has had every bar.
func BenchmarkStartWithStoredBars(b *testing.B) {
	for _, size := range [][2]int{{500, 200}, {500, 2000}, {5000, 200}} {
		b.Run(fmt.Sprintf("%dx%d", size[0], size[1]), func(b *testing.B) { startWithStoredBars(b, size[0], size[1]) })
	}
}

func startWithStoredBars(b *testing.B, symbols, depth int) {
	must := func(err error) {
		if b.Helper(); err != nil {
			b.Fatal(err)
		}
	}
	text := []byte(`node: {data: data}
venues: [{name: SIM, kind: paper}]
feeds: [{venue: SIM, format: fix, options: {addr: "127.0.0.1:5", sender: A1, target: SIM}}]
strategies: [{use: counter}]
risk: {first_open: auto, preset: {name: standard, max_order_value: 5000, max_position_value: 5000, max_daily_loss: 100}}
instruments:
`)
	for n := range symbols {
		text = fmt.Appendf(text, "  - {symbol: S%d, currency: USD, tick: 0.01, lot: 1, max_qty: 1000, multiplier: 1}\n", n)
	}
	var bars int
	defs, err := strategy.Collect(strategy.Define("counter", func() *barCounter { return &barCounter{bars: &bars} }))
	must(err)
	adapters, err := registry.New(builtin.Venues(), builtin.Feeds())
	must(err)
	file := config.ReadWith("node.yaml", text, defs, adapters)
	must(file.Err())
	plan, err := nodeplan.FromFile(file, defs)
	must(err)
	plan.Journal.Segment, plan.Disk = config.MiB, config.DiskWatch{}
	now, log := time.Date(2026, 1, 5, 15, 0, 0, 0, time.UTC), slog.New(slog.DiscardHandler)
	start := func(disk *journal.MemFS, atLeast time.Duration) {
		sys, err := actors.New(node.SystemConfig("test", actors.Virtual(now), actors.Deterministic(), 1, log))
		must(err)
		n, err := node.New(plan, node.Env{
			System: sys, Disk: disk, Dir: "journal", Trips: &risk.MemTrips{}, Nonce: 1, Log: log, Cluster: node.MemoryCluster,
			Ports: map[market.Venue]sim.Port{"SIM": new(newScriptedVenue())},
			Feeds: func(*node.Node, node.Subscribers) ([]supervision.Child, error) { return nil, nil },
		}, node.Hooks{})
		must(err)
		bars = 0
		must(n.Start(b.Context()))
		must(sys.Drive(b.Context(), func() bool {
			took := sys.Now().Sub(now)
			return bars == symbols*depth && took >= atLeast || took > time.Minute
		}))
		must(sys.Stop(b.Context()))
		if bars != symbols*depth {
			b.Fatalf("the strategy got %d bars, want %d", bars, symbols*depth)
		}
	}
	warmup, disk := &plan.Strategies[0].Bars.Warmup, journal.NewMemFS(1)
	for n := range symbols * depth {
		end, p := market.StampOf(now.Add(time.Duration(n/symbols+1-depth)*time.Minute)), 100e9+market.Price(n%977)*1e7
		*warmup = append(*warmup, feeds.Bar{
			Instrument: plan.Contracts[n%symbols].Instrument, Start: end - 60e9, End: end, Open: p, High: p + 83e7, Low: p - 71e7, Close: p + 9e7, Volume: 12_345e9,
		})
	}
	start(disk, 5*time.Second)
	*warmup, now = nil, now.Add(time.Minute)
	b.ReportAllocs()
	for b.Loop() {
		start(disk.Clone(1), 0)
	}
}
