package daemon_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/failshut/failshut/feeds"
	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/config/builtin"
	"github.com/failshut/failshut/internal/config/registry"
	"github.com/failshut/failshut/internal/node"
	"github.com/failshut/failshut/internal/ops/daemon"
	"github.com/failshut/failshut/internal/testing/nodetest"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/strategy"
	"github.com/failshut/failshut/venues"
	"github.com/failshut/failshut/venues/binance/binancetest"
	"github.com/failshut/failshut/venues/venuetest"
)

const waitLimit = 2 * time.Minute

var east, west = market.MustListed("EAST", "BTCUSDT"), market.MustListed("WEST", "BTCUSDT")

func contractOf(i market.Instrument) market.Contract {
	return market.Contract{
		Instrument: i, Currency: "USDT", Tick: cent, Lot: market.Unit / 10, MinQty: market.Unit / 10, MaxQty: 900 * market.Unit, Multiplier: market.One,
	}
}

// twoVenues is a node file in which EAST loads its instrument from the venue, and WEST from the feed.
const twoVenues = `node: {data: data}
venues:
  - {name: EAST, kind: binance-spot, accounts: [{account: E1}], options: {EAST_OPTIONS, recv_window: 1m}}
  - {name: WEST, kind: binance-spot, accounts: [{account: W1}], options: {WEST_OPTIONS, recv_window: 1m}}
feeds:
  - {venue: EAST, format: steady}
  - {venue: WEST, format: listing, options: {bid: 99.8}}
instruments: [{symbol: BTCUSDT, venue: EAST}, {symbol: BTCUSDT, venue: WEST}]
strategies: [{use: remote}]
risk:
  first_open: auto
  preset: {name: standard, max_order_value: 5000, max_position_value: 10000, max_daily_loss: 500}
`

// twoMocks is a node file with two Binance mocks, and a strategy that the test controls.
type twoMocks struct {
	t         *testing.T
	folder    string
	text      string
	exchanges map[market.Instrument]*venuetest.Exchange
	commands  chan func(*strategy.Context) error
	offline   sync.Map // instruments whose feed is down
	listen    func(http.Handler) (addr string)
	log       *nodetest.Log
	node      *node.Node // the latest

	mu     sync.Mutex
	events []string
}

// setUp serves the mocks, and edits twoVenues with the given pairs of old and new text.
func (r *twoMocks) setUp(edits []string) {
	r.text = strings.NewReplacer(edits...).Replace(twoVenues)
	r.exchanges = map[market.Instrument]*venuetest.Exchange{}
	r.commands = make(chan func(*strategy.Context) error, 1)
	key := binancetest.NewKey()
	r.must(os.WriteFile(filepath.Join(r.folder, "key"), []byte(key.APIKey), 0o600))
	r.must(os.WriteFile(filepath.Join(r.folder, "key.pem"), []byte(key.PrivatePEM), 0o600))
	cash, _ := market.ParseNotional("100000")
	coins, _ := market.ParseNotional("5")
	for _, i := range []market.Instrument{east, west} {
		x, err := venuetest.NewExchange(venuetest.Config{
			Listings: []venuetest.Listing{
				{Contract: contractOf(i), Base: "BTC", Price: 10_000 * cent, Band: venues.PriceBand{BuyLow: 5e8, BuyHigh: 11e8, SellLow: 9e8, SellHigh: 2e9}},
				{Contract: contractOf(market.MustListed(i.Venue(), "ETHUSDT")), Base: "ETH"},
			},
			Balances: map[string]market.Notional{"USDT": cash, "BTC": coins},
		})
		r.must(err)
		addr := r.serve(string(i.Venue()), binancetest.New(x, binancetest.Config{Key: key}))
		r.exchanges[i] = x
		r.text = strings.Replace(r.text, string(i.Venue())+"_OPTIONS", fmt.Sprintf(
			`api_key: "file:key", private_key: "file:key.pem", rest_url: "http://%s", ws_url: "ws://%[1]s%s"`, addr, binancetest.WebSocketPath), 1)
	}
}

// serve serves h and returns the address. It records each request as an event that starts
// with name.
func (r *twoMocks) serve(name string, h http.Handler) string {
	return r.listen(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		_ = r.record(name, q.URL)
		h.ServeHTTP(w, q)
	}))
}

func (r *twoMocks) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *twoMocks) def() strategy.Def {
	return strategy.Define("remote", func() *remote { return &remote{r: r} })
}

func (r *twoMocks) feedAdapters() []feeds.Adapter {
	return []feeds.Adapter{
		{Name: "steady", New: func() feeds.Driver { return &steady{Bid: 9990 * cent, offline: &r.offline} }},
		{Name: "listing", New: func() feeds.Driver { return &listing{steady{offline: &r.offline}} }},
	}
}

// load reads the node file, which may have errors.
func (r *twoMocks) load() (*config.File, strategy.Defs) {
	defs, err := strategy.Collect(r.def())
	r.must(err)
	adapters, err := registry.New(builtin.Venues(), append(builtin.Feeds(), r.feedAdapters()...))
	r.must(err)
	return config.ReadWith(filepath.Join(r.folder, "node.yaml"), []byte(r.text), defs, adapters), defs
}

// check reads the node file, and fails the test unless it passes `config check`.
func (r *twoMocks) check() (*config.File, strategy.Defs) {
	r.t.Helper()
	file, defs := r.load()
	r.must(file.Err())
	daemon.Check(r.t.Context(), file, defs, filepath.Join(r.folder, "data"))
	r.must(file.Err())
	return file, defs
}

// untilTrading waits until the node can trade everywhere.
func (r *twoMocks) untilTrading() {
	r.t.Helper()
	r.until("open gates and live books", func() bool {
		e, _ := r.node.Board.Read(east)
		w, _ := r.node.Board.Read(west)
		return r.node.Up() && e.State == feeds.Live && w.State == feeds.Live
	})
}

// logged returns how often text occurs in the node's log.
func (r *twoMocks) logged(text string) int { return r.log.Count(text) }

func (r *twoMocks) until(what string, holds func() bool) {
	r.t.Helper()
	for deadline := time.Now().Add(waitLimit); !holds(); <-time.After(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.t.Fatalf("timed out waiting for %s\nevents: %q\n%s", what, r.events, r.log)
		}
	}
}

func (r *twoMocks) record(args ...any) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, strings.TrimSpace(fmt.Sprintln(args...)))
	return nil
}

// take removes the first event that starts with prefix, and reports whether there was one.
func (r *twoMocks) take(prefix string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, e := range r.events {
		if strings.HasPrefix(e, prefix) {
			r.events = append(r.events[:i], r.events[i+1:]...)
			return true
		}
	}
	return false
}

// expect waits for the strategy to record the events, in any order.
func (r *twoMocks) expect(events ...string) {
	r.t.Helper()
	for _, e := range events {
		r.until(e, func() bool { return r.take(e) })
	}
}

// do runs f in a handler of the strategy.
func (r *twoMocks) do(f func(*strategy.Context)) {
	r.t.Helper()
	r.commands <- func(c *strategy.Context) error { f(c); return r.record("done") }
	r.expect("done")
}

// adapterNode runs twoMocks on nodetest.
type adapterNode struct {
	twoMocks
	cluster *nodetest.Cluster
}

// newAdapterNode returns a node that has not started. t must belong to a synctest bubble.
func newAdapterNode(t *testing.T, edits ...string) *adapterNode {
	r, servers := &adapterNode{}, nodetest.NewServers(t)
	r.cluster = nodetest.New(t, nodetest.Setup{
		Venues: []nodetest.Venue{servers}, FeedAdapters: r.feedAdapters(), Alerts: true,
		File: func(string) string { return r.text },
		Defs: func(*nodetest.Process) []strategy.Def { return []strategy.Def{r.def()} },
	})
	r.twoMocks = twoMocks{t: t, folder: r.cluster.Folder, log: &r.cluster.Log, listen: servers.Serve}
	r.setUp(edits)
	return r
}

func (r *adapterNode) open() {
	r.check()
	r.node = r.cluster.Start(n1).Node
}

func (r *adapterNode) start() {
	r.open()
	r.untilTrading()
}

// remote is a strategy that runs the test's commands and records its events.
type remote struct{ r *twoMocks }

func (s *remote) OnStart(c *strategy.Context, _ strategy.Start) error {
	c.Every("poll", 5*time.Millisecond)
	return s.r.record("start", c.Position(east).Qty, c.Position(west).Qty)
}

func (s *remote) OnTimer(c *strategy.Context, _ strategy.Timer) error {
	select {
	case f := <-s.r.commands:
		return f(c)
	default:
		return nil
	}
}

func (*remote) OnBook(*strategy.Context, feeds.BookView) error { return nil }

func (s *remote) OnFill(_ *strategy.Context, f strategy.Fill) error {
	return s.r.record("fill", f.Instrument, f.Qty)
}

func (s *remote) OnOrder(_ *strategy.Context, e strategy.OrderEvent) error {
	return s.r.record(e.Kind, e.Instrument, e.Reason)
}

func (s *remote) OnFeedState(_ *strategy.Context, e feeds.StateChange) error {
	return s.r.record("feed", e.Instrument, e.State == feeds.Live)
}
