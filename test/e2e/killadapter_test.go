package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/failshut/failshut/internal/testing/ports"
	"github.com/failshut/failshut/internal/testing/tier"
	"github.com/failshut/failshut/market"
	"github.com/failshut/failshut/venues/alpaca/alpacatest"
	"github.com/failshut/failshut/venues/binance/binancetest"
	"github.com/failshut/failshut/venues/sim"
	"github.com/failshut/failshut/venues/sim/ledger"
	"github.com/failshut/failshut/venues/venuetest"
)

// killedAdapter is what the kill test needs to know about an adapter. To test another, add a row to
// killedAdapters.
type killedAdapter struct {
	kind     string
	exchange venuetest.Config // without listings
	lot      market.Qty
	short    bool // the venue allows short sales
	absence  bool // the node can tell by itself that an order never arrived
	// mock returns the venue's mock, and the adapter's options, in which HOST is the mock's address.
	mock func(*adapterRun) (http.Handler, string)
}

var killedAdapters = []killedAdapter{{
	kind: "binance-spot", lot: market.Unit / 1000, absence: true,
	exchange: venuetest.Config{Fees: market.Fees{Maker: market.Percent / 10, Taker: market.Percent / 10}, FeeAsset: venuetest.FeeInReceived},
	mock: func(r *adapterRun) (http.Handler, string) {
		key := binancetest.NewKey()
		return binancetest.New(r.x, binancetest.Config{Key: key, WeightLimit: 1_000_000, OrderLimit: 10_000}), fmt.Sprintf(
			`{ws_url: "ws://HOST%s", rest_url: "http://HOST", api_key: %s, private_key: %s, order_limit: 10000, poll_every: 1s}`,
			binancetest.WebSocketPath, r.secret("api.key", key.APIKey), r.secret("private.pem", key.PrivatePEM))
	},
}, {
	kind: "alpaca", lot: market.Unit, short: true, exchange: venuetest.Config{Margin: true, UniqueIDs: true},
	mock: func(r *adapterRun) (http.Handler, string) {
		mock := alpacatest.New(r.x)
		mock.SetRateLimit(1_000_000)
		return mock, `{rest_url: "http://HOST", requests_per_minute: 1000000, ` + r.alpacaKey() + "}"
	},
}}

// TestKilledNodeLosesNothingThroughAdapter kills a trading node again and again, while its resting
// orders keep filling. The strategy wants a larger position than the risk limit allows.
func TestKilledNodeLosesNothingThroughAdapter(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, a := range killedAdapters {
		t.Run(a.kind, func(t *testing.T) {
			t.Parallel()
			r := newAdapterRun(t, a)
			r.initNodes(1, "home: n1")
			stopMarket := r.startMarket()
			for i := range *kills {
				r.openNode()
				if i%2 == 0 {
					r.awaitUnansweredOrder()
				} else {
					r.moment()
				}
				r.kill(r.node)
			}
			r.openNode()
			r.awaitFill()
			stopMarket()
			r.judge()
		})
	}
}

const (
	killPrice = 100 * market.Price(market.Unit)
	killTick  = killPrice / 10_000
	killLimit = 6 * market.Unit // the position limit; orders are for 2
)

var killSymbols = []market.Symbol{"ACME", "BOLT"}

// adapterRun is a cluster of node processes that trades through an adapter, with the mock in the
// test's process. The methods of duel address the node n1.
type adapterRun struct {
	*duel
	adapter  killedAdapter
	x        *venuetest.Exchange
	requests atomic.Int64 // HTTP requests to the mock, of which a WebSocket is one
	resolved int          // orders that the test resolved as an operator
}

func newAdapterRun(t *testing.T, a killedAdapter) *adapterRun {
	r := &adapterRun{duel: newDuel(t), adapter: a}
	cash, err := market.ParseNotional("1000000")
	r.check(err)
	cfg := a.exchange
	cfg.Balances = map[string]market.Notional{"USD": cash}
	for _, s := range killSymbols {
		cfg.Listings = append(cfg.Listings, venuetest.Listing{Price: killPrice, Contract: market.Contract{
			Instrument: market.MustListed("MOCK", s), Currency: "USD", Tick: killTick, Lot: a.lot, MinQty: a.lot,
			MaxQty: 1000 * market.Unit, Multiplier: market.One,
		}})
	}
	r.x, err = venuetest.NewExchange(cfg)
	r.check(err)
	return r
}

func (r *adapterRun) check(err error) {
	if err != nil {
		r.t.Helper()
		r.t.Fatal(err)
	}
}

// serve serves h on loopback until the test ends, and returns its address.
func (r *adapterRun) serve(h http.Handler) string {
	s := httptest.NewUnstartedServer(h)
	s.Config.BaseContext = func(net.Listener) context.Context { return r.t.Context() }
	s.Start()
	r.t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// secret writes a credential to a file, and returns the option value that refers to it.
func (r *adapterRun) secret(name, value string) string {
	r.check(os.WriteFile(r.path(name), []byte(value), 0o600))
	return `"file:` + name + `"`
}

func (r *adapterRun) alpacaKey() string {
	return "key_id: " + r.secret("alpaca.id", alpacatest.KeyID) + ", secret_key: " + r.secret("alpaca.key", alpacatest.SecretKey)
}

// initNodes writes the files of the nodes n1, n2 and so on, and initializes their cluster. Alpaca's
// mock supplies the quotes, whatever the order adapter.
func (r *adapterRun) initNodes(nodes int, owners string) {
	mock, options := r.adapter.mock(r)
	options = strings.ReplaceAll(options, "HOST", r.serve(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		r.requests.Add(1)
		mock.ServeHTTP(w, q)
	})))
	short := "{marking: false, locates: []}"
	if r.adapter.short {
		short = `{marking: true, locates: [{account: A1, symbol: ACME, qty: "1000"}, {account: A1, symbol: BOLT, qty: "1000"}]}`
	}
	var addrs, peers []string
	for i := range nodes {
		addrs = append(addrs, fmt.Sprint("127.0.0.1:", ports.Reserve(r.t)))
		peers = append(peers, fmt.Sprintf("{id: n%d, addr: %q, role: voter}", i+1, addrs[i]))
	}
	for i, addr := range addrs {
		file := fmt.Sprintf("n%d.yaml", i+1)
		r.write(file, "test/e2e/testdata/killadapter.yaml", []string{
			"$N", fmt.Sprint(i + 1), "$LISTEN", addr, "$PEERS", strings.Join(peers, ", "), "$OWNERS", owners,
			"$KIND", r.adapter.kind, "$OPTIONS", options, "$LOT", r.adapter.lot.String(), "$LIMIT", killLimit.String(), "$SHORT", short,
			"$FEED", `{stream_url: "ws://` + r.serve(alpacatest.New(r.x)) + `/v2", ` + r.alpacaKey() + "}",
		})
		if p := start(r.t, "trader", "cluster", "init", "--config", r.path(file)); p.end(r.t) != 0 {
			r.t.Fatal(p.seen.String())
		}
	}
}

func (r *adapterRun) startNode(id string) *process {
	return start(r.t, "trader", "run", "--config", r.path(id+".yaml"), "--output", "json")
}

// startMarket moves the prices and has another participant trade with the node's quotes. It sells
// more than it buys, which holds the node at its limit. Some events are doubled.
func (r *adapterRun) startMarket() (stop func()) {
	random := rand.New(rand.NewPCG(r.moments.Uint64(), 0))
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; nextPoll() {
			side, limit := market.Sell, killPrice-5*killTick
			if random.IntN(4) == 0 {
				side, limit = market.Buy, killPrice+5*killTick
			}
			if random.IntN(20) == 0 {
				r.x.InjectEvent(venuetest.Traded, venuetest.DoubleEvent)
			}
			symbol, ask := killSymbols[random.IntN(2)], killPrice+market.Price(8+random.IntN(5))*killTick
			if err := errors.Join(
				r.x.Trade(symbol, side, market.Unit, limit), r.x.Quote(symbol, killPrice-10*killTick, ask, 100*market.Unit),
			); err != nil {
				r.t.Error(err)
			}
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	r.t.Cleanup(stop)
	return stop
}

func (r *adapterRun) await(what string, done func() bool) {
	r.t.Helper()
	for end := time.Now().Add(waitLimit); !done(); nextPoll() {
		if time.Now().After(end) {
			r.t.Fatalf("timed out waiting until %s\n%s", what, r.node.seen.String())
		}
	}
}

// awaitUnansweredOrder returns when the exchange has applied an order that the node knows nothing of.
func (r *adapterRun) awaitUnansweredOrder() {
	r.awaitFill()
	r.x.InjectEvent(venuetest.Accepted, venuetest.LoseEvent)
	r.x.Inject(venuetest.OpPlace, venuetest.LoseAnswer)
	before := len(r.x.Received())
	r.await("the node sends an order", func() bool { return len(r.x.Received()) > before })
}

func (r *adapterRun) awaitFill() {
	before := len(r.x.State().Fills)
	r.await("an order fills", func() bool { return len(r.x.State().Fills) > before })
}

// openNode starts the node and waits until it trades. An order that was journalled but never sent
// stays UNKNOWN, so the test resolves it as an operator would. With many kills, it leaves that to a
// node that can do it, which takes over half a minute.
func (r *adapterRun) openNode() {
	r.t.Helper()
	r.node = r.startNode("n1")
	r.await("the gate opens", func() bool {
		select {
		case <-r.node.ended:
			r.t.Fatalf("the node exited\n%s", r.node.seen.String())
		default:
		}
		open, _ := r.node.seen.has("gate: OPEN")
		if !open && (!r.adapter.absence || *kills <= 2) {
			r.resolveUnsent()
		}
		return open
	})
}

func (r *adapterRun) resolveUnsent() {
	admin := []string{"--addr", "unix:" + r.path("data/n1/admin.sock"), "--output", "json"}
	status := run(append([]string{"status"}, admin...)...)
	if !strings.Contains(status.stdout, `"session":"reconciling"`) && !strings.Contains(status.stdout, `"session":"open"`) {
		return // the mock may not have read the last process's requests yet
	}
	for _, o := range r.ask("failshut.orders/1", "orders", "--unknown")["orders"].([]any) {
		id := o.(map[string]any)["id"].(string)
		if slices.ContainsFunc(r.x.Received(), func(o venuetest.OrderRequest) bool { return o.ClientID == id }) {
			continue
		}
		if run(append([]string{"orders", "resolve", id, "--as", "rejected", "--reason", "the venue never received it"}, admin...)...).code == 0 {
			r.resolved++
		}
	}
}

// judge stops trading, and compares the node with the exchange's ledger.
func (r *adapterRun) judge() {
	t := r.t
	r.await("the gate is open", func() bool { // an election on a busy machine closes it briefly
		gate := run("gate", "--addr", "unix:"+r.path("data/n1/admin.sock"), "--output", "json")
		if latches := object(t, gate.stdout, "failshut.gate/1")["latches"].([]any); len(latches) > 0 {
			t.Fatalf("the node tripped itself: %v", latches)
		}
		return gate.code == 0
	})
	r.ask("failshut.trip/1", "trip", "--keep-stops=false", "--reason", "the end of the test", "--wait", "1m")
	gross := map[market.Symbol]market.Qty{} // the ledger has no fees
	for _, p := range r.positionsSince(time.Now()) {
		row := p.(map[string]any)
		gross[market.Symbol(row["symbol"].(string))] += r.qty(row["qty"].(string))
	}
	state, fills := r.x.State(), map[string]int{}
	for _, f := range state.Fills {
		if fills[f.Order.OrigClientID]++; f.FeeAsset == string(f.Order.Symbol) {
			gross[f.Order.Symbol] += r.qty(f.Fee.String())
		}
	}
	for id, want := range fills {
		if !strings.HasPrefix(id, "10") {
			continue // another node's order, which n1 knows only as part of a position
		}
		if got := r.executions(id); len(got) != want || slices.ContainsFunc(got, func(e string) bool { return strings.HasPrefix(e, "SYN/") }) {
			t.Errorf("order %s has %d fills, but the node has %q", id, want, got)
		}
	}
	if code := r.stop(r.node); code != 0 {
		t.Errorf("the node exited with status %d, want 0\n%s", code, r.node.seen.String())
	}

	sent := map[string]bool{}
	for _, o := range r.x.Received() {
		if sent[o.ClientID] {
			t.Errorf("order %s was sent twice", o.ClientID)
		}
		sent[o.ClientID] = true
	}
	truth, err := r.x.Ledger()
	r.check(err)
	limit := ledger.Limits{Long: killLimit + feesInBase(state), Short: killLimit}
	for _, f := range slices.Concat(
		ledger.CheckDuplicates(truth), ledger.CheckPositions(truth, venuetest.Account, gross),
		ledger.CheckNoOpenOrders(truth, venuetest.Account),
		ledger.CheckLimits(truth, venuetest.Account, map[market.Symbol]ledger.Limits{"ACME": limit, "BOLT": limit}),
	) {
		t.Error(f)
	}
	var worst market.Qty
	for _, e := range ledger.Of[*sim.ExposureLine](truth) {
		if e.Account == venuetest.Account {
			worst = max(worst, e.WorstLong)
		}
	}
	t.Logf("%d orders, %d fills, %d orders resolved by the operator, largest exposure %v of %v", len(sent), len(state.Fills), r.resolved, worst, killLimit)
}

func (r *adapterRun) qty(s string) market.Qty {
	q, err := market.ParseQty(s)
	r.check(err)
	return q
}

// feesInBase returns the most that fees took from one position, which the ledger does not subtract.
func feesInBase(state venuetest.State) (most market.Qty) {
	paid := map[string]market.Qty{}
	for _, f := range state.Fills {
		if fee, err := market.ParseQty(f.Fee.String()); err == nil && f.FeeAsset == string(f.Order.Symbol) {
			paid[f.FeeAsset] += fee
			most = max(most, paid[f.FeeAsset])
		}
	}
	return most
}
