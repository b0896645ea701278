package containment_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/nodeplan"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/node/papervenue"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/internal/wire/fix44/fix44test"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
)

// site is a kind of account with a format of feed.
type site struct {
	venue, feed  string
	needsSockets bool // so it runs on the real clock
	start        func(*testing.T, *pager, *floor)
}

var sites = []site{
	{venue: "alpaca", feed: "alpaca", start: atAlpaca},
	{venue: "binance-spot", feed: "binance-spot", start: atBinance},
	{venue: registry.Paper, feed: "binance-spot", start: onPaper},
	{venue: registry.FIX, feed: "fix", needsSockets: true, start: atFIXBroker},
	{venue: registry.Sim, feed: registry.ITCH, needsSockets: true, start: atSimulatedExchange},
}

// sameActorsAs maps the formats of feed that no mock serves to one that runs the same actors.
var sameActorsAs = map[string]string{"binance-usdm": "binance-spot", "binance-coinm": "binance-spot"}

func TestEachKindOfVenueAndFeedHasASite(t *testing.T) {
	adapters, err := registry.New(builtin.Venues(), builtin.Feeds())
	must(t, err)
	for _, kind := range adapters.VenueNames() {
		if !slices.ContainsFunc(sites, func(s site) bool { return s.venue == kind }) {
			t.Errorf("no site has a venue of kind %s", kind)
		}
	}
	for _, format := range adapters.FeedNames() {
		if !slices.ContainsFunc(sites, func(s site) bool { return s.feed == format || s.feed == sameActorsAs[format] }) {
			t.Errorf("no site has a feed of format %s", format)
		}
	}
}

// keys gives f two strategies, and returns the config file's keys strategies and risk.
func (f *floor) keys(first, second market.Symbol, canShort bool) string {
	f.members = []member{{"long-holder", first, 5}, {"short-holder", second, -5}}
	if !canShort {
		f.members[1] = member{"other-holder", second, 3}
	}
	canary := f.trigger.entry("panic in OnTimer", fmt.Sprintf("instruments: [%s], bars: 1m", first))
	return "strategies:\n" + f.members[0].entry() + f.members[1].entry() + canary + presetKeys
}

func atBroker(t *testing.T, p *pager, f *floor, b *nodetest.Broker, s nodetest.Setup, keys string) {
	symbol := func(n int) market.Symbol { return b.Exchange.Listings()[n].Contract.Instrument.Symbol() }
	b.NoPastBars = true
	s.Venues = []nodetest.Venue{b}
	canShort := b.Alpaca != nil || s.Configure != nil
	f.rig = startVirtual(t, p, s, keys+"instruments: ["+b.Instruments("")+"]\n"+f.keys(symbol(0), symbol(1), canShort))
	f.holding = holdingsAt(b.Exchange)
}

func atAlpaca(t *testing.T, p *pager, f *floor) {
	b := nodetest.NewAlpaca(t, 2, 1)
	atBroker(t, p, f, b, nodetest.Setup{}, b.Keys("n1"))
}

func atBinance(t *testing.T, p *pager, f *floor) {
	b := nodetest.NewBinance(t, 2)
	atBroker(t, p, f, b, nodetest.Setup{}, b.Keys("n1"))
}

// onPaper adds the paper venue as the daemon does, which nodetest leaves out.
func onPaper(t *testing.T, p *pager, f *floor) {
	var mu sync.Mutex
	var lines []sim.OrderLine
	record := func(l sim.Line) {
		mu.Lock()
		defer mu.Unlock()
		if o, ok := l.(*sim.OrderLine); ok {
			lines = append(lines, *o)
		}
	}
	configure := func(_ *nodetest.Process, plan *nodeplan.Plan, env *node.Env) {
		v := plan.Venues[0]
		paper, err := papervenue.New("paper", papervenue.Config(plan, v, 1), sim.PaperLatency, sim.Outlets{Line: record}, nil)
		must(t, err)
		env.Ports = map[market.Venue]sim.Port{v.Venue: paper.Port(env.System)}
		env.Before = append(env.Before, paper.Child())
		channels := env.Feeds
		env.Feeds = func(n *node.Node, strategies node.Subscribers) ([]supervision.Child, error) {
			return channels(n, func(feed uint8) ([]feeds.Subscriber, error) {
				others, err := strategies(feed)
				return append([]feeds.Subscriber{paper.Subscriber()}, others...), err
			})
		}
	}
	b := nodetest.NewBinance(t, 2)
	_, feed, _ := strings.Cut(b.Keys("n1"), "feeds:")
	atBroker(t, p, f, b, nodetest.Setup{Configure: configure}, "node: {data: data}\nvenues: [{name: BINANCE, kind: paper}]\nfeeds:"+feed)
	f.holding = func(symbol market.Symbol) holding {
		mu.Lock()
		defer mu.Unlock()
		return holdingIn(lines, symbol)
	}
}

// holdingIn returns what the account holds according to the ledger of a simulated venue.
func holdingIn(lines []sim.OrderLine, symbol market.Symbol) (h holding) {
	latest := map[market.ClOrdID]sim.OrderLine{}
	for _, o := range lines {
		if o.Account == "A1" && o.Sym == symbol {
			latest[o.Cl0] = o
		}
	}
	for _, o := range latest {
		h.Position += int(o.Cum/market.Unit) * int(o.Side.Sign())
		h.add(o.Side, int(o.Leaves/market.Unit), o.Type == market.Stop)
	}
	return h
}

const twoStocks = `instruments:
  - {symbol: ACME, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
  - {symbol: BOLT, currency: USD, tick: 0.01, lot: 1, multiplier: 1}
`

// allowQuickCrashes raises every restart limit but those of the strategies, so that a test on the
// real clock need not wait between two crashes.
func allowQuickCrashes(n *config.Node) {
	const many = 1000
	s := &n.Supervision
	s.Budget.Restarts = many
	s.Groups.Venues.Intensity = many
	s.Groups.Feeds.Intensity = many
	for _, g := range []*config.Group{&s.Groups.Account, &s.Groups.Channel, &s.Groups.Risk} {
		g.Intensity = many
		g.Backoff.Base = 10 * time.Millisecond
		g.Backoff.Cap = 10 * time.Millisecond
	}
}

const fixKeys = `node: {data: data}
venues:
  - name: BROKER
    kind: fix
    live: false
    dialect: {version: FIX.4.4, mass_status: true, resend: true}
    accounts: [{account: A1, addr: %q, sender: CLIENT%[2]d, drop_copy: COPY%[2]d, target: BROKER}]
    session: {heartbeat: 60s, logon_timeout: 1m, cancel_on_disconnect: false, connect: {base: 20ms, cap: 20ms, spread: 0s}}
feeds:
  - {format: fix, options: {addr: %[3]q, sender: PRICES%[2]d, target: BROKER, heartbeat: 60s, logon_timeout: 1m, reconnect: 10ms}}
`

// fixClients numbers the CompIDs, because quickfixgo has one session table per process.
var fixClients atomic.Int64

func atFIXBroker(t *testing.T, p *pager, f *floor) {
	b := &fix44test.Broker{DropCopy: &fix44test.Broker{}}
	b.Rests = func(o *fix44test.Order) bool { // by default, the broker would fill at the collar
		if o.StopPrice == "" {
			b.FillAt(o, "100")
		}
		return true
	}
	prices := &fix44test.Broker{Snapshot: "268=2|269=0|270=99.9|271=50|269=1|270=100.1|271=50|"}
	keys := fmt.Sprintf(fixKeys, b.Listen(t), fixClients.Add(1), prices.Listen(t))
	f.rig = startReal(t, p, keys+twoStocks+f.keys("ACME", "BOLT", true), allowQuickCrashes)
	// An actor panics at its next message, and the feed's would come only with the next heartbeat.
	pass := f.pass
	f.pass = func(d time.Duration) {
		prices.Do(func() { prices.Send("0", "") })
		pass(d)
	}
	f.holding = func(symbol market.Symbol) (h holding) {
		b.Do(func() {
			h.Position = b.Positions[string(symbol)]
			for _, o := range b.Working() {
				side := market.Sell
				if o.Side == "1" {
					side = market.Buy
				}
				if o.Symbol == string(symbol) {
					h.add(side, o.Qty-o.Cum, o.StopPrice != "")
				}
			}
		})
		return h
	}
}

func atSimulatedExchange(t *testing.T, p *pager, f *floor) {
	keys := "node: {data: data}\nvenues: [{name: SIM, kind: sim, session: {connect: {base: 20ms, cap: 20ms, spread: 0s}}}]\n"
	f.cancelsOnDisconnect = true
	f.rig = startReal(t, p, keys+twoStocks+f.keys("ACME", "BOLT", true), allowQuickCrashes)
	ledgers, err := filepath.Glob(filepath.Join(f.dir, "exchange", "ledger-*.jsonl"))
	if err != nil || len(ledgers) != 1 {
		t.Fatalf("found the ledgers %q, want one: %v", ledgers, err)
	}
	latest := map[market.ClOrdID]sim.OrderLine{} // it outlasts the trimming of the ledger in a long run
	f.holding = func(symbol market.Symbol) holding {
		previous, _ := os.ReadFile(ledgers[0] + ledger.PreviousSuffix) // it exists only after a trimming
		text, err := os.ReadFile(ledgers[0])
		must(t, err)
		for line := range bytes.Lines(slices.Concat(previous, text)) {
			if bytes.Contains(line, []byte(`"account":"A1","cl0"`)) && bytes.HasSuffix(line, []byte("\n")) {
				var o sim.OrderLine
				must(t, json.Unmarshal(line, &o))
				latest[o.Cl0] = o
			}
		}
		return holdingIn(slices.Collect(maps.Values(latest)), symbol)
	}
}
